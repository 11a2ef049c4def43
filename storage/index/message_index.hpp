// Which messages a stream has, where they stand, and how those of a subject follow each other.
//
// Removing from the front costs nothing per message: `marks.live` moves, and what a subject's entry
// counts before it is taken off when the entry is next used, or by settle(). Until then the slots
// of removed segments are kept, since they lead from message to message.
//
// Pure: no file is read here. Owned by its store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/index/subject_table.hpp"
#include "storage/message.hpp"
#include "storage/segment/segment.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

enum class medium : uint8_t { disk, memory };

struct removed {
  uint64_t messages = 0;
  uint64_t bytes = 0;
};

class message_index {
public:
  using entry = subject_table::entry;

  explicit message_index(medium kind) : kind_(kind) {}

  stream_marks marks;
  std::deque<std::shared_ptr<segment>> segments; // by sequence; the last one is written to

  uint64_t messages() const { return messages_; }
  uint64_t bytes() const { return bytes_; }
  const subject_table& subjects() const { return subjects_; }

  /// A message behind all others, which stands in the last segment.
  void add(const message_view& message, uint64_t offset, size_t record_size);

  struct spot {
    segment* in = nullptr;
    size_t slot = 0;
    explicit operator bool() const { return in != nullptr; }
  };
  /// Nothing if there is no such message.
  spot find(stream_seq sequence) const;
  /// The first message at or after a sequence; marks.next if there is none.
  stream_seq next_live(stream_seq from) const;
  /// 0 if there are no messages.
  stream_seq last_live() const;
  /// The next one of the same subject, which may be removed; 0 if there is none.
  stream_seq next_of_subject(stream_seq sequence) const;

  std::optional<entry> subject(std::string_view subject) const;
  /// Its `last` is exact after this.
  void find_last(entry& e) const;
  /// What an entry says once messages that are gone have been taken off; false if none are left.
  bool normalize(entry& e) const;

  /// The message must be there, with that subject.
  removed remove(stream_seq sequence, std::string_view subject);
  /// O(removed segments + messages of one segment).
  removed remove_before(stream_seq sequence);
  /// True if there is more to do.
  bool settle(size_t at_most);
  bool is_unsettled() const { return unsettled_; }

  /// visit(segment, slot) for all slots in a range, also dead ones.
  template <class F>
  void visit_slots(sequence_range range, F&& visit) const {
    for (auto in = segment_from(range.first);
         in != segments.end() && (*in)->index.first() < end_of(range); ++in) {
      const segment_index& index = (*in)->index;
      for (size_t slot = index.find_from(range.first);
           slot < index.slots() && index.sequence(slot) < end_of(range); ++slot)
        visit(**in, slot);
    }
  }
  /// Removes a message whose subject is unknown. O(messages).
  removed remove_unreadable(stream_seq sequence);
  /// Lets go of segments at the front whose file is removed.
  void drop_ghosts();

  /// What a record counts.
  uint64_t accounted(size_t record_size, bool has_headers) const {
    return accounted({1, record_size, has_headers ? 1U : 0U});
  }
  uint64_t accounted(const spot& at) const;

private:
  friend class index_builder;

  /// The last one that does not begin behind the sequence, or else the first.
  std::deque<std::shared_ptr<segment>>::const_iterator segment_from(stream_seq sequence) const;
  struct record_sums {
    uint64_t count = 0, bytes = 0, with_headers = 0;
  };
  uint64_t accounted(const record_sums& records) const;
  /// Records that have just got their slots.
  void count_in(segment& in, const record_sums& records);
  /// Their subjects count them until recount().
  void mark_removed(sequence_range range);
  void find_first();
  spot slot_of(stream_seq sequence) const;
  void take_off(const spot& at);
  /// The same in steps: an entry that is not done yet begins before marks.live.
  bool normalize(entry& e, size_t& steps) const;
  void forget_if_empty();
  void recount(entry& e);

  medium kind_;
  mutable subject_table subjects_;
  uint64_t messages_ = 0;
  uint64_t bytes_ = 0;
  bool unsettled_ = false;       // entries may begin before marks.live
  bool unsettled_again_ = false; // more of them since the pass over the subjects began
  std::string settled_to_;       // how far that pass is
};

} // namespace troupe::storage
