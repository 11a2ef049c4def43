// Groups that go on, or rightly wait, after some of their members have gone.
#include <variant>

#include "actors/raft/lineage_core.hpp"
#include "test/catch.hpp"
#include "test/sim/toy_group.hpp"

namespace troupe::raft::toy {

TEST_CASE("raft group: a recorded vote counts only in its run and the next one", "[raft]") {
  const lineage_core first{{}, {100, 0}, {}};
  const lineage_core second{first.record(), {200, 0}, {}};
  const lineage_core third{second.record(), {300, 0}, {}};
  CHECK(first.is_latest_run(first.run()));
  CHECK(second.is_latest_run(first.run()));
  CHECK_FALSE(third.is_latest_run(first.run()));
  CHECK_FALSE(first.is_latest_run(second.run()));
}

TEST_CASE("raft group: without a log two of three go on after a follower's restart", "[raft]") {
  const bool is_noticed = GENERATE(true, false);
  const bool is_wiped = GENERATE(true, false);
  toy_group group{{.has_log = false, .keeps_votes = true}};
  group.start_voters();
  group[3].crash();
  REQUIRE(group[1].publish());
  group.run(50ms);
  if (is_wiped) group[2].wipe();
  else group[2].crash();
  if (is_noticed) group.run(3s);
  group[2].start();
  group.run(5s);
  CHECK(group[2].log().is_in_doubt() == is_wiped);
  REQUIRE(group.leader() == (is_wiped ? 0U : 1U));
  if (is_wiped) return;
  REQUIRE(group[1].publish());
  group.run(50ms);
  CHECK(group[2].sum == group[1].sum);
}

TEST_CASE("raft group: without a log two of three wait after their leader's restart", "[raft]") {
  toy_group group{{.has_log = false, .keeps_votes = true}};
  group.start_voters();
  group[3].crash();
  group[1].crash();
  group[1].start();
  group.run(5s);
  CHECK(group.leader() == 0);
}

TEST_CASE("raft group: without a log entries wait for no disk within a term", "[raft]") {
  toy_group group{{.has_log = false, .keeps_votes = true}};
  group.start_voters();
  for (const unsigned n : {1U, 2U, 3U})
    group[n].holds_disk = true;
  REQUIRE(group[1].publish());
  group.run(50ms);
  CHECK(group[1].log().committed() == group[1].log().last().index);
}

TEST_CASE("raft group: a leader that needs a repair resigns soon after a failed handover",
          "[raft]") {
  toy_group group{{.voters = 5}};
  group.start_voters();
  group[1].core->set_reluctance(reluctance::hole);
  group.passes = [](unsigned from, unsigned to, const raft_message& message) {
    return from != 2 || (to == 1 && message.term <= term_number{2});
  };
  REQUIRE(group[1].core->hand_over(node_id{2}, group.time));
  group[1].turn();
  group.run(300ms);
  REQUIRE(group.leader() == 0);
  group.run(1200ms);
  CHECK(group.leader() > 2);
}

TEST_CASE("raft group: an idle lazy group syncs, and a busy one notes a crash of all", "[raft]") {
  const bool is_idle = GENERATE(true, false);
  toy_group group{{.is_lazy = true}};
  group.start_voters();
  REQUIRE(group[1].publish());
  group.run(is_idle ? 6s : 1s);
  for (const unsigned n : {1U, 2U, 3U})
    group[n].crash();
  group[1].start();
  group[2].start();
  group.run(3s);
  CHECK((group.leader() != 0) == is_idle);
  group[3].start();
  group.run(3s);
  REQUIRE(group.leader() != 0);
  CHECK(group[group.leader()].core->take_win_in_doubt() == !is_idle);
}

TEST_CASE("raft group: a voter that takes a transfer lags, whatever it has acked", "[raft]") {
  toy_group group;
  group.start_voters();
  REQUIRE_FALSE(group[1].core->has_lagging_voter());
  group[3].holds_transfer = true;
  group[3].core->begin_receiving();
  group[3].turn();
  group.run(2s);
  CHECK(group[1].core->has_lagging_voter());
}

} // namespace troupe::raft::toy
