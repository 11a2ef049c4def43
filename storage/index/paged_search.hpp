// The parts of searches that go through paged segments. Each keeps its progress, also at a miss,
// and names segments by their sequences, so the index may change between the calls.
//
// `until` bounds a call by the steps that the index counts. On the store's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/index/group_sieve.hpp"
#include "storage/index/run_walk.hpp"

namespace troupe::storage {

/// Turns the outcome of a walk into that of a store's call.
step_result step_of(walk_outcome how, const page_reader& pages);

/// Takes steps of unchaining. Returns whether a search may follow the chains of these subjects.
bool unchain_for(const message_index& index, const subject_filters& filters, size_t at_most);

/// Moves forward through the paged segments that have messages, with a walk for each.
struct segment_pass {
  /// Makes the first such segment from `from` on the present one, unless that still has messages
  /// from there on. Returns null if there is none before `end`; then `low` is not before `end`.
  std::shared_ptr<segment> enter(const message_index& index, const subject_filters& filters,
                                 stream_seq from, stream_seq end);

  stream_seq low{}, high{}; // the part of the present segment that the walk is for
  run_walk walk;
};

/// Counts the matching messages from a sequence on, given those from a later one on. It goes
/// backward, in O(lists x their matching subjects). An exact group list stands for its members.
class paged_count {
public:
  paged_count(stream_seq from, stream_seq counted_from, message_span counted)
      : from_(from), low_(counted_from), high_(counted_from), counted_(counted) {}

  walk_outcome advance(page_reader& pages, const subject_filters& filters, uint64_t until);
  /// Returns whether the boundary has split the segment under way, which ends this count.
  bool is_split(const message_index& index) const;
  void on_append() { ++counted_.messages; }
  void on_remove(stream_seq sequence, std::string_view subject);

  /// Its `first` is a lower bound, and it has no `last`.
  const message_span& counted() const { return counted_; }

private:
  /// Chooses the part in front of `high_`. It stays empty if the count has reached `floor`.
  walk_outcome choose_part(page_reader& pages, const subject_filters& filters, stream_seq floor,
                           uint64_t until);
  walk_outcome count_segment(page_reader& pages, const subject_filters& filters, uint64_t until);
  walk_outcome count_group(page_reader& pages, const subject_filters& filters, uint64_t until);

  stream_seq from_;
  stream_seq low_, high_; // the part of a segment that the walk is for; all behind it is counted
  run_walk walk_;
  std::shared_ptr<group_list> group_; // if that part is a whole group
  message_span in_group_;             // counts only once the walk has ended without a removal there
  group_sieve sieve_;
  message_span counted_;
};

/// Finds the first matching messages of the first paged segment that has any.
class paged_first_search {
public:
  explicit paged_first_search(size_t most) : most_(most) {}

  /// Passes over messages before `from`, which may grow from call to call. The next search for
  /// these filters should get the same sieve.
  walk_outcome advance(page_reader& pages, const subject_filters& filters, group_sieve& sieve,
                       stream_seq from, uint64_t until);
  /// No match is before it.
  stream_seq begin() const { return pass_.low; }
  /// At the end, each match before it has been found.
  stream_seq end() const { return found_.empty() ? pass_.low : end_; }
  /// Descending. Some may be removed.
  std::vector<stream_seq> take();

private:
  void keep(stream_seq match);

  segment_pass pass_;
  std::vector<stream_seq> found_; // a heap, the highest first
  stream_seq end_{};
  size_t most_;
};

/// Finds a subject's last message before `before`, which is not behind the paged segments. Lowers
/// `before` as it goes; when it is done, that is the message, or 0 if there is none.
walk_outcome find_paged_before(page_reader& pages, std::string_view subject, stream_seq& before,
                               uint64_t until);
/// The same for the first message at or after `from`, which rises.
walk_outcome find_paged_from(page_reader& pages, std::string_view subject, stream_seq& from,
                             uint64_t until);

} // namespace troupe::storage
