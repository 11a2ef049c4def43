// The member `cluster_status` of /statusz: the problems, planned work and sums of all servers that
// routes connect. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "http/status/peer_status.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

/// `own_page` is this server's plain /statusz, which is read like those of the peers.
void write_cluster_status(json_writer& w, std::string_view own_page,
                          const std::vector<peer_status>& peers);

} // namespace troupe::http
