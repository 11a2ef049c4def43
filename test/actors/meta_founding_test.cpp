#include "actors/jetstream/meta/founding_core.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

namespace {

using founding_action = founding_step::action;

/// Node 5, with routes to dial.
struct forming_node {
  forming_node() { links.has_routes_to_dial = true; }

  void hears(std::uint64_t id, std::uint64_t domain = 0, bool has_streams = false) {
    const std::string name = "n" + std::to_string(id);
    in.peers.push_back({raft::node_id{id}, name, raft::domain_id{domain}, has_streams, true});
    links.raft_peers.push_back(name);
    ++links.peers_up;
  }
  founding_step at(std::chrono::nanoseconds now) { return core.step(in, now); }
  bool founds_at(std::chrono::nanoseconds now) { return at(now).what == founding_action::found; }
  /// 0: none.
  std::uint64_t joins() {
    const founding_step step = at(0s);
    return step.what == founding_action::join ? value(step.domain) : 0;
  }

  link_census links;
  founding_input in{{}, false, links, {}, false};
  founding_core core{raft::node_id{5}, 0s};
};

} // namespace

TEST_CASE("founding: the lowest id founds first, and each other node gives those before it time") {
  forming_node f;
  f.hears(7);
  std::chrono::nanoseconds due = 1050ms;
  SECTION("the lowest") {}
  SECTION("the third") {
    f.hears(1);
    f.hears(2);
    due += 4s;
  }
  CHECK_FALSE(f.founds_at(1s));
  CHECK_FALSE(f.founds_at(due - 1ms));
  CHECK(f.founds_at(due));
  f.hears(8); // the wait begins anew
  CHECK_FALSE(f.founds_at(due));
}

TEST_CASE("founding: empty nodes wait for the one that may have the data, or for the operator") {
  forming_node f;
  f.hears(7);
  f.at(0s);
  std::string awaited;
  SECTION("its route") {
    f.links.awaited = {"nats://n9"};
    awaited = "a connection to nats://n9";
  }
  SECTION("its beat") {
    f.links.raft_peers.emplace_back("n9");
    awaited = "a beat of n9";
  }
  const founding_step step = f.at(1h);
  CHECK(step.what == founding_action::none);
  CHECK_FALSE(step.is_single);
  CHECK(step.awaited == awaited);
  f.in.is_forced = true;
  CHECK(f.founds_at(1h));
  f.hears(9, 3);
  CHECK(f.joins() == 3); // also when forced
}

TEST_CASE("founding: a node that was paused waits anew") {
  forming_node f;
  f.hears(1);
  CHECK_FALSE(f.founds_at(1s));
  f.in.delay = 3s;
  CHECK_FALSE(f.founds_at(4s));
  f.in.delay = 0s;
  CHECK_FALSE(f.founds_at(6049ms));
  CHECK(f.founds_at(6050ms));
}

TEST_CASE("founding: a node without routes waits 10 s for those that dial it") {
  forming_node f;
  f.links.has_routes_to_dial = false;
  f.hears(7);
  CHECK_FALSE(f.at(9999ms).awaited.empty());
  CHECK_FALSE(f.founds_at(10s));
  CHECK(f.founds_at(10050ms));
}

TEST_CASE("founding: the only JetStream stays single, unless it is empty and has met nobody") {
  forming_node f;
  f.links.awaited = {"nats://n9"};
  CHECK_FALSE(f.at(1h).is_single);
  CHECK_FALSE(f.at(1h).awaited.empty());
  SECTION("it has streams") { f.in.has_streams = true; }
  SECTION("it has no routes") { f.links.has_routes_to_dial = false; }
  SECTION("a plain peer is up") { f.links.peers_up = 1; }
  const founding_step step = f.at(2h);
  CHECK(step.is_single);
  CHECK(step.awaited.empty());
  CHECK(step.what == founding_action::none);
  f.hears(7);
  CHECK_FALSE(f.at(2h).is_single);
}

TEST_CASE("founding: nodes stay single while a peer with JetStream cannot replicate") {
  forming_node f;
  f.hears(7);
  f.links.unfit_peers = {"old"};
  f.at(0s);
  const founding_step step = f.at(1h);
  CHECK(step.is_single);
  CHECK(step.what == founding_action::none);
  CHECK(step.awaited.ends_with(": old"));
}

