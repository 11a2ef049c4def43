// The node's link directories, one on each reactor: their start, and their part in monitoring
// pages.
//
// Belongs to the thread that has the node, and outlives the reactors' threads.
#pragma once

#include <caf/scoped_actor.hpp>

#include <vector>

#include "actors/links/directory_messages.hpp"
#include "actors/session/node_context.hpp"
#include "protocol/result.hpp"

namespace troupe {

class link_directories {
public:
  /// Once, before the drivers run. From then on accounts and hubs know the directories.
  void open(node_context& node, const std::vector<hub_handle>& hubs,
            routing::shard_environment& shards);
  const std::vector<links::directory_handle>& handles() const { return handles_; }

  /// One row for each of these links in each account that has a link shard, by link and account.
  /// `list`: with the filters, not only their number. Any thread that may wait.
  result<std::vector<links::interest_row>> gather_interest(caf::scoped_actor& self,
                                                           std::vector<links::link_number> numbers,
                                                           bool list) const;

private:
  std::vector<links::directory_handle> handles_; // by reactor
};

} // namespace troupe
