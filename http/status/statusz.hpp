// /statusz: the main figures of a node and its problems. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "http/endpoints/varz.hpp"
#include "http/query.hpp"
#include "http/status/status_board.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

struct statusz_options {
  bool links = false;
  bool peers = false;   // figures of the other servers of the cluster
  bool cluster = false; // the problems and sums of all its servers
  bool busy = false;    // the busiest actors and accounts
};
result<statusz_options> parse_statusz(const query& params);

struct statusz_view {
  const observe::node_snapshot& node;
  const node_status& status;
  observe::reactor_snapshot totals;
  process_usage usage;
  observe::jetstream_snapshot_ptr jetstream;
  std::map<std::string, std::string> peer_answers; // by server id
  observe::wall_time now;
  observe::busy_snapshot busy = {};
};
std::string render_statusz(const statusz_options& options, const statusz_view& view);

void write_problem(json_writer& w, const problem& p, observe::wall_time now);

/// Members for another server's answer to STATUSZ or STATSZ. Only numbers pass: this port may have
/// no login, and must not show the clients of a server whose own port is closed.
void write_peer_figures(json_writer& w, std::string_view answer);

} // namespace troupe::http
