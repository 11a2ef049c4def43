// Records the vote of a member without a log in the node's log, and finishes the member's other
// writes without the disk. Entries therefore wait only behind a new vote.
//
// The record is a vote and a checkpoint without a position. The checkpoint has the committed
// members, and is in doubt if the member may have cast a vote that no record has had.
//
// Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "actors/raft/member_context.hpp"

namespace troupe::raft {

class vote_keeper {
public:
  /// Takes the next write of the member's log, and orders a record if that changes it.
  void take(const storage::log_write& write, member_context& context);
  /// Finishes the writes that have waited for the oldest record.
  void on_written(member_log& log);

private:
  std::vector<std::size_t> waiting_; // for each record under way, the writes that finish with it
  std::optional<bool> was_complete_; // of the newest record of this start
};

} // namespace troupe::raft
