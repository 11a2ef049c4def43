// Turns the nodes that match a subject into one contiguous result.
//
// Place in the flow: shard_core, on a miss of match_cache. Owned by one reactor. It keeps its
// scratch memory, so that building allocates nothing in the long run.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/routing/match_cache.hpp"
#include "actors/routing/subject_index.hpp"

namespace troupe::routing {

class result_builder {
public:
  /// Fills `out`, whose vectors are empty. Spans of a group under one filter point into the index,
  /// all others into `out`.
  void build(const subject_index& index, std::string_view subject, uint64_t hash,
             cached_match& out);
  /// Copies the matching interest out of `all`, which has that of all reactors. Its cost grows with
  /// the matching filters and queue groups, not with their subscriptions.
  void collect(const subject_index& all, reactor_index self, std::string_view subject,
               uint64_t hash);
  /// Fills `out` from that copy and from `own`, which has the subscriptions of reactor `self`.
  void build_collected(const subject_index& own, reactor_index self, std::string_view subject,
                       uint64_t hash, cached_match& out);

private:
  /// Groups of one name: those of groups_ from `first` on, linked by next_.
  struct merged_group {
    uint32_t first;
    uint32_t last;
    uint32_t count;
  };

  struct shared_group {
    size_t name_at, name_size;       // in shared_names_
    size_t weights_at, weight_count; // in shared_weights_
  };

  void add_shared_groups(reactor_index self, cached_match& out);
  void merge_by_name(const subject_index& index);
  queue_match join(const subject_index& index, const merged_group& m, cached_match& out) const;

  std::vector<uint32_t> groups_; // ids, in the order found
  std::vector<uint32_t> next_;   // place in groups_ of the next of the same name
  std::vector<merged_group> merged_;
  uint64_t mark_ = 0;
  // What `collect` has found.
  std::vector<shared_group> shared_groups_; // with members elsewhere
  std::string shared_names_;
  std::vector<remote_weight> shared_weights_;
  uint64_t shared_plain_ = 0;
  bool has_own_group_ = false;
  subject_index::walk_scratch scratch_;
};

} // namespace troupe::routing
