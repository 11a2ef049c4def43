#include "actors/jetstream/members/member_core.hpp"

#include "actors/jetstream/members/rescue_core.hpp"
#include "actors/jetstream/replica/wish_core.hpp"
#include "test/actors/meta_fixture.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;

namespace {

std::string with_replicas(int count, const std::string& tag = {}) {
  return R"(,"num_replicas":)" + std::to_string(count)
         + (tag.empty() ? "" : R"(,"placement":{"tags":[")" + tag + "\"]}");
}

/// Its stream is called S.
struct changing_cluster : meta_leader {
  using meta_leader::meta_leader;

  void report(std::uint64_t from) { report(from, stream("S").version); }
  void report(std::uint64_t from, raft::log_index version) {
    core.members().on_report(raft::node_id{from}, {{{"A", "S", version}}});
  }
  int order(api_call what, const std::string& peer) {
    return change(what, "S", R"(,"peer":")" + peer + '"');
  }
  void set_up(std::size_t node, bool is_up) {
    view.nodes.at(node - 1).is_up = is_up;
    core.on_view(view);
  }
  void set_tags(const std::vector<std::string>& tags) {
    for (std::size_t n = 0; n < tags.size(); ++n)
      view.nodes.at(n).tags = {tags[n]};
    core.on_view(view);
  }
};

} // namespace

TEST_CASE("members: a replica is deleted only after a report on the present version") {
  changing_cluster f(3);
  REQUIRE(f.create("S", with_replicas(3)) == 0);
  f.caller.favorite = raft::node_id{2};
  REQUIRE(f.update("S", with_replicas(1)) == 0);
  const stream_assignment wished = f.stream("S");
  CHECK(wished.goal() == nodes({2}));
  CHECK(wished.assigned == assigned_long_ago);
  f.report(2, wished.version - 1);
  f.report(1);
  CHECK(f.stream("S").peers == nodes({1, 2, 3}));
  f.report(2);
  CHECK(f.stream("S").group() == 0);
  CHECK(f.stream("S").moves.leaving == nodes({1, 3}));

  SECTION("a node joins the new group once it has deleted its earlier replica") {
    REQUIRE(f.update("S", with_replicas(3)) == 0);
    CHECK(f.stream("S").group() != wished.group());
    f.report(3);
    CHECK(f.stream("S").peers == nodes({2, 3}));
    const auto read = meta_catalog::decode(f.catalog.encode());
    REQUIRE(read);
    CHECK(read->find("A", "S")->moves.founder == raft::node_id{2});
    CHECK(read->find("A", "S")->goal() == nodes({1, 2, 3}));
  }
  SECTION("a tombstone names the leaving nodes") {
    REQUIRE(f.change(api_call::stream_delete, "S") == 0);
    CHECK(f.catalog.tombstones().at(wished.id).nodes == nodes({2, 1, 3}));
  }
}

TEST_CASE("members: a move needs room beside the sizes and reservations of other streams") {
  changing_cluster f(2);
  f.view.nodes.at(1).disk_room = 1000;
  f.set_tags({"old", "new"});
  const int reserved = GENERATE(400, 401);
  const bool is_reservation = GENERATE(true, false);
  REQUIRE(f.create("S", with_replicas(1, "old")) == 0);
  REQUIRE(f.create("T", with_replicas(1, "new") + R"(,"max_bytes":)"
                            + std::to_string(is_reservation ? reserved : -1))
          == 0);
  f.view.size_of = [&](std::uint64_t id) {
    return id == f.stream("S").id ? 600 : is_reservation ? 0 : reserved;
  };
  f.core.on_view(f.view);
  CHECK(f.update("S", with_replicas(1, "new")) == (reserved == 400 ? 0 : 10005));
}

TEST_CASE("members: a move excludes other changes, and a cancellation returns to its origin") {
  changing_cluster f(3);
  f.set_tags({"old", "new", "new"});
  REQUIRE(f.create("S", with_replicas(1, "old")) == 0);
  CHECK(f.change(api_call::stream_cancel_move, "S") == 10129);
  CHECK(f.update("S", with_replicas(2, "new")) == 10123);
  REQUIRE(f.update("S", with_replicas(1, "new")) == 0);
  CHECK(f.update("S", with_replicas(2, "new")) == 10124);
  CHECK(f.update("S", with_replicas(1, "old")) == 10124);
  CHECK(f.update("S", with_replicas(1, "new") + R"(,"max_msgs":5)") == 0);
  REQUIRE(f.change(api_call::stream_cancel_move, "S") == 0);
  CHECK(f.stream("S").goal() == nodes({1}));
  CHECK(f.stream("S").peers == nodes({1, 2}));
  CHECK(f.stream("S").config.find("old") != std::string::npos);
  CHECK(f.catalog.account("A").registry.find("S")->max_msgs == 5);
  CHECK(f.update("S", with_replicas(1, "new")) == 10226);
}

