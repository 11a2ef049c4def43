// The gateways as the monitoring pages show them. Pure.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/gateway/gateway_protocol.hpp"
#include "actors/links/link_set.hpp"
#include "actors/observe/gateway_snapshot.hpp"

namespace troupe::gateway {

/// A connection as its supervisor knows it.
struct gateway_entry : links::supervised_link {
  bool is_outbound = false;
  peer_info_ptr remote; // from its introduction on
  bool is_admitted = false;
  bool is_suspected = false;
  api_border border = api_border::open;
};

struct gateway_query {};
/// Without the interest in each account: the directories have that.
struct gateway_report {
  observe::gateway_snapshot gateways;
  /// Of the outbound connections, then of the inbound ones, each in their order.
  std::vector<links::link_number> numbers;
};
using gateway_report_ptr = std::shared_ptr<gateway_report>;

gateway_report report_gateways(const mesh_core& mesh,
                               const std::map<link_id, gateway_entry>& entries,
                               const links::open_links& open);
/// The gateways' part of the census.
link_tally tally_gateways(const mesh_core& mesh, const std::map<link_id, gateway_entry>& entries);
/// `rows` are those of `gateway_report::numbers`. `accounts`: the names of all, in their order.
void add_interest(observe::gateway_snapshot& to, std::vector<links::interest_row> rows,
                  const std::vector<std::string>& accounts);
/// The rows of /actorz.
std::vector<observe::actor_snapshot> as_actors(const observe::gateway_snapshot& gateways);

} // namespace troupe::gateway

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_report_ptr)
