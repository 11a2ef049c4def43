#include "test/sim/scenario.hpp"

#include <algorithm>
#include <array>
#include <deque>

#include "test/sim/cluster_tree.hpp"
#include "test/sim/route_checker.hpp"
#include "test/sim/simulated_flood.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr nanos faults_end = 20s;
constexpr nanos lame_duck_time = 900ms; // the last fault begins a second before `faults_end`
constexpr nanos calm_begins = faults_end + 240s; // a half-open route is noticed by its PINGs
constexpr nanos links_checked = calm_begins - 10s;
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

/// The servers of one run and all that acts on them.
struct stage {
  stage(caf::actor_system& system, uint64_t seed, bool has_exact_weights)
      : world(system, seed), clients(world, has_exact_weights) {}
  ~stage() { world.shut_down(); } // while the clients are there

  cluster_simulation world;
  simulated_clients clients;
  std::deque<simulated_flood> floods;
};

/// Who dials whom at first: a seed server, each other, in a circle, or somebody at random.
std::vector<size_t> routes_of(cluster_simulation& world, uint64_t shape, size_t node, size_t size) {
  std::vector<size_t> out;
  if (shape == 0) out.push_back(0);
  for (size_t to = 0; shape == 1 && to < size; ++to)
    out.push_back(to);
  if (shape == 2) out.push_back((node + 1) % size);
  if (shape == 3 && node > 0) out.push_back(world.below(node));
  return out;
}

