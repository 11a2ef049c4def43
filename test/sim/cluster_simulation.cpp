#include "test/sim/cluster_simulation.hpp"

#include <algorithm>

#include "actors/cluster/route_role.hpp"

using namespace std::chrono_literals;

namespace troupe::test {

// -- one end of a connection ----------------------------------------------------------------------

namespace {

const cluster::route_settings simulated_route;

peer_connect login_of(const peer_info& self, const links::route_address& to) {
  peer_connect who;
  who.user = to.user;
  who.name = self.server_id;
  who.cluster = self.cluster;
  who.cluster_dynamic = self.cluster_dynamic;
  who.lnoc = who.ln = true;
  return who;
}

} // namespace

std::string bytes_of(const peer_message& line, std::string_view payload) {
  std::string bytes(peer_message_bound(line), '\0');
  bytes.resize(write_peer_message_line(bytes.data(), line));
  bytes.append(payload).append("\r\n");
  return bytes;
}

simulated_end::simulated_end(simulated_server& s, link_id link)
    : world(s.world), server(s), id_(link), core_(*this, simulated_route) {}

uint64_t simulated_end::random(uint64_t bound) { return world.below(bound); }

void simulated_end::send(std::string_view bytes) {
  if (mute || !open) return;
  last_arrival = std::max(last_arrival, world.now + world.up_to(5ms));
  world.after(last_arrival - world.now, [to = other, text = std::string{bytes}] {
    if (to->open) to->receive(text);
  });
}

bool simulated_end::send_message(const peer_message& line, std::string_view payload, buffer*,
                                 const routing::producer_ref&) {
  const std::string bytes = bytes_of(line, payload);
  const size_t split = world.below(bytes.size());
  send(bytes.substr(0, split));
  send(bytes.substr(split));
  return open;
}

void simulated_end::close(closed_reason) {
  if (!std::exchange(open, false)) return;
  closed_at = world.now;
  server.ends.erase(id());
  world.after({}, [this] {
    server.reactors.on(0, [this] { server.reactors.directory().remove(*this); });
    if (server.is_up()) server.core.on_closed(id(), world.now);
  });
  if (mute || !other->open) return;
  world.after(std::max(last_arrival, world.now) - world.now + 1ms, [to = other] { to->close({}); });
}

void simulated_end::cut(bool half_open) {
  mute = other->mute = true;
  end(closed_reason::read_error, {});
  if (!half_open) other->end(closed_reason::read_error, {});
}

void simulated_end::connected(const peer_connect& who) {
  server.core.settle_cluster(id(), who.cluster, who.cluster_dynamic, who.name, true, world.now);
}

void simulated_end::introduce(const peer_info& who) {
  if (accepted && world.is_stubborn[server.node]) {
    const auto remote = server.core.peers().all().find(who.server_id);
    const route_slot slot{who.route_account, who.route_pool_index};
    if (remote != server.core.peers().all().end() && remote->second.slots.contains(slot)) {
      return end(closed_reason::duplicate_route, {});
    }
  }
  // Outside of `on_bytes`, as in `route_link`: an admission must not let that call read on.
  world.after({}, [this, who] {
    if (open)
      server.core.on_introduction(id(), who, "node" + std::to_string(other->server.node),
                                  world.now);
  });
}

void simulated_end::news(const peer_info& info) { server.core.on_news(id(), info, world.now); }
void simulated_end::answered() { server.core.on_pong(id(), world.now); }

void simulated_end::change_interest(const peer_op& change) {
  server.reactors.on_input(0, [&] { server.reactors.directory().on_interest(*this, change); });
}

void simulated_end::deliver(const peer_op& message) {
  server.reactors.on_input(0, [&] { server.reactors.directory().on_message(*this, message); });
}

void simulated_end::receive(std::string_view bytes) {
  held += bytes;
  read();
}

void simulated_end::read() {
  if (open) held.erase(0, core().on_bytes(held, world.now));
}

// -- one server -----------------------------------------------------------------------------------

simulated_server::simulated_server(cluster_simulation& w, size_t n, cluster::topology_settings s)
    : world(w), node(n), core(*this, std::move(s)),
      reactors(w, w.system, core.self().server_id, w.gateway_names[n]) {}

bool simulated_server::is_up() const { return world.servers[node].get() == this; }

uint64_t simulated_server::random(uint64_t bound) { return world.below(bound); }

void simulated_server::dial(link_id link, const links::route_address& to) {
  world.last_dial = world.now;
  world.after(nanos(world.below(3'000'000)), [this, link, to = to.address] {
    if (is_up()) world.connect(node, link, to);
  });
}

void simulated_server::admit(link_id link, const route_slot& slot) {
  if (!ends.contains(link)) return; // closed, which the topology is about to hear
  simulated_end* const end = ends.at(link);
  end->core().admit(slot, core.introduction(link, slot));
  end->admitted = true;
  reactors.on(0, [&] {
    links::link_role role = cluster::role_of(link, slot, core, world.settings[node].accounts);
    role.understands = end->core().understands();
    role.is_troupe = end->core().is_troupe();
    reactors.add_link(*end, role);
  });
  world.after({}, [end] { end->read(); });
  world.on_admitted(node, end->other->server.node);
}

void simulated_server::close(link_id link, closed_reason why, std::string_view err) {
  const auto it = ends.find(link);
  if (it != ends.end()) it->second->core().end(why, err);
}

void simulated_server::probe(link_id link) {
  if (ends.contains(link)) ends.at(link)->core().probe(world.now);
}

void simulated_server::tell(link_id link, const peer_info& info) {
  const auto it = ends.find(link);
  if (it != ends.end()) it->second->core().tell(info);
}

// -- the world ------------------------------------------------------------------------------------

size_t cluster_simulation::add(cluster::topology_settings s, std::string gateway_name) {
  gateway_names.push_back(std::move(gateway_name));
  settings.push_back(std::move(s));
  servers.emplace_back();
  is_stubborn.push_back(below(4) == 0);
  return settings.size() - 1;
}

void cluster_simulation::start(size_t node) {
  cluster::topology_settings s = settings[node];
  s.self.server_name = "node" + std::to_string(node);
  s.self.server_id = "N" + std::to_string(below(1'000'000)) + "." + std::to_string(++incarnations_);
  s.self.host = "0.0.0.0";
  s.self.go = std::string(troupe_runtime);
  s.self.port = 6222;
  s.self.auth_required = true;
  s.self.lnoc = s.self.lnocu = s.self.ln = true;
  s.user = "route";
  for (links::route_address& to : s.routes)
    to.user = "route";
  servers[node] = std::make_unique<simulated_server>(*this, node, std::move(s));
  servers[node]->core.start(now);
  on_started(*servers[node]);
}

void cluster_simulation::stop(size_t node) {
  std::unique_ptr<simulated_server>& server = servers[node];
  for (const auto& [link, end] : std::exchange(server->ends, {}))
    end->core().end(closed_reason::server_shutdown, {});
  gone.push_back(std::move(server));
}

void cluster_simulation::shut_down() {
  for (size_t node = 0; node < servers.size(); ++node)
    if (servers[node] != nullptr) stop(node);
  run_until(now + 1min);
}

void cluster_simulation::part(size_t a, size_t b) {
  if (a == b) return;
  parted.insert(std::minmax(a, b));
  for (const auto& end : ends)
    if (end->open && end->server.node == a && end->other->server.node == b) end->cut(below(2) == 0);
}

bool cluster_simulation::route_broke(const simulated_server& a, const simulated_server& b,
                                     nanos since) const {
  return std::ranges::any_of(ends, [&](const auto& end) {
    const simulated_end& other = *end->other;
    return &end->server == &a && &other.server == &b && (end->admitted || other.admitted)
           && !(end->open && other.open) && std::max(end->closed_at, other.closed_at) >= since;
  });
}

void cluster_simulation::connect(size_t from, link_id link, const std::string& address) {
  const size_t to = std::stoul(address.substr(4));
  simulated_server& dialer = *servers[from];
  if (to >= servers.size() || servers[to] == nullptr || are_parted(from, to)) {
    return after(1ms, [server = &dialer, link, this] { server->core.on_closed(link, now); });
  }
  ends.push_back(std::make_unique<simulated_end>(dialer, link));
  ends.push_back(std::make_unique<simulated_end>(*servers[to], servers[to]->core.accept()));
  simulated_end& a = **(ends.end() - 2);
  simulated_end& b = *ends.back();
  a.other = &b, b.other = &a;
  b.accepted = true;
  dialer.ends[a.id()] = &a;
  servers[to]->ends[b.id()] = &b;
  a.core().greet(login_of(dialer.core.self(), {address, "route", {}}), dialer.core.self(), now);
  b.core().greet(servers[to]->core.self(), now);
}

nanos cluster_simulation::next_deadline() const {
  nanos first = nanos::max();
  for (const auto& server : servers)
    if (server != nullptr) first = std::min(first, server->core.deadline());
  for (const auto& end : ends)
    if (end->open) first = std::min(first, end->core().deadline());
  return first;
}

void cluster_simulation::fire_deadlines() {
  for (size_t i = 0; i < ends.size(); ++i)
    if (ends[i]->open && ends[i]->core().deadline() <= now) ends[i]->core().on_deadline(now);
  for (const auto& server : servers)
    if (server != nullptr && server->core.deadline() <= now) server->core.on_deadline(now);
}

void cluster_simulation::run_until(nanos end) {
  for (;;) {
    const nanos timer = next_deadline();
    const nanos next = std::min(timer, next_event());
    if (next > end) break;
    now = std::max(now, next);
    if (timer <= now) {
      fire_deadlines();
      continue;
    }
    run_next_event();
  }
  now = end;
}

size_t cluster_simulation::open_connections() const {
  return static_cast<size_t>(std::ranges::count_if(ends, [](const auto& end) { return end->open; }))
         / 2;
}

std::string cluster_simulation::fault_between(const simulated_server& a,
                                              const simulated_server& b) const {
  const std::string pair = "node" + std::to_string(a.node) + " and node" + std::to_string(b.node);
  if (a.core.self().cluster != b.core.self().cluster) return pair + " are of different clusters";
  const auto remote = a.core.peers().all().find(b.core.self().server_id);
  if (remote == a.core.peers().all().end()) return pair + " have no route";
  const peer_info& ours = a.core.self();
  const peer_info& theirs = b.core.self();
  const bool pool = ours.route_pool_size > 0 && theirs.route_pool_size > 0;
  const size_t places =
      pool ? static_cast<size_t>(std::max(ours.route_pool_size, theirs.route_pool_size))
                 + settings[a.node].accounts.size()
           : 1;
  if (remote->second.slots.size() != places) return pair + " have too few routes";
  for (const auto& [slot, holder] : remote->second.slots) {
    const simulated_end& end = *a.ends.at(holder.route);
    const auto& back = b.core.peers().all().at(ours.server_id).slots;
    if (!back.contains(slot) || back.at(slot).route != end.other->id() || !end.other->open) {
      return pair + " disagree on a route";
    }
    if (holder.waiting) return pair + " have a connection that waits";
  }
  return {};
}

std::string cluster_simulation::find_fault() const {
  size_t expected = 0;
  for (const auto& a : servers) {
    if (a->core.peers().all().size() != servers.size() - 1)
      return "a server knows too few or too many";
    for (const auto& b : servers) {
      if (a == b) continue;
      if (const std::string fault = fault_between(*a, *b); !fault.empty()) return fault;
      expected += a->core.peers().all().at(b->core.self().server_id).slots.size();
    }
  }
  if (open_connections() != expected / 2) return "connections are left over";
  return now - last_dial < 30s ? "servers still dial" : std::string{};
}

} // namespace troupe::test
