#include "storage/batch_core.hpp"

#include <chrono>

#include "test/catch.hpp"

namespace troupe::storage {
namespace {

using namespace std::chrono_literals;

/// Eight publishes are just committed, after syncs of 2 ms, and eight others wait.
struct two_halves {
  two_halves() {
    core.on_sync(2ms);
    core.on_sync(2ms);
    core.on_publishes(8);
    core.on_batch(now - 2ms);
    core.on_publishes(8);
    core.on_commit(now);
  }
  batch_core core;
  std::chrono::nanoseconds now = 1h;
};

} // namespace

TEST_CASE_METHOD(two_halves, "batches: the next one waits until the answered publishers are back") {
  core.on_publishes(7);
  CHECK(core.holds(now + 900us));
  core.on_publishes(1);
  CHECK_FALSE(core.holds(now + 900us));
  core.on_batch(now + 900us);
  CHECK(core.publishes_in_batch() == 16);
  CHECK_FALSE(core.is_paused(now + 1ms));
}

TEST_CASE_METHOD(two_halves, "batches: four waits that less than half have used pause all waits") {
  const unsigned returned = GENERATE(0U, 3U, 4U);
  for (int round = 0; round < 4; ++round) {
    core.on_publishes(returned);
    REQUIRE(core.holds(now));
    CHECK(core.hold_until() == now + 1ms);
    CHECK_FALSE(core.holds(now += 1ms));
    core.on_batch(now);
    CHECK(core.publishes_in_batch() == 8 + returned);
    core.on_publishes(8); // the same two halves again
    core.on_batch(now);
    core.on_publishes(8);
    core.on_commit(now += 2ms);
  }
  CHECK(core.holds(now) == (returned == 4));
  CHECK_FALSE(core.is_paused(now + 1s));
}

TEST_CASE_METHOD(two_halves, "batches: a wait that has delayed nothing is no failure") {
  core.on_batch(now + 1s);
  CHECK_FALSE(core.is_paused(now + 1s));
}

TEST_CASE_METHOD(two_halves, "batches: a stall of the disk makes no long wait") {
  core.on_sync(5s);
  core.on_commit(now);
  CHECK(core.hold_until() == now + 1ms);
  core.on_sync(5s);
  core.on_commit(now);
  CHECK(core.hold_until() == now + 50ms);
}

} // namespace troupe::storage