TEST_CASE("members: a replacement is up and keeps the unique tag unique") {
  changing_cluster f(5);
  f.view.unique_tag = "az:";
  f.set_tags({"az:1", "az:2", "az:3", "az:1", "az:2"});
  REQUIRE(f.create("S", with_replicas(3)) == 0);
  CHECK(f.update("S", with_replicas(4)) == 10005);
  CHECK(f.order(api_call::stream_peer_remove, "n4") == 10040);
  CHECK(f.order(api_call::stream_peer_remove, "n3") == 10075);
  f.set_up(4, false);
  CHECK(f.order(api_call::stream_peer_remove, "n1") == 10075);
  REQUIRE(f.order(api_call::stream_peer_evacuate, "n2") == 0);
  CHECK(f.stream("S").goal() == nodes({1, 3, 5}));
}

TEST_CASE("members: a stream moves to another cluster only on an order") {
  changing_cluster f(2);
  f.view.nodes[1].cluster = "west";
  f.core.on_view(f.view);
  REQUIRE(f.create("S") == 0);
  CHECK(f.update("S", with_replicas(2)) == 10005);
  CHECK(f.order(api_call::server_evacuate, "n1") == 10075);
  SECTION("an update") { REQUIRE(f.update("S", R"(,"placement":{"cluster":"west"})") == 0); }
  SECTION("a move") { REQUIRE(f.change(api_call::account_stream_move, "S") == 0); }
  CHECK(f.stream("S").goal() == nodes({2}));
}

TEST_CASE("members: without a replacement an evacuation leaves a stream one replica less") {
  changing_cluster f(3);
  REQUIRE(f.create("S", with_replicas(3)) == 0);
  f.set_up(2, false);
  CHECK(f.order(api_call::server_evacuate, "n3") == 10075);
  f.set_up(2, true);
  REQUIRE(f.order(api_call::server_evacuate, "n3") == 0);
  f.report(1);
  f.report(3);
  f.view.now += std::chrono::minutes(1);
  f.core.on_view(f.view);
  CHECK(f.stream("S").goal() == nodes({1, 2}));
  std::uint64_t third = 3;
  SECTION("a server joins") {
    third = 4;
    f.view.nodes.push_back(node_up(third));
    f.core.on_view(f.view);
  }
  SECTION("the next server is evacuated, and restarts") {
    REQUIRE(f.order(api_call::server_evacuate, "n2") == 0);
    CHECK(f.stream("S").goal() == nodes({1, 3}));
    f.set_up(2, false);
    CHECK(f.order(api_call::server_evacuate, "n1") == 10075);
    f.set_up(2, true);
    f.report(2); // as the stream's former leader
    f.report(1);
    f.report(2); // it has deleted its replica
    CHECK(f.stream("S").goal() == nodes({1, 3}));
    f.report(2);
  }
  SECTION("it is scaled") {
    REQUIRE(f.update("S", with_replicas(2)) == 0);
    REQUIRE(f.update("S", with_replicas(3)) == 0);
  }
  SECTION("the server is removed, and joins again") {
    REQUIRE(f.order(api_call::server_remove, "n3") == 0);
    f.core.on_view(f.view);
    f.core.members().on_return(raft::node_id{3}, true);
  }
  CHECK(f.stream("S").goal() == nodes({1, 2, third}));
  CHECK(f.stream("S").moves.evacuated.empty());
}

TEST_CASE("members: a dead server stays until it is removed, and an empty one takes its place") {
  changing_cluster f(3);
  REQUIRE(f.create("S", with_replicas(3)) == 0);
  f.set_up(3, false);
  CHECK_FALSE(f.stream("S").is_changing());
  CHECK(f.order(api_call::server_remove, "n2") == 10008);
  CHECK(f.order(api_call::server_remove, "n9") == 10044);
  REQUIRE(f.order(api_call::server_remove, "n3") == 0);
  CHECK(f.core.voters() == nodes({1, 2}));
  f.report(1);
  CHECK(f.stream("S").moves.leaving.empty());
  f.set_up(3, true);
  f.core.members().on_return(raft::node_id{3}, false);
  CHECK(f.stream("S").goal() == nodes({1, 2}));
  f.core.members().on_return(raft::node_id{3}, true);
  CHECK(f.stream("S").goal() == nodes({1, 2, 3}));
}