void add_servers(cluster_simulation& world, size_t size) {
  const uint64_t shape = world.below(4), naming = world.below(3), usual_pool = world.below(4);
  const bool has_dedicated_route = world.below(2) == 0;
  for (size_t i = 0; i < size; ++i) {
    const uint64_t pool = world.below(5) == 0 ? world.below(4) : usual_pool;
    std::string more = "compression: " + world.compression
                       + ", pool_size: " + (pool == 0 ? "-1" : std::to_string(pool));
    if (naming == 0 || (naming == 2 && i == 0)) more += ", name: west";
    if (has_dedicated_route && pool != 0)
      more += ", accounts: [" + std::string(simulated_accounts[1]) + ']';
    if (world.below(2) == 0) more += ", connect_backoff: true";
    world.add(cluster_block(i, routes_of(world, shape, i, size), more));
    world.after(world.up_to(2s), [&world, i] {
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
  if (server == nullptr) return;
  if (op.what == operation::kind::lame_duck) return world.retire(op.node, lame_duck_time);
  const std::vector<simulated_end*> ends = world.open_ends(*server);
  if (ends.empty()) return;
  simulated_end& end = *ends[take(op.choice, ends.size())];
  world.cut(end, take(op.choice, 3) == 0);
}

/// A server that stops is back a second later.
void disturb_tree(cluster_simulation& world, cluster_tree& tree, const operation& op) {
  const simulated_server* const server = world.servers[op.node].get();
  if (server == nullptr) return;
  if (op.what == operation::kind::stop_or_start) world.stop(op.node);
  else if (op.what == operation::kind::lame_duck) world.retire(op.node, lame_duck_time);
  else return tree.cut_uplinks(*server, op.what == operation::kind::part);
  world.after(950ms, [&world, node = op.node] {
    if (!world.servers[node]) world.start(node);
  });
}

void flood(stage& run, const client_place& from, operation op) {
  const client_place to{run.world.servers[op.other].get(),
                        static_cast<reactor_index>(take(op.choice, run.world.reactor_count)),
                        from.account};
  if (to.server == nullptr) return;
  simulated_flood& added = run.floods.emplace_back(run.world, op.number, from, to,
                                                   static_cast<flood_kind>(take(op.choice, 3)));
  run.world.after(12s, [&added, op] { added.check(op.at >= calm_begins); });
}

void perform(stage& run, operation op) {
  cluster_simulation& world = run.world;
  simulated_clients& clients = run.clients;
  if (op.what < operation::kind::subscribe) return disturb(world, op);
  const client_place at{world.servers[op.node].get(),
                        static_cast<reactor_index>(take(op.choice, world.reactor_count)),
                        take(op.choice, simulated_accounts.size())};
  if (at.server == nullptr) return;
  if (op.what == operation::kind::flood) return flood(run, at, op);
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

/// Each server has a service.
void add_services(stage& run) {
  run.world.on_started = [&run](simulated_server& server) {
    for (size_t account = 0; account < simulated_accounts.size(); ++account) {
      const auto reactor = static_cast<reactor_index>(run.world.below(run.world.reactor_count));
      run.clients.subscribe({&server, reactor, account}, service_of(server.node), {});
    }
  };
}

/// Clients ask a peer's service in the first moments of a new route.
void ask_new_peers(stage& run) {
  run.world.on_admitted = [&run](size_t node, size_t peer) {
    const operation op{0, {}, operation::kind::request, node, peer, run.world.below(UINT64_MAX)};
    run.world.after(run.world.up_to(10ms), [&run, op] { perform(run, op); });
  };
}

void add_steady_member(stage& run, size_t node) {
  for (size_t account = 0; account < simulated_accounts.size(); ++account)
    run.clients.subscribe({run.world.servers[node].get(), 1, account}, "a.>", queues.back());
}

void expect_exact_everywhere(stage& run) {
  cluster_simulation& world = run.world;
  world.run_until(world.time + 1s);
  for (const auto& server : world.servers)
    for (reactor_index reactor = 0; reactor < world.reactor_count; ++reactor)
      for (size_t account = 0; account < simulated_accounts.size(); ++account)
        for (const char* const subject : subjects)
          run.clients.expect_exact({server.get(), reactor, account}, subject);
  world.run_until(world.time + 2s);
}

run_outcome run_calm(stage& run) {
  cluster_simulation& world = run.world;
  world.run_until(calm_begins - 5s);
  expect_exact_everywhere(run);
  world.run_until(calm_ends);
  run.clients.unsubscribe_all();
  expect_exact_everywhere(run);
  for (const simulated_end& end : world.ends)
    if (!end.is_open() && end.closed_at >= links_checked)
      world.fail(host_of_node(end.server->node) + " closed a link without a cause");
  world.shut_down();
  return {world.fault, world.paths, world.digest};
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
  constexpr auto flood_op = static_cast<uint64_t>(operation::kind::flood);
  for (uint64_t faults = dice.below(12); faults > 0; --faults) {
    const nanos at = 2s + dice.up_to(faults_end - 3s);
    add(at, dice.below(fault_kinds));
    for (int i = 0; i < 12; ++i)
      add(at, fault_kinds + dice.below(3));
    if (dice.below(16) == 0) add(at - 520ms, flood_op); // the fault meets it under way
  }
  for (int i = 0; i < 60; ++i)
    add(calm_begins, fault_kinds + dice.below(3));
  if (dice.below(3) != 0) add(calm_begins + 3s, flood_op);
  return ops;
}

std::string describe(const operation& op) {
  constexpr std::array names{"part",      "heal",    "stop or start", "cut",  "lame duck",
                             "subscribe", "publish", "request",       "flood"};
  return std::to_string(op.number) + ": at " + std::to_string(op.at / 1ms) + " ms "
         + names.at(static_cast<size_t>(op.what)) + ", node" + std::to_string(op.node)
         + " (and node" + std::to_string(op.other) + ")";
}

run_outcome run_scenario(caf::actor_system& system, uint64_t seed, const operations& ops) {
  stage run(system, seed, true);
  cluster_simulation& world = run.world;
  add_services(run);
  ask_new_peers(run);
  add_servers(world, size_of(seed));
  for (const operation& op : ops)
    world.after(op.at, [&run, op] { perform(run, op); });
  world.run_until(faults_end);
  world.heal();
  for (size_t node = 0; node < world.servers.size(); ++node)
    if (world.servers[node] == nullptr) world.start(node);
  add_steady_member(run, 0);
  world.run_until(links_checked);
  check_routes(world);
  return run_calm(run);
}

run_outcome run_tree_scenario(caf::actor_system& system, uint64_t seed, const operations& ops) {
  stage run(system, seed, false);
  cluster_simulation& world = run.world;
  add_services(run);
  cluster_tree tree(world);
  for (operation op : ops) {
    op.node = take(op.choice, world.servers.size());
    op.other = take(op.choice, world.servers.size());
    if (op.what < operation::kind::subscribe)
      world.after(op.at, [&world, &tree, op] { disturb_tree(world, tree, op); });
    else if (op.what < operation::kind::request || op.at >= calm_begins)
      world.after(op.at, [&run, op] { perform(run, op); });
  }
  add_steady_member(run, world.below(world.servers.size()));
  world.run_until(faults_end);
  add_steady_member(run, world.below(world.servers.size())); // the first may have gone
  world.run_until(links_checked);
  tree.check_links();
  return run_calm(run);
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
