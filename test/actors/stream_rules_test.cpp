// Steps of the clock, limits of storage and rollups, under virtual time.
#include <string>

#include "actors/jetstream/consumer/wait_start.hpp"
#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::test;
using namespace std::chrono_literals;

TEST_CASE("stream clock: the time of a delivery looks like no delayed NAK after a step") {
  troupe::jetstream::stream_clock clock;
  clock.observe(0, {});
  const std::int64_t delivered = clock.steady(troupe::jetstream::undelayed_start(1));
  clock.observe(60'000'012'345, {});
  CHECK(troupe::jetstream::is_undelayed_start(clock.wall(delivered)));
}

TEST_CASE("stream clock: follows steps, and not the jitter of two readings", "[jetstream]") {
  stream_clock clock;
  clock.observe(1000 * second_ns, 5s);
  clock.observe(1001 * second_ns, 6s + 1ms);
  CHECK(clock.steady(7) == 7);
  clock.observe(902 * second_ns, 7s);
  CHECK(clock.steady(902 * second_ns) == 1002 * second_ns);
  CHECK(clock.wall(1002 * second_ns) == 902 * second_ns);
  CHECK(clock.wall(never) == never);
}

TEST_CASE("stream core: a step of the wall clock changes no window and no timeout", "[jetstream]") {
  stream_fixture f([](stream_config& c) { c.allow_atomic = true; });
  const auto in_batch = [&f](const std::string& id, int seq) {
    return f.refused("a",
                     "Nats-Batch-Id: " + id + "\r\nNats-Batch-Sequence: " + std::to_string(seq));
  };
  f.publish("a", "Nats-Msg-Id: 1");
  in_batch("early", 1), in_batch("late", 1);
  f.step_clock(std::chrono::hours(GENERATE(24, -24)));
  f.pass(9s);
  CHECK(has(f.publish("a", "Nats-Msg-Id: 1"), "duplicate"));
  CHECK(in_batch("early", 2) == 0);
  f.pass(1s);
  CHECK(!has(f.publish("a", "Nats-Msg-Id: 1"), "duplicate"));
  CHECK(in_batch("late", 2) == 10176);
}

TEST_CASE("stream core: max_age stops at the first young message", "[jetstream]") {
  stream_fixture f([](stream_config& c) { c.max_age = 1h; });
  const auto publish = [&f](int count) {
    for (; count > 0; --count)
      f.publish("a");
  };
  publish(3000);
  f.pass(59min);
  publish(3);
  f.step_clock(-2h);
  publish(4000);
  f.step_clock(2h);
  publish(3);
  if (GENERATE(false, true)) f.restart();
  f.pass(2min);
  CHECK(f.core->store().totals().first == stream_seq{3001});
  f.pass(59min);
  CHECK(f.messages() == 0);
}

TEST_CASE("stream core: a stream that fills its account makes room by its own limits",
          "[jetstream]") {
  const int limit = GENERATE(0, 1, 2);
  stream_fixture f([limit](stream_config& c) {
    if (limit == 0) c.max_bytes = 40;
    if (limit == 1) c.max_msgs = 2;
    if (limit == 2) c.max_msgs_per_subject = 2;
  });
  f.account->memory.limit = 40;
  for (int n = 0; n < 5; ++n)
    CHECK(f.refused("a") == 0);
  CHECK(f.account->memory.used == 34);
  CHECK(stream_fixture::code_of(f.publish("a", {}, std::string(40, 'x'))) == 10002);
  CHECK(f.messages() == 2);
}

TEST_CASE("stream core: a limit of storage is reported once a minute", "[jetstream]") {
  stream_fixture f;
  f.publish("a");
  const bool of_server = GENERATE(false, true);
  (of_server ? f.server : f.account)->memory.limit = 10;
  const auto warnings_after = [&f](std::chrono::nanoseconds span) {
    f.pass(span);
    f.publish("a");
    return f.core->take_warnings(f.now);
  };
  CHECK(has(warnings_after(0s).at(0),
            of_server ? "for server, with 17 of 10 bytes" : "for account, with 17 of 10 bytes"));
  CHECK(warnings_after(59s).empty());
  CHECK(warnings_after(1s).size() == 1);
}

TEST_CASE("stream core: a rollup on a wildcard removes in steps, and is confirmed after them",
          "[jetstream]") {
  stream_fixture f;
  for (int n = 0; n < 5000; ++n)
    f.publish("room." + std::to_string(n));
  f.publish("hall");
  f.intake->publish({"room.*", "r", stream_fixture::block("Nats-Rollup: sub"), ""}, f.now, f.out);
  CHECK(f.sent().empty());
  CHECK(f.messages() > 2000);
  CHECK(f.publish("room.1") == R"({"stream":"S","seq":5002}{"stream":"S","seq":5003})");
  CHECK(f.messages() == 3);
  f.publish("room.*", "Nats-Rollup: sub\r\nNats-Expected-Last-Subject-Sequence: 5003");
  CHECK(f.messages() == 2);
}

TEST_CASE("stream intake: a scheduled message replaces the schedule of its target", "[jetstream]") {
  stream_fixture f([](stream_config& c) { c.allow_msg_schedules = true; });
  f.publish("b", "Nats-Schedule-Target: c\r\nNats-Schedule: @at 2026-01-01T02:00:00Z");
  f.publish("a", "Nats-Schedule-Target: b\r\nNats-Schedule: @at 2026-01-01T01:00:00Z", "first");
  f.pass(90min);
  if (GENERATE(false, true)) f.restart();
  f.pass(1h);
  CHECK(f.last("b").ends_with("first"));
  CHECK(f.messages("c") == 0);
}
