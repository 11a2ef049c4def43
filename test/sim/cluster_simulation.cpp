#include "test/sim/cluster_simulation.hpp"

#include <caf/actor_registry.hpp>

#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "protocol/peer/gateway_reply.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

std::string number_of(link_port port) { return std::to_string(static_cast<unsigned>(port)); }

} // namespace

std::string url_of(size_t node, link_port port, const std::string& user) {
  return "\"nats://" + user + ":secret@" + host_of_node(node) + ':' + number_of(port) + '"';
}

std::string listening_at(size_t node, link_port port) {
  return "host: " + host_of_node(node) + ", port: " + number_of(port) + '\n';
}

std::string cluster_block(size_t node, const std::vector<size_t>& routes, const std::string& more) {
  std::string text = "cluster { " + listening_at(node, link_port::route)
                     + "authorization { user: route, password: secret }\nroutes: [\n";
  for (const size_t to : routes)
    text += url_of(to, link_port::route, "route") + '\n';
  return text + "]\n" + more + "\n}\n";
}

cluster_simulation::cluster_simulation(caf::actor_system& actors, uint64_t seed, unsigned reactors)
    : simulated_machine(seed), system(actors),
      reactor_count(reactors != 0 ? reactors : (seed % 3 == 0 ? 4 : 2)),
      compression(below(8) == 0 ? "s2_fast" : "off"), actors_before_(actors.registry().running()),
      is_traced_(std::getenv("CLUSTER_TRACE") != nullptr) {
  is_logged = is_traced_;
  // CAF's own actors belong to no process.
  dynamic_cast<caf::scheduler::test_coordinator&>(actors.scheduler()).run();
}

void cluster_simulation::trace(std::string_view who, std::string_view text) const {
  if (is_logged) std::cerr << time / 1us << " us " << who << ' ' << text << '\n';
}

void cluster_simulation::log(config::log_level level, std::string_view text) {
  if (running == nullptr || running->is_dead) return;
  trace(host_of_node(running->host.node), text);
  // A lane contains the exceptions of its jobs, which include violated invariants.
  if (text.find(" has thrown: ") != text.npos && text.find(": injected") == text.npos)
    fail(std::string(text));
  if (on_log) on_log(running->host.node, level, text);
}

void cluster_simulation::fail(std::string violation) {
  if (fault.empty()) fault = std::move(violation);
}

// -- servers --------------------------------------------------------------------------------------

size_t cluster_simulation::add(const std::string& config, const std::string& accounts) {
  hosts.push_back({configs.size(), simulated_disk{below(UINT64_MAX)}});
  configs.push_back(config + "accounts { " + accounts + " }\n");
  servers.emplace_back();
  is_stubborn.push_back(below(4) == 0 && compression == "off");
  return configs.size() - 1;
}

void cluster_simulation::start(size_t node) {
  servers[node] = std::make_unique<simulated_server>(*this, node);
  // The new kernel resets the connections of the old one when it hears of them.
  while (const auto unaware = unaware_.extract(node))
    after(up_to(1s), [this, end = unaware.mapped()] { cut(*end, false); });
  on_started(*servers[node]);
}

void cluster_simulation::stop(size_t node) {
  gone_.push_back(std::move(servers[node]));
  gone_.back()->stop();
}

void cluster_simulation::crash(size_t node, bool with_kernel) {
  if (!servers[node]) return;
  simulated_server& server = *gone_.emplace_back(std::move(servers[node]));
  server.process.is_dead = true;
  hosts[node].disk.unmount();
  for (simulated_end* const end : open_ends(server)) {
    abandon(*end, with_kernel);
    if (with_kernel) unaware_.emplace(node, end->other);
  }
  after(0ns, [&server] {
    server.stop();
    server.process.resume();
  });
}

void cluster_simulation::cut_power(size_t node) {
  crash(node, true);
  hosts[node].disk.cut_power();
}

void cluster_simulation::retire(size_t node, nanos duration) {
  simulated_server* const duck = servers[node].get();
  std::vector<const simulated_server*> peers;
  for (const auto& peer : servers)
    if (peer && peer->advertises(*duck) && duck->advertises(*peer)) peers.push_back(peer.get());
  duck->enter_lame_duck();
  after(duration, [this, duck, peers, since = time] {
    if (!duck->is_up()) return;
    for (const simulated_server* const peer : peers) {
      if (!peer->is_up() || route_broke(*duck, *peer, since - 100ms)) continue;
      if (!peer->advertises(*duck)) ++paths[rare_path::lame_duck];
      else fail(host_of_node(peer->node) + " advertises the lame duck " + host_of_node(duck->node));
    }
    stop(duck->node);
  });
}

void cluster_simulation::shut_down() {
  for (size_t node = 0; node < servers.size(); ++node)
    if (servers[node] != nullptr) stop(node);
  run_until(time + 1min);
  for (const auto& server : gone_)
    server->end();
  run_until(time + 1min);
  if (system.registry().running() != actors_before_) fail("an actor has outlived its server");
  if (std::ranges::any_of(ends, &simulated_end::is_kept)) fail("a socket has outlived its server");
  paths[rare_path::full_window] = full_windows;
  drop_events();
  gone_.clear();
}

