// Which messages a stream has, where they stand, and how those of a subject follow each other.
//
// Removing from the front costs nothing per message: `marks.live` moves, and a subject's entry goes
// on counting the messages before it until settle(), subject() or a removal takes them off.
// Until then the slots of removed segments are kept, since they lead from message to message.
//
// A message that is removed behind an older one of its subject stays in the chain as a *bridge*.
// Each walk along a chain unlinks the bridges that it crosses, and each new bridge pays for some
// steps of a walk along all chains. So their number stays a fraction of the messages and subjects.
//
// The oldest segments may be paged. An entry only counts its messages there, and its chain begins
// behind them. Paging takes effect at once; then each subject is *unchained* from the new paged
// segments, whose slots stay until that is done. paged_upkeep does what needs their pages.
//
// The segments before the *boundary* are cold. The first local one may begin before it, and is then
// *cut*. Resident segments that have become cold are unchained in the same way.
//
// Pure: no file is read here. Owned by its store.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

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

/// What the index cannot know of a message that is to be removed.
struct removal_facts {
  record_spot record;
  stream_seq last_paged{}; // the subject's last message afterwards, if that changes to a paged one
};

/// Some messages of one subject.
struct message_span {
  uint64_t messages = 0;
  stream_seq first{}, last{};
};

/// The totals that a segment has once the stream, or its local part, begins within it.
struct segment_rest {
  segment* in = nullptr; // null: no such segment
  uint64_t messages = 0, bytes = 0, live_record_bytes = 0;
};

/// Hears of the messages that were removed from the front without a look at their subjects. It must
/// neither look subjects up nor change anything.
class settle_observer {
public:
  /// `gone` ascends. Returns the steps that this has cost.
  virtual size_t on_settled(std::string_view subject, std::span<const stream_seq> gone) = 0;
  /// The same for cold messages, whose sequences only the cold store has. The span has all messages
  /// that the subject had from its first to its last one.
  virtual size_t on_settled_span(std::string_view subject, const message_span& gone) = 0;
  /// Instead of the rest of those calls: no message is left.
  virtual void on_emptied() = 0;

protected:
  ~settle_observer() = default;
};

class message_index {
public:
  using entry = subject_table::entry;

  /// So many neighbouring slots cost as much as one step along a chain.
  static constexpr size_t slots_per_step = 32;

  explicit message_index(medium kind) : kind_(kind) {}

  stream_marks marks;
  std::deque<std::shared_ptr<segment>> segments; // by sequence; the last one is written to
  settle_observer* observer = nullptr;
  /// The work of all searches so far: one for each subject, slot or small message looked at.
  mutable uint64_t steps = 0;
  /// Each backward scan under way has a copy.
  const std::shared_ptr<const void> scans = std::make_shared<char>();
  /// The numbers of the segments in which a read has met damage.
  mutable std::vector<uint64_t> suspects;
  void suspect(const segment& in) const {
    if (std::ranges::find(suspects, in.number) == suspects.end()) suspects.push_back(in.number);
  }

  uint64_t messages() const { return messages_; }
  uint64_t bytes() const { return bytes_; }
  const subject_table& subjects() const { return subjects_; }

  /// A message behind all others, which stands in the last segment.
  void add(const message_view& message, uint64_t offset, size_t record_size);

  struct spot {
    segment* in = nullptr;
    size_t slot = 0;
    explicit operator bool() const { return in != nullptr; }
    record_spot record() const {
      return {in, in->index.offset(slot), in->index.size(slot), in->index.has_headers(slot)};
    }
  };
  /// Returns the last segment that does not begin behind the sequence, or else the first.
  std::deque<std::shared_ptr<segment>>::const_iterator segment_from(stream_seq sequence) const;
  /// Returns where the segment behind that one begins; marks.next for the last.
  stream_seq segment_end(stream_seq sequence) const;
  /// Nothing unless a resident segment has such a message.
  spot find(stream_seq sequence) const;
  bool contains(stream_seq sequence) const;
  /// The first message at or after a sequence; marks.next if there is none.
  stream_seq next_live(stream_seq from) const;
  /// Returns the first sequence from `from` on without a message, or `end` if that is earlier.
  /// O(1) for a segment without gaps; otherwise it visits the slots.
  stream_seq next_gap(stream_seq from, stream_seq end) const;
  /// Returns the first message with headers at or after `from`, or marks.next. Returns an earlier
  /// sequence, from which to go on, after about `at_most` steps.
  stream_seq skip_to_headers(stream_seq from, size_t at_most) const;
  /// 0 if there are no messages.
  stream_seq last_live() const;
  /// O(segments + messages of one segment).
  uint64_t messages_from(stream_seq from) const;
  /// Of a sequence at or after its entry's `first`: the entry counts it.
  bool is_counted(stream_seq sequence) const;
  /// After a message that its entry counts, the next one; 0 if there is none.
  stream_seq next_counted(stream_seq sequence) const;
  /// Returns how many bridges the walks have unlinked so far.
  uint64_t unlinked_bridges() const { return unlinked_bridges_; }
  /// Returns how often find_last() has given a subject an earlier `last` so far.
  uint64_t cut_chains() const { return cut_chains_; }

