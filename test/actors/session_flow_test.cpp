// Pacing under virtual time: the flow gate, the write deadline, and crowds of clients that use
// both.
#include "actors/session/flow_gate.hpp"

#include "actors/session/write_deadline.hpp"
#include "test/actors/fixtures/flow_crowd.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using troupe::test::flow_crowd;

namespace {

constexpr int64_t mega = 1024 * 1024;

} // namespace

TEST_CASE("flow gate: holds producers from a short backlog on while the consumer keeps up",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  CHECK_FALSE(gate.holds(flow_gate::soft_high));
  CHECK(gate.holds(flow_gate::soft_high + 1));
  CHECK(gate.release(3, flow_gate::soft_low + 1) == 0);
  CHECK(gate.release(3, flow_gate::soft_low) == 3);
  CHECK_FALSE(gate.lagging());
}

TEST_CASE("flow gate: a lagging consumer holds nobody before three quarters of its limit",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  gate.on_hold_expired();
  gate.look(0, false, 1s);
  CHECK(gate.release(2, 2 * mega) == 2);
  CHECK_FALSE(gate.holds(48 * mega));
  CHECK(gate.holds(48 * mega + 1));
  CHECK(gate.beyond_mark(48 * mega + 1));
  CHECK(gate.release(5, 48 * mega) == 0);
  CHECK(gate.release(5, 48 * mega - flow_gate::share) == 2); // as many as there is room for
  CHECK(gate.release(0, 0) == 0);
  CHECK_FALSE(gate.lagging());
}

TEST_CASE("flow gate: its marks shrink with a small limit", "[session][flow]") {
  flow_gate gate(1024);
  CHECK(gate.quick_limit() == 256);
  CHECK(gate.holds(257));
  gate.on_hold_expired();
  CHECK_FALSE(gate.holds(768));
  CHECK(gate.holds(769));
  CHECK(gate.release(1, 128) == 1);
}

TEST_CASE("flow gate: a consumer that takes nothing gets more room with time, up to its limit",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  gate.on_hold_expired();
  nanos now = 1s;
  for (gate.look(0, false, now); !gate.overflows(64 * mega + 1, 0); gate.look(0, false, now += 5ms))
    REQUIRE(now < 60s);
  CHECK(now >= 32s);
  CHECK(gate.holds(64 * mega + 1));
  CHECK_FALSE(gate.holds(64 * mega));
  CHECK_FALSE(gate.overflows(64 * mega, 0));
  // Once it has caught up nothing is left of that.
  CHECK(gate.release(1, 0) == 1);
  CHECK_FALSE(gate.overflows(64 * mega + 1, 0));
}

