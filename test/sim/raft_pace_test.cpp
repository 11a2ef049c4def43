// How soon a toy group reacts, and how much it sends and keeps. Delays and syncs take up to 1 ms.
#include <map>
#include <random>
#include <variant>

#include "test/catch.hpp"
#include "test/sim/toy_group.hpp"

namespace troupe::raft::toy {
namespace {

bool serves_within(toy_group& group, core_time span, unsigned except = 0) {
  group.run(span);
  const unsigned leader = group.leader();
  return leader != 0 && leader != except && group[leader].core->may_serve();
}

} // namespace

TEST_CASE("raft group: the preferred leader wins as soon as a quorum has opened", "[raft]") {
  toy_group group{{.preferred = 3, .noticing = 100000h}};
  const unsigned first = GENERATE(1U, 3U);
  group[first].start();
  group.run(130ms);
  group[4 - first].start();
  CHECK(serves_within(group, 15ms));
  CHECK(group.leader() == 3);
  group.run(100ms);
  group[2].start();
  group.run(15ms);
  CHECK(group[2].core->is_current());
}

TEST_CASE("raft group: a sole voter leads at once, and nobody awaits a node that is down",
          "[raft]") {
  toy_group sole{{.voters = 1, .preferred = 0}};
  sole[1].start();
  CHECK(sole.leader() == 1);
  toy_group group;
  group[2].start();
  group[3].start();
  CHECK(serves_within(group, 30ms));
}

TEST_CASE("raft group: a new leader serves 150 ms after the old one is gone", "[raft]") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    toy_group group{{.voters = seed % 2 == 0 ? 3U : 5U, .noticing = 40ms}, seed};
    group.start_voters();
    group.passes = [&](unsigned from, unsigned to, const raft_message&) {
      return from != 1 || to != 2 || seed % 3 != 0;
    };
    REQUIRE(group[1].publish());
    group.run(5ms);
    if (seed % 5 == 0) group[1].stop();
    else group[1].crash();
    INFO("seed " << seed);
    REQUIRE(serves_within(group, 150ms));
  }
}

TEST_CASE("raft group: a declined entry is sent once, and dropped if its leader abstains",
          "[raft]") {
  bool has_room = false;
  unsigned appends = 0;
  toy_group group;
  group.start_voters();
  for (const unsigned node : {2U, 3U})
    group[node].core->set_admission([&](std::string_view) { return has_room; });
  group.passes = [&](unsigned, unsigned, const raft_message& message) {
    const auto* append = std::get_if<append_request>(&message.body);
    if (append != nullptr && !append->entries.empty()) ++appends;
    return true;
  };
  const member_log& log = group[1].core->log();
  REQUIRE(group[1].publish());
  const log_position declined = log.last();
  group.run(10s);
  CHECK(appends == 2);
  CHECK(group.leader() == 1);
  CHECK(log.committed() < declined.index);
  has_room = GENERATE(false, true);
  if (!has_room) group[1].core->abstain(never);
  group.run(3s);
  CHECK(log.committed() >= declined.index);
  CHECK((log.last() == declined) == has_room);
}

TEST_CASE("raft group: the groups of a failed node spread over the others", "[raft]") {
  std::map<unsigned, unsigned> led;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    toy_group group{{.voters = 5, .group = group_id{std::mt19937_64{seed}()}}, seed};
    group.start_voters();
    group[1].crash();
    REQUIRE(serves_within(group, 150ms));
    ++led[group.leader()];
  }
  for (const unsigned node : {2U, 3U, 4U, 5U})
    CHECK(led[node] > 25);
}

TEST_CASE("raft group: slow disks cost an election two syncs, and no further term", "[raft]") {
  const core_time sync = GENERATE(300ms, 1500ms);
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    toy_group group{{.voters = seed % 2 == 0 ? 3U : 5U}, seed};
    group.start_voters();
    group.options.sync = sync;
    group.options.least_sync = sync * 3 / 4;
    const bool hands_over = seed % 4 < 2;
    if (hands_over) REQUIRE(group[1].core->hand_over(node_id{3}, group.time));
    else group[1].crash();
    group[1].turn();
    INFO("seed " << seed);
    REQUIRE(serves_within(group, 2 * sync + 100ms, 1));
    CHECK(group[2].log().term() == term_number{2});
    CHECK((!hands_over || group.leader() == 3));
  }
}

