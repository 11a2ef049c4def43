// Keeps the table of subjects true to the paged segments when messages go.
//
// The index cannot read, so a removal has two phases: this class finds out what the index has to
// know, or misses and changes nothing; then the index removes. It also settles the paged messages
// before the stream's first one, by the postings of their subjects.
//
// Owned by its store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/index/paged_search.hpp"

namespace troupe::storage {

/// A removal that its caller is about to make; see stream_store::with_pages_for().
struct planned_removal {
  enum class kind : uint8_t {
    message, // remove()
    erasure, // remove() with `erase`, or erase_removed() if the message is gone
    front,   // remove_before()
    cold,    // a cold_removed; with a sequence, the erasure of that message
  };
  kind what = kind::message;
  stream_seq sequence{};
  std::string_view subject{}; // of a message that is there
};

class paged_upkeep {
public:
  using entry = message_index::entry;

  paged_upkeep(message_index& index, page_reader& pages) : index_(index), pages_(pages) {}

  /// Prepares message_index::remove() for a message that is there. Returns nothing at a miss.
  std::optional<removal_facts> prepare(stream_seq sequence, std::string_view subject);
  /// The same if its record is located.
  std::optional<removal_facts> prepare(stream_seq sequence, std::string_view subject,
                                       const record_spot& record);
  /// Prepares message_index::remove_before(). O(messages of one segment).
  std::optional<segment_rest> prepare_front(stream_seq sequence);
  /// Prepares message_index::cool(). O(messages of one segment).
  std::optional<segment_rest> prepare_cut(stream_seq end);
  /// Takes steps until no chain leads through cold sequences. Returns false, a miss, before that.
  bool unchain_cold();
  /// Finds the bytes that a cold message has left in a local segment, as removed_record() does.
  std::optional<record_spot> local_record(stream_seq sequence);
  /// Prepares the erasure of a removed paged message. `in` is null if no file has it any more.
  std::optional<record_spot> removed_record(stream_seq sequence);
  /// Calls `change`, in which those above do not miss for these removals. Returns false at a miss.
  bool with_pages_for(std::span<const planned_removal> removals,
                      const std::function<void()>& change);
  /// Frees the pages and search results that with_pages_for() has kept for its next call.
  void forget_plan();
  /// Finds the subject of a paged message without its record. O(messages of its segment), in steps.
  std::optional<std::string> subject_of(stream_seq sequence);

  /// Returns whether entries count paged messages before the stream's first one.
  bool is_unsettled() const {
    return index_.settled_before() < std::min(index_.marks.live, index_.resident_from());
  }
  /// Returns whether the front has moved so far that look_ahead() is due.
  bool has_to_look_ahead() const {
    return index_.marks.live >= std::max(look_at_, index_.cold_end())
           && index_.marks.live + lead < index_.resident_from();
  }
  /// Reads slots that lie a little behind the front, so that a limit seldom has to wait for them.
  /// Returns false at a miss, which it does not repeat.
  bool look_ahead();
  /// Takes the unsettled messages off, and tells the observer.
  walk_outcome settle(uint64_t until);
  /// Does so for one subject, and returns message_index::subject(). Not during a visit.
  attempt<std::optional<entry>> settled_entry(std::string_view subject);
  /// Makes the `paged_first` of such an entry exact, here and in the table. Returns false at a
  /// miss.
  bool find_first(std::string_view subject, stream_seq& first);

private:
  /// A call that has no budget of its own yields after about a millisecond.
  static constexpr uint64_t steps_of_call = 8192;
  /// In sequences: how far look_ahead() reads, and how often.
  static constexpr uint64_t lead = 8192, look_interval = 512;

  /// What a backward search through one subject's paged messages has seen.
  struct newest_paged {
    stream_seq searched_from{};    // all from here on are in `found`
    std::vector<stream_seq> found; // descending; some may be removed
  };

  /// Returns the subject's last paged message that `stays`, or 0; nothing at a miss.
  std::optional<stream_seq> last_that_stays(std::string_view subject, const entry& e,
                                            const std::function<bool(stream_seq)>& stays,
                                            uint64_t until);
  /// Returns false, which is a miss, if the subject needs further steps.
  bool unchain(std::string_view subject, uint64_t until);
  std::optional<segment_rest> rest_from(segment& in, stream_seq sequence);
  bool plan_lasts(std::span<const planned_removal> removals);
  walk_outcome settle_run(const visited_run& run, stream_seq end);

  message_index& index_;
  page_reader& pages_;
  stream_seq look_at_{UINT64_MAX}; // no look is due until messages go from the front
  segment_pass settling_;
  std::vector<stream_seq> gone_; // scratch
  std::map<std::string, newest_paged, std::less<>> newest_;
  stream_seq newest_before_{}; // where the resident segments began for those searches
  bool has_plan_ = false;
  stream_seq unnamed_{}; // the message of subject_of()
  run_walk naming_;
};

} // namespace troupe::storage
