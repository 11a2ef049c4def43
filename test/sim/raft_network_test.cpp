// The ports and the liveness actor over real routes.
#include <array>

#include "actors/observe/incidents.hpp"
#include "actors/raft/raft_network.hpp"
#include "actors/raft/send_window.hpp"
#include "protocol/raft/names.hpp"
#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/cluster_simulation.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr raft::group_id listening_group{7};
constexpr std::size_t one_mebibyte = std::size_t{1024} * 1024;

raft::node_id id_of_node(std::size_t node) { return raft::node_id_of(host_of_node(node)); }

/// By all nodes of this process.
std::uint64_t refused_raft_messages() {
  auto totals = observe::recorded_incidents()[observe::incident_kind::replication_refused].totals;
  return totals[""];
}

struct recording_receiver final : raft::port_receiver {
  bool on_message(raft::node_id /*from*/, std::string_view body) override {
    bodies.emplace_back(body);
    return body != "malformed";
  }
  void on_peers() override { ++peer_changes; }

  std::vector<std::string> bodies;
  std::size_t peer_changes = 0;
};

/// Servers with a network each, and a receiver on each of their two reactors.
class networked_cluster {
public:
  struct member {
    std::unique_ptr<raft::raft_network> network;
    std::array<recording_receiver, 2> receivers;
    raft::log_health log;
  };

  networked_cluster(std::uint64_t seed, std::size_t size, const std::string& options = "")
      : world(actors_.sys, seed), members(size) {
    std::vector<std::size_t> earlier;
    for (std::size_t node = 0; node < size; ++node) {
      world.start(world.add("max_payload: 1024\n"
                            + cluster_block(node, earlier, "name: west\n" + options)));
      earlier.push_back(node);
      start_network(node);
    }
    run(3s);
  }
  ~networked_cluster() {
    for (std::size_t node = 0; node < members.size(); ++node)
      stop_network(node);
    run(1s);
    members.clear();
    world.shut_down();
    CHECK(world.fault == "");
  }

  routing::shard_actor& shard(std::size_t node) const { return world.servers[node]->shard(0, 1); }
  void start_network(std::size_t node, std::uint64_t domain = 1, const std::string& option = "") {
    member& one = members[node];
    raft::network_setup setup;
    setup.drivers = &world.servers[node]->reactors.drivers;
    setup.system_account = shard(node).links()->self.lock();
    setup.self = id_of_node(node);
    setup.jetstream_domain = option;
    setup.facts = facts_of(node, domain);
    setup.check_log = [&one] { return one.log; };
    setup.on_failure = [this](std::string reason) { world.fail(std::move(reason)); };
    one.network = std::make_unique<raft::raft_network>(std::move(setup));
    for (reactor_index r = 0; r < 2; ++r)
      one.network->port(r).attach(listening_group, one.receivers[r]);
    world.servers[node]->reactors.wake();
  }
  void stop_network(std::size_t node) {
    members[node].network->stop();
    world.servers[node]->reactors.wake();
  }
  static raft::node_facts facts_of(std::size_t node, std::uint64_t domain) {
    return {host_of_node(node), "west", {}, raft::domain_id{domain}};
  }

  void run(nanos time) { world.run_until(world.time + time); }
  raft::raft_port& port(std::size_t node) const { return members[node].network->port(1); }
  bool sees(std::size_t node, std::size_t peer) const { return port(node).is_up(id_of_node(peer)); }
  bool send(std::size_t from, std::size_t to, std::uint8_t lane, std::string_view body) {
    bool is_taken = false;
    world.servers[from]->reactors.on_input(1, [&] {
      is_taken = port(from).send(id_of_node(to), raft::lane_number{lane}, listening_group,
                                 std::array{body});
    });
    return is_taken;
  }
  /// 0: the node's sockets take nothing, as if its peers were stopped.
  void set_window(std::size_t node, std::size_t bytes) {
    for (simulated_end* const end : world.open_ends(*world.servers[node]))
      end->window = bytes;
    world.servers[node]->reactors.wake();
  }

private:
  actor_fixture actors_;

public:
  cluster_simulation world;
  std::vector<member> members;
};

std::string patterned_bytes(std::size_t size) {
  std::string bytes = "0123456789abcdefghijklmnopq";
  while (bytes.size() < size)
    bytes += bytes;
  return bytes.substr(0, size);
}

} // namespace