TEST_CASE("raft group: a silent leader is replaced although its node is up", "[raft]") {
  toy_group group;
  group.start_voters();
  group.passes = [](unsigned from, unsigned, const raft_message&) { return from != 1; };
  CHECK_FALSE(serves_within(group, 2s, 1));
  CHECK(serves_within(group, 3s, 1));
}

TEST_CASE("raft group: a leader hands over, or goes on after a second", "[raft]") {
  toy_group group;
  group.start_voters();
  CHECK_FALSE(group[1].core->hand_over(node_id{4}, group.time));
  REQUIRE(group[1].core->hand_over(node_id{3}, group.time));
  group[1].turn();
  CHECK(serves_within(group, 15ms));
  REQUIRE(group.leader() == 3);
  group.passes = [](unsigned, unsigned, const raft_message& m) {
    return !std::holds_alternative<timeout_now>(m.body);
  };
  REQUIRE(group[3].core->hand_over({}, group.time));
  group[3].turn();
  CHECK_FALSE(serves_within(group, 990ms));
  CHECK(serves_within(group, 20ms));
}

TEST_CASE("raft group: nobody competes with a successor whose routes are slow", "[raft]") {
  const core_time delay = GENERATE(150ms, 300ms);
  const unsigned near = GENERATE(0U, 2U); // hears it at once, and tells the leader of the new term
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    toy_group group{{.voters = seed % 2 == 0 ? 3U : 5U}, seed};
    group.start_voters();
    group.passes = [&](unsigned from, unsigned to, const raft_message& message) {
      if (to != 3 && (from != 3 || to == near)) return true;
      group.after(delay, [&group, from, to, message] { group[to].receive(from, message); });
      return false;
    };
    REQUIRE(group[1].core->hand_over(node_id{3}, group.time));
    group[1].turn();
    group.run(delay + 10ms);
    group[1].core->on_members_nodes(); // a beat
    group[1].turn();
    CAPTURE(seed, near, delay.count());
    REQUIRE(serves_within(group, 4 * delay + 20ms));
    REQUIRE(group.leader() == 3);
    CHECK(group[3].log().term() == term_number{2});
  }
}

TEST_CASE("raft group: a successor that fails in its campaign is replaced", "[raft]") {
  const bool crashes = GENERATE(false, true), reaches_leader = GENERATE(false, true);
  toy_group group{{.voters = GENERATE(3U, 5U)}};
  group.start_voters();
  group[1].core->set_reluctance(GENERATE(reluctance::none, reluctance::leaving, reluctance::hole));
  group.passes = [&](unsigned from, unsigned to, const raft_message& message) {
    if (to == 3) return std::holds_alternative<timeout_now>(message.body);
    const auto* request = std::get_if<vote_request>(&message.body);
    return from != 3 || (request != nullptr && request->is_forced && (to == 2 || reaches_leader));
  };
  REQUIRE(group[1].core->hand_over(node_id{3}, group.time));
  group[1].turn();
  group.run(10ms);
  group[1].core->on_members_nodes(); // a beat
  group[1].turn();
  group.run(10ms);
  REQUIRE(group.leader() == 0);
  if (crashes) group[3].crash();
  group.run(5ms);
  if (GENERATE(false, true) && group.options.voters == 5) {
    group.options.noticing = 100000h;
    group[1].stop();
  }
  CHECK(serves_within(group, crashes ? 200ms : 900ms));
}

