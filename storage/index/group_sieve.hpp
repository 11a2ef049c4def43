// Lets a search pass over the segments in which their group's list has no matching subject.
//
// It walks a list only until it has seen a match in the segment in question, and keeps what it has
// seen of one group. So it costs little where many segments match. The scope stays the same.
//
// On the store's thread. The store may change, or be opened anew, between the calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "storage/index/group_list.hpp"
#include "storage/index/run_walk.hpp"

namespace troupe::storage {

class group_sieve {
public:
  /// Raises `from` over paged segments without a match. When it is done, `from` is in a segment
  /// that may have one. `until` is as in run_walk::advance().
  walk_outcome pass_forward(page_reader& pages, run_walk::scope subjects, stream_seq& from,
                            uint64_t until);
  /// The same backward for the sequence in front of `before`, and no further than to `floor`.
  walk_outcome pass_backward(page_reader& pages, run_walk::scope subjects, stream_seq& before,
                             stream_seq floor, uint64_t until);

private:
  /// Goes on until `members_` has the bit of this member, or all bits that the list has.
  walk_outcome learn(page_reader& pages, const std::shared_ptr<group_list>& group,
                     run_walk::scope subjects, size_t member, uint64_t until);

  std::weak_ptr<group_list> group_;
  run_walk walk_;
  uint64_t members_ = 0; // that have a matching subject, as far as the walk has come
  bool has_walked_ = false;
};

} // namespace troupe::storage
