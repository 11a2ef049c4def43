// Asks the other servers of the cluster for their status, over the system account.
//
// Any thread that may wait. Each server has at most one request under way, and one that has missed
// a request delays no caller until it answers again.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

struct node_context;

class peer_poll {
public:
  peer_poll();

  /// The latest answers to STATUSZ, or to STATSZ from nats-server, by server id. Empty without a
  /// system account.
  std::map<std::string, std::string> ask(const node_context& node,
                                         const std::vector<std::string>& server_ids);

private:
  struct state;
  std::shared_ptr<state> state_; // shared with the requests
};

} // namespace troupe