TEST_CASE("raft network: messages arrive whole, in order, on the reactor of their lane", "[raft]") {
  for (const char* options : {"", "compression: s2_fast", "pool_size: -1"}) {
    const std::uint64_t refused = refused_raft_messages();
    networked_cluster cluster(1, 3, options);
    const std::vector<std::string> bodies{"", "small", patterned_bytes(600'000),
                                          patterned_bytes(5000)};
    for (const std::string& body : bodies)
      CHECK(cluster.send(0, 2, 255, body));
    CHECK(cluster.send(0, 2, 4, "even"));
    CHECK(!cluster.send(0, 0, 4, "to itself"));
    cluster.run(2s);
    CHECK((cluster.members[2].receivers[1].bodies == bodies));
    CHECK(cluster.members[2].receivers[0].bodies == std::vector<std::string>{"even"});
    CHECK(cluster.members[1].receivers[1].bodies.empty());
    CHECK(refused_raft_messages() == refused);
  }
}

TEST_CASE("raft network: a goodbye and a new incarnation are known between two beats", "[raft]") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    networked_cluster cluster(seed, 3);
    REQUIRE(cluster.sees(0, 2));
    const raft::incarnation former = cluster.port(0).peer(id_of_node(2))->start;
    const std::size_t changes = cluster.members[0].receivers[1].peer_changes;
    cluster.run(2s);
    CHECK(cluster.members[0].receivers[1].peer_changes == changes);
    cluster.stop_network(2);
    cluster.run(50ms);
    CHECK(!cluster.sees(0, 2));
    CHECK(!cluster.send(0, 2, 0, "late"));
    CHECK(cluster.members[0].receivers[1].peer_changes > changes);
    cluster.start_network(2);
    cluster.run(100ms);
    CHECK((cluster.sees(0, 2) && cluster.sees(2, 0) && cluster.sees(1, 2) && cluster.sees(2, 1)));
    CHECK(cluster.port(0).peer(id_of_node(2))->start != former);
  }
}

TEST_CASE("raft network: a peer follows its route between two beats", "[raft]") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    networked_cluster cluster(seed, 2, "pool_size: -1");
    for (simulated_end* const end : cluster.world.open_ends(*cluster.world.servers[0]))
      cluster.world.cut(*end, false);
    while (cluster.sees(0, 1) && cluster.world.time < 3s + 50ms)
      cluster.run(1ms);
    CHECK(!cluster.sees(0, 1));
    const std::string presence = raft::presence_subject(id_of_node(1));
    while (!cluster.shard(0).core().has_interest(presence) && cluster.world.time < 1min)
      cluster.run(1ms);
    cluster.run(60ms);
    CHECK((cluster.sees(0, 1) && cluster.sees(1, 0)));
  }
}

TEST_CASE("raft network: only nodes of one domain id exchange messages", "[raft]") {
  networked_cluster cluster(1, 3);
  cluster.stop_network(1);
  cluster.stop_network(2);
  cluster.run(1s);
  cluster.start_network(1, 2);
  cluster.start_network(2, 3, "elsewhere");
  cluster.run(1s);
  CHECK(cluster.port(2).peers().empty());
  REQUIRE(cluster.port(1).peers().size() == 1);
  CHECK(cluster.port(1).peers()[0].is_up);
  CHECK(cluster.port(1).peer(id_of_node(0)) == nullptr);
  cluster.send(1, 0, 1, "foreign");
  cluster.world.servers[1]->reactors.on_input(
      0, [&] { cluster.members[1].network->set_facts(networked_cluster::facts_of(1, 1)); });
  cluster.run(50ms);
  CHECK((cluster.sees(0, 1) && cluster.sees(1, 0)));
  cluster.send(1, 0, 1, "member");
  cluster.run(1s);
  CHECK(cluster.members[0].receivers[1].bodies == std::vector<std::string>{"member"});
  cluster.stop_network(2);
  cluster.run(1s);
  cluster.start_network(2, 1, "elsewhere"); // a member whose option has changed
  cluster.run(1s);
  CHECK((cluster.sees(0, 2) && cluster.sees(2, 0)));
}

TEST_CASE("raft network: a node with a stalled or failed log is down", "[raft]") {
  networked_cluster cluster(1, 2);
  for (const auto& [health, is_fit] : {std::pair<raft::log_health, bool>{{"", true, 4s}, true},
                                       {{"", false, 5s}, false},
                                       {{}, true},
                                       {{"EIO", false, {}}, false}}) {
    cluster.members[1].log = health;
    cluster.run(350ms);
    CHECK(cluster.port(1).is_fit() == is_fit);
    CHECK(cluster.sees(0, 1) == is_fit);
    CHECK(cluster.sees(1, 0));
  }
}

TEST_CASE("raft network: a node is unfit while a reactor does not turn", "[raft]") {
  actor_fixture actors;
  cluster_simulation clock(actors.sys, 1);
  driver_pool drivers(2);
  drivers.attach(actors.sys);
  const auto shards = std::make_shared<routing::shard_environment>();
  shards->pool = &drivers;
  shards->counters = {std::make_shared<observe::reactor_counters>(),
                      std::make_shared<observe::reactor_counters>()};
  routing::account_directory accounts(shards);
  raft::network_setup setup;
  setup.drivers = &drivers;
  setup.system_account = accounts.get("SYS", true);
  setup.self = id_of_node(0);
  raft::raft_network network(std::move(setup));
  const auto is_fit_after = [&](nanos time, reactor_index turning) {
    for (const nanos end = clock.time + time; clock.time < end; clock.run_until(clock.time + 10ms))
      for (reactor_index r = 0; r < turning; ++r) {
        drivers.at(r).enter();
        drivers.at(r).turn(0);
        reactor::leave();
      }
    return network.port(0).is_fit();
  };
  CHECK(is_fit_after(1s, 2));
  CHECK(is_fit_after(4500ms, 1));
  CHECK(!is_fit_after(1s, 1));
  CHECK(is_fit_after(500ms, 2));
  network.stop();
  is_fit_after(100ms, 2);
  accounts.end();
  is_fit_after(100ms, 2);
  drivers.stop();
  accounts.close();
}

