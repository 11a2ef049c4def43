// A leader that was deposed with staged changes opens its files again, and forgets those changes.
#include "actors/jetstream/stream/dedupe_table.hpp"
#include "actors/jetstream/stream/lifecycle_core.hpp"
#include "protocol/invariant.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

TEST_CASE("deposal: the files are opened again at once, but behind open writes and compactions") {
  lifecycle_core life({1000, 1000}, true);
  life.begin_compaction();
  life.on_deposed(10s);
  CHECK_FALSE(life.is_sound());
  CHECK(life.next_due() == 10s);
  CHECK_FALSE(life.begin_reopen(10s));
  life.end_compaction();
  CHECK_FALSE(life.begin_reopen(life.next_due(), true));
  CHECK(life.begin_reopen(life.next_due()));
  CHECK(life.on_reopened(true, 12s));
  CHECK(life.phase() == stream_phase::serving);
}

TEST_CASE("deposal: an earlier lack of space does not make the reopened stream full") {
  lifecycle_core life({1000, 1000}, true);
  life.on_failure(errc::limit_exceeded, 1s);
  REQUIRE(life.begin_reopen(2s));
  REQUIRE(life.on_reopened(true, 2s));
  REQUIRE(life.phase() == stream_phase::full);
  life.on_deposed(3s);
  REQUIRE(life.begin_reopen(3s));
  REQUIRE(life.on_reopened(true, 3s));
  CHECK(life.phase() == stream_phase::serving);
}

TEST_CASE("deposal: a stream that ends afterwards writes nothing") {
  lifecycle_core life({1000, 1000}, true);
  life.on_deposed(1s);
  life.finish();
  CHECK(life.phase() == stream_phase::abandoning);
  CHECK(life.may_end(true));
  CHECK_THROWS_AS(life.on_deposed(2s), violated_invariant);
}

TEST_CASE("deposal: the ids of messages that were not stored are no duplicates") {
  dedupe_table ids(1s);
  ids.add("skipped", stream_seq{2}, 0);
  ids.add("stored", stream_seq{5}, 0);
  ids.add("staged", stream_seq{6}, 0);
  ids.add("staged too", stream_seq{7}, 0);
  ids.forget_after(stream_seq{5});
  CHECK(ids.find("stored", 1) == stream_seq{5});
  CHECK(ids.find("skipped", 1) == stream_seq{2});
  CHECK_FALSE(ids.find("staged", 1));
  CHECK_FALSE(ids.find("staged too", 1));
  ids.forget_after({});
  CHECK(ids.size() == 0);
}
