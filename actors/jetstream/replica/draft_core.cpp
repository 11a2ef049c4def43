#include "actors/jetstream/replica/draft_core.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

void draft_core::on_entry(std::uint64_t bytes, std::uint64_t unlogged, nanos now) {
  using std::chrono::milliseconds;
  constexpr milliseconds lifetime{4000}; // of the usual threshold's credit
  const milliseconds passed = std::chrono::floor<milliseconds>(now - counted_at_);
  counted_at_ += passed;
  std::uint64_t used = limits_.min_bytes()
                       * static_cast<std::uint64_t>(std::min(passed, lifetime).count())
                       / static_cast<std::uint64_t>(lifetime.count());
  if (passed >= lifetime) used = credit_;
  const bool is_large = unlogged > limits_.large_write;
  credit_ -= std::min(credit_, used + (is_large ? 0 : bytes));
  if (is_large) credit_ = std::min(credit_ + bytes, is_open_ ? limits_.min_bytes() : threshold());
  bytes_ += bytes;
  busy_at_ = now;
  continues_ = false;
}

void draft_core::on_outcome(bool is_adopted) {
  constexpr unsigned max_failures = 6;
  failures_ = is_adopted ? 0 : std::min(failures_ + 1, max_failures);
}

void draft_core::begin(nanos now) {
  begun_at_ = now;
  credit_ = std::min(credit_, limits_.min_bytes());
  is_open_ = true;
  bytes_ = 0;
}

bool draft_core::wants_end(nanos now) const {
  return is_open_ && (bytes_ >= limits_.bytes || credit_ == 0 || now >= next_due());
}

std::uint64_t draft_core::end() {
  if (bytes_ < limits_.min_bytes()) reset();
  continues_ = std::exchange(is_open_, false);
  return bytes_;
}

} // namespace troupe::jetstream
