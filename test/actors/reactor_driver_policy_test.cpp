// When drivers split their reactors and when they join again, on virtual time.
#include "actors/reactor/driver_policy.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <optional>
#include <random>
#include <utility>

#include "test/catch.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// A policy, its clock and its drivers. A load is what each reactor asks for, in shares of one driver; the
/// reactors of an overloaded driver all get the same part of that.
struct virtual_load {
  explicit virtual_load(unsigned reactors) : policy(reactors, config), count(reactors) {}

  std::vector<reactor_index> reactors_of(unsigned driver) const {
    std::vector<reactor_index> found;
    for (reactor_index r = 0; r < count; ++r)
      if (policy.driver_of(r) == driver) found.push_back(r);
    return found;
  }
  void sample(const std::vector<double>& shares) {
    now += config.window;
    std::vector<std::vector<reactor_index>> owned(count);
    for (reactor_index r = 0; r < count; ++r) owned[policy.driver_of(r)].push_back(r);
    for (unsigned driver = 0; driver < count; ++driver) {
      if (owned[driver].empty() || driver == stuck) continue;
      if (owned[driver].front() != driver) FAIL("driver " << driver << " begins with another reactor");
      sample(driver, owned[driver], shares);
    }
  }
  void sample(unsigned driver, const std::vector<reactor_index>& owned, const std::vector<double>& shares) {
    const nanos elapsed = config.window;
    double asked = 0;
    for (reactor_index r : owned) asked += shares[r];
    std::vector<reactor_load> loads;
    for (reactor_index r : owned)
      loads.push_back({r, std::chrono::round<nanos>(elapsed * shares[r] / std::max(asked, 1.0))});
    moves += policy.sample(now, driver, {.elapsed = elapsed, .ran = ran, .sleeps = sleeps, .reactors = loads});
  }
  /// Returns whether a saturated driver has a load worth moving beside that of its busiest reactor.
  bool could_spread(const std::vector<double>& shares) const {
    for (unsigned driver = 0; driver < count; ++driver) {
      double asked = 0, most = 0;
      for (reactor_index r : reactors_of(driver)) asked += shares[r], most = std::max(most, shares[r]);
      if (asked > config.spread_above + 0.01 && asked - most > 0.1 * std::max(asked, 1.0)) return true;
    }
    return false;
  }
  void samples(int n, const std::vector<double>& shares) {
    while (n-- > 0) sample(shares);
  }
  /// Runs one load for a while.
  void run(nanos span, const std::vector<double>& shares) {
    samples(static_cast<int>(span / config.window), shares);
  }
  unsigned away() const { return count - static_cast<unsigned>(reactors_of(0).size()); }

  driver_policy_config config;
  driver_policy policy;
  unsigned count;
  nanos now = 1s;
  nanos ran = config.window;  // in each sample
  int64_t sleeps = 0;
  std::optional<unsigned> stuck;  // a driver that takes no samples
  unsigned moves = 0;
};

/// Shares that add up to `total` and fall by `skew`, as in Zipf's law, in a random order.
std::vector<double> skewed_shares(unsigned reactors, double total, double skew, std::mt19937& random) {
  std::vector<double> shares;
  for (unsigned r = 0; r < reactors; ++r) shares.push_back(std::pow(r + 1.0, -skew));
  const double sum = std::accumulate(shares.begin(), shares.end(), 0.0);
  for (double& share : shares) share *= total / sum;
  std::shuffle(shares.begin(), shares.end(), random);
  return shares;
}

} // namespace

TEST_CASE("driver policy: everything stays home at low load", "[reactor][policy]") {
  virtual_load load(4);
  load.run(10s, {0.1, 0.2, 0.2, 0.2});
  CHECK(load.away() == 0);
  CHECK(load.policy.running() == 1);
}

TEST_CASE("driver policy: a saturated driver splits its load into equal parts",
          "[reactor][policy]") {
  virtual_load load(4);
  const int enough = static_cast<int>(load.config.spread_windows);
  load.samples(enough - 1, {0.2, 0.2, 0.4, 0.15});
  CHECK(load.away() == 0);  // no trend yet
  load.samples(1, {0.2, 0.2, 0.4, 0.15});
  CHECK(load.reactors_of(0) == std::vector<reactor_index>{0, 1});
  CHECK(load.reactors_of(2) == std::vector<reactor_index>{2, 3});
}