TEST_CASE("members: a running server votes until it has deleted its replicas") {
  changing_cluster f(3);
  REQUIRE(f.create("S") == 0);
  REQUIRE(f.order(api_call::server_remove, "n1") == 0);
  for (const std::uint64_t from : {2U, 1U}) {
    CHECK(f.core.voters().size() == 3);
    f.report(from);
    f.core.on_view(f.view);
  }
  CHECK(f.core.voters() == nodes({2, 3}));
}

TEST_CASE("members: a leader adds before it removes, and hands over before it goes") {
  using enum wish_step::phase;
  const auto step = [](std::uint64_t self, const raft::membership& members,
                       bool is_committed = true, const node_list& holders = nodes({1, 2, 3})) {
    const wish_step next =
        next_wish_step({raft::node_id{self}, nodes({2, 3}), holders, members, is_committed});
    return std::pair{next.what, next.voters};
  };
  CHECK(step(2, {nodes({1, 2}), {}}, true, nodes({1, 2})) == std::pair{blocked, nodes({1, 2})});
  CHECK(step(1, {nodes({1, 2}), nodes({3})}) == std::pair{copying, nodes({1, 2, 3})});
  CHECK(step(1, {nodes({1, 2, 3}), {}}) == std::pair{handing_over, nodes({1, 2, 3})});
  CHECK(step(2, {nodes({2, 3}), nodes({1})}) == std::pair{removing, nodes({2, 3})});
  CHECK(step(2, {nodes({2, 3}), {}}, false).first == removing);
  CHECK(step(2, {nodes({2, 3}), {}}).first == reached);
  for (const bool is_checked : {false, true})
    CHECK(next_wish_step(
              {raft::node_id{1}, nodes({1}), nodes({1, 2}), {nodes({1, 2}), {}}, true, is_checked})
              .voters.size()
          == (is_checked ? 1 : 2));
}

TEST_CASE("members: a rescue takes the newest whole log of a group that stays without a leader") {
  changing_cluster f(5);
  REQUIRE(f.create("S", with_replicas(5)) == 0);
  const raft::node_id one{1}, two{2};
  standings now;
  auto& replicas = now[f.stream("S").group()];
  replicas[one] = {true, true, {raft::log_index{9}, raft::term_number{1}}};
  const auto survivor = [&](const standings& earlier, std::string_view name = {}) {
    const rescue_plan plan = plan_rescue(f.catalog, name, earlier, now);
    return plan.call.streams.empty() ? raft::node_id{} : plan.call.streams[0].survivor;
  };
  replicas[two] = {};
  const standings with_leader = now;
  replicas[two] = {true, true, {raft::log_index{5}, raft::term_number{2}}};
  CHECK(survivor(with_leader) == raft::node_id{});
  CHECK(plan_rescue(f.catalog, "", with_leader, now).undecided.size() == 1);
  CHECK(plan_rescue(f.catalog, "", now, with_leader).undecided.empty());
  CHECK(survivor(now, "B/S") == raft::node_id{});
  CHECK(survivor(now, "A/S") == two);
  replicas[two].is_whole = false;
  CHECK(survivor(now) == one);
  const rescue_call call = plan_rescue(f.catalog, "S", now, now).call;
  replicas[one].last = {};
  CHECK(plan_rescue(f.catalog, "S", now, now).without_copy.size() == 1);
  CHECK(f.core.members().rescue(call).size() == 1);
  CHECK(f.stream("S").moves.founder == one);
  CHECK(f.stream("S").moves.leaving.empty());
  CHECK(f.core.members().rescue(call).empty());
}

TEST_CASE("members: after a rescue of the meta group versions pass those of lost entries") {
  changing_cluster f(3);
  f.core.members().on_seized(nodes({1}));
  CHECK(f.core.voters() == nodes({1}));
  REQUIRE(f.create("S") == 0);
  CHECK(f.stream("S").version > f.last + 1'000'000'000);
}
