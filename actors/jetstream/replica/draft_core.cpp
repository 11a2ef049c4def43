#include "actors/jetstream/replica/draft_core.hpp"

#include <algorithm>
#include <utility>

#include "storage/replica/entry_format.hpp"

namespace troupe::jetstream {

entry_size size_of_entry(std::string_view entry) {
  constexpr int sampled_effects = 8;
  entry_size size{entry.size()};
  storage::format::effect effect;
  for (int i = 0; i < sampled_effects && !entry.empty(); ++i) {
    if (!storage::format::take_effect(entry, effect)) break;
    if (effect.kind == storage::format::effect_kind::message)
      size.message = std::max<std::uint64_t>(size.message, effect.message.body.size());
  }
  return size;
}

void draft_core::on_entry(entry_size size, std::uint64_t unlogged, nanos now) {
  using std::chrono::milliseconds;
  constexpr milliseconds lifetime{4000}; // of the usual threshold's credit
  const milliseconds passed = std::chrono::floor<milliseconds>(now - counted_at_);
  counted_at_ += passed;
  std::uint64_t used = limits_.min_bytes()
                       * static_cast<std::uint64_t>(std::min(passed, lifetime).count())
                       / static_cast<std::uint64_t>(lifetime.count());
  if (passed >= lifetime) used = credit_;
  const std::uint64_t bytes = size.bytes;
  const bool is_large = unlogged > limits_.large_write && size.message >= limits_.large_message;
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
