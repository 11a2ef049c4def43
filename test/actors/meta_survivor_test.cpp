#include "actors/jetstream/members/survivor_core.hpp"

#include "actors/jetstream/members/member_core.hpp"
#include "actors/jetstream/members/peer_steps.hpp"
#include "actors/raft/member_history.hpp"
#include "test/actors/meta_fixture.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;

namespace {

/// Stream S is on the first nodes, and node 2 is down.
struct bereaved_cluster : meta_leader {
  bereaved_cluster(std::uint64_t count, int replicas, const std::string& more = {})
      : meta_leader(count) {
    REQUIRE(create("S", R"(,"num_replicas":)" + std::to_string(replicas) + more) == 0);
    take_down(2);
  }

  void take_down(std::uint64_t node) {
    view.nodes.at(node - 1).is_up = false;
    core.on_view(view);
    absent.push_back(raft::node_id{node});
  }
  void remove_server(const std::string& name) {
    REQUIRE(change(api_call::server_remove, "S", R"(,"peer":")" + name + '"') == 0);
  }
  /// Changes `catalog` behind the back of `core`.
  void wish(node_list wanted) {
    stream_assignment next = stream("S");
    wish_peers(next, std::move(wanted), change_kind::scaling, 0, 0);
    commit(next);
  }
  /// The node's replica is stranded. Without voters it is in doubt, and empty.
  stranded_board::standing& answer(std::uint64_t node, const std::vector<raft::node_id>& voters) {
    const raft::log_position end{raft::log_index{voters.size()}, raft::term_number{1}};
    stranded_board::standing& one = seen[stream("S").group()][raft::node_id{node}];
    one = {true, true, end, voters};
    return one;
  }
  survival_plan plan() const {
    return plan_survival(catalog, streams_leaving(catalog, absent), absent, seen, seen);
  }
  bool waits() const { return plan().call.streams.empty() && plan().call.pairs.empty(); }

  std::vector<raft::node_id> absent;
  standings seen;
};

} // namespace

TEST_CASE("survivors: one of two goes on once no third replica can join the old group") {
  bereaved_cluster f(3, 2);
  const std::uint64_t old_group = f.stream("S").group();
  f.answer(1, nodes({1, 2}));
  CHECK(f.waits());
  f.remove_server("n2");
  REQUIRE(f.stream("S").peers == nodes({1, 2, 3}));

  CHECK(f.core.members().rescue(f.plan().call).empty());
  CHECK(f.stream("S").peers == nodes({1, 2}));
  CHECK(f.stream("S").moves.leaving == nodes({3}));
  CHECK(f.waits());
  f.core.members().on_report(raft::node_id{3}, {{{"A", "S", f.stream("S").version}}});
  f.view.now += std::chrono::minutes(1);
  f.core.on_view(f.view);
  REQUIRE(f.stream("S").peers == nodes({1, 2}));

  const survival_plan plan = f.plan();
  CHECK(plan.lossy.empty());
  SECTION("the stream gets a new group") {
    CHECK(f.core.members().rescue(plan.call).size() == 1);
    CHECK(f.stream("S").goal() == nodes({1, 3}));
    CHECK(f.stream("S").group() != old_group);
    CHECK(f.stream("S").moves.founder == raft::node_id{1});
  }
  SECTION("the return of the removed server voids the plan") {
    f.view.nodes.at(1).is_up = true;
    f.core.on_view(f.view);
    CHECK(f.core.members().rescue(plan.call).empty());
    CHECK(f.stream("S").group() == old_group);
  }
}

TEST_CASE("survivors: scaling to one replica keeps the live server, which needs a proof") {
  bereaved_cluster f(3, 2);
  REQUIRE(f.update("S", R"(,"num_replicas":1)") == 0);
  REQUIRE(f.stream("S").goal() == nodes({1}));
  f.answer(1, nodes({1, 2}));
  CHECK(f.plan().call.streams.size() == 1);
  f.answer(1, nodes({1, 2})).is_whole = false;
  CHECK(f.waits());
  f.answer(1, nodes({1, 2})).is_stranded = false;
  CHECK(f.waits());
  f.answer(1, nodes({1, 2})).settled_voters.clear();
  CHECK(f.waits());
  f.answer(1, nodes({1, 2, 3}));
  CHECK(f.waits());
}

TEST_CASE("survivors: of three, only a memory stream goes on, and only without one server") {
  const bool is_in_memory = GENERATE(true, false);
  bereaved_cluster f(5, 3, is_in_memory ? R"(,"storage":"memory")" : "");
  f.remove_server("n2");
  f.answer(1, nodes({1, 2, 3}));
  SECTION("the third replica is in doubt") {
    f.answer(3, {});
    CHECK(f.waits() == !is_in_memory);
    CHECK(f.plan().lossy.contains(f.stream("S").id) == is_in_memory);
  }
  SECTION("the third replica is sound") {
    f.answer(3, nodes({1, 2, 3}));
    CHECK(f.waits());
  }
  SECTION("the third server is down, and then removed") {
    f.take_down(3);
    CHECK(f.waits());
    f.remove_server("n3");
    CHECK(f.waits());
  }
}

TEST_CASE("survivors: a memory stream of two goes on like a file stream") {
  bereaved_cluster f(3, 2, R"(,"storage":"memory")");
  REQUIRE(f.update("S", R"(,"storage":"memory","num_replicas":1)") == 0);
  f.answer(1, nodes({1, 2}));
  CHECK(f.plan().call.streams.size() == 1);
  CHECK(f.plan().lossy.empty());
}

// Node 2 may return with that catalog after the proof, demote node 1, and confirm messages alone.
TEST_CASE("survivors: none goes on that an earlier wish of the change has left out") {
  bereaved_cluster f(3, 2);
  const bool was_left_out = GENERATE(true, false);
  f.wish(was_left_out ? nodes({2}) : nodes({1, 2}));
  f.wish(nodes({1, 2}));
  f.wish(nodes({1}));
  f.answer(1, nodes({1, 2}));
  CHECK(f.waits() == was_left_out);

  SECTION("a loaded catalog does not know the earlier wishes") {
    auto loaded = meta_catalog::decode(f.catalog.encode());
    REQUIRE(loaded);
    f.catalog = std::move(*loaded);
    f.wish(nodes({1}));
    CHECK(f.waits());
  }
  SECTION("the wishes of a settled change do not count") {
    f.wish(nodes({1, 2}));
    stream_assignment settled = f.stream("S");
    settle_peers(settled);
    f.commit(settled);
    f.wish(nodes({1}));
    CHECK(f.plan().call.streams.size() == 1);
  }
}

TEST_CASE("survivors: none goes on beside a third replica whose deletion is unconfirmed") {
  bereaved_cluster f(3, 2);
  f.remove_server("n2");
  f.answer(1, nodes({1, 2}));
  f.core.members().rescue(f.plan().call);
  REQUIRE(f.stream("S").moves.leaving == nodes({3}));
  f.take_down(3);
  f.remove_server("n3");
  REQUIRE(f.stream("S").moves.leaving.empty());
  REQUIRE(f.stream("S").peers == nodes({1, 2}));
  CHECK(f.waits());
}

TEST_CASE("survivors: two further replicas, which could be a majority, are not deleted") {
  bereaved_cluster f(4, 2);
  f.answer(1, nodes({1, 2}));
  f.wish(nodes({1, 3}));
  CHECK(f.plan().call.pairs.size() == 1);
  f.wish(nodes({1, 3, 4}));
  CHECK(f.waits());
}

TEST_CASE("survivors: a promotion that may not be committed proves no pair") {
  raft::member_history history;
  history.start_with({}, {nodes({2}), nodes({1})});
  history.add(raft::log_index{5}, {nodes({1, 2}), {}});
  history.add(raft::log_index{7}, {nodes({1, 2}), {}});
  CHECK_FALSE(history.has_same_voters_since(raft::log_index{4}));
  CHECK(history.has_same_voters_since(raft::log_index{5}));
}

TEST_CASE("survivors: the voters cross the wire, and a reply without them proves nothing") {
  const stranded_board::standing sent{true, true, {}, nodes({1, 2})};
  const auto message =
      decode_call(encode_call({1, standings_reply({group_standing{7, sent}})}, first_level));
  REQUIRE(message);
  call_reply reply = std::get<call_reply>(message.value_or(call_message{}).body);
  CHECK(standings_in(reply).at(7) == sent);
  reply.response.clear();
  CHECK(standings_in(reply).at(7).settled_voters.empty());
}
