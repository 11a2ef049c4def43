// The members of a group as its log has them: those at the checkpoint, and each change behind it.
//
// Pure.
#pragma once

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "protocol/raft/ids.hpp"

namespace troupe::raft {

class member_history {
public:
  const membership& newest() const { return changes_.back().members; }
  /// At most the checkpoint's index, unless a change follows that.
  log_index newest_since() const { return changes_.back().since; }
  const membership& at(log_index index) const { return std::prev(first_after(index))->members; }
  /// Returns whether all changes behind `index` keep the voters.
  bool has_same_voters_since(log_index index) const {
    return std::all_of(std::prev(first_after(index)), changes_.end(),
                       [this](const change& one) { return one.members.voters == newest().voters; });
  }

  void add(log_index since, membership members) { changes_.push_back({since, std::move(members)}); }
  void cut_after(log_index index) { changes_.erase(first_after(index), changes_.end()); }
  /// Replaces all up to a new checkpoint.
  void start_with(log_index index, membership members) {
    changes_.erase(changes_.begin() + 1, first_after(index));
    changes_.front().members = std::move(members);
  }

private:
  struct change {
    log_index since{};
    membership members;
  };

  std::vector<change>::const_iterator first_after(log_index index) const {
    return std::ranges::upper_bound(changes_, index, {}, &change::since);
  }

  std::vector<change> changes_{1}; // the first is since 0
};

} // namespace troupe::raft
