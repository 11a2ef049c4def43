#include "storage/index/gap_set.hpp"

#include <algorithm>
#include <bit>

#include "protocol/invariant.hpp"

namespace troupe::storage {

uint64_t gap_set::distance_of(stream_seq sequence) const {
  return sequence < first_ ? 0 : std::min(sequence - first_, span_);
}

std::vector<gap_set::range>::const_iterator gap_set::range_from(uint64_t distance) const {
  return std::ranges::partition_point(ranges_,
                                      [distance](const range& one) { return one.last < distance; });
}

uint64_t gap_set::next_bit(uint64_t from, bool is_gap) const {
  for (; from < span_; from += 64 - from % 64) {
    const uint64_t word = (is_gap ? bits_[from / 64] : ~bits_[from / 64]) >> from % 64;
    if (word != 0) return std::min(span_, from + static_cast<uint64_t>(std::countr_zero(word)));
  }
  return span_;
}

void gap_set::append(sequence_range messages) {
  if (messages.count == 0) return;
  invariant(bits_.empty() && messages.first >= end());
  const uint64_t distance = messages.first - first_;
  invariant(distance + (messages.count - 1) <= UINT32_MAX);
  if (distance > span_)
    ranges_.push_back({static_cast<uint32_t>(span_), static_cast<uint32_t>(distance - 1)});
  span_ = distance + messages.count;
  messages_ += messages.count;
}

void gap_set::seal() {
  use_bits_if_smaller();
  ranges_.shrink_to_fit();
}

void gap_set::use_bits_if_smaller() {
  const uint64_t words = span_ / 64 + 1;
  if (ranges_.size() <= words) return;
  bits_.resize(words);
  for (const range& one : ranges_)
    for (uint64_t at = one.first; at <= one.last; ++at)
      bits_[at / 64] |= uint64_t{1} << at % 64;
  ranges_ = std::vector<range>{};
}

void gap_set::remove(stream_seq message) {
  invariant(has_message(message));
  --messages_;
  const auto at = static_cast<uint32_t>(message - first_);
  if (!bits_.empty()) {
    bits_[at / 64] |= uint64_t{1} << at % 64;
    return;
  }
  const auto behind = ranges_.begin() + (range_from(at) - ranges_.cbegin());
  const bool joins_behind = behind != ranges_.end() && behind->first - 1 == at;
  if (behind != ranges_.begin() && behind[-1].last + 1 == at) {
    behind[-1].last = joins_behind ? behind->last : at;
    if (joins_behind) ranges_.erase(behind);
  } else if (joins_behind) {
    behind->first = at;
  } else {
    ranges_.insert(behind, {at, at});
    use_bits_if_smaller();
  }
}

void gap_set::remove(sequence_range messages) {
  for (stream_seq at = messages.first; at < end_of(messages); ++at)
    remove(at);
}

std::vector<sequence_range> gap_set::ranges(stream_seq from) const {
  std::vector<sequence_range> all;
  while (const auto first = next_message(from)) {
    from = next_gap(*first);
    all.push_back({*first, from - *first});
  }
  return all;
}

bool gap_set::has_message(stream_seq sequence) const {
  if (sequence < first_ || sequence >= end()) return false;
  const uint64_t at = sequence - first_;
  if (!bits_.empty()) return (bits_[at / 64] >> at % 64 & 1) == 0;
  const auto gap = range_from(at);
  return gap == ranges_.end() || gap->first > at;
}

uint64_t gap_set::distance_of_next(stream_seq from) const {
  const uint64_t at = distance_of(from);
  if (!bits_.empty()) return next_bit(at, false);
  const auto gap = range_from(at);
  return gap != ranges_.end() && gap->first <= at ? uint64_t{gap->last} + 1 : at;
}

stream_seq gap_set::next_gap(stream_seq from) const {
  if (!has_message(from)) return from;
  if (!bits_.empty()) return first_ + next_bit(from - first_, true);
  const auto gap = range_from(from - first_);
  return gap == ranges_.end() ? end() : first_ + gap->first;
}

std::optional<stream_seq> gap_set::last_message() const {
  if (messages_ == 0) return std::nullopt;
  uint64_t at = span_ - 1;
  if (!ranges_.empty() && ranges_.back().last == at) at = ranges_.back().first - 1;
  for (; !bits_.empty(); at -= at % 64 + 1)
    if (const uint64_t word = ~bits_[at / 64] << (63 - at % 64); word != 0)
      return first_ + (at - static_cast<uint64_t>(std::countl_zero(word)));
  return first_ + at;
}

uint64_t gap_set::messages_between(stream_seq from, stream_seq end) const {
  const uint64_t low = distance_of(from), high = std::max(low, distance_of(end));
  uint64_t gaps = 0;
  for (auto gap = range_from(low); gap != ranges_.end() && gap->first < high; ++gap)
    gaps += std::min(high, uint64_t{gap->last} + 1) - std::max<uint64_t>(low, gap->first);
  for (uint64_t at = low; !bits_.empty() && at < high; at += 64 - at % 64) {
    const uint64_t wanted = high - at < 64 ? (uint64_t{1} << (high - at)) - 1 : ~uint64_t{0};
    gaps += static_cast<uint64_t>(std::popcount(bits_[at / 64] >> at % 64 & wanted));
  }
  return high - low - gaps;
}

bool gap_set::covers(const gap_set& other, stream_seq from) const {
  while (const auto message = other.next_message(from)) {
    from = next_gap(*message);
    if (from == *message) return false;
  }
  return true;
}

} // namespace troupe::storage
