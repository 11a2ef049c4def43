#include "storage/volume_gauge.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {

volume_gauge::volume_gauge(std::function<reading()> read) : read_(std::move(read)) { measure(); }

void volume_gauge::measure() {
  constexpr uint64_t endless = INT64_MAX / 4, least = 4 << 20, most = 128 << 20;
  const std::lock_guard lock{mutex_};
  const reading now = read_();
  const uint64_t free = std::min(now.free, endless);
  free_ = static_cast<int64_t>(free);
  headroom_ = static_cast<int64_t>(std::clamp((free + now.streams) / 8, least, most));
  lowest_free_ = std::min(lowest_free_, free);
  if (!tell_growth_ || free - lowest_free_ < std::max<uint64_t>(lowest_free_ / 8, 1 << 20)) return;
  lowest_free_ = free;
  tell_growth_();
}

void volume_gauge::on_growth(std::function<void()> tell) {
  const std::lock_guard lock{mutex_};
  tell_growth_ = std::move(tell);
}

void volume_gauge::after_write() {
  constexpr int64_t ample = int64_t{2} << 30;
  if (room() < ample) measure();
}

} // namespace troupe::storage