TEST_CASE("raft network: malformed messages are counted, and local ones not taken", "[raft]") {
  networked_cluster cluster(1, 2);
  const std::uint64_t refused = refused_raft_messages();
  for (const std::size_t node : {0U, 1U})
    for (const std::string& subject :
         {raft::beat_subject(""), raft::lane_subject(id_of_node(1), {})})
      cluster.world.servers[node]->reactors.on_input(0, [&] {
        routing::message m;
        m.subject = subject;
        m.payload = "nonsense";
        CHECK(!cluster.shard(node).publish(m, nullptr));
        cluster.shard(node).publish_private(m);
      });
  cluster.send(0, 1, 0, "malformed");
  cluster.send(0, 1, 0, "good");
  cluster.run(1s);
  CHECK(refused_raft_messages() == refused + 4); // node 0 refuses the beat of node 1
  CHECK(cluster.members[1].receivers[0].bodies.back() == "good");
  CHECK(cluster.sees(1, 0));
}

TEST_CASE("raft network: a large message waits for acks and keeps its sender up", "[raft]") {
  networked_cluster cluster(1, 2, "pool_size: -1, compression: off");
  cluster.set_window(0, std::size_t{32} * 1024);
  const std::string large = patterned_bytes(40 * one_mebibyte);
  CHECK(cluster.send(0, 1, 0, large));
  CHECK(cluster.send(0, 1, 0, "behind"));
  const std::vector<std::string>& arrived = cluster.members[1].receivers[0].bodies;
  const nanos began = cluster.world.time;
  while (arrived.size() < 2 && cluster.world.time < began + 1min) {
    const auto pending = cluster.world.servers[0]->routes().routes.at(0).pending_bytes;
    REQUIRE(static_cast<std::size_t>(pending) < raft::route_budget::most_bytes + one_mebibyte);
    REQUIRE(cluster.sees(1, 0));
  }
  CHECK(cluster.world.time > began + 2s); // beats alone would have been too late
  CHECK((arrived == std::vector<std::string>{large, "behind"}));
}

TEST_CASE("raft network: both ends know of a backlog, which traffic alone is not", "[raft]") {
  using raft::route_load;
  networked_cluster cluster(1, 2);
  const auto have = [&](route_load load) {
    return cluster.port(0).load(id_of_node(1)) == load
           && cluster.port(1).load(id_of_node(0)) == load;
  };
  CHECK(have(route_load::quiet));
  for (int n = 0; n < 20; ++n) {
    REQUIRE(cluster.send(0, 1, 1, patterned_bytes(30'000)));
    cluster.run(100ms);
  }
  CHECK(have(route_load::busy));
  cluster.world.stall(1, 0); // the acks
  REQUIRE(cluster.send(0, 1, 1, patterned_bytes(4 * one_mebibyte)));
  cluster.run(900ms);
  CHECK(have(route_load::congested));
  cluster.world.heal();
  cluster.run(10s);
  CHECK(have(route_load::quiet));
}

TEST_CASE("raft network: a stopped peer is down, bounded, and served again after a loss",
          "[raft]") {
  networked_cluster cluster(1, 2, "pool_size: -1, compression: off");
  cluster.set_window(0, 0);
  cluster.set_window(1, 0);
  const std::string body(one_mebibyte, 'x');
  std::size_t taken = 0;
  while (taken < 100 && cluster.send(0, 1, 0, body))
    ++taken;
  CHECK(taken <= 1 + 32 + 1);
  cluster.run(1200ms);
  CHECK(cluster.sees(0, 1));
  cluster.run(700ms);
  CHECK(!cluster.sees(0, 1));
  CHECK(!cluster.send(0, 1, 0, "no room"));
  cluster.run(15s);
  CHECK(!cluster.world.route_broke(*cluster.world.servers[0], *cluster.world.servers[1], 3s));
  for (simulated_end* const end : cluster.world.open_ends(*cluster.world.servers[0]))
    cluster.world.cut(*end, false);
  cluster.run(5s);
  CHECK(cluster.send(0, 1, 0, "again"));
  cluster.run(100ms);
  CHECK(cluster.members[1].receivers[0].bodies == std::vector<std::string>{"again"});
}

} // namespace troupe::test
