#include "actors/session/rate_limit_core.hpp"

#include <string_view>

#include "actors/auth/tagged_roles.hpp"
#include "protocol/number_text.hpp"

namespace troupe {
namespace {

constexpr std::int64_t ticks_per_ns = 16, ticks_per_second = ticks_per_ns * 1'000'000'000;
/// They keep the sums in range.
constexpr std::int64_t highest_cost = 3600 * ticks_per_second, longest_debt = 10'000 * highest_cost;

std::int64_t ticks_for(std::size_t amount, std::int64_t rate) {
  if (rate <= 0) return 0;
  return static_cast<std::int64_t>(std::min<double>(
      static_cast<double>(amount) * ticks_per_second / static_cast<double>(rate), highest_cost));
}

/// Returns when the bucket has the cost, or is full.
std::int64_t draw(std::atomic<std::int64_t>& full_at, std::int64_t cost, std::int64_t now) {
  if (cost == 0) return now;
  std::int64_t before = full_at.load(std::memory_order_relaxed), start = 0;
  do
    start = std::clamp(before, now, now + longest_debt);
  while (!full_at.compare_exchange_weak(before, start + cost, std::memory_order_relaxed));
  return start + std::min(cost, ticks_per_second) - ticks_per_second;
}

} // namespace

rate_bucket::nanos rate_bucket::reserve(std::size_t bytes, nanos now) {
  const std::int64_t ticks = now.count() * ticks_per_ns;
  return nanos(std::max(draw(msgs_, ticks_for(1, limit_.msgs), ticks),
                        draw(bytes_, ticks_for(bytes, limit_.bytes), ticks))
               / ticks_per_ns);
}

void rate_bucket::refund(std::size_t bytes) {
  msgs_ -= ticks_for(1, limit_.msgs);
  bytes_ -= ticks_for(bytes, limit_.bytes);
}

bool rate_bucket::is_full(nanos now) const {
  return std::max(msgs_.load(), bytes_.load()) <= now.count() * ticks_per_ns;
}

void rate_gate::refund(std::size_t buckets) {
  for (const auto& bucket : std::span(buckets_).first(buckets))
    if (bucket) bucket->refund(bytes_);
}

rate_gate::~rate_gate() {
  refund(reserved_in_);
  if (has_departed_) first().add_departed(-1);
}

bool rate_gate::admit(std::size_t bytes, nanos now, nanos early) {
  bytes_ = bytes;
  while (due_ <= now + early) {
    if (reserved_in_ == buckets_.size()) {
      reserved_in_ = 0;
      due_ = nanos::min();
      return true;
    }
    if (const auto& bucket = buckets_.at(reserved_in_++)) due_ = bucket->reserve(bytes, now);
  }
  return false;
}

void rate_gate::on_departed() {
  if (!std::exchange(has_departed_, true)) first().add_departed(1);
}

bool rate_gate::is_crowded(nanos now) const {
  const bool is_due_soon = std::ranges::all_of(
      buckets_, [now](const auto& bucket) { return !bucket || bucket->is_full(now + soon); });
  return first().departed() >= (is_due_soon ? most_departed_due_soon : most_departed);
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

bool rate_buckets::empty() {
  const std::lock_guard lock(mutex_);
  return all_.empty();
}

tagged_rate_limit rate_limit_of_tags(std::span<const std::string> tags) {
  tagged_rate_limit out;
  for (const std::string_view tag : tags) {
    if (!tag.starts_with("troupe.") || is_role_tag(tag)) continue;
    const std::string_view key = tag.substr(0, tag.find(':'));
    std::int64_t* const to = key == "troupe.rate_msgs"    ? &out.limit.msgs
                             : key == "troupe.rate_bytes" ? &out.limit.bytes
                                                          : nullptr;
    const std::string_view number = tag.substr(std::min(key.size() + 1, tag.size()));
    const std::int64_t rate = parse_number<std::int64_t>(number).value_or(0);
    if (to != nullptr && rate > 0) *to = rate;
    else out.ignored = tag;
  }
  return out;
}

} // namespace troupe
