// The schedules of a stream: messages with `Nats-Schedule`, each the last one of its subject, from
// which the stream generates messages when they are due.
//
// Pure. Only sequences and due times are kept; the stream rebuilds them from its messages.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "actors/jetstream/stream/incoming_message.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

/// As `Nats-Schedule-Next`: the message removes the schedule that `Nats-Scheduler` names.
inline constexpr std::string_view schedule_ends = "purge";

/// Checks the schedule of a published message, if it has one, and adds its rollup header.
objection check_schedule(const stream_config& config, incoming_message& m, std::int64_t now);

class message_schedules {
public:
  /// Stores a generated message; false if the stream refuses it.
  using publisher = std::function<bool(incoming_message&)>;

  /// A stored message starts, replaces or stops the schedule of its subject, with the first
  /// occurrence later than `after`.
  void note(const storage::message_view& m, const schedule_headers& said, std::int64_t after);
  /// Forgets schedules whose messages are gone, once they are the majority.
  void sweep(const storage::stream_store& store);

  std::int64_t next_due() const { return by_time_.empty() ? never : by_time_.begin()->first.first; }
  /// One step. Returns the message that it needs from the disk.
  std::optional<stream_seq> fire(const storage::stream_store& store, std::int64_t now,
                                 const publisher& publish);

private:
  using slot = std::pair<std::int64_t, stream_seq>;

  void start(std::string_view subject, slot when);
  void stop(std::string_view subject);

  std::map<std::string, slot, std::less<>> by_subject_;
  std::map<slot, std::string_view> by_time_; // points to the keys of by_subject_
};

} // namespace troupe::jetstream
