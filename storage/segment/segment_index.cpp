#include "storage/segment/segment_index.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::storage {

void segment_index::make_sparse() {
  sequences_.resize(slots_.size());
  for (size_t i = 0; i < slots_.size(); ++i)
    sequences_[i] = static_cast<uint32_t>(i);
  sparse_ = true;
}

void segment_index::make_room(stream_seq sequence) {
  if (sparse_ || sequence - first_ == slots_.size()) return;
  const uint64_t expected = slots_.size();
  const uint64_t wanted = sequence - first_;
  if (wanted - expected > filled_gap) {
    make_sparse();
    return;
  }
  slots_.resize(wanted, slot{end_ % max_offset, 0, 0, 0, 0, 0});
}

void segment_index::add(stream_seq sequence, slot s) {
  if (sparse_) sequences_.push_back(static_cast<uint32_t>(sequence - first_));
  slots_.push_back(s);
}

void segment_index::push(stream_seq sequence, uint64_t offset, size_t size, bool has_headers) {
  if (sequence - first_ != slots_.size()) make_room(sequence);
  if (!slots_.empty()) {
    const uint64_t gap = offset - end_;
    slots_.back().gap = std::min(gap, wide_gap);
    if (gap >= wide_gap)
      gaps_.emplace_back(static_cast<uint32_t>(slots_.size() - 1), static_cast<uint32_t>(gap));
  }
  add(sequence, slot{offset, 0, 1, has_headers, 0, 0});
  last_record_ = slots_.size() - 1;
  has_any_headers_ |= has_headers;
  end_ = offset + size;
}

void segment_index::push_bridge(stream_seq sequence, stream_seq next) {
  make_room(sequence);
  add(sequence, slot{end_ % max_offset, 0, 0, 0, 1, 0});
  lead(slots_.size() - 1, next);
}

void segment_index::seal() {
  slots_.shrink_to_fit();
  sequences_.shrink_to_fit();
  gaps_.shrink_to_fit();
}

size_t segment_index::find_from(stream_seq sequence) const {
  if (sequence <= first_) return 0;
  const uint64_t distance = sequence - first_;
  if (!sparse_) return std::min<uint64_t>(distance, slots_.size());
  const auto at = std::lower_bound(sequences_.begin(), sequences_.end(), distance);
  return static_cast<size_t>(at - sequences_.begin());
}

size_t segment_index::find(stream_seq sequence) const {
  if (sequence < first_) return none;
  const size_t slot = find_from(sequence);
  return slot < slots_.size() && this->sequence(slot) == sequence ? slot : none;
}

size_t segment_index::size(size_t slot) const {
  if (slot == last_record_) return end_ - slots_[slot].offset;
  if (slot + 1 == slots_.size()) return 0; // a bridge behind the last record
  uint64_t gap = slots_[slot].gap;
  if (gap == wide_gap)
    gap = std::lower_bound(gaps_.begin(), gaps_.end(), std::pair{static_cast<uint32_t>(slot), 0U})
              ->second;
  return slots_[slot + 1].offset - gap - slots_[slot].offset;
}

stream_seq segment_index::next_of_subject(size_t slot) const {
  const uint64_t distance = slots_[slot].next;
  if (distance == 0) return {};
  if (distance == far_next) return far_.at(static_cast<uint32_t>(slot));
  return sequence(slot) + distance;
}

void segment_index::lead(size_t slot, stream_seq next) {
  const uint64_t distance = next == stream_seq{} ? 0 : next - sequence(slot);
  slots_[slot].next = std::min(distance, far_next);
  if (distance >= far_next) far_[static_cast<uint32_t>(slot)] = next;
}

size_t segment_index::memory() const {
  return slots_.capacity() * sizeof(slot) + sequences_.capacity() * sizeof(uint32_t)
         + gaps_.capacity() * sizeof(gaps_[0]) + far_.size() * 48;
}

} // namespace troupe::storage