TEST_CASE("flow gate: what a consumer has of its own is bounded, however it reads",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  CHECK_FALSE(gate.overflows(10'000 * mega, 100 * mega));
  CHECK(gate.overflows(200 * mega, 200 * mega));
}

TEST_CASE("write deadline: asks for a part of the backlog, not for all of it", "[session][flow]") {
  const nanos limit = 8s;
  write_deadline d;
  d.begin(1s);
  int64_t taken = 0;
  for (nanos now = 1s; now < 100s; now += 100ms)
    REQUIRE(d.judge(now, limit, taken += 2000, 50 * mega) == write_deadline::verdict::in_time);
}

TEST_CASE("write deadline: a reader that takes too little is late, then stuck", "[session][flow]") {
  const nanos limit = 8s;
  write_deadline d;
  d.begin(1s);
  nanos now = 1s;
  int64_t taken = 5000;
  const auto wait = [&](int64_t step) {
    auto verdict = write_deadline::verdict::in_time;
    for (; verdict == write_deadline::verdict::in_time && now < 100s;
         now = std::max(now + 1ms, d.due(limit)))
      verdict = d.judge(now, limit, taken += step, mega);
    return verdict;
  };
  CHECK(wait(0) == write_deadline::verdict::late); // it had only just stopped
  CHECK(now <= 9s + 1s);
  CHECK(wait(0) == write_deadline::verdict::stuck);
  d.begin(now);
  CHECK(wait(1) == write_deadline::verdict::late);
  CHECK(wait(1) == write_deadline::verdict::late);
}

TEST_CASE("write deadline: a negative one is none", "[session][flow]") {
  write_deadline d;
  d.begin(1s);
  CHECK(d.due(-1s) == nanos::max());
  CHECK(d.judge(1000s, -1s, 0, mega) == write_deadline::verdict::in_time);
}

TEST_CASE("write deadline: less than its share of bytes is enough where no more waits",
          "[session][flow]") {
  write_deadline d;
  d.begin(0s);
  CHECK(d.judge(1s, 8s, 0, 100) == write_deadline::verdict::in_time);
  CHECK(d.judge(2s, 8s, 100, 100) == write_deadline::verdict::in_time);
  CHECK(d.judge(9s, 8s, 200, 100) == write_deadline::verdict::in_time);
}

TEST_CASE(
    "pacing: whoever reads steadily is never closed and never waits for a producer that is held",
    "[session][flow]") {
  const uint32_t seed = GENERATE(range(0, troupe::test::rounds(12)));
  INFO("seed " << seed);
  flow_crowd crowd(seed, 64 * mega);
  crowd.policy = config::slow_consumer_policy::pace;
  const size_t readers = 1 + crowd.pick(5), publishers = crowd.pick(30);
  for (size_t i = 0; i < readers; ++i) {
    auto& c = crowd.add();
    c.pace = 1000 << crowd.pick(10); // 1 to 512 MB a second
    if (crowd.pick(4) == 0) {
      c.pause_from = 2s;
      c.pause_to = 6s;
    }
    if (publishers == 0 || crowd.pick(2) == 0) { // it gets its own messages, three times at most
      c.left = 70 * mega;
      c.to.assign(1 + crowd.pick(3), i);
    }
  }
  for (size_t i = 0; i < publishers; ++i) {
    auto& c = crowd.add();
    c.pace = 1000;
    c.left = static_cast<int64_t>(90 * mega / publishers);
    for (size_t r = 0; r < readers; ++r)
      if (r == 0 || crowd.pick(2) == 0) c.to.push_back(r);
  }
  for (size_t i = 0; i < readers + publishers; ++i)
    crowd[i].message = 1024 << crowd.pick(11); // up to 1 MiB
  crowd.run(3000s);
  for (const auto& c : crowd.all()) {
    CHECK_FALSE(c.overflowed);
    CHECK_FALSE(c.late);
    CHECK(c.left <= 0);
    CHECK(c.pending == 0);
    CHECK(c.idle < 20);
    CHECK(c.most_pending < (64 + 3 * 40) * mega);
  }
}

TEST_CASE("pacing: clients that write first and read later end their waiting for each other",
          "[session][flow]") {
  const uint32_t seed = GENERATE(range(0, troupe::test::rounds(8)));
  const int64_t each = GENERATE(60, 500) * mega;
  INFO("seed " << seed);
  flow_crowd crowd(seed, 64 * mega);
  const size_t n = 1 + crowd.pick(4);
  for (size_t i = 0; i < n; ++i) {
    auto& c = crowd.add();
    c.pace = 50'000;
    c.left = each;
    c.to = {(i + 1) % n};
    c.reads_when_written = true;
  }
  const nanos took = crowd.run(200s);
  CHECK(took < 60s);
  for (const auto& c : crowd.all())
    if (each <= 64 * mega) CHECK_FALSE(c.gone());
}

TEST_CASE("pacing: a reader that takes nothing is closed by the deadline, and its producers go on",
          "[session][flow]") {
  flow_crowd crowd(1, 64 * mega);
  crowd.policy = config::slow_consumer_policy::pace;
  crowd.add();                // dead
  crowd.add().pace = 100'000; // gets the same
  for (int i = 0; i < 3; ++i) {
    auto& c = crowd.add();
    c.left = 200 * mega;
    c.to = {0, 1};
  }
  const nanos took = crowd.run(200s);
  CHECK(crowd[0].late);
  CHECK_FALSE(crowd[1].gone());
  CHECK(took < 11s + 10s);
}

TEST_CASE("pacing: a steady reader stays however far it is below the least pace",
          "[session][flow]") {
  flow_crowd crowd(1, 4 * mega);
  crowd.add().pace = GENERATE(10, 100, 400); // kB a second
  auto& publisher = crowd.add();
  publisher.left = 9 * mega;
  publisher.to = {0};
  crowd.run(1000s);
  CHECK_FALSE(crowd[0].gone());
  CHECK(crowd[0].taken >= 9 * mega);
  CHECK(crowd[0].most_pending < 5 * mega);
}

TEST_CASE("flow gate: shared bytes from another server are bounded", "[session][flow]") {
  flow_gate gate(64 * mega);
  int64_t pending = 0;
  while (!gate.overflows(pending, 0) && pending < 1000 * mega)
    gate.on_remote(mega, pending += mega);
  CHECK(pending == (64 + 256 + 1) * mega);
}