TEST_CASE("driver policy: a driver that sleeps between its turns is not saturated, however long they took",
          "[reactor][policy]") {
  virtual_load load(2);
  load.ran = load.config.window / 2;
  load.sleeps = load.config.window / load.config.sleep_interval + 1;
  load.run(10s, {0.5, 0.5});
  CHECK(load.away() == 0);

  SECTION("unless it ran nearly all the time") { load.ran = load.config.window; }
  SECTION("unless it was kept from running") { load.sleeps = 1; }
  load.run(20ms, {0.5, 0.5});
  CHECK(load.away() == 1);
}

TEST_CASE("driver policy: any load has spread after 100 ms, rests, and gathers at its end", "[reactor][policy]") {
  std::mt19937 random(80);
  const double skew = GENERATE(0.0, 0.7, 2.0);
  for (unsigned reactors = 2; reactors <= 128; reactors += reactors < 17 ? 1 : 37) {
    for (double total : {0.9, 1.0 + reactors / 8.0, 1.0 * reactors}) {
      INFO(reactors << " reactors ask for " << total << " drivers, skew " << skew);
      const std::vector<double> shares = skewed_shares(reactors, total, skew, random);
      virtual_load load(reactors);
      load.run(100ms, shares);
      REQUIRE(load.policy.running() > 1);
      REQUIRE_FALSE(load.could_spread(shares));
      REQUIRE(load.policy.running() <= 1 + 3 * total);
      load.run(100ms, shares);
      load.moves = 0;
      load.run(120ms, shares);
      REQUIRE(load.moves == 0);
      load.run(load.config.gather_after + 4ms, std::vector<double>(reactors, 0.1 / reactors));
      REQUIRE(load.away() == 0);
      REQUIRE(load.policy.running() == 1);
    }
  }
}

TEST_CASE("driver policy: equal shares start a second driver at every number of reactors", "[reactor][policy]") {
  for (unsigned reactors = 2; reactors <= 128; ++reactors) {
    INFO(reactors << " reactors");
    virtual_load load(reactors);
    load.run(20ms, std::vector<double>(reactors, 1.0 / reactors));
    REQUIRE(load.policy.running() == 2);
    REQUIRE(load.away() == reactors / 2);
  }
}

TEST_CASE("driver policy: long rounds of turns spread within 100 ms too", "[reactor][policy]") {
  const auto [reactors, turn] = GENERATE(table<unsigned, nanos>({{2, 30ms}, {4, 10ms}, {16, 3ms}, {62, 1ms}, {62, 4ms}, {128, 400us}}));
  virtual_load load(reactors);
  // Each driver turns its reactors one by one, and all of them always have work. The first sample has a sleep in it.
  const nanos elapsed = turn * ((load.config.window + turn - 1ns) / turn);
  std::vector<size_t> next(reactors, 0);
  for (nanos passed = elapsed; passed <= 100ms; passed += elapsed) {
    std::vector<std::vector<reactor_load>> loads(reactors);
    for (reactor_index r = 0; r < reactors; ++r) loads[load.policy.driver_of(r)].push_back({r, {}, true});
    for (unsigned driver = 0; driver < reactors; ++driver) {
      if (loads[driver].empty()) continue;
      for (nanos done{}; done < elapsed; done += turn) loads[driver][next[driver]++ % loads[driver].size()].busy += turn;
      load.policy.sample(passed, driver, {.elapsed = passed == elapsed ? 1s : elapsed, .ran = elapsed, .sleeps = 0, .reactors = loads[driver]});
    }
  }
  CHECK(load.policy.running() == reactors);
}

TEST_CASE("driver policy: reactors that have only just been woken are not worth a driver", "[reactor][policy]") {
  virtual_load load(64);
  for (int i = 1; i <= 40; ++i) {
    std::vector<reactor_load> loads{{0, 2ms}};
    for (reactor_index r = 1; r < 64; ++r) loads.push_back({r, {}, i % 4 == 0});
    load.policy.sample(i * 2ms, 0, {.elapsed = 2ms, .ran = 2ms, .sleeps = 0, .reactors = loads});
  }
  CHECK(load.policy.running() == 1);
}

TEST_CASE("driver policy: no driver joins one that is held up in a turn", "[reactor][policy]") {
  virtual_load load(2);
  load.run(100ms, {0.5, 0.5});
  load.run(100ms, {0.1, 0.5});
  load.stuck = 0;
  load.run(1s, {0.1, 0.1});
  CHECK(load.away() == 1);
}

