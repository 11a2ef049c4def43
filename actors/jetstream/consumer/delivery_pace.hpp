// When a consumer may deliver its next message, by `rate_limit_bps` and by the replay policy
// `original`. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "actors/jetstream/stream/wall_time.hpp"
#include "storage/message.hpp"

namespace troupe::jetstream {

class delivery_pace {
public:
  /// 0: no limit. After a pause `burst_bytes` pass at once.
  void limit_rate(std::uint64_t bits_per_second, std::int64_t burst_bytes) {
    ns_per_byte_ = bits_per_second == 0 ? 0 : 8e9 / static_cast<double>(bits_per_second);
    burst_ = burst_bytes;
  }
  /// Messages up to `last` keep the distances at which they were stored.
  void replay_until(stream_seq last) { replay_until_ = last; }

  std::int64_t earliest(const storage::message_view& m, std::int64_t bytes) const {
    std::int64_t at = 0;
    if (ns_per_byte_ > 0)
      at = later_by(paid_until_, cost(std::min<std::int64_t>(bytes - burst_, 0)));
    if (m.sequence > replay_until_ || last_stored_ <= 0 || m.time <= last_stored_) return at;
    const std::chrono::nanoseconds distance{m.time - last_stored_};
    return distance > std::chrono::milliseconds(1) ? std::max(at, later_by(last_sent_, distance))
                                                   : at;
  }
  void sent(std::int64_t stored_at, std::int64_t bytes, std::int64_t now) {
    if (ns_per_byte_ > 0) paid_until_ = later_by(std::max(paid_until_, now), cost(bytes));
    last_stored_ = stored_at;
    last_sent_ = now;
  }

private:
  std::chrono::nanoseconds cost(std::int64_t bytes) const {
    constexpr double longest = 1e18;
    const double ns = std::clamp(static_cast<double>(bytes) * ns_per_byte_, -longest, longest);
    return std::chrono::nanoseconds{static_cast<std::int64_t>(ns)};
  }

  double ns_per_byte_ = 0;
  std::int64_t burst_ = 0, paid_until_ = 0;
  stream_seq replay_until_{};
  std::int64_t last_stored_ = 0, last_sent_ = 0;
};

} // namespace troupe::jetstream
