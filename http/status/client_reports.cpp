#include "http/status/client_reports.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "http/status/peer_status.hpp"

namespace troupe::http {
namespace {

constexpr std::chrono::milliseconds clients_wait{500};
constexpr std::chrono::seconds clients_timeout{5}, clients_lifetime{15};

} // namespace

result<std::string> client_reports::clientz(const clientz_options& options,
                                            observe::wall_time now) {
  const auto node = source_.node();
  if (!node) return node.error();
  std::vector<server_clients> servers = ask_peers(options, *node, now);
  if (options.server.empty() || options.server == node->server_name) {
    const auto own = source_.connections(connz_request(options.clients));
    if (!own) return own.error();
    servers.push_back({node->server_name, node->server_id, to_text(peer_state::ok), now});
    keep_first_clients(options, *own, servers.back());
  }
  std::ranges::stable_sort(servers, {}, &server_clients::name);
  return render_clientz(options, servers, now);
}

std::vector<server_clients> client_reports::ask_peers(const clientz_options& options,
                                                      const observe::node_snapshot& self,
                                                      observe::wall_time now) {
  std::vector<link_state> links = board_.for_viewer(now)->evidence.links;
  if (!options.server.empty())
    std::erase_if(links, [&](const link_state& link) { return link.peer != options.server; });
  const auto statuses = source_.ask_peers(routed_server_ids(links));
  const std::vector<peer_status> peers = peer_statuses(self, links, statuses);
  const std::string question = clientz_question(options);
  std::map<std::string, std::string> questions;
  for (const peer_status& peer : peers)
    if (peer.may_show_names) questions[peer.server_id] = question;
  const auto send = [&](const std::string& id, const monitor_source::reply_handler& then) {
    source_.ask_system("$SYS.REQ.SERVER." + id + ".CONNZ", question, clients_timeout, then);
  };
  const auto answers = poll_.ask(questions, clients_wait, send);

  std::vector<server_clients> out;
  for (const peer_status& peer : peers) {
    server_clients& one = out.emplace_back(peer.name, peer.server_id);
    peer_state state = peer.state == peer_state::unsupported ? peer_state::withheld : peer.state;
    if (peer.may_show_names) {
      const server_answer& got = answers.at(peer.server_id);
      const bool is_read =
          got.body && got.age < clients_lifetime && read_clients(options, *got.body, one);
      state = is_read ? peer_state::ok : peer_state::no_answer;
    }
    one.state = to_text(state);
  }
  return out;
}

} // namespace troupe::http