TEST_CASE("driver policy: each burst spreads within 100 ms, wherever the last one has left the reactors",
          "[reactor][policy]") {
  const unsigned reactors = GENERATE(2u, 13u, 62u, 128u);
  std::mt19937 random(reactors);
  virtual_load load(reactors);
  for (int burst = 0; burst < 20; ++burst) {
    INFO("burst " << burst);
    std::vector<double> shares = skewed_shares(reactors, 1.0 + static_cast<double>(random() % reactors), burst % 3, random);
    for (double& share : shares) share *= random() % 3 == 0 ? 0 : 1;
    load.run(100ms, shares);
    REQUIRE_FALSE(load.could_spread(shares));
    load.run(random() % 80 * 1ms, std::vector<double>(reactors, 0.0));
  }
}

TEST_CASE("driver policy: light drivers join beside a saturated one, without saturating another", "[reactor][policy]") {
  virtual_load load(32);
  load.run(100ms, std::vector<double>(32, 1.0));
  REQUIRE(load.policy.running() == 32);
  std::vector<double> shares(32, 0.1);
  shares[0] = 1;
  for (int i = 0; i < 200; ++i) {
    load.sample(shares);
    REQUIRE_FALSE(load.could_spread(shares));
  }
  CHECK(load.reactors_of(0).size() == 1);
  CHECK(load.policy.running() <= 12);
}

TEST_CASE("driver policy: a driver decides nothing while reactors are on their way to it", "[reactor][policy]") {
  virtual_load load(3);
  const std::vector<reactor_load> arrived{{0, 1ms}, {1, 1ms}};
  for (int i = 0; i < 50; ++i)
    CHECK_FALSE(load.policy.sample(load.now + i * 2ms, 0, {.elapsed = 2ms, .ran = 2ms, .sleeps = 0, .reactors = arrived}));
}

TEST_CASE("driver policy: the only busy reactor is never moved", "[reactor][policy]") {
  for (size_t busy : {size_t{0}, size_t{1}, size_t{2}}) {
    virtual_load load(3);
    std::vector<double> shares(3, 0.01);
    shares[busy] = 0.97;
    load.run(5s, shares);
    CHECK(load.away() == 0);
  }
}

TEST_CASE("driver policy: a single peak moves nothing", "[reactor][policy]") {
  virtual_load load(2);
  for (int i = 0; i < 100; ++i) {
    load.samples(1, {0.5, 0.5});
    load.samples(1, {0.3, 0.3});
  }
  CHECK(load.away() == 0);
}

TEST_CASE("driver policy: after a calm all come home", "[reactor][policy]") {
  virtual_load load(3);
  load.run(1s, {0.5, 0.5, 0.5});
  CHECK(load.away() > 0);
  load.run(load.config.gather_after - 4ms, {0.1, 0.1, 0.05});
  CHECK(load.policy.running() > 1);
  load.run(20ms, {0.1, 0.1, 0.05});
  CHECK(load.policy.running() == 1);
  CHECK(load.away() == 0);
}

TEST_CASE("driver policy: a load between the two thresholds changes nothing",
          "[reactor][policy]") {
  virtual_load home(2), spread(2);
  spread.run(1s, {0.5, 0.5});
  REQUIRE(spread.away() == 1);
  home.run(10s, {0.3, 0.3});
  spread.run(10s, {0.3, 0.3});
  CHECK(home.away() == 0);
  CHECK(spread.away() == 1);
}

TEST_CASE("driver policy: a calm that is interrupted begins anew", "[reactor][policy]") {
  virtual_load load(2);
  load.run(1s, {0.5, 0.5});
  for (int i = 0; i < 20; ++i) {
    load.run(load.config.gather_after - 4ms, {0.1, 0.1});
    load.samples(1, {0.3, 0.3});
  }
  CHECK(load.away() == 1);
}

TEST_CASE("driver policy: samples without time are no samples", "[reactor][policy]") {
  virtual_load load(2);
  const std::vector<reactor_load> busy{{0, 1ms}, {1, 1ms}};
  for (int i = 0; i < 10; ++i) load.policy.sample(load.now, 0, {.elapsed = 0ns, .ran = 0ns, .sleeps = 0, .reactors = busy});
  CHECK(load.away() == 0);
}

TEST_CASE("driver policy: reactor 0 stays home under any load", "[reactor][policy]") {
  std::mt19937 random(7);
  std::uniform_real_distribution<double> share(0, 1);
  virtual_load load(5);
  for (int i = 0; i < 20'000; ++i) {
    double scale = i / 500 % 3 == 0 ? 0.05 : 1;
    load.sample({scale * share(random), scale * share(random), scale * share(random),
                 scale * share(random), scale * share(random)});
    if (load.policy.driver_of(0) != 0 || (load.policy.running() > 1) != (load.away() > 0)) FAIL("step " << i);
  }
}
