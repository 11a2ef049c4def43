#include "protocol/websocket/client_handshake.hpp"

#include <algorithm>

#include "protocol/base64.hpp"

namespace troupe::websocket {
namespace {

/// "200 OK"; empty: the answer is no HTTP.
std::string_view status_in(std::string_view head) {
  constexpr size_t version_bytes = sizeof "HTTP/1.1", longest = 100;
  const std::string_view line = head.substr(
      0, static_cast<size_t>(std::ranges::find_if(head, [](unsigned char c) { return c < ' '; })
                             - head.begin()));
  if (!line.starts_with("HTTP/1.") || line.size() < version_bytes) return {};
  return line.substr(version_bytes, longest);
}

bool has_status(std::string_view head, std::string_view code) {
  const std::string_view status = status_in(head);
  return status.substr(0, status.find(' ')) == code;
}

} // namespace

std::string tunnel_request(const std::string& target, const std::string& user,
                           const std::string& pass) {
  std::string out = "CONNECT " + target + " HTTP/1.1\r\nHost: " + target + "\r\n";
  if (!user.empty())
    out += "Proxy-Authorization: Basic " + base64_encode(user + ':' + pass) + "\r\n";
  return out += crlf;
}

result<void> judge_tunnel_answer(std::string_view head) {
  if (has_status(head, "200")) return {};
  return error{errc::malformed, "proxy CONNECT failed: " + std::string(status_in(head))};
}

std::string upgrade_request(const upgrade_offer& offer) {
  std::string out = "GET " + offer.path + " HTTP/1.1\r\nHost: " + offer.host
                    + "\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: "
                    + offer.key + "\r\nSec-WebSocket-Version: 13\r\n";
  if (offer.compression)
    out += "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover; "
           "client_no_context_takeover\r\n";
  if (offer.no_masking) out += "Nats-No-Masking: true\r\n";
  return out += crlf;
}

result<upgrade_facts> judge_upgrade_answer(std::string_view head, const upgrade_offer& offer) {
  const error invalid{errc::malformed,
                      "invalid websocket connection, status " + std::string(status_in(head))};
  if (!has_status(head, "101") || head.find(crlf) == head.npos) return invalid;
  // Headers have one grammar in requests and answers.
  size_t scanned = 0;
  const parsed_head parsed =
      parse_head(std::string("GET / HTTP/1.1").append(head.substr(head.find(crlf))), scanned,
                 {.host_required = false});
  const http_request& fields = parsed.request;
  if (parsed.is != parsed_head::state::whole || !fields.has_token("Upgrade", "websocket")
      || !fields.has_token("Connection", "upgrade")
      || fields.header("Sec-WebSocket-Accept") != accept_key(offer.key))
    return invalid;
  const std::string extensions = lower_case(fields.header("Sec-WebSocket-Extensions"));
  upgrade_facts agreed;
  agreed.compression =
      offer.compression && extensions.find("permessage-deflate") != extensions.npos;
  if (agreed.compression && extensions.find("server_no_context_takeover") == extensions.npos)
    return error{errc::malformed, "compression negotiation error"};
  agreed.no_masking = offer.no_masking && fields.header("Nats-No-Masking") == "true";
  return agreed;
}

} // namespace troupe::websocket