  /// Settles that subject's chain first, so only the first call after a large removal is slow. Not
  /// during a visit.
  std::optional<entry> subject(std::string_view subject) const;
  /// Of a resident message, without a read. O(subjects + messages of its subject).
  std::string subject_of(stream_seq sequence) const;
  /// The `last` of a normalized entry is exact after this. May be called during a visit.
  void find_last(std::string_view subject, entry& e) const;
  /// What an entry says once messages that are gone have been taken off; false if none are left.
  bool normalize(entry& e) const;
  /// Stores an entry, or drops it if it counts nothing.
  void update(std::string_view subject, const entry& e) const;

  /// The message must be there, with that subject.
  removed remove(stream_seq sequence, std::string_view subject, const removal_facts& facts);
  /// O(removed segments + messages of one segment).
  removed remove_before(stream_seq sequence, const segment_rest& rest);
  /// Settles the chains, after the paged messages. True if there is more to do.
  bool settle(size_t at_most);
  bool is_unsettled() const { return unsettled_; }
  /// No entry counts a message before it.
  stream_seq settled_before() const { return unsettled_ ? settled_before_ : marks.live; }
  void set_settled_before(stream_seq sequence);

  // Paging.

  /// The messages before it are in paged segments.
  stream_seq resident_from() const { return resident_from_; }
  bool has_paged_segments() const { return !segments.empty() && segments.front()->is_paged(); }
  std::deque<std::shared_ptr<segment>>::const_iterator first_resident() const;
  /// Pages the first resident segment, which is not the last one. O(its slots).
  void page_next(std::shared_ptr<const index_file> pages);
  /// Returns whether chains may still lead through paged segments. No search may follow those.
  bool is_unchaining() const { return !chained_.empty(); }
  /// Takes about so many steps of that work.
  void unchain(size_t at_most) const;
  /// Does it for one subject, until `steps` is about `until`. Returns whether that subject is done.
  /// Not during a visit.
  [[nodiscard]] bool unchain(std::string_view subject, uint64_t until) const;
  /// Takes a message off a paged segment and the totals, but not off its subject.
  void take_off_paged(stream_seq sequence, const record_spot& record);
  /// Paging waits for a while as long as somebody else has a copy of this.
  const std::shared_ptr<const void> paging_hold = std::make_shared<char>();
  /// The numbers of the segments that were dropped with `keeps_index_file`.
  std::vector<uint64_t> unused_indexes;

  // Cold segments.

  /// The boundary; 0 if no message has ever been cold.
  stream_seq cold_end() const { return cold_end_; }
  /// No local message is before it.
  stream_seq local_from() const { return std::max(marks.live, cold_end_); }
  const removed& cold_totals() const { return cold_totals_; }
  std::deque<std::shared_ptr<segment>>::const_iterator first_local() const;
  /// Returns the segment of the row with this number; null if there is none.
  segment* cold_segment(uint64_t row) const;
  /// Returns the messages in a range, joined. O(its slots).
  std::vector<sequence_range> messages_in(sequence_range range) const;
  /// Returns the bytes of the local messages that a cut with this rest leaves out.
  uint64_t local_bytes_before(const segment_rest& rest) const;
  /// Moves the boundary to `end`. The segment has just the local messages before that, and they are
  /// settled. No total changes.
  void cool(std::shared_ptr<segment> fresh, stream_seq end, const segment_rest& rest);
  /// Returns whether chains may lead through cold sequences.
  bool has_cold_chains() const {
    return is_unchaining() && chained_.front()->index.first() < cold_end_;
  }
  /// Takes messages that have left their cold segment off the totals and the subjects.
  void remove_cold(const removed& gone, const std::vector<sequence_range>& ranges,
                   std::span<const cold_subject_removal> subjects);
  /// At a start: puts the cold segments in front, but not into the table. The local ones have no
  /// message before the boundary. The stream begins at `live` or later.
  void open_cold(std::vector<std::shared_ptr<segment>> all, stream_seq end, stream_seq live);
  /// The local segments that the boundary has passed, until a job removes their files.
  std::vector<std::shared_ptr<segment>> cooled;

