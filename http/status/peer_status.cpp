#include "http/status/peer_status.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/auth/loopback.hpp"
#include "protocol/json/value.hpp"

namespace troupe::http {
namespace {

/// `monitor` is that member of the peer's page. A release that does not tell of its login may have
/// one.
bool may_show_names_of(const observe::node_snapshot& self, json_value monitor) {
  const auto& own = self.options->identity.monitoring;
  const std::vector<json_value> open_there = monitor["open_to"].items();
  const auto is_open_there = [&](const std::string& network) {
    return std::ranges::contains(open_there, std::string_view(network), &json_value::text);
  };
  if (own.login && own.open_to.empty()) return true;
  if (!monitor["login"].exists()) return false;
  if (monitor["login"].flag() && !(own.login && std::ranges::all_of(own.open_to, is_open_there)))
    return false;
  const auto is_public = [](const observe::listen_address& one) {
    return one.kind == "http" && !is_loopback_host(one.host);
  };
  return !is_loopback_host(std::string(monitor["host"].text()))
         || std::ranges::none_of(self.listeners, is_public);
}

void read_peer_answer(const observe::node_snapshot& self, std::string_view answer,
                      peer_status& peer) {
  json_reader reader;
  const json_value root = json_value::read(reader, answer);
  peer.answer = answer;
  peer.may_show_names = may_show_names_of(self, root.at("/data/monitor"));
  if (root.at("/data/problems").is_array())
    peer.state = peer.may_show_names ? peer_state::ok : peer_state::withheld;
  else if (root.at("/statsz/start").is_text()) peer.state = peer_state::unsupported;
}

} // namespace

std::string_view to_text(peer_state state) {
  constexpr std::array<std::string_view, 6> texts{"ok",        "withheld",          "unsupported",
                                                  "no answer", "no system account", "down"};
  return texts.at(std::to_underlying(state));
}

std::vector<std::string> routed_server_ids(const std::vector<link_state>& links) {
  std::vector<std::string> ids;
  for (const link_state& link : links)
    if (link.kind == "route" && link.connections > 0) ids.push_back(link.server_id);
  return ids;
}

std::vector<peer_status> peer_statuses(const observe::node_snapshot& self,
                                       const std::vector<link_state>& links,
                                       const std::map<std::string, std::string>& answers) {
  std::vector<peer_status> out;
  for (const link_state& link : links) {
    if (link.kind != "route") continue;
    peer_status& peer = out.emplace_back();
    peer.name = link.peer;
    peer.server_id = link.server_id;
    if (link.connections == 0) continue;
    peer.state = self.system_account.empty() ? peer_state::unreachable : peer_state::no_answer;
    if (const auto answer = answers.find(link.server_id); answer != answers.end())
      read_peer_answer(self, answer->second, peer);
  }
  return out;
}

} // namespace troupe::http
