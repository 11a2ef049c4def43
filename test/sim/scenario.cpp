#include "test/sim/scenario.hpp"

#include <algorithm>
#include <array>

#include "test/sim/cluster_tree.hpp"
#include "test/sim/simulated_clients.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr nanos faults_end = 20s;
constexpr nanos calm_begins = faults_end + 240s; // a half-open route is noticed by its PINGs
constexpr nanos calm_ends = calm_begins + 20s;
constexpr std::array<const char*, 3> subjects{"a.x", "a.y", "a.x.z"};
constexpr std::array<const char*, 5> filters{"a.x", "a.y", "a.*", "a.>", "*.x"};
/// The last one has a member that stays throughout the calm.
constexpr std::array<const char*, 4> queues{"", "", "some", "steady"};

size_t size_of(uint64_t seed) { return 2 + seed % 4; }
std::string service_of(size_t node) { return "service." + std::to_string(node); }

/// Takes a number below `bound` out of `choice`.
size_t take(uint64_t& choice, size_t bound) {
  return std::exchange(choice, choice / bound) % bound;
}

/// Who dials whom at first: a seed server, each other, in a circle, or somebody at random.
std::vector<links::route_address> routes_of(cluster_simulation& world, uint64_t shape, size_t node,
                                            size_t size) {
  std::vector<links::route_address> out;
  const auto dial = [&](size_t to) {
    out.push_back({"node" + std::to_string(to) + ":6222", {}, {}});
  };
  switch (shape) {
  case 0:
    dial(0);
    break;
  case 1:
    for (size_t i = 0; i < size; ++i)
      dial(i);
    break;
  case 2:
    dial((node + 1) % size);
    break;
  default:
    if (node > 0) dial(world.below(node));
  }
  return out;
}

void add_servers(cluster_simulation& world, size_t size) {
  const uint64_t shape = world.below(4), naming = world.below(3);
  const bool accounts = world.below(2) == 0;
  const int32_t pool = static_cast<int32_t>(world.below(4));
  for (size_t i = 0; i < size; ++i) {
    cluster::topology_settings s;
    s.self.cluster = naming == 0 ? "west" : "made-up-" + std::to_string(world.below(1000));
    s.self.cluster_dynamic = naming != 0;
    if (naming == 2 && i == 0) s.self.cluster = "west", s.self.cluster_dynamic = false;
    s.self.route_pool_size = world.below(5) == 0 ? static_cast<int32_t>(world.below(4)) : pool;
    if (accounts) s.accounts = {"$SYS"};
    s.connect_backoff = world.below(2) == 0;
    s.routes = routes_of(world, shape, i, size);
    world.add(std::move(s));
    world.after(nanos(world.below(2'000'000'000)), [&world, i] {
      if (!world.servers[i]) world.start(i);
    });
  }
}

void disturb(cluster_simulation& world, operation op) {
  if (op.what == operation::kind::part) return world.part(op.node, op.other);
  if (op.what == operation::kind::heal) return world.heal();
  const simulated_server* const server = world.servers[op.node].get();
  if (op.what == operation::kind::stop_or_start)
    return server != nullptr ? world.stop(op.node) : world.start(op.node);
  if (server == nullptr || server->ends.empty()) return;
  const auto which = static_cast<ptrdiff_t>(take(op.choice, server->ends.size()));
  std::next(server->ends.begin(), which)->second->cut(take(op.choice, 3) == 0);
}

void perform(cluster_simulation& world, simulated_clients& clients, operation op) {
  if (op.what < operation::kind::subscribe) return disturb(world, op);
  const client_place at{world.servers[op.node].get(),
                        static_cast<reactor_index>(take(op.choice, simulated_reactor_count)),
                        take(op.choice, simulated_accounts.size())};
  if (at.server == nullptr) return;
  if (op.what == operation::kind::request) return clients.request(at, service_of(op.other));
  if (op.what == operation::kind::subscribe) {
    const char* const filter = filters.at(take(op.choice, filters.size()));
    const size_t number = clients.subscribe(at, filter, queues.at(take(op.choice, queues.size())));
    if (take(op.choice, 3) != 0)
      world.after(1ms * take(op.choice, 30), [&clients, number] { clients.unsubscribe(number); });
    return;
  }
  for (size_t n = 1 + take(op.choice, 3); n > 0; --n) {
    const size_t message = clients.publish(at, subjects.at(take(op.choice, subjects.size())));
    if (op.at >= calm_begins) clients.expect_in_group(message, queues.back());
  }
}

/// Each server has a service, and its clients ask a peer's in the first moments of a new route.
void add_services(cluster_simulation& world, simulated_clients& clients) {
  world.on_started = [&](simulated_server& server) {
    for (size_t account = 0; account < simulated_accounts.size(); ++account) {
      const auto reactor = static_cast<reactor_index>(world.below(simulated_reactor_count));
      clients.subscribe({&server, reactor, account}, service_of(server.node), {});
    }
  };
  world.on_admitted = [&](size_t node, size_t peer) {
    const operation op{0, {}, operation::kind::request, node, peer, world.below(UINT64_MAX)};
    world.after(world.up_to(10ms), [&, op] { perform(world, clients, op); });
  };
}

void expect_exact_everywhere(cluster_simulation& world, simulated_clients& clients) {
  world.run_until(world.now + 1s);
  for (const auto& server : world.servers)
    for (reactor_index reactor = 0; reactor < simulated_reactor_count; ++reactor)
      for (size_t account = 0; account < simulated_accounts.size(); ++account)
        for (const char* const subject : subjects)
          clients.expect_exact({server.get(), reactor, account}, subject);
  world.run_until(world.now + 2s);
}

void run_calm(cluster_simulation& world, simulated_clients& clients) {
  world.run_until(calm_begins - 5s);
  expect_exact_everywhere(world, clients);
  world.run_until(calm_ends);
  clients.unsubscribe_all();
  expect_exact_everywhere(world, clients);
  world.shut_down();
}

} // namespace