TEST_CASE("raft group: a leader that has given a hand-over up lets a late successor win",
          "[raft]") {
  toy_group group;
  group.start_voters();
  group.passes = [&](unsigned from, unsigned to, const raft_message& message) {
    if (from + to == 3
        || (from == 3 && std::holds_alternative<vote_request>(message.body) && to == 2))
      return true;
    group.after(from == 1 ? 1100ms : 150ms,
                [&group, from, to, message] { group[to].receive(from, message); });
    return false;
  };
  REQUIRE(group[1].core->hand_over(node_id{3}, group.time));
  group[1].turn();
  REQUIRE(serves_within(group, 1050ms));
  group.run(60ms);
  group[1].core->on_members_nodes(); // a beat
  group[1].turn();
  CHECK(serves_within(group, 500ms));
  CHECK(group.leader() == 3);
}

TEST_CASE("raft group: a hand-over waits for a member that has not opened yet", "[raft]") {
  toy_group group{{.noticing = 100000h}};
  if (GENERATE(false, true)) group[3].wipe();
  group[1].start();
  group[2].start();
  REQUIRE(serves_within(group, 50ms));
  REQUIRE(group[1].core->hand_over(node_id{3}, group.time));
  CHECK_FALSE(serves_within(group, 500ms));
  group[3].start();
  CHECK(serves_within(group, 300ms)); // a wiped one knows nobody, and waits for a beat
  CHECK(group.leader() == 3);
}

TEST_CASE("raft group: no hand-over goes to a silent or receiving member", "[raft]") {
  toy_group group{{.noticing = 100000h}};
  group.start_voters();
  REQUIRE(group[1].core->peers().at(1).may_lead);
  if (GENERATE(false, true)) {
    group[3].crash();
    group.run(6s);
  } else {
    group[3].holds_transfer = true;
    group[3].core->begin_receiving();
    group[3].turn();
    group.run(1100ms);
  }
  CHECK_FALSE(group[1].core->peers().at(1).may_lead);
  CHECK_FALSE(group[1].core->hand_over(node_id{3}, group.time));
}

TEST_CASE("raft group: the commit index costs a busy group no messages", "[raft]") {
  toy_group group;
  group.start_voters();
  group.messages = 0;
  for (int i = 0; i < 100; ++i) {
    REQUIRE(group[1].publish());
    group.run(4ms);
  }
  group.run(10ms);
  CHECK(group.messages <= 100 * 4 + 8);
  CHECK(group[2].sum == group[1].sum);
  CHECK(group[1].log().tail().released() == group[1].log().last().index);
}

TEST_CASE("raft group: an idle group rests, and wakes for a write or a failure", "[raft]") {
  toy_group group;
  group.start_voters();
  group.run(5s);
  group.messages = 0;
  group.run(200s);
  CHECK(group.messages <= 10 * 4);
  REQUIRE(group.leader() == 1);
  CHECK(group[2].core->deadline() > group.time + 30s);
  SECTION("a write") {
    REQUIRE(group[1].publish());
    group.run(20ms);
    CHECK(group[3].sum == group[1].sum);
  }
  SECTION("the leader's node") {
    group[1].crash();
    CHECK(serves_within(group, 150ms, 1));
  }
  SECTION("a leader that falls silent while its node is up") {
    group.passes = [](unsigned from, unsigned, const raft_message&) { return from != 1; };
    CHECK(serves_within(group, 62s, 1));
  }
  SECTION("a follower that ends while its node is up") {
    group.options.noticing = 100000h;
    group[3].stop();
    group.run(6s);
    CHECK_FALSE(group[1].core->peers().at(1).is_current);
  }
}

TEST_CASE("raft group: observers follow, and count for no quorum", "[raft]") {
  toy_group group;
  group.start_voters();
  for (const unsigned n : {4U, 5U, 6U})
    group[n].start();
  group[1].core->want_voters(ids({1, 2}), ids({3, 4, 5, 6}));
  REQUIRE(serves_within(group, 2s));
  CHECK(group[6].log().members() == membership{ids({1, 2}), ids({3, 4, 5, 6})});
  group.connect_only({1, 2});
  REQUIRE(group[1].publish());
  CHECK(serves_within(group, 10s));
  CHECK(group[2].sum == group[1].sum);
  CHECK(group[6].sum != group[1].sum);
  group.heal();
  group.run(1s);
  CHECK(group[6].sum == group[1].sum);
}

