#include "actors/raft/log_tail.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/raft/raft_rules.hpp"
#include "protocol/invariant.hpp"

namespace troupe::raft {

std::optional<term_number> log_tail::term_at(log_index index) const {
  if (index < before_.index || index > last_.index) return std::nullopt;
  const auto later = std::ranges::upper_bound(term_starts_, index, {}, &log_position::index);
  return later == term_starts_.begin() ? before_.term : std::prev(later)->term;
}

log_position log_tail::position(log_index index) const {
  const auto term = term_at(index);
  invariant(term.has_value());
  return {index, term.value_or(term_number{})};
}

log_position log_tail::last_within(log_position bound) const {
  log_index index = std::min(bound.index, last_.index);
  const auto later = std::ranges::upper_bound(term_starts_, bound.term, {}, &log_position::term);
  if (later != term_starts_.end()) index = std::min(index, later->index - 1);
  return index <= before_.index || bound.term < before_.term ? before_ : position(index);
}

const log_entry* log_tail::find(log_index index) const {
  if (index <= released() || index > last_.index) return nullptr;
  const slot& found = slots_[first_slot_ + (index - released()) - 1];
  return found.has_body ? &found.entry : nullptr;
}

std::uint64_t log_tail::end_of(log_index index) const {
  index = std::min(index, last_.index);
  return index <= released() ? released_end_ : slots_[first_slot_ + (index - released()) - 1].end;
}

std::uint64_t log_tail::weight(log_index after, log_index through) const {
  after = std::max(after, released());
  if (after >= through) return 0;
  return end_of(through) - end_of(after) + (through - after) * group_limits::entry_overhead;
}

void log_tail::append(log_entry entry, std::uint64_t size) {
  invariant(entry.at.index == last_.index + 1 && entry.at.term >= last_.term);
  const log_position at = entry.at;
  const std::uint64_t end = end_of(last_.index) + (entry.kind == entry_kind::command ? size : 0);
  const bool has_body = body_size(entry) == size;
  if (at.term != last_.term) term_starts_.push_back(at);
  slots_.push_back({std::move(entry), end, has_body});
  last_ = at;
}

void log_tail::cut_after(log_index index) {
  const log_position kept = position(index);
  slots_.resize(first_slot_ + (std::max(index, released()) - released()));
  std::erase_if(term_starts_, [&](log_position start) { return start.index > index; });
  last_ = kept;
}

void log_tail::release_through(log_index index) {
  invariant(index <= last_.index);
  if (index <= released()) return;
  released_end_ = end_of(index);
  while (released() < index)
    slots_[first_slot_++].entry.body = nullptr;
  if (first_slot_ < slots_.size() - first_slot_) return;
  slots_.erase(slots_.begin(), slots_.begin() + static_cast<std::ptrdiff_t>(first_slot_));
  first_slot_ = 0;
  constexpr std::size_t idle_slots = 8;
  if (slots_.capacity() > idle_slots + 4 * slots_.size()) slots_.shrink_to_fit();
}

void log_tail::forget_through(log_index index) {
  if (index <= before_.index) return;
  release_through(index);
  before_ = position(index);
  std::erase_if(term_starts_, [&](log_position start) { return start.index <= index; });
}

void log_tail::forget_old_terms(log_index limit) {
  constexpr std::size_t most_terms = 64;
  if (term_starts_.size() > most_terms)
    forget_through(std::min(limit, term_starts_[term_starts_.size() - most_terms - 1].index));
}

} // namespace troupe::raft
