// A service that keeps its own records in a stream, and runs where that stream is served: MQTT's
// session store. Followers know nothing of it.
//
// It changes the store only within `work` and `flush`, so all of one call is committed together.
// Thread: the stream's reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

namespace troupe::jetstream {

class commit_log;
class stream_bus;
class stream_core;
class stream_turns;
struct request_step;
struct stream_setup;

struct tenant_parts {
  const stream_setup& setup;
  stream_core& core;
  commit_log& commits;
  stream_bus& bus;
  stream_turns& turns;
};

class stream_tenant {
public:
  virtual ~stream_tenant() = default;

  /// False: publishers are refused.
  virtual bool shares_stream() const = 0;
  /// At the end of a turn. `is_reading`: the read that it has asked for is still under way.
  virtual request_step work(std::int64_t now, bool is_reading) = 0;
  /// A wall time, or `never`.
  virtual std::int64_t next_due() const = 0;
  /// Stages the changes that it would write a little later.
  virtual void flush() = 0;
  /// Unsubscribes. Only `flush` may follow.
  virtual void close() = 0;
};

/// nullptr for an ordinary stream.
using tenant_factory = std::function<std::unique_ptr<stream_tenant>(const tenant_parts&)>;

} // namespace troupe::jetstream
