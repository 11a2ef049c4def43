#include "actors/jetstream/stream/lifecycle_core.hpp"

#include "protocol/invariant.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

namespace {

/// A stream that has reached the phase by second 10.
lifecycle_core life_in(stream_phase phase) {
  lifecycle_core life({1000, 128 << 20}, true);
  if (phase == stream_phase::full) life.on_disk_state(true, 10s);
  if (phase == stream_phase::failed) life.on_failure(errc::unavailable, 10s);
  if (phase == stream_phase::stopped) life.on_failure(errc::io_failed, 10s);
  if (phase == stream_phase::reopening) {
    life.on_failure(errc::unavailable, 9s);
    life.begin_reopen(10s);
  }
  REQUIRE(life.phase() == phase);
  return life;
}

} // namespace

TEST_CASE("lifecycle: publishers are held before messages are refused, and released well below") {
  const lifecycle_core life = life_in(stream_phase::serving);
  CHECK_FALSE(life.holds_publisher({250, 8 << 20}));
  CHECK(life.holds_publisher({251, 0}));
  CHECK(life.holds_publisher({0, 9 << 20}));
  CHECK_FALSE(life.releases_publishers({126, 0}));
  CHECK_FALSE(life.releases_publishers({0, 2 << 20}));
  CHECK(life.releases_publishers({125, 1 << 20}));
  CHECK_FALSE(life.is_overrun({1000, 0}, false));
  CHECK(life.is_overrun({1000, 0}, true));
  CHECK(life.is_overrun({0, 128 << 20}, false));
}

TEST_CASE("lifecycle: a full stream looks for room each second") {
  lifecycle_core life = life_in(stream_phase::full);
  CHECK(life.is_sound());
  CHECK_FALSE(life.on_disk_state(false, 10900ms));
  CHECK_FALSE(life.on_disk_state(true, life.next_due()));
  CHECK(life.next_due() == 12s);
  CHECK(life.on_disk_state(false, 12s));
  CHECK(life.phase() == stream_phase::serving);
  CHECK(life.next_due() == lifecycle_core::nanos::max());
}

TEST_CASE("lifecycle: a failed stream reopens until that succeeds") {
  const errc cause = GENERATE(errc::unavailable, errc::limit_exceeded);
  lifecycle_core life = life_in(GENERATE(stream_phase::serving, stream_phase::full));
  life.on_failure(cause, 10s);
  CHECK_FALSE(life.is_sound());
  CHECK_FALSE(life.on_disk_state(true, 10s));
  CHECK_FALSE(life.begin_reopen(10900ms));
  REQUIRE(life.begin_reopen(life.next_due()));
  CHECK_FALSE(life.begin_reopen(20s));
  CHECK_FALSE(life.on_reopened(false, 20s));
  CHECK(life.next_due() == 21s);
  REQUIRE(life.begin_reopen(21s));
  CHECK(life.on_reopened(true, 22s));
  CHECK(life.phase() == (cause == errc::unavailable ? stream_phase::serving : stream_phase::full));
}

TEST_CASE("lifecycle: a failed device or a failure in memory stops the stream") {
  lifecycle_core in_memory({1, 1}, false);
  in_memory.on_failure(errc::unavailable, 0s);
  for (lifecycle_core life : {life_in(stream_phase::stopped), in_memory}) {
    CHECK(life.phase() == stream_phase::stopped);
    CHECK_FALSE(life.begin_reopen(1h));
    CHECK(life.next_due() == lifecycle_core::nanos::max());
  }
}

TEST_CASE("lifecycle: a compaction delays a reopening and the end") {
  lifecycle_core life = life_in(stream_phase::serving);
  life.begin_compaction();
  life.on_failure(errc::unavailable, 0s);
  CHECK_FALSE(life.begin_reopen(1s));
  CHECK(life.next_due() == 2s);
  life.finish();
  CHECK_FALSE(life.may_end(false));
  life.end_compaction();
  CHECK(life.may_end(false));
}

TEST_CASE("lifecycle: a sound stream ends after its writes, or after they have failed") {
  lifecycle_core life = life_in(GENERATE(stream_phase::serving, stream_phase::full));
  CHECK_FALSE(life.may_end(false));
  life.finish();
  CHECK_FALSE(life.on_disk_state(true, 20s));
  CHECK(life.phase() == stream_phase::finishing);
  CHECK_FALSE(life.may_end(true));
  CHECK(life.may_end(false));
  life.on_failure(errc::unavailable, 20s);
  CHECK(life.may_end(true));
  CHECK_FALSE(life.begin_reopen(1h));
}

TEST_CASE("lifecycle: a broken stream ends at once, but not under a thread that opens its files") {
  lifecycle_core life = life_in(GENERATE(stream_phase::failed, stream_phase::stopped));
  life.finish();
  CHECK(life.may_end(true));
  life = life_in(stream_phase::reopening);
  life.finish();
  CHECK_FALSE(life.may_end(false));
  CHECK_FALSE(life.on_reopened(true, 11s));
  CHECK(life.may_end(true));
}

TEST_CASE("lifecycle: a step out of order violates an invariant, which names its place") {
  CHECK_THROWS_AS(life_in(stream_phase::failed).begin_compaction(), violated_invariant);
  CHECK_THROWS_WITH(life_in(stream_phase::serving).on_reopened(true, 0s),
                    ContainsSubstring("at lifecycle_core.cpp:"));
}
