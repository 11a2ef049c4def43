// The open batches of one kind in a stream: their number is limited, and idle ones time out.
//
// Pure. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "actors/jetstream/stream/batch_limits.hpp"
#include "actors/jetstream/stream/due_work.hpp"
#include "actors/jetstream/stream/incoming_message.hpp"
#include "actors/jetstream/stream/stream_clock.hpp"
#include "config/version.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/api_request.hpp"

namespace troupe::jetstream {

inline constexpr std::size_t max_batch_id_bytes = 64;

/// Checks and removes the API level that a message of a batch requires.
inline std::optional<api_error> take_required_level(incoming_message& m) {
  constexpr std::string_view key = "Nats-Required-Api-Level";
  if (!find_header(m.headers, key)) return std::nullopt;
  auto why = check_required_api_level(m.headers, config::jetstream_api_level);
  m.set_headers(remove_header(m.headers, key));
  return why;
}

template <class Batch>
class open_batches {
public:
  /// `per_stream` and `total` apply where `limits` has none. `clock` must outlive this.
  open_batches(const batch_limits& limits, batch_counter on_node, std::int64_t per_stream,
               std::int64_t total, const stream_clock& clock)
      : clock_(clock), on_node_(on_node),
        per_stream_(limits.per_stream > 0 ? limits.per_stream : per_stream),
        total_(limits.total > 0 ? limits.total : total),
        timeout_(limits.timeout.count() > 0 ? limits.timeout : std::chrono::seconds(10)) {}
  ~open_batches() { clear(); }
  open_batches(const open_batches&) = delete;
  open_batches& operator=(const open_batches&) = delete;

  /// Restarts its timeout. Null if it is not open.
  Batch* touch(std::string_view id, std::int64_t now) {
    const auto at = by_id_.find(id);
    if (at == by_id_.end()) return nullptr;
    at->second.deadline = later_by(clock_.steady(now), timeout_);
    due_ = std::min(due_, at->second.deadline);
    return &at->second.batch;
  }
  /// Null if too many are open.
  Batch* open(std::string_view id, std::int64_t now) {
    if (std::ssize(by_id_) >= per_stream_) return nullptr;
    by_id_.try_emplace(std::string(id));
    on_node_.add(1);
    if (!on_node_.fits(0, total_)) close(id);
    return touch(id, now);
  }
  void close(std::string_view id) {
    by_id_.erase(by_id_.find(id));
    on_node_.add(-1);
  }
  void clear() {
    on_node_.add(-std::ssize(by_id_));
    by_id_.clear();
  }
  std::map<std::string, Batch> take_all() {
    std::map<std::string, Batch> all;
    for (auto& [id, one] : by_id_)
      all.emplace(id, std::move(one.batch));
    clear();
    return all;
  }
  template <class F>
  void for_each(F visit) const {
    for (const auto& [id, one] : by_id_)
      visit(id, one.batch);
  }
  std::size_t size() const { return by_id_.size(); }

  std::int64_t next_due() const { return clock_.wall(due_); }
  /// Closes the idle ones, each after on_timeout(id, batch).
  template <class F>
  void expire(std::int64_t wall, F on_timeout) {
    const std::int64_t now = clock_.steady(wall);
    if (now < due_) return;
    due_ = never;
    on_node_.add(-static_cast<std::int64_t>(std::erase_if(by_id_, [&](const auto& one) {
      if (one.second.deadline > now) due_ = std::min(due_, one.second.deadline);
      else on_timeout(one.first, one.second.batch);
      return one.second.deadline <= now;
    })));
  }

private:
  struct entry {
    Batch batch;
    std::int64_t deadline = 0; // steady
  };
  const stream_clock& clock_;
  batch_counter on_node_;
  std::int64_t per_stream_, total_;
  std::chrono::nanoseconds timeout_;
  std::int64_t due_ = never; // not later than the first deadline
  std::map<std::string, entry, std::less<>> by_id_;
};

} // namespace troupe::jetstream