TEST_CASE("founding: a member of a domain never founds another one or turns single") {
  forming_node f;
  f.in.domain = raft::domain_id{4};
  f.in.has_streams = f.in.is_forced = true;
  const founding_step step = f.at(1h);
  CHECK(step.what == founding_action::none);
  CHECK_FALSE(step.is_single);
}

TEST_CASE("founding: of two domains the one with streams stays, else the lower id") {
  forming_node f;
  f.in.domain = raft::domain_id{4};
  f.hears(1, 6);
  CHECK(f.joins() == 0);
  f.hears(2, 3);
  CHECK(f.joins() == 3);
  f.hears(3, 6, true);
  CHECK(f.joins() == 6);
  CHECK(f.at(0s).conflict.empty());

  SECTION("this node has streams") { f.in.has_streams = true; }
  SECTION("another member has") { f.hears(7, 4, true); }
  CHECK(f.joins() == 0);
  CHECK(f.at(0s).conflict == "n1, n3");
}

TEST_CASE("founding: a node with streams and no domain joins the domain that it hears of") {
  forming_node f;
  f.in.has_streams = true;
  f.links.awaited = {"nats://n9"};
  f.hears(1, 6);
  CHECK(f.joins() == 6);
}

TEST_CASE("founding: a leaf cluster waits for its hub, unless that refuses it") {
  forming_node f;
  f.hears(7);
  f.links.uplink = uplink_state::awaited;
  f.at(0s);
  CHECK(f.at(1h).awaited.find("no_extend") != std::string::npos);
  f.links.uplink = uplink_state::shared;
  f.in.hub = {{raft::node_id{9}, "hub", {}, false}};
  CHECK(f.at(2h).awaited == "the JetStream cluster of its hub");
  SECTION("it joins, once it has heard its own cluster") {
    f.in.hub[0].domain = raft::domain_id{3};
    f.links.awaited = {"nats://n8"};
    CHECK(f.joins() == 0);
    f.links.awaited.clear();
    CHECK(f.joins() == 3);
    f.in.domain = raft::domain_id{3};
    f.in.hub[0].domain = raft::domain_id{2}; // the hub had founded twice
    CHECK(f.joins() == 2);
  }
  SECTION("an empty domain of its own gives way to the hint alone") {
    f.in.domain = raft::domain_id{2};
    f.in.hub[0].domain = raft::domain_id{3};
    CHECK(f.joins() == 0);
    f.links.must_extend = true;
    CHECK(f.joins() == 3);
  }
  SECTION("it follows a peer that has stayed apart") {
    f.in.hub[0].domain = raft::domain_id{3};
    f.hears(8, 4);
    CHECK(f.joins() == 4);
  }
  SECTION("a peer has no remote") {
    f.in.hub[0].domain = raft::domain_id{3};
    f.in.peers[0].is_outpost = false;
    CHECK(f.at(3h).stays_apart);
    CHECK(f.founds_at(4h));
  }
  SECTION("it founds its own") {
    f.links.uplink = uplink_state::none;
    f.at(3h);
    CHECK(f.founds_at(4h));
  }
}

TEST_CASE("founding: a leaf node brings streams to its hub only by the hint") {
  forming_node f;
  f.links.uplink = uplink_state::shared;
  f.in.hub = {{raft::node_id{9}, "hub", raft::domain_id{3}, true}};
  SECTION("its own") { f.in.has_streams = true; }
  SECTION("those of a peer") { f.hears(7, 0, true); }
  CHECK(f.joins() == 0);
  CHECK(f.at(0s).stays_apart);
  f.links.must_extend = true;
  CHECK(f.joins() == 3);
  f.in.domain = raft::domain_id{2};
  CHECK(f.at(0s).conflict == "hub");
}

TEST_CASE("founding: the only JetStream of a hub serves, and founds for a leaf node that waits") {
  forming_node f;
  f.in.has_streams = true;
  f.at(0s);
  CHECK_FALSE(f.founds_at(1h));
  f.in.is_hub_wanted = true;
  CHECK(f.at(1h).is_single);
  CHECK(f.founds_at(2h));
}

TEST_CASE("founding: a node neither joins a domain of a level that it does not serve nor founds "
          "its own") {
  forming_node f;
  f.hears(7, 1);
  CHECK(f.joins() == 1);
  const level_number level = GENERATE(floor_level - 1, own_release().level + 1);
  f.in.peers[0].domain_level = level;
  CHECK(f.at(1h).what == founding_action::none);
  CHECK(f.at(2h).unserved_level == level);
}
