// /accountz and /accstatz: the accounts and their traffic. Pure.
#pragma once

#include "actors/observe/snapshots.hpp"
#include "protocol/monitor/page_options.hpp"
#include "protocol/result.hpp"

#include <string>

namespace troupe::http {

/// All account names, or one account in detail; an error is the text of a 400.
result<std::string> render_accountz(const accountz_options& options,
                                    const observe::node_snapshot& node, bool has_jetstream,
                                    observe::wall_time now);

/// Traffic of the accounts in use, or of all.
std::string render_accstatz(const accstatz_options& options, const observe::node_snapshot& node,
                            observe::wall_time now);

} // namespace troupe::http