/// Operations come in bursts of 30 ms, so that they meet messages and interest in flight.
operations operations_of(uint64_t seed) {
  event_queue dice(~seed);
  operations ops;
  const auto add = [&](nanos around, uint64_t what) {
    ops.push_back({ops.size(), around + dice.up_to(30ms), static_cast<operation::kind>(what),
                   dice.below(size_of(seed)), dice.below(size_of(seed)), dice.below(UINT64_MAX)});
  };
  constexpr auto fault_kinds = static_cast<uint64_t>(operation::kind::subscribe);
  for (uint64_t faults = dice.below(12); faults > 0; --faults) {
    const nanos at = 2s + dice.up_to(faults_end - 3s);
    add(at, dice.below(fault_kinds));
    for (int i = 0; i < 12; ++i)
      add(at, fault_kinds + dice.below(3));
  }
  for (int i = 0; i < 60; ++i)
    add(calm_begins, fault_kinds + dice.below(3));
  return ops;
}

std::string describe(const operation& op) {
  constexpr std::array names{"part",      "heal",    "stop or start", "cut",
                             "subscribe", "publish", "request"};
  return std::to_string(op.number) + ": at " + std::to_string(op.at / 1ms) + " ms "
         + names.at(static_cast<size_t>(op.what)) + ", node" + std::to_string(op.node)
         + " (and node" + std::to_string(op.other) + ")";
}

std::string run_scenario(caf::actor_system& system, uint64_t seed, const operations& ops) {
  cluster_simulation world(system, seed);
  simulated_clients clients(world, true);
  add_services(world, clients);
  add_servers(world, size_of(seed));
  for (const operation& op : ops)
    world.after(op.at, [&, op] { perform(world, clients, op); });
  world.run_until(faults_end);
  world.heal();
  for (size_t node = 0; node < world.servers.size(); ++node)
    if (world.servers[node] == nullptr) world.start(node);
  for (size_t account = 0; account < simulated_accounts.size(); ++account)
    clients.subscribe({world.servers[0].get(), 1, account}, "a.>", queues.back());
  world.run_until(calm_begins - 5s);
  const std::string topology_fault = world.find_fault();
  run_calm(world, clients);
  return topology_fault.empty() ? clients.fault() : topology_fault;
}

std::string run_tree_scenario(caf::actor_system& system, uint64_t seed, const operations& ops) {
  cluster_simulation world(system, seed);
  simulated_clients clients(world, false);
  add_services(world, clients);
  world.on_admitted = [](size_t, size_t) {};
  cluster_tree tree(world);
  for (operation op : ops) {
    op.node = take(op.choice, world.servers.size());
    op.other = take(op.choice, world.servers.size());
    if (op.what < operation::kind::subscribe) world.after(op.at, [&, op] { tree.redial(op.node); });
    else if (op.what != operation::kind::request || op.at >= calm_begins)
      world.after(op.at, [&, op] { perform(world, clients, op); });
  }
  simulated_server* const steady = world.servers[world.below(world.servers.size())].get();
  for (size_t account = 0; account < simulated_accounts.size(); ++account)
    clients.subscribe({steady, 1, account}, "a.>", queues.back());
  run_calm(world, clients);
  return tree.has_failed_link() ? "a link saw a loop or a malformed line" : clients.fault();
}

operations shrink(operations ops, const std::function<bool(const operations&)>& fails) {
  for (auto chunk = std::ssize(ops); chunk > 0;) {
    const size_t before = ops.size();
    for (ptrdiff_t from = 0; from < std::ssize(ops);) {
      operations fewer = ops;
      fewer.erase(fewer.begin() + from, fewer.begin() + std::min(from + chunk, std::ssize(ops)));
      if (fails(fewer)) ops = std::move(fewer);
      else from += chunk;
    }
    if (ops.size() == before) chunk /= 2;
  }
  return ops;
}

} // namespace troupe::test