  /// visit(segment, slot) for all slots in a range, also dead ones.
  template <class F>
  void visit_slots(sequence_range range, F&& visit) const {
    for (auto in = segment_from(range.first);
         in != segments.end() && (*in)->first() < end_of(range); ++in) {
      const segment_index& index = (*in)->index;
      for (size_t slot = index.find_from(range.first);
           slot < index.slots() && index.sequence(slot) < end_of(range); ++slot)
        visit(**in, slot);
    }
  }
  /// Lets go of segments at the front whose file is removed, and that are settled.
  void drop_ghosts();

  struct record_sums {
    uint64_t count = 0, bytes = 0, with_headers = 0;
  };
  uint64_t accounted(const record_sums& records) const;
  /// What a record counts.
  uint64_t accounted(size_t record_size, bool has_headers) const {
    return accounted({1, record_size, has_headers ? 1U : 0U});
  }
  uint64_t accounted(const record_spot& record) const;

private:
  friend class index_builder;

  /// Records that have just got their slots.
  void count_in(segment& in, const record_sums& records);
  /// Changes only slots and sums: index_builder unlinks the messages later.
  void mark_removed(sequence_range range);
  void find_first();
  spot slot_of(stream_seq sequence) const;
  /// The same for a sequence before the boundary.
  spot chained_slot(stream_seq sequence) const;
  /// Moves the local segments before `end` to `cooled`, and cuts the next one.
  void pass_local_segments(stream_seq end);
  void take_off(const record_spot& record);
  void remove_resident(const spot& at, stream_seq sequence, std::optional<entry>& e);
  /// Moves up to `at_most` messages from the entry's chain to its paged ones.
  void unchain_entry(entry& e, size_t at_most) const;
  /// The last message of its subject leads nowhere from now on.
  void end_chain(stream_seq last) const;
  void drop_first(entry& e) const;
  /// Takes up to `at_most` messages before marks.live off the entry, and reports them.
  void settle_entry(std::string_view subject, entry& e, size_t at_most) const;
  void unlink_bridges();
  void forget_if_empty();

  medium kind_;
  mutable subject_table subjects_;
  uint64_t messages_ = 0;
  uint64_t bytes_ = 0;
  bool unsettled_ = false;       // entries may begin before marks.live
  bool unsettled_again_ = false; // more of them since the pass over the subjects began
  std::string settled_to_;       // how far that pass is
  stream_seq settled_before_{}, settling_before_{};
  mutable std::vector<stream_seq> settled_; // scratch
  mutable uint64_t unlinked_bridges_ = 0, cut_chains_ = 0;
  mutable size_t found_at_ = 0; // segment_from() looks there first: limits and replays go in order
  stream_seq resident_from_{}, cold_end_{};
  removed cold_totals_;
  mutable std::vector<std::shared_ptr<segment>> chained_; // paged or cooled, and with slots
  mutable std::string unchained_to_;                      // the subject at which unchain() goes on
  size_t new_bridges_ = 0;
  std::string unlinked_to_;  // the subject at which unlink_bridges() has paused
  stream_seq unlinked_at_{}; // and the message
};

/// Returns the set of the first `slots` slots for which `is_message(slot)` holds.
template <class F>
std::shared_ptr<const gap_set> gaps_of(const segment_index& index, size_t slots, F&& is_message) {
  const auto gaps = std::make_shared<gap_set>(index.first());
  sequence_range run;
  for (size_t slot = 0; slot < slots; ++slot) {
    if (!is_message(slot)) continue;
    const stream_seq sequence = index.sequence(slot);
    if (sequence != end_of(run)) gaps->append(std::exchange(run, {sequence, 0}));
    ++run.count;
  }
  gaps->append(run);
  gaps->seal();
  return gaps;
}

} // namespace troupe::storage