// -- connections ----------------------------------------------------------------------------------

result<links::open_socket> cluster_simulation::dial(simulated_server& from,
                                                    const std::string& address) {
  last_dial = time;
  const size_t to = std::stoul(address.substr(sizeof "node" - 1));
  const auto port = static_cast<link_port>(std::stoul(address.substr(address.find(':') + 1)));
  if (!from.is_up() || servers.at(to) == nullptr || parted_.contains(std::minmax(from.node, to)))
    return error{errc::unavailable, "dial tcp " + address + ": connection refused"};
  simulated_end& end = connect(from, *servers[to], port);
  servers[to]->accept(*end.other);
  return socket_of(end);
}

void cluster_simulation::part(size_t a, size_t b, bool may_leave_half_open) {
  if (a == b) return;
  parted_.insert(std::minmax(a, b));
  for (simulated_end& end : ends)
    if (end.is_open() && end.server->node == a && end.other->server->node == b)
      cut(end, may_leave_half_open && below(2) == 0);
}

void cluster_simulation::stall(size_t from, size_t to) {
  if (from == to) return;
  parted_.insert(std::minmax(from, to));
  for (simulated_end& end : ends)
    if (end.server->node == from && end.other->server->node == to) end.is_stalled = true;
}

void cluster_simulation::heal() {
  parted_.clear();
  for (simulated_end& end : ends)
    release(end);
}

std::vector<simulated_end*> cluster_simulation::open_ends(const simulated_server& of) {
  std::vector<simulated_end*> found;
  for (simulated_end& end : ends)
    if (end.is_open() && end.server == &of && !end.wake_client) found.push_back(&end);
  return found;
}

void cluster_simulation::on_change(simulated_end& end) {
  if (end.wake_client) after(0ns, end.wake_client);
  else end.server->reactors.wake();
}

bool cluster_simulation::route_broke(const simulated_server& a, const simulated_server& b,
                                     nanos since) const {
  return std::ranges::any_of(ends, [&](const simulated_end& end) {
    const simulated_end& other = *end.other;
    return end.server == &a && other.server == &b && (end.has_introduced || other.has_introduced)
           && !(end.is_open() && other.is_open())
           && std::max(end.closed_at, other.closed_at) >= since;
  });
}

// -- lines ----------------------------------------------------------------------------------------

void cluster_simulation::on_line(simulated_end& from, std::string_view line) {
  if (is_traced_)
    std::cerr << time / 1us << " us #" << from.number << ' ' << host_of_node(from.server->node)
              << '>' << host_of_node(from.other->server->node) << ' ' << line.substr(0, 400)
              << '\n';
  if (from.kind == link_port::gateway) note_prefix(line);
  if (from.kind == link_port::route && from.is_dialer && line.starts_with("INFO ")
      && !std::exchange(from.has_introduced, true))
    on_introduction(from, line.substr(sizeof "INFO"));
  from.is_compressed = from.is_compressed || line.find("sNaPpY") != line.npos;
  if (line.find("-ERR 'Stale Leaf Node Connection - Closing") != line.npos)
    from.has_given_up = true;
  const auto is_text = [](char c) { return c >= ' ' && c <= '~'; };
  if (!line.starts_with("-ERR") || (from.is_compressed && !std::ranges::all_of(line, is_text)))
    return;
  // As on nats-server, an error in place of the CONNECT is a violation.
  if (from.other->has_given_up && line.find("Authorization Violation") != line.npos) return;
  if (line.find("Stale") != line.npos) ++paths[rare_path::stale_link];
  else if (line.find("cluster name") == line.npos && line.find("Duplicate") == line.npos
           && line.find("Authentication Timeout") == line.npos)
    fail(host_of_node(from.server->node) + " sent " + std::string(line));
}

void cluster_simulation::on_introduction(simulated_end& from, std::string_view json) {
  on_admitted(from.server->node, from.other->server->node);
  if (from.is_mute) return;
  after(from.last_arrival - time, [this, to = from.other, who = parse_peer_info(json)] {
    const simulated_server& server = *to->server;
    on_admitted(server.node, to->other->server->node);
    if (!is_stubborn[server.node] || !who) return;
    const auto& peers = server.topology().peers().all();
    const auto peer = peers.find(who->server_id);
    if (peer == peers.end()
        || !peer->second.slots.contains({who->route_account, who->route_pool_index}))
      return;
    ++paths[rare_path::refused_duplicate];
    to->input.clear();
    to->has_ended = true;
  });
}

/// "RMSG account subject reply size": a reply has the prefix in its third word.
void cluster_simulation::note_prefix(std::string_view line) {
  const size_t at = line.find(routed_reply_start);
  if (at == line.npos) return;
  const auto way = read_routed_reply(line.substr(at, line.find(' ', at) - at));
  const bool is_reply = std::ranges::count(line.substr(0, at), ' ') == 2;
  if (way) (is_reply ? prefixed_replies : prefixed_requests).emplace(way->inbox);
}

} // namespace troupe::test
