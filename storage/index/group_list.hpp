// The list of a group of paged segments, as their store knows it. A group has the segments whose
// numbers fall into one range of `stream_files::group_size`.
//
// Its bits stay a superset of the truth while messages are removed, and its counts are *exact* only
// until the first one is. It is dropped with its file as soon as the file of a member changes or
// goes, or one of its pages is bad. The members' own lists serve wherever it cannot.
//
// On the store's thread, but for the functions that say otherwise.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "protocol/result.hpp"
#include "storage/index/group_format.hpp"
#include "storage/index/index_file.hpp"
#include "storage/index/message_index.hpp"

namespace troupe::storage {

class group_list {
public:
  /// Notes the sequences and messages of a result of members_of().
  group_list(const stream_files& files, const member_range& members);

  /// Stands for all members in a run_walk. Without `pages`, the group could not get a list.
  segment whole;
  /// The job that gives the file its name is committed.
  bool is_in_place = false;

  stream_seq first() const { return bounds_.front(); }
  stream_seq end() const { return bounds_.back(); }
  /// Returns the position of the member whose sequences include this one.
  size_t member_at(stream_seq sequence) const;
  /// Returns where a member begins, or end() behind the last one.
  stream_seq first_of(size_t member) const { return bounds_[std::min(member, bounds_.size() - 1)]; }

  bool is_dropped() const { return is_dropped_ || (whole.pages && whole.pages->is_lost()); }
  bool is_usable() const { return is_in_place && whole.pages && !is_dropped(); }
  /// Counts the messages that the list has, and the members no more. O(members).
  uint64_t removed(const message_index& index) const;
  bool is_exact(const message_index& index) const { return is_usable() && removed(index) == 0; }

  /// Gives `whole` the pages of this file, and returns its identity. On a thread that may wait,
  /// before the members have the list.
  result<std::string> read_head(const stream_files& files, file& from);
  /// Ends its use, before a job removes or replaces the file.
  void drop();

private:
  std::vector<stream_seq> bounds_;
  bool is_dropped_ = false;
};

/// Returns the segments of the group that has this number. The range is empty unless they are
/// several, all paged, followed by another group of their kind, not cut, and within the reach of a
/// run's distances.
member_range members_of(const stream_files& files, const message_index& index, uint64_t number);
/// Drops the list of the segment's group, if it has one.
void drop_group_list(const segment& in);

// These wait for the disk. `numbers` name the groups whose files a start has found.

/// Gives the members each list that is true of them. Reports one whose head is damaged.
void open_group_lists(const stream_files& files, const message_index& index,
                      std::span<const uint64_t> numbers);
/// Removes the other files: an erasure could miss them, and they may have its subject.
result<void> remove_unused_group_lists(const stream_files& files, const message_index& index,
                                       std::span<const uint64_t> numbers);
/// Reads all pages from the disk, and reports and drops the list if one is bad. Any thread.
void check_group_list(const stream_files& files, const index_file& list);

} // namespace troupe::storage
