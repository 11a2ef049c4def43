// The HTTP of a server that dials: a tunnel through a proxy, and the upgrade to WebSocket.
//
// Pure. Errors are `malformed`, with a text for the log.
#pragma once

#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "protocol/websocket/handshake.hpp"

namespace troupe::websocket {

/// `target` is host:port. Without a user the request has no login.
std::string tunnel_request(const std::string& target, const std::string& user,
                           const std::string& pass);
/// `head`: the proxy's answer, with its empty line.
result<void> judge_tunnel_answer(std::string_view head);

struct upgrade_offer {
  std::string host, path;
  std::string key; // 16 random bytes in base64
  bool compression = false, no_masking = false;
};

std::string upgrade_request(const upgrade_offer& offer);
/// The parts of the offer that the server has agreed to.
result<upgrade_facts> judge_upgrade_answer(std::string_view head, const upgrade_offer& offer);

} // namespace troupe::websocket
