// Messages from another server that ask for a trace: this server tells what became of them here.
//
// Pure, but for the log.
#pragma once

#include <memory>

#include "actors/links/server_link.hpp"
#include "actors/routing/account.hpp"
#include "actors/routing/message_trace.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe::links {

struct routed_trace {
  std::shared_ptr<routing::message_trace> trace; // nullptr: it is not traced
  bool is_dropped = false; // it must not be delivered, since it was sent for its trace alone
};
routed_trace begin_routed_trace(const peer_op& message, server_link& from,
                                const routing::account_ptr& account);
/// Sends a traced message with the number of its hop.
bool send_traced(server_link& link, peer_message line, const routing::message& m);

} // namespace troupe::links
