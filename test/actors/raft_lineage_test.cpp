#include <cstdint>

#include "actors/jetstream/members/server_names.hpp"
#include "actors/raft/dispute_core.hpp"
#include "actors/raft/lineage_core.hpp"
#include "actors/raft/member_log.hpp"
#include "test/catch.hpp"

namespace troupe::raft {
namespace {

beat member_beat(std::uint64_t node) {
  beat out;
  out.sender = node_id{node};
  out.start = incarnation{10 * node};
  out.facts.domain = domain_id{1};
  return out;
}

constexpr std::uint64_t run_at(std::uint64_t time, std::uint64_t tag = 7) {
  return time * lineage_core::store_tags + tag;
}

/// It has the runs 100 with 5 frames and 200 with 8, and now run 300 with 9.
struct started_store {
  bool hears_of(store_mark mark) {
    theirs.peer_stores = {{node_id{1}, mark}};
    return core.on_beat(read_beat(write_beat(theirs)).value_or(beat{}), member_beat(1), 9);
  }
  beat told() const {
    beat own = member_beat(1);
    core.fill(own, 9);
    return own;
  }

  lineage_core core{{{{run_at(100), 5}, {run_at(200), 0}}, {}}, {run_at(300), 8}, {meta_group}};
  beat theirs = member_beat(2);
};

} // namespace

TEST_CASE("raft log: a member that has lost its list of members", "[raft]") {
  const safety_rules rules;
  storage::stored_group stored;
  storage::checkpoint_record& checkpoint = stored.checkpoint.emplace();
  checkpoint.members.voters = {node_id{1}};
  checkpoint.is_in_doubt = true;
  SECTION("does not take them from a damaged log") {
    if (GENERATE(false, true)) checkpoint.members.voters.push_back(node_id{2});
    if (GENERATE(false, true)) checkpoint.members.learners.push_back(node_id{3});
    CHECK(member_log(stored, {}, rules).members().voters.empty());
    stored.newest_members = checkpoint.members;
    CHECK(member_log(stored, {}, rules).members() == checkpoint.members);
  }
  SECTION("writes the list again") {
    checkpoint.is_in_doubt = GENERATE(false, true);
    checkpoint.members.voters.push_back(node_id{2});
    member_log log(stored, {}, rules);
    if (checkpoint.is_in_doubt) log.tell_members(checkpoint.members);
    const auto writes = log.take_writes();
    REQUIRE(writes.size() == 1);
    CHECK(writes.front().newest_members == checkpoint.members);
  }
}

TEST_CASE("lineage: a store is old if a peer has seen a state that it never had", "[raft]") {
  for (const store_mark had :
       {store_mark{run_at(100), 5}, {run_at(200), 8}, {run_at(300), 9}, {run_at(99), 1000}})
    CHECK_FALSE(started_store{}.hears_of(had));
  for (const store_mark other : {store_mark{run_at(100), 6},
                                 {run_at(200), 9},
                                 {run_at(250), 1},
                                 {run_at(300), 10},
                                 {run_at(400), 1}})
    CHECK(started_store{}.hears_of(other));
  CHECK_FALSE(started_store{}.hears_of({UINT64_MAX, 1}));
  started_store elsewhere;
  elsewhere.theirs.facts.domain = domain_id{2};
  CHECK_FALSE(elsewhere.hears_of({run_at(250), 1}));
}

TEST_CASE("lineage: a mark is told once its run and any doubt are durable", "[raft]") {
  started_store f;
  CHECK(f.told().store == store_mark{});
  f.core.on_saved(f.core.record());
  CHECK(f.told().store == store_mark{run_at(300), 9});
  REQUIRE(f.hears_of({run_at(400), 1}));
  CHECK_FALSE(f.hears_of({run_at(400), 1}));
  CHECK(f.core.must_doubt(meta_group));
  CHECK(f.told().store == store_mark{});
  f.core.settle(meta_group);
  CHECK_FALSE(f.core.must_doubt(meta_group));
  f.core.on_saved(f.core.record());
  CHECK(f.told().store == store_mark{run_at(401), 9});
  f.core = {f.core.record(), {run_at(310), 9}, {meta_group}};
  CHECK_FALSE(f.hears_of({run_at(400), 1}));
}

TEST_CASE("lineage: a new disk is not old, though its clock is behind", "[raft]") {
  started_store f;
  f.core = {{}, {run_at(300), 1}, {meta_group}};
  CHECK_FALSE(f.hears_of({run_at(400), 7}));
  f.core = {f.core.record(), {run_at(310), 9}, {meta_group}};
  CHECK_FALSE(f.hears_of({run_at(400), 7}));
}

TEST_CASE("lineage: a new disk whose clock is behind restarts before it meets a peer", "[raft]") {
  started_store f;
  const auto restart = [&f](std::uint64_t time) {
    f.core = {f.core.record(), {time, 9}, {meta_group}};
  };
  const store_mark other_disk{run_at(GENERATE(305U, 400U), 8), 7};
  f.theirs.store = {7, 8};
  f.theirs.hears = {incarnation{10}};
  f.core = {{}, {run_at(300), 1}, {meta_group}};
  const lineage_record copy = f.core.record();
  restart(run_at(310, 99));
  SECTION("the mark of the replaced disk raises no alarm") {
    for (const std::uint64_t time : {320U, 330U}) {
      restart(run_at(time, 55));
      CHECK_FALSE(f.hears_of(other_disk));
      CHECK_FALSE(f.hears_of(other_disk));
      CHECK(f.core.must_doubt(meta_group));
      CHECK(f.told().peer_stores.size() == 1); // it is that peer's witness all the same
    }
    f.core.settle(meta_group);
    CHECK_FALSE(f.hears_of(other_disk));
    CHECK(f.told().peer_stores.size() == 1);
  }
  SECTION("a copy of it is old, also for a witness that it has never met") {
    const store_mark later = f.core.record().runs.back();
    f.core = {copy, {run_at(320, 55), 9}, {meta_group}};
    CHECK_FALSE(f.hears_of(other_disk));
    CHECK(f.hears_of(later));
  }
  SECTION("it is old if a peer that it has met has seen another disk since") {
    f.hears_of({});
    restart(run_at(500));
    CHECK(f.hears_of(other_disk));
  }
}

TEST_CASE("lineage: a store of a release without tags is old by any later mark", "[raft]") {
  started_store f;
  lineage_record stored{{{100, 5}, {200, 0}}, {}};
  if (GENERATE(false, true)) stored.runs.assign(1, {});
  f.core = {stored, {300, 8}, {meta_group}};
  CHECK(f.hears_of({250, 1}));
}

TEST_CASE("lineage: a peer's mark is replaced only after that peer has heard it", "[raft]") {
  started_store f;
  f.theirs.store = {7, 8};
  f.hears_of({});
  CHECK(f.told().peer_stores.empty());
  f.theirs.hears = {incarnation{10}};
  f.hears_of({});
  CHECK(f.core.take_urgency());
  f.theirs.store = {};
  f.hears_of({});
  CHECK(f.told().peer_stores.at(0) == peer_mark{node_id{2}, {7, 8}});
}

TEST_CASE("dispute: a member yields to a quorum, and to a rival only at last", "[raft]") {
  using enum dispute_core::verdict;
  constexpr node_id rival{2};
  constexpr auto later = dispute_core::timeout;
  const raft_message campaign{{}, {}, false, vote_request{}};
  dispute_core core;
  CHECK(core.on_contradiction(rival, {.are_voters_up = true}, {}) == report);
  CHECK(core.ignores(rival, campaign, {}));
  CHECK_FALSE(core.ignores(node_id{3}, campaign, {}));
  CHECK_FALSE(core.ignores(rival, campaign, later));
  CHECK(core.on_contradiction(rival, {.is_established = true}, {}) == yield);
  CHECK(core.on_contradiction(rival, {true, true, true}, {}) == refuse);
  CHECK(core.on_contradiction(rival, {}, later) == refuse);
  CHECK(core.on_contradiction(rival, {.are_voters_up = true}, 2 * later) == yield);
  core.on_current(rival);
  CHECK(core.has_rivals());
  core.on_current(node_id{3});
  CHECK_FALSE(core.has_rivals());
}

TEST_CASE("server names: a store starts under any name but that of another member") {
  using jetstream::catalog_node;
  jetstream::meta_catalog catalog;
  const node_id renamed = node_id_of("old"), peer = node_id_of("peer");
  const membership members{{peer}, {renamed}};
  CHECK_FALSE(foreign_store_text(catalog, members, renamed, "peer").empty());
  REQUIRE(catalog.apply(log_index{1}, catalog_node{peer, "peer", "c", {}}));
  CHECK(foreign_store_text(catalog, members, renamed, "new").empty());
  REQUIRE(catalog.apply(log_index{2}, catalog_node{renamed, "new", "c", {}}));
  for (const char* name : {"old", "new", "newer"})
    CHECK(foreign_store_text(catalog, members, renamed, name).empty());
  CHECK(foreign_store_text(catalog, members, renamed, "peer")
            .starts_with("belongs to the server \"new\""));
  jetstream::domain_state removal = catalog.domain();
  removal.departures.push_back({peer, jetstream::node_role::removed});
  REQUIRE(catalog.apply(log_index{3}, removal));
  CHECK(foreign_store_text(catalog, members, renamed, "peer").empty());
}

} // namespace troupe::raft
