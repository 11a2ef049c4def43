// How long the files of a replica wait for their writes and syncs.
#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/replica/deferral_core.hpp"
#include "test/actors/fixtures/consumer_bench.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

struct lagging_files : consumer_bench {
  using nanos = std::chrono::nanoseconds;

  lagging_files() { commits.set_lag({200ms, 2min}); }
  void enter(nanos at) {
    store().append("a", "", "x", 1);
    log->create("C", "{}", 1);
    commits.touch_log(at);
  }
  /// Runs the units that are due until then. Returns the time of the first complete sync, or -1.
  nanos run_until(nanos end) {
    for (nanos at; (at = std::max(commits.next_due(), time)) <= end;) {
      const auto unit = commits.take_unit(time = at);
      if (!unit) continue;
      if (unit->messages) REQUIRE(unit->messages->run());
      if (unit->consumers) REQUIRE(unit->consumers->run());
      commits.on_committed(*unit, at);
      if (commits.synced() == unit->number) return at;
    }
    time = end;
    return -1ns;
  }

  commit_core commits{store(), log.get(), {.sync_interval = 1s, .gathers_bytes = 4096}};
  nanos time{};
};

} // namespace

TEST_CASE_METHOD(lagging_files, "deferral: messages are written soon, and consumers at the sync") {
  enter(0s);
  CHECK(commits.next_due() == 200ms);
  CHECK(run_until(3s) == -1ns);
  commits.shrink();
  CHECK(run_until(10s) == -1ns);
  CHECK(store().totals().unwritten == 0);
  CHECK(log->has_staged_changes());
  SECTION("at its time") { CHECK(run_until(1h) == 2min); }
  SECTION("at its early end") {
    commits.set_lag({});
    CHECK(run_until(1h) == 10s);
  }
  SECTION("at a stop") {
    commits.flush();
    CHECK(run_until(1h) == 10s);
  }
  CHECK_FALSE(log->has_staged_changes());
}

TEST_CASE_METHOD(lagging_files, "deferral: the consumer log is written on request") {
  enter(0s);
  commits.want_log();
  CHECK(run_until(200ms) == -1ns);
  CHECK_FALSE(log->has_staged_changes());
  CHECK(run_until(1h) == 2min);
}

TEST_CASE("deferral: it ends at each of its bounds, and only a sync allows the next") {
  constexpr std::int64_t room = 16 << 20;
  deferral_core core{2min};
  core.on_entry(200, room, 1s);
  core.on_entry(200, room, 1min);
  core.on_time(2min);
  CHECK(core.until() == 121s);
  CHECK(core.bytes() == 2 * (200 + deferral_core::entry_overhead));
  SECTION("time") { core.on_time(121s); }
  SECTION("the stream's bytes") { core.on_entry(deferral_core::max_bytes - 400, room, 2min); }
  SECTION("the node's budget") { core.on_entry(200, 200, 2min); }
  SECTION("its owner") { core.end(); }
  core.on_entry(200, room, 122s);
  CHECK(core.until() < 0s);
  CHECK(core.bytes() == 0);
  core.on_sync();
  core.on_entry(200, room, 3min);
  CHECK(core.until() == 5min);
}

} // namespace troupe::jetstream
