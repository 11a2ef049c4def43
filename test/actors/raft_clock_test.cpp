#include <deque>

#include "actors/raft/clock_core.hpp"
#include "test/catch.hpp"

namespace troupe::raft {
namespace {

using namespace std::chrono_literals;

/// Nodes whose steady clocks are a day apart.
struct clock_bench {
  using span = std::chrono::nanoseconds;
  struct host {
    clock_core core;
    span uptime, ahead;
    bool is_up = true, is_old = false, is_outpost = false;
    span delay{}; // of its beats
    std::deque<std::pair<span, beat>> under_way{};
  };

  explicit clock_bench(const std::vector<span>& clocks, std::size_t voter_count = 0) {
    for (std::size_t n = 0; n < (voter_count != 0 ? voter_count : clocks.size()); ++n)
      voters.push_back(node_id{n + 1});
    for (std::size_t n = 0; n < clocks.size(); ++n)
      hosts.push_back({fresh(n), static_cast<int>(n) * 24h, clocks[n]});
  }
  clock_core fresh(std::size_t n) const { return {node_id{n + 1}, incarnation{n + 1}, voters}; }
  span true_epoch(std::size_t n) const { return 1'800'000'000s - hosts[n].uptime; }
  span off(std::size_t n) const { return std::chrono::abs(hosts[n].core.epoch() - true_epoch(n)); }

  void run(int ticks) {
    for (; ticks > 0; --ticks, now += 250ms)
      for (std::size_t n = 0; n < hosts.size(); ++n)
        if (hosts[n].is_up) tick(n);
  }
  void tick(std::size_t n) {
    host& one = hosts[n];
    one.core.on_tick();
    one.core.decide(true_epoch(n) + one.ahead);
    beat own;
    own.sender = node_id{n + 1};
    own.start = incarnation{n + 1};
    own.facts.is_outpost = one.is_outpost;
    for (std::size_t other = 0; other < hosts.size(); ++other)
      own.hears.push_back(incarnation{other + 1});
    if (!one.is_old) one.core.stamp(own, now + one.uptime);
    one.under_way.emplace_back(now + one.delay, read_beat(write_beat(own)).value());
    for (; !one.under_way.empty() && one.under_way.front().first <= now; one.under_way.pop_front())
      for (host& to : hosts)
        if (&to != &one && to.is_up) to.core.on_beat(one.under_way.front().second, now + to.uptime);
  }

  std::vector<node_id> voters;
  std::vector<host> hosts;
  span now{};
};

} // namespace

TEST_CASE("clocks: a minority goes by the majority", "[raft]") {
  const clock_bench::span wrong = GENERATE(3s, -3s, 172'800s, -1'799'000'000s);
  clock_bench b({0s, 0s, 0s, wrong, wrong});
  CHECK(b.hosts[4].core.trust() == clock_trust::awaited);
  b.run(10);
  for (std::size_t n = 0; n < 5; ++n) {
    CHECK(b.off(n) == 0s);
    CHECK(b.hosts[n].core.error() == b.hosts[n].ahead);
    CHECK(b.hosts[n].core.trust() == (n < 3 ? clock_trust::agreed : clock_trust::corrected));
  }
}

TEST_CASE("clocks: a step counts once a majority shares it", "[raft]") {
  clock_bench b({0s, 0s, 0s});
  b.run(4);
  b.hosts[1].is_up = b.hosts[2].is_up = GENERATE(false, true);
  b.hosts[0].ahead = 1h;
  for (int n = 0; n < 30; ++n) {
    b.run(1);
    REQUIRE(b.off(0) == 0s);
  }
  b.hosts[1].is_up = b.hosts[2].is_up = true;
  b.hosts[1].ahead = 1h;
  b.run(8);
  CHECK(b.hosts[0].core.error() == 0s);
  CHECK(b.hosts[2].core.error() == -1h);
}

TEST_CASE("clocks: slow routes and suspended machines raise no alarm", "[raft]") {
  clock_bench b({1s, 0s, 0s});
  b.run(GENERATE(0, 4));
  b.hosts[1].delay = b.hosts[2].delay = GENERATE(0s, 8s, 60s);
  for (int n = 0; n < 400; ++n) {
    if (n == 100 && b.hosts[1].delay == 0s) b.hosts[1].uptime -= 1h;
    b.run(1);
    for (const clock_bench::host& one : b.hosts)
      REQUIRE(one.core.error() == 0s);
    REQUIRE(b.off(0) == 1s);
  }
}

TEST_CASE("clocks: a node starts without a majority", "[raft]") {
  clock_bench b({1h, 0s, 0s});
  const auto restart = [&b] {
    b.hosts[2].is_up = false;
    b.hosts[0].core = b.fresh(0);
    b.run(10);
    return b.hosts[0].core.trust();
  };
  SECTION("beside a peer with another time") { CHECK(restart() == clock_trust::unverified); }
  SECTION("beside a peer that has had one") {
    b.run(4);
    CHECK(restart() == clock_trust::corrected);
    CHECK(b.off(0) == 0s);
  }
  SECTION("and its clock is set right") {
    restart();
    b.hosts[0].ahead = 0s;
    b.run(1);
    CHECK(b.hosts[0].core.trust() == clock_trust::corrected);
  }
  SECTION("beside an older release") {
    b.hosts[1].is_old = true;
    CHECK(restart() == clock_trust::system);
  }
  SECTION("and hears only a goodbye") {
    beat last;
    last.sender = node_id{2};
    last.is_leaving = true;
    b.hosts[0].core.on_beat(last, {});
    b.tick(0);
    CHECK(b.hosts[0].core.trust() == clock_trust::awaited);
  }
  SECTION("alone, and is rescued") {
    b.hosts[1].is_up = false;
    CHECK(restart() == clock_trust::unverified);
    b.hosts[0].core.set_voters({node_id{1}});
    b.run(1);
    CHECK(b.hosts[0].core.trust() == clock_trust::system);
  }
}

TEST_CASE("clocks: the median counts if no two agree", "[raft]") {
  clock_bench b = GENERATE(true, false) ? clock_bench({48h, 0s, -5min}) : clock_bench({30s, 0s}, 3);
  b.run(4);
  CHECK((b.hosts[0].core.trust() == clock_trust::awaited) == (b.hosts.size() == 2));
  b.run(16);
  for (std::size_t n = 0; n < b.hosts.size(); ++n) {
    CHECK(b.hosts[n].core.trust() >= clock_trust::agreed);
    CHECK(b.hosts[n].core.error() == b.hosts[n].ahead);
  }
}

TEST_CASE("clocks: two wrong nodes of five do not convince a third", "[raft]") {
  clock_bench b({1h, 1h, 0s}, 5);
  b.run(20);
  for (const clock_bench::host& one : b.hosts)
    CHECK(one.core.trust() == clock_trust::unverified);
}

TEST_CASE("clocks: leaf nodes that start without their hub compare their own", "[raft]") {
  clock_bench b({0s, 0s, 1h, 0s, 0s}, 2);
  b.hosts[0].is_up = b.hosts[1].is_up = false;
  b.hosts[2].is_outpost = b.hosts[3].is_outpost = b.hosts[4].is_outpost = true;
  for (int n = 0; n < 20 && b.hosts[2].core.trust() == clock_trust::awaited; ++n)
    b.run(1);
  CHECK(b.off(2) == 0s);
}

TEST_CASE("clocks: leaf nodes do not outvote their hub", "[raft]") {
  clock_bench b({0s, 0s, 1h, 1h, 1h}, 2);
  b.hosts[2].is_outpost = b.hosts[3].is_outpost = b.hosts[4].is_outpost = true;
  b.run(10);
  CHECK(b.off(0) == 0s);
  CHECK(b.off(4) == 0s);
  b.hosts[0].is_up = b.hosts[1].is_up = false;
  b.run(30);
  CHECK(b.off(4) == 0s);
}

TEST_CASE("clocks: the members of a beat are fixed and bounded", "[raft][bytes]") {
  const auto clock_in = [](const std::string& members) {
    return read_beat(R"({"level":2,"node":1,"start":1,"reactors":1,"hears":[7],)" + members + "}")
        .value()
        .clock;
  };
  CHECK(clock_in(R"("steady":2,"system_epoch":3,"agreed_epoch":4,"leads":[-5])")
        == clock_reading{2, 3, 4, {-5}});
  for (const char* bad :
       {R"("steady":2)", R"("leads":[5])", R"("steady":2,"leads":[-9223372036854775807])",
        R"("steady":2,"leads":[5],"system_epoch":9223372036854775807)"})
    CHECK(!clock_in(bad));
}

} // namespace troupe::raft
