// The gateways' snapshots for the monitoring pages. Called on the links' reactor.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/gateway/gateway_link.hpp"
#include "actors/observe/gateway_snapshot.hpp"
#include "actors/session/session_messages.hpp"

namespace troupe::gateway {

struct gateway_query {
  bool with_accounts = false;
};
using gateway_report_ptr = std::shared_ptr<observe::gateway_snapshot>;

/// Asks for a part of the filters that an outbound connection has brought.
struct filter_slice {
  link_id link{};
  std::shared_ptr<const std::vector<std::string>> accounts;
  report_place from{};
};
struct filter_report {
  std::vector<std::pair<size_t, observe::sub_snapshot>> filters; // with the account's position
  std::optional<report_place> next;
};
using filter_report_ptr = std::shared_ptr<filter_report>;

observe::gateway_snapshot report_gateways(const mesh_core& mesh, const gateway_links& links,
                                          const links::link_directory& directory,
                                          gateway_query query);
filter_report report_filters(const gateway_link& link, const links::link_directory& directory,
                             const filter_slice& wanted);
/// The rows of /actorz.
std::vector<observe::actor_snapshot> as_actors(const observe::gateway_snapshot& gateways);

} // namespace troupe::gateway
