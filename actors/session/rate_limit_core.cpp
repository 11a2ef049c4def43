#include "actors/session/rate_limit_core.hpp"

#include <charconv>
#include <string_view>

namespace troupe {
namespace {

constexpr std::int64_t ticks_per_ns = 16, ticks_per_second = ticks_per_ns * 1'000'000'000;
/// It keeps the sums in range.
constexpr std::int64_t longest_debt = 3600 * ticks_per_second;

/// Returns when the debt is paid.
std::int64_t draw(std::atomic<std::int64_t>& full_at, double amount, std::int64_t rate,
                  std::int64_t now) {
  if (rate <= 0) return now;
  const auto cost = static_cast<std::int64_t>(
      std::min<double>(amount * ticks_per_second / static_cast<double>(rate), longest_debt));
  std::int64_t before = full_at.load(std::memory_order_relaxed), after = 0;
  do
    after = std::min(std::max(before, now) + cost, now + longest_debt);
  while (!full_at.compare_exchange_weak(before, after, std::memory_order_relaxed));
  return after - ticks_per_second;
}

} // namespace

rate_bucket::nanos rate_bucket::charge(std::size_t bytes, nanos now) {
  const std::int64_t ticks = now.count() * ticks_per_ns;
  return nanos(std::max(draw(msgs_, 1, limit_.msgs, ticks),
                        draw(bytes_, static_cast<double>(bytes), limit_.bytes, ticks))
               / ticks_per_ns);
}

bool rate_bucket::is_full(nanos now) const {
  return std::max(msgs_.load(), bytes_.load()) <= now.count() * ticks_per_ns;
}

std::shared_ptr<rate_bucket> rate_buckets::find(const std::string& account,
                                                std::optional<std::string> user,
                                                config::rate_limit limit, rate_bucket::nanos now) {
  constexpr std::size_t least_swept = 64;
  const std::lock_guard lock(mutex_);
  if (all_.size() >= sweeps_at_) {
    std::erase_if(all_, [now](const auto& one) {
      return one.second.use_count() == 1 && one.second->is_full(now);
    });
    sweeps_at_ = 2 * all_.size() + least_swept;
  }
  std::shared_ptr<rate_bucket>& bucket = all_[{account, std::move(user)}];
  if (!bucket || bucket->limit() != limit) bucket = std::make_shared<rate_bucket>(limit);
  return bucket;
}

tagged_rate_limit rate_limit_of_tags(std::span<const std::string> tags) {
  tagged_rate_limit out;
  for (const std::string_view tag : tags) {
    if (!tag.starts_with("troupe.")) continue;
    const std::string_view key = tag.substr(0, tag.find(':'));
    std::int64_t* const to = key == "troupe.rate_msgs"    ? &out.limit.msgs
                             : key == "troupe.rate_bytes" ? &out.limit.bytes
                                                          : nullptr;
    const std::string_view number = tag.substr(std::min(key.size() + 1, tag.size()));
    const char* const end = number.data() + number.size();
    std::int64_t rate = 0;
    if (to != nullptr && std::from_chars(number.data(), end, rate).ptr == end && rate > 0)
      *to = rate;
    else out.ignored = tag;
  }
  return out;
}

} // namespace troupe
