// A leader that is short of CPU or has a slow disk: what it saves, and how long that may delay a
// commit.
#include <variant>
#include <vector>

#include "actors/raft/cpu_shortage.hpp"
#include "test/catch.hpp"
#include "test/sim/toy_group.hpp"

namespace troupe::raft::toy {
namespace {

struct busy_group : toy_group {
  explicit busy_group(bool is_short = true)
      : toy_group(
            {.delay = 50us, .sync = 400us, .least_sync = 400us, .is_short_of_cpu = is_short}) {
    options.publishes = 0;
    start_voters();
    passes = [this](unsigned, unsigned to, const raft_message& message) {
      const auto* append = std::get_if<append_request>(&message.body);
      if (append != nullptr && !append->entries.empty()) ++appends;
      return to != unreachable;
    };
  }
  void publish(int count, core_time interval) {
    for (; count > 0; --count) {
      REQUIRE(one.publish());
      run(interval);
    }
  }
  bool is_committed() const { return one.log().committed() == one.log().last().index; }
  bool has_all(unsigned node) { return (*this)[node].log().last() == one.log().last(); }

  toy_replica& one = (*this)[1];
  unsigned appends = 0, unreachable = 0;
};

} // namespace

TEST_CASE("raft batches: only a leader that is short of CPU sends fewer appends", "[raft]") {
  const bool is_short = GENERATE(false, true);
  busy_group group{is_short};
  group.publish(1000, 50us);
  group.run(20ms);
  CHECK((is_short ? group.appends < 200 : group.appends == 2000));
  CHECK(group.is_committed());
  CHECK((group.has_all(2) && group.has_all(3)));
}

TEST_CASE("raft batches: on a slow disk synchronous publishers share each sync", "[raft]") {
  toy_group group{{.delay = 50us, .sync = 4ms, .least_sync = 4ms}};
  group.start_voters();
  toy_replica& leader = group[1];
  std::vector<log_index> awaited(16);
  std::size_t publishes = 0;
  for (std::size_t step = 0; step < 20'000; ++step) { // a second
    log_index& own = awaited[step % awaited.size()];
    if (own <= leader.log().committed()) {
      REQUIRE(leader.publish());
      own = leader.log().last().index;
      ++publishes;
    }
    group.run(50us);
  }
  CHECK(publishes > 16 * 1000 / 6); // two syncs would take 8 ms
}

TEST_CASE("raft batches: publishers that do not wait for answers are seldom held", "[raft]") {
  toy_group group{
      {.delay = GENERATE(core_time{50us}, core_time{30ms}), .sync = 4ms, .least_sync = 4ms}};
  group.start_voters();
  group.run(1s);
  std::size_t appends = 0;
  group.passes = [&](unsigned, unsigned to, const raft_message& message) {
    const auto* append = std::get_if<append_request>(&message.body);
    appends += to == 2 && append != nullptr && !append->entries.empty() ? 1 : 0;
    return true;
  };
  for (int i = 0; i < 3000; ++i) {
    REQUIRE(group[1].publish());
    group.run(1ms);
  }
  CHECK(appends > 2800);
}

TEST_CASE("raft batches: a lone entry waits for nothing", "[raft]") {
  busy_group group;
  for (int i = 0; i < 100; ++i) {
    group.publish(1, 1ms);
    REQUIRE(group.is_committed());
  }
  CHECK(group.appends < 130);
}

TEST_CASE("raft batches: the spare follower stands in, and hurries for a read", "[raft]") {
  busy_group group;
  group.publish(2, 1ms);
  const unsigned spare = group.has_all(2) ? 3 : 2;
  REQUIRE_FALSE(group.has_all(spare));
  SECTION("the other one falls silent") {
    group.unreachable = 5 - spare;
    group.publish(1, 7ms);
    CHECK(group.is_committed());
    group.publish(2, 1ms);
    CHECK(group.is_committed());
  }
  SECTION("a read") {
    group.one.core->hurry(node_id{spare});
    group.one.turn();
    group.run(100us);
    CHECK(group.has_all(spare));
  }
}

TEST_CASE("raft batches: a group repeats less on a busy route, and outwaits congestion", "[raft]") {
  busy_group group{false};
  const route_load load = group.options.load =
      GENERATE(route_load::quiet, route_load::busy, route_load::congested);
  const term_number term = group.one.log().term();
  const auto is_led = [&] { return group.leader() == 1 && group[2].core->leader() == node_id{1}; };
  std::size_t sent = 0;
  group.passes = [&](unsigned from, unsigned to, const raft_message&) {
    sent += from == 1 && to == 2 ? 1 : 0;
    return false;
  };
  group.publish(1, 900ms);
  CHECK((load == route_load::quiet ? sent > 3 : sent == 1));
  group.run(4s);
  CHECK(is_led() == (load == route_load::congested));
  group.run(2s);
  CHECK(is_led() == (load == route_load::congested));
  CHECK(group.one.log().term() == term);
  group.run(6s);
  CHECK(group[2].core->leader() == node_id{});
  group.run(4s);
  CHECK(group.leader() == 0);
}

TEST_CASE("raft batches: a delayed commit index goes with the next append", "[raft]") {
  busy_group group{false};
  group.options.load = route_load::congested;
  group.one.core->delay_commit_notices(500ms);
  group.publish(1, 300ms);
  const std::size_t before = group.messages;
  group.publish(10, 300ms);
  CHECK(group.messages - before == 10 * 4 + 2); // each follower answers the beat that counts
  CHECK(group[2].log().committed() < group.one.log().committed());
  group.run(210ms);
  CHECK(group[2].log().committed() == group.one.log().committed());
}

TEST_CASE("raft batches: a shortage begins with long waits, and ends without them", "[raft]") {
  shortage_core core;
  core_time now = 1h, waited{};
  int samples = 0;
  const auto is_short_after = [&](core_time span, core_time wait_in_100us) {
    for (const core_time end = now + span; now < end; now += 100us) {
      waited += wait_in_100us;
      if (!core.wants_sample(now)) continue;
      core.on_sample(waited, now);
      ++samples;
    }
    return core.is_short(now);
  };
  CHECK_FALSE(is_short_after(1s, 2us));
  CHECK(samples <= 50);
  CHECK(is_short_after(50ms, 20us));
  CHECK(is_short_after(200ms, 2us));
  CHECK_FALSE(is_short_after(400ms, 2us));
}

} // namespace troupe::raft::toy
