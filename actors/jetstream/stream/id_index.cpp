#include "actors/jetstream/stream/id_index.hpp"

#include <span>
#include <utility>

namespace troupe::jetstream {

void id_index::table::put(slot entry) {
  std::uint32_t at = home(entry.tag);
  while (slots[at].tag != 0)
    at = after(at);
  slots[at] = entry;
  ++size;
}

/// Moves later entries of the run into the hole, so that no probe ends before its entry.
void id_index::table::vacate(std::uint32_t hole) {
  const auto distance = [this](std::uint32_t from, std::uint32_t to) {
    return to >= from ? to - from : to + capacity - from;
  };
  for (std::uint32_t at = after(hole); slots[at].tag != 0; at = after(at))
    if (distance(home(slots[at].tag), at) >= distance(hole, at))
      slots[std::exchange(hole, at)] = slots[at];
  slots[hole] = {};
  --size;
}

std::uint32_t id_index::tag_of(const storage::id_hash& hash) const {
  return static_cast<std::uint32_t>(keyed_({hash.data(), hash.size()})) | 1;
}

/// All tables fill at the same pace. Each has its own series of capacities, or they would all
/// double within a few publishes.
void id_index::resize(std::size_t number, std::uint64_t entries) {
  constexpr std::uint64_t scale = max_tables / 4; // a series begins with 4 to 7 slots
  std::uint64_t scaled = max_tables + number;
  while (scaled / scale < 2 * entries)
    scaled *= 2;
  const auto capacity = static_cast<std::uint32_t>(scaled / scale);
  const table old = std::exchange(tables_[number], {std::make_unique<slot[]>(capacity), capacity});
  for (const slot& entry : std::span{old.slots.get(), old.capacity})
    if (entry.tag != 0) tables_[number].put(entry);
  capacity_ = capacity_ - old.capacity + capacity;
}

void id_index::put(slot entry) {
  const std::size_t number = number_of(entry.tag);
  table& in = tables_[number];
  if (in.size >= in.capacity / 4 * 3) resize(number, in.size + 1);
  in.put(entry);
}

void id_index::split() {
  id_index parts; // so that a lack of memory leaves this index whole
  parts.tables_.resize(max_tables);
  for (const slot& entry : std::span{tables_[0].slots.get(), tables_[0].capacity})
    if (entry.tag != 0) parts.put(entry);
  tables_ = std::move(parts.tables_);
  capacity_ = parts.capacity_;
}

void id_index::insert(const storage::id_hash& hash, std::uint32_t value) {
  if (tables_.empty()) {
    tables_.resize(1);
    keyed_ = keyed_hash::random();
  }
  if (tables_.size() == 1 && size_ == max_unsplit_size) split();
  put({tag_of(hash), value});
  ++size_;
}

void id_index::erase(const storage::id_hash& hash, std::uint32_t value) {
  if (size_ == 0) return;
  const std::uint32_t tag = tag_of(hash);
  const std::size_t number = number_of(tag);
  table& in = tables_[number];
  if (in.size == 0) return;
  std::uint32_t at = in.home(tag);
  while (in.slots[at].tag != 0 && in.slots[at].value != value)
    at = in.after(at);
  if (in.slots[at].tag == 0) return;
  in.vacate(at);
  if (--size_ == 0) *this = {};
  else if (in.size < in.capacity / 8) resize(number, in.size);
}

} // namespace troupe::jetstream
