// Slow readers beside healthy ones under each `slow_consumer_policy`, in virtual time.
#include "test/actors/fixtures/flow_crowd.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using troupe::config::slow_consumer_policy;
using troupe::test::flow_crowd;

namespace {

constexpr int64_t default_pending = 64 << 20;
constexpr int64_t endless = int64_t{1} << 50;
/// Bytes in a millisecond of a publisher of small messages that nats-server stalls.
constexpr int64_t stalled_rate = 65536 / 10;

/// Client 0 publishes to client 1, which keeps up, and to readers at these paces.
flow_crowd watched_feed(std::initializer_list<int64_t> paces, int64_t rate = 100'000) {
  flow_crowd crowd(1, default_pending);
  crowd.is_spread = GENERATE(false, true);
  auto& publisher = crowd.add();
  publisher.left = endless;
  publisher.rate = rate;
  publisher.to = {1};
  crowd.add().pace = 1'000'000;
  for (const int64_t pace : paces) {
    publisher.to.push_back(crowd.all().size());
    crowd.add().pace = pace;
  }
  return crowd;
}

/// A publisher that the slow reader 7 holds, and that has read enough to be judged.
publisher_pacing held_publisher() {
  publisher_pacing pacing;
  pacing.on_notice({pace_order::lag, 7}, default_pending, 0s);
  pacing.on_read(publisher_pacing::probation_bytes, 0s);
  return pacing;
}

} // namespace

