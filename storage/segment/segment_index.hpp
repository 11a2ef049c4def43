// Where the messages of one segment stand: 8 bytes for each.
//
// A slot also leads to the next message of the same subject. So when a subject's oldest message
// goes, its next one is found without reading, and the size of a message is known from its
// neighbours.
//
// Segments that have lost messages are copied; then slots are no longer one per sequence, and each
// has its sequence beside it (4 bytes more).
//
// Pure. Owned by its store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <utility>
#include <vector>

#include "protocol/jetstream/sequence.hpp"

namespace troupe::storage {

class segment_index {
public:
  static constexpr size_t none = ~size_t{0};
  /// Records begin below this offset: twice the size of a segment, which grows when it is
  /// encrypted.
  static constexpr uint64_t max_offset = 1U << 26;

  /// `first`: no message in it is older.
  explicit segment_index(stream_seq first) : first_(first) {}

  /// A message behind all others, in sequence and offset.
  void push(stream_seq sequence, uint64_t offset, size_t size, bool has_headers);
  /// A message without bytes that only leads on to the next one of its subject.
  void push_bridge(stream_seq sequence, stream_seq next);
  void reserve(size_t slots) { slots_.reserve(slots); }
  /// Nothing more comes: gives back spare memory.
  void seal();

  stream_seq first() const { return first_; }
  /// False if a sequence is too far from the first one to be pushed.
  bool reaches(stream_seq sequence) const {
    return sequence < first_ || sequence - first_ <= 0xffffffff;
  }
  size_t slots() const { return slots_.size(); }
  /// The slot of a sequence, or `none`; a slot may be dead.
  size_t find(stream_seq sequence) const;
  /// The first slot at or after a sequence; slots() if there is none.
  size_t find_from(stream_seq sequence) const;
  stream_seq sequence(size_t slot) const {
    return first_ + (sequences_.empty() ? slot : sequences_[slot]);
  }

  bool live(size_t slot) const { return slots_[slot].live; }
  bool has_headers(size_t slot) const { return slots_[slot].headers; }
  /// Returns whether any slot has headers, also a dead one.
  bool has_any_headers() const { return has_any_headers_; }
  uint64_t offset(size_t slot) const { return slots_[slot].offset; }
  size_t size(size_t slot) const;

  /// True if messages of its subject before it may lead here.
  bool is_bridge(size_t slot) const { return slots_[slot].bridge; }
  void remove(size_t slot, bool bridge) {
    slots_[slot].live = false;
    slots_[slot].bridge = bridge;
  }

  /// The next message of the same subject; 0 if there is none.
  stream_seq next_of_subject(size_t slot) const;
  void lead(size_t slot, stream_seq next);

  size_t memory() const;

private:
  struct slot {
    uint64_t offset : 26;
    uint64_t gap : 8; // bytes between this record and the next one
    uint64_t live : 1;
    uint64_t headers : 1;
    uint64_t bridge : 1;
    uint64_t next : 27; // how far the next message of the subject is
  };
  static_assert(sizeof(slot) == 8);
  static constexpr uint64_t wide_gap = 0xff;           // stands in gaps_
  static constexpr uint64_t far_next = (1U << 27) - 1; // stands in far_
  static constexpr uint64_t filled_gap = 64;           // longer ones make the slots sparse

  void make_room(stream_seq sequence);
  void make_sparse();
  void add(stream_seq sequence, slot s);

  stream_seq first_;
  std::vector<slot> slots_;
  std::vector<uint32_t> sequences_; // less first_; empty while there is a slot for each sequence
  size_t last_record_ = none;
  uint64_t end_ = 0;                                // of the last record
  std::vector<std::pair<uint32_t, uint32_t>> gaps_; // slot, bytes; sorted
  std::unordered_map<uint32_t, stream_seq> far_;
  bool sparse_ = false, has_any_headers_ = false;
};

} // namespace troupe::storage
