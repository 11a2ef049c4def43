// The other servers of the cluster with their answers to STATUSZ, and whose names this server's
// monitoring port may show. Pure.
//
// To a visitor without a login, a port shows no more of a peer than the peer's own port does.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/observe/snapshots.hpp"
#include "http/status/link_state.hpp"

namespace troupe::http {

enum class peer_state : std::uint8_t {
  ok,
  withheld,    // its numbers may be shown, but no names
  unsupported, // nats-server, which knows no problems
  no_answer,
  unreachable, // this server has no system account to ask by
  down,
};
std::string_view to_text(peer_state state);

struct peer_status {
  std::string name, server_id;
  peer_state state = peer_state::down;
  std::string_view answer; // lives in the `answers` that it was found in
  bool may_show_names = false;
};

/// Returns the ids of the servers that routes lead to.
std::vector<std::string> routed_server_ids(const std::vector<link_state>& links);

/// Returns one for each route of `links`. `answers`: to STATUSZ or STATSZ, by server id.
std::vector<peer_status> peer_statuses(const observe::node_snapshot& self,
                                       const std::vector<link_state>& links,
                                       const std::map<std::string, std::string>& answers);

} // namespace troupe::http