TEST_CASE("slow reader: is closed at max_pending beside a subscriber that keeps up", "[flow]") {
  const int64_t pace = GENERATE(0, 200, 2000, 10'000);
  flow_crowd crowd = watched_feed({pace});
  crowd.run(5s);
  CAPTURE(pace, crowd.is_spread);
  CHECK(crowd[2].overflowed);
  CHECK(crowd[2].most_pending < default_pending + (2 << 20));
  CHECK_FALSE(crowd[1].gone());
  // nats-server stalls for the last quarter of max_pending: 2.56 s, and 10 ms for 64 KiB.
  CHECK(crowd[0].waited < 3s);
  CHECK(crowd[0].longest_wait <= 25ms);
}

TEST_CASE("slow reader: several cost a publisher one stall each at most", "[flow]") {
  flow_crowd crowd = watched_feed({0, 200, 1000, 4000});
  crowd.run(6s);
  for (size_t i = 2; i < 6; ++i)
    CHECK(crowd[i].overflowed);
  CHECK(crowd[0].waited < 3s);
  CHECK(crowd[0].longest_wait <= 25ms);
}

TEST_CASE("slow reader: one that nats-server keeps stays", "[flow]") {
  SECTION("at 2.5 times the pace of a stall, also beside a dead one") {
    flow_crowd crowd = watched_feed({stalled_rate * 5 / 2, 0});
    crowd.run(30s);
    CHECK_FALSE(crowd[2].gone());
    CHECK(crowd[3].overflowed);
  }
  SECTION("through a pause of two seconds at the mark") {
    flow_crowd crowd = watched_feed({200'000});
    crowd[2].pause_from = 2s;
    crowd[2].pause_to = 4800ms;
    crowd.run(10s);
    CHECK(crowd[2].most_pending > default_pending / 8 * 7);
    CHECK_FALSE(crowd[2].gone());
  }
  SECTION("with large messages, which stall once for each reader") {
    flow_crowd crowd = watched_feed({20'000, 20'000, 20'000, 20'000, 20'000});
    crowd[0].message = 65536;
    crowd.run(20s);
    for (const auto& client : crowd.all())
      CHECK_FALSE(client.gone());
  }
}

TEST_CASE("slow reader: stalls a publisher only for the messages that it gets", "[flow]") {
  flow_crowd crowd = watched_feed({});
  crowd[0].sometimes_to = 2;
  crowd[0].every = 2500; // ten messages a second
  crowd.add().pace = 200;
  auto& flooder = crowd.add();
  flooder.left = endless;
  flooder.to = {2};
  crowd.run(10s);
  CHECK_FALSE(crowd[2].gone());
  CHECK(crowd[3].waited > 9s);
  CHECK(crowd[0].waited < 100ms);
}

TEST_CASE("slow reader: a flood to it alone does not keep other publishers stalled", "[flow]") {
  flow_crowd crowd = watched_feed({1000}, 2000);
  auto& flooder = crowd.add();
  flooder.left = endless;
  flooder.to = {2};
  crowd.run(4s);
  CHECK(crowd[2].overflowed);
}

TEST_CASE("slow reader: rare messages to a healthy subscriber end the long waits", "[flow]") {
  flow_crowd crowd = watched_feed({1000});
  crowd[0].to = {2};
  crowd[0].sometimes_to = 1;
  crowd[0].every = 500;
  crowd.run(7s);
  CHECK(crowd[2].overflowed);
}

TEST_CASE("slow reader: a subscriber that catches up during a long wait ends it", "[flow]") {
  flow_crowd crowd = watched_feed({20});
  crowd[0].message = 4 << 20;
  crowd[0].rate = 0;
  crowd[1].pace = 20'000;
  crowd[1].pause_to = 1500ms;
  crowd.run(5s);
  CHECK(crowd[2].overflowed);
}

TEST_CASE("slow reader: stays alone with its publisher, also if it keeps up in between", "[flow]") {
  flow_crowd crowd = watched_feed({1000});
  crowd[0].to = {2};
  for (const int64_t pace : {1000, 500'000, 1000}) {
    crowd[2].pace = pace;
    crowd.run(pace == 1000 ? 8s : 2s);
  }
  CHECK_FALSE(crowd[2].gone());
  CHECK(crowd[0].waited > 14s);
}

TEST_CASE("slow reader: the policies evict and pace do not depend on other subscribers", "[flow]") {
  flow_crowd crowd = watched_feed({1000});
  SECTION("evict") {
    crowd.policy = slow_consumer_policy::evict;
    crowd[0].to = {2};
    crowd.run(5s);
    CHECK(crowd[2].overflowed);
    CHECK(crowd[0].longest_wait <= 25ms);
  }
  SECTION("pace, until a reload") {
    crowd.policy = slow_consumer_policy::pace;
    crowd.run(20s);
    CHECK_FALSE(crowd[2].gone());
    CHECK(crowd[0].waited > 18s);
    crowd.policy = slow_consumer_policy::adaptive;
    crowd.run(5s);
    CHECK(crowd[2].overflowed);
  }
}

TEST_CASE("publisher pacing: waits without limit only after a probation", "[flow]") {
  publisher_pacing pacing;
  pacing.on_notice({pace_order::lag, 7}, default_pending, 0s);
  CHECK(pacing.current() == haste::watched);
  pacing.on_read(publisher_pacing::probation_bytes - 1, 0s);
  CHECK_FALSE(pacing.waits());
  pacing.on_read(1, 0s);
  CHECK(pacing.waits());
  CHECK(pacing.deadline() == nanos::max());
  pacing.on_notice({pace_order::lag_over}, default_pending, 1s);
  CHECK_FALSE(pacing.waits());
  REQUIRE(pacing.deadline() == 6s);
  pacing.on_deadline(6s);
  CHECK(pacing.current() == haste::none);
}

TEST_CASE("publisher pacing: a report hurries it for five seconds", "[flow]") {
  publisher_pacing pacing = held_publisher();
  pacing.on_notice({pace_order::kept_up, 8}, default_pending, 1s);
  CHECK_FALSE(pacing.waits());
  CHECK(pacing.current() == haste::forced);
  pacing.on_notice({pace_order::stall, 0, 2, 100}, default_pending, 1s);
  CHECK(pacing.waits());
  REQUIRE(pacing.deadline() == 1004ms);
  pacing.on_notice({pace_order::stall, 0, 1000, 100}, default_pending, 1s);
  REQUIRE(pacing.deadline() == 1010ms);
  pacing.on_deadline(1010ms);
  CHECK_FALSE(pacing.waits());
  pacing.on_notice({pace_order::hold}, default_pending, 2s); // of a stream whose disk lags
  CHECK(pacing.waits());
  pacing.on_notice({pace_order::release}, default_pending, 2s);
  pacing.on_read(1, 6s);
  CHECK(pacing.current() == haste::watched);
}

TEST_CASE("publisher pacing: the report of a reader that lags later does not count", "[flow]") {
  publisher_pacing pacing = held_publisher();
  const bool has_other = GENERATE(false, true);
  if (has_other) pacing.on_notice({pace_order::kept_up, 9}, default_pending, 1s);
  for (const nanos now : {2s, 3s})
    pacing.on_notice({pace_order::kept_up, 8}, default_pending, now);
  pacing.on_notice({pace_order::lag, 8}, default_pending, 3s);
  CHECK(pacing.waits() != has_other);
}

TEST_CASE("publisher pacing: a request hurries it until the answer, or for five seconds",
          "[flow]") {
  publisher_pacing pacing = held_publisher();
  pacing.on_request("_INBOX.caller.1", GENERATE(0U, 8U), 1s);
  CHECK_FALSE(pacing.waits());
  CHECK(pacing.current() == haste::forced);
  pacing.on_publish("_INBOX.caller.2");
  pacing.on_read(1, 5s);
  CHECK_FALSE(pacing.waits());
  SECTION("a hold still stops it") { pacing.on_notice({pace_order::hold}, default_pending, 5s); }
  SECTION("the answer") {
    pacing.on_publish("_INBOX.caller.1");
    pacing.on_read(1, 5s);
  }
  SECTION("no answer") { pacing.on_read(1, 6s); }
  CHECK(pacing.waits());
}

TEST_CASE("publisher pacing: a request counts before a lag too, but not the slow reader's",
          "[flow]") {
  const uint32_t asker = GENERATE(7U, 8U);
  const bool is_early = GENERATE(false, true);
  publisher_pacing pacing;
  if (is_early) pacing.on_request("a", asker, 0s);
  CHECK(pacing.current() == haste::none);
  pacing.on_notice({pace_order::lag, 7}, default_pending, 1s);
  pacing.on_read(publisher_pacing::probation_bytes, 1s);
  if (!is_early) pacing.on_request("a", asker, 2s);
  CHECK(pacing.waits() == (asker == 7));
}
