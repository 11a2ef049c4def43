// Chooses the local segments of a replica to check, one after the other, spread evenly over an
// interval.
//
// It begins anywhere, so that a server which is restarted often covers them all in time.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <ranges>
#include <tuple>
#include <utility>

#include "storage/segment/segment_check.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

class scrubber {
public:
  using nanos = std::chrono::nanoseconds;

  /// An interval of zero switches it off.
  scrubber(nanos interval, std::uint64_t random, nanos now)
      : interval_(interval), random_(random), checked_at_(now) {}

  nanos next_due(const storage::stream_store& store) const {
    if (!is_checking_ && round_end_ != 0) return checked_at_;
    if (is_checking_ || interval_ <= nanos{}) return nanos::max();
    nanos pause = interval_ / std::ssize(local_segments(store));
    if (last_ == 0) pause = pause / 1024 * static_cast<int>(random_ >> 54);
    return checked_at_ + (hurried_ > 0 ? shortest_pause : std::max(pause, shortest_pause));
  }

  /// Null unless one is due. `on_checked` has to follow.
  std::shared_ptr<storage::segment_check> take(const storage::stream_store& store, nanos now) {
    if (now < next_due(store)) return nullptr;
    if (!store.can_plan_compaction()) {
      checked_at_ += now - next_due(store) + shortest_pause;
      return nullptr;
    }
    const auto all = local_segments(store);
    const auto behind = std::ranges::upper_bound(all, last_, {}, &storage::segment::number);
    const auto place = last_ == 0 ? random_ : static_cast<std::uint64_t>(behind - all.begin());
    const auto& in = all[static_cast<std::ptrdiff_t>(place % all.size())];
    before_ = {last_, round_end_};
    last_ = in->number;
    if (last_ >= round_end_ || in == all.back()) round_end_ = 0;
    is_checking_ = true;
    return std::make_shared<storage::segment_check>(
        store.files(), in, in == all.front() ? store.cold_log().durable_number() : 0);
  }

  /// Without a verdict the segment comes again, after a pause.
  void on_checked(bool has_verdict, nanos now) {
    is_checking_ = false;
    checked_at_ = has_verdict ? now : now + shortest_pause;
    if (!has_verdict) std::tie(last_, round_end_) = before_;
    else if (hurried_ > 0) --hurried_;
  }

  /// Damage seldom comes alone: the next round takes no more pauses than it has to.
  void hurry(const storage::stream_store& store) { hurried_ = local_segments(store).size(); }
  /// Checks all present segments without a pause, also if it is switched off.
  void begin_round(const storage::stream_store& store) {
    last_ = UINT64_MAX; // the first one follows
    round_end_ = store.segments().back()->number;
    before_ = {last_, round_end_};
  }
  bool is_in_round() const { return round_end_ != 0 || is_checking_; }

private:
  static constexpr nanos shortest_pause = std::chrono::milliseconds{100};

  using segment_range =
      std::ranges::subrange<std::deque<std::shared_ptr<storage::segment>>::const_iterator>;
  static segment_range local_segments(const storage::stream_store& store) {
    const auto& all = store.segments();
    return {std::ranges::partition_point(all, [](const auto& in) { return in->cold != nullptr; }),
            all.end()};
  }

  nanos interval_;
  std::uint64_t random_;
  nanos checked_at_;
  std::uint64_t last_ = 0;                         // the number of the segment
  std::uint64_t round_end_ = 0;                    // likewise; 0: no round is under way
  std::pair<std::uint64_t, std::uint64_t> before_; // these two, before the check
  std::size_t hurried_ = 0;
  bool is_checking_ = false;
};

} // namespace troupe::jetstream
