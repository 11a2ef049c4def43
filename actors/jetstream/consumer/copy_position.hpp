// The origin's side of `history_check`: the position that a mirror or source names in its request
// for a consumer, and the place where that consumer has to start. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "actors/jetstream/consumer/delivery_step.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/history_check.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

inline std::optional<history_position> position_in(std::string_view headers) {
  return read_history_position(find_header(headers, history_position_header).value_or(""));
}

/// Fills `report` if it is empty and the request names a position. Returns the message that has to
/// be in memory first.
inline std::optional<stream_seq> report_on_position(std::string_view headers,
                                                    const storage::stream_store& store,
                                                    std::int64_t now,
                                                    std::optional<history_report>& report) {
  const std::optional<history_position> at = position_in(headers);
  if (!at || report) return std::nullopt;
  std::int64_t time = 0;
  if (const stream_seq anchor{at->anchor.sequence}; at->has_exact_anchor()) {
    const auto message = store.read(anchor);
    if (message) time = message->time;
    else if (!is_gone_or_damaged(message.error())) return anchor;
  }
  report = {value(store.totals().last), time, now};
  return std::nullopt;
}

/// Returns whether a mirror has lost messages that the reader has, and holds no newer one. It takes
/// them from its own origin again, so only its next messages show whether the history is new.
inline bool is_refilling_mirror(std::string_view headers, const stream_config& config,
                                const storage::store_state& own) {
  const std::optional<history_position> at = position_in(headers);
  return at && config.mirror && config.retention == retention_policy::limits
         && value(own.last) < at->sequence && own.last_time <= at->anchor.time;
}

class copy_position {
public:
  /// Without a report, the starts stay as they are.
  copy_position(std::string_view headers, const std::optional<history_report>& report)
      : at_(report ? position_in(headers) : std::nullopt),
        check_(at_.value_or(history_position{})) {
    if (!report) return;
    check_.on_report(*report);
    report_ = *report;
  }

  /// Returns the start of a new consumer for which its deliver policy has found `found`. A clock
  /// that has gone back must not make a search by time skip what the copy lacks. After a rewind, a
  /// durable consumer starts at the first message, since nobody else would remove the older ones.
  stream_seq start_of(stream_seq found, bool is_durable) const {
    if (!at_) return found;
    const bool is_clock_behind = !check_.are_times_usable() || report_.now <= at_->anchor.time;
    if (check_.is_rewound() && (is_durable || is_clock_behind)) return stream_seq{1};
    return std::min(found, stream_seq{at_->sequence + 1});
  }
  /// Returns where an existing consumer goes on. In a new history, a floor at the copy's position
  /// stems from the consumer's configured start, and not from confirmations.
  stream_seq restart_of(stream_seq ack_floor) const {
    const bool is_stale = check_.is_rewound() && at_
                          && (value(ack_floor) >= at_->sequence || value(ack_floor) > report_.last);
    return is_stale ? stream_seq{1} : ack_floor + 1;
  }

private:
  std::optional<history_position> at_;
  history_check check_;
  history_report report_;
};

} // namespace troupe::jetstream