TEST_CASE("raft group: a slow follower gets 8 MiB beyond its ack, or one entry", "[raft]") {
  constexpr std::uint64_t mib = 1 << 20;
  toy_group group{{.uses_codec = false}};
  group.start_voters();
  group[3].holds_disk = true;
  const log_index start = group[3].log().last().index;
  for (int i = 0; i < 24; ++i) {
    REQUIRE(group[1].publish(mib - 100));
    group.run(10ms);
  }
  CHECK(group[3].log().last().index == start + 8);
  CHECK(group[1].log().committed() == start + 24);
  CHECK(group[1].log().tail().released() == start + 8);
  REQUIRE(group[1].publish(9 * mib));
  group[3].release_disk();
  group.run(200ms);
  CHECK(group[3].sum == group[1].sum);
}

TEST_CASE("raft group: a catch-up from the log stays within its budget", "[raft]") {
  toy_group group{{.limits = {.message = 1000, .kept = 0}, .catchup = 3000}};
  group.start_voters();
  group.connect_only({1, 2});
  for (int i = 0; i < 20; ++i) {
    REQUIRE(group[1].publish(900));
    group.run(10ms);
  }
  std::size_t unanswered = 0;
  group.passes = [&](unsigned from, unsigned to, const raft_message& message) {
    const auto* append = std::get_if<append_request>(&message.body);
    if (append != nullptr && to == 3 && !append->entries.empty()
        && group[1].log().tail().find(append->previous.index + 1) == nullptr)
      unanswered += append->entries.size();
    return from != 3 || unanswered == 0;
  };
  group.heal();
  group.run(1s);
  CHECK(unanswered > 0);
  CHECK(unanswered <= 4);
  group.passes = nullptr;
  group.run(3s);
  CHECK(group[3].sum == group[1].sum);
}

TEST_CASE("raft group: a follower stops acking while its owner is behind", "[raft]") {
  toy_group group{{.voters = 2, .limits = {.unapplied = 1000}}};
  group.start_voters();
  group[2].holds_commands = true;
  for (int i = 0; i < 10; ++i) {
    REQUIRE(group[1].publish(500));
    group.run(20ms);
  }
  CHECK(serves_within(group, 10s));
  CHECK(group[1].log().last().index == group[1].log().committed() + 8);
  group[2].holds_commands = false;
  group[2].turn();
  group.run(20ms);
  CHECK(group[1].log().last().index == group[1].log().committed());
}

TEST_CASE("raft group: a leader that cannot commit stays and serves the transfer", "[raft]") {
  toy_group group;
  group.start_voters();
  group[3].crash();
  REQUIRE(group[1].publish());
  group.run(50ms);
  group[1].checkpoint();
  group.run(50ms);
  group[1].disk.retire();
  group[2].crash();
  group[3].start();
  CHECK(serves_within(group, 1s));
  CHECK(group[3].sum == group[1].sum);
  CHECK(group[3].core->is_current());
}

TEST_CASE("raft group: a wiped founder gets the members back and does not lead alone", "[raft]") {
  toy_group group{{.voters = 1}};
  for (unsigned n = 1; n <= 3; ++n)
    group[n].start();
  group[1].core->want_voters(ids({1, 2, 3}));
  REQUIRE(serves_within(group, 1s));
  REQUIRE(group[3].log().members() == membership{ids({1, 2, 3}), {}});
  group[1].wipe();
  group.connect_only({2, 3});
  group[1].start();
  REQUIRE(serves_within(group, 5s, 1));
  CHECK(group[1].log().members().voters.empty());
  group.heal();
  group.run(100ms);
  CHECK(group[1].core->is_current());
  CHECK(group[1].log().members().voters == ids({1, 2, 3}));
}

} // namespace troupe::raft::toy
