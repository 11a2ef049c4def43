// The pull requests that wait at a consumer: which one gets the next message, and the statuses that
// end them. Requests of the same priority take turns, a message each; those of a worker with
// a long backlog are passed over. Pure; times are steady ones.
#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "actors/jetstream/consumer/worker_pacing.hpp"
#include "actors/jetstream/stream/carried_pull.hpp"
#include "actors/jetstream/stream/stream_port.hpp"
#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/jetstream/pull_request.hpp"

namespace troupe::jetstream {

struct waiting_pull {
  std::string reply;
  pull_request left; // `batch` and `max_bytes` count down
  worker_ptr worker; // may be null
  std::int64_t expires = never, heartbeat = never;
  bool was_served = false;
  std::uint64_t checked_in = 0; // the slice in which the reply had interest

  pull_rest rest(std::int64_t now) const;
  bool is_held() const { return worker && worker->pacing.waits(); }
};

/// Returns the header block that ends a request with that status. A consume of nats.js, which has
/// heartbeats, pulls again after a timeout but not after a change of leader, so it gets a timeout.
std::string final_status(const pull_request& left, const status_line& why);

/// A message in search of a request.
struct pull_offer {
  std::int64_t bytes = 0;
  std::uint64_t pending = 0, ack_pending = 0; // of the consumer, for overflow thresholds
  std::string_view pin;                       // empty: no client is pinned
};

class pull_queue {
public:
  explicit pull_queue(stream_port& port) : port_(port) {}

  std::size_t size() const { return waiting_.size(); }
  bool empty() const { return waiting_.empty(); }
  const std::list<waiting_pull>& all() const { return waiting_; }
  /// How many messages all requests still want, up to `at_most`.
  std::uint64_t demand(std::uint64_t at_most) const;
  /// Not later than the next timeout or heartbeat.
  std::int64_t next_deadline() const { return empty() ? never : next_deadline_; }

  waiting_pull& add(std::string_view reply, pull_request request, worker_ptr worker,
                    std::int64_t now);
  /// Its first heartbeat is due at once: the client has waited for a part of the interval.
  void resume(std::string_view reply, const pull_rest& rest, worker_ptr worker, std::int64_t now);
  /// Interest may have changed since the last pick().
  void begin_slice() { ++slice_; }
  /// The request for a message, or nullptr. Ends requests that cannot be served any more.
  waiting_pull* pick(const pull_offer& offer, std::int64_t now);
  /// The picked request has got its message.
  void served(std::int64_t bytes, std::int64_t now);

  /// Drops requests whose client has left.
  void drop_abandoned();
  /// Sends the timeouts and heartbeats that are due. `is_stopped` by `max_ack_pending`: a request
  /// with `no_wait` ends instead of getting a heartbeat.
  void on_time(std::int64_t now, const std::string& heartbeat, bool is_stopped);
  /// There are no more messages: ends requests with `no_wait`.
  void on_drained() { end_no_wait(true); }
  /// pick() has found no request: the same, except for those that only wait for their worker.
  void on_unwanted() { end_no_wait(false); }
  void end_all(const status_line& why);

private:
  using place = std::list<waiting_pull>::iterator;

  place end(place request, const status_line& why);
  void end_no_wait(bool also_held);
  void move_behind_equals(place request);

  stream_port& port_;
  std::list<waiting_pull> waiting_;
  place picked_;
  std::int64_t next_deadline_ = never;
  std::uint64_t slice_ = 1;
  bool has_no_wait_ = false;
};

} // namespace troupe::jetstream
