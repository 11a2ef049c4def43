// Steps of the clock, limits of storage, rollups and the positions of sources, under virtual time.
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/consumer/wait_start.hpp"
#include "actors/jetstream/source/source_set.hpp"
#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::test;
using namespace std::chrono_literals;

namespace {

/// A stream that copies the stream O, whose part the test plays.
struct copy_bench final : stream_port {
  explicit copy_bench(bool is_mirror)
      : f([is_mirror](stream_config& c) {
          (is_mirror ? c.mirror.emplace() : c.sources.emplace_back()).name = "O";
        }) {
    reopen();
  }
  copy_bench(const copy_bench&) = delete;
  ~copy_bench() = default;

  bool has_interest(std::string_view) const override { return true; }
  void post(notice what) override { request = std::move(what); }

  void reopen() {
    if (const auto job = log ? log->take_job() : nullptr) REQUIRE(job->run());
    log = std::move(*storage::consumer_log::open(f.files, "/s", f.core->store().totals().last));
    sources.emplace(source_host{*f.core, *this, "A", ""}, log.get());
    sources->configure();
    for (const auto& one : log->take_content().metadata.texts(storage::metadata_kind::sources))
      sources->load(one);
  }
  /// Runs until it asks its origin.
  std::string next_request() {
    request = {};
    for (int step = 0; step < 10 && request.to.empty(); ++step) {
      sources->advance(f.now = std::max(f.now, sources->next_deadline()));
      sources->checkpoint(f.now);
    }
    return request.headers + request.body;
  }
  void receive(const published_message& m) {
    sources->on_message(*sources->inboxes().begin(), m, f.now, f.out);
    sources->advance(f.now);
  }
  void accept(const std::string& identity, const std::string& heartbeat = "1000000000",
              int starts_after = 0) {
    receive({"", "", stream_fixture::block("Nats-Stream-Identity: " + identity),
             R"({"delivered":{"stream_seq":)" + std::to_string(starts_after)
                 + R"(},"config":{"ack_policy":"none","idle_heartbeat":)" + heartbeat + "}}"});
    deliveries = 0;
  }
  void refuse_identity() {
    const api_error why = make_api_error(api_errc::consumer_stream_identity_mismatch, "two");
    receive(
        {"", "", "", R"({"error":{"code":400,"err_code":)" + std::to_string(why.err_code) + "}}"});
  }
  void deliver(int seq, std::int64_t time) {
    receive({"a",
             "$JS.ACK.O.c.1." + std::to_string(seq) + "." + std::to_string(++deliveries) + "."
                 + std::to_string(time) + ".0",
             "", "x"});
  }
  std::string mirror_error() const {
    stream_info info;
    sources->describe(info, f.now);
    return info.mirror.value_or(stream_source_info{}).error.value_or(api_error{}).description;
  }

  stream_fixture f;
  std::unique_ptr<storage::consumer_log> log;
  std::optional<source_set> sources;
  notice request;
  int deliveries = 0;
};

} // namespace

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

TEST_CASE("source: its position is staged when its newest copy goes", "[jetstream]") {
  copy_bench b(false);
  b.next_request();
  b.accept("one");
  b.deliver(7, 1), b.deliver(8, 1);
  b.f.core->remove_acked(stream_seq{1});
  CHECK(!b.sources->checkpoint(b.f.now));
  b.f.core->remove_acked(stream_seq{2});
  CHECK(b.sources->checkpoint(b.f.now));
  b.reopen();
  CHECK(has(b.next_request(), R"("opt_start_seq":9)"));
}

TEST_CASE("source: without a position it starts at the stream's last time", "[jetstream]") {
  copy_bench b(false);
  const bool is_known = GENERATE(false, true);
  if (is_known) b.next_request();
  b.f.publish("a");
  b.f.core->remove_acked(stream_seq{1});
  for (int start = 0; start < 2; ++start) {
    b.reopen();
    CHECK(has(b.next_request(), is_known ? R"("deliver_policy":"all")"
                                         : R"("opt_start_time":"2026-01-01T00:00:00Z")"));
    CHECK(b.f.core->take_warnings(b.f.now).empty() == is_known);
    b.f.pass(1h);
    b.f.publish("a");
  }
}

TEST_CASE("source: one that an update adds starts at the beginning, also after an early restart",
          "[jetstream]") {
  copy_bench b(false);
  if (GENERATE(false, true)) b.next_request(); // otherwise the first search is still under way
  b.f.publish("a");
  b.f.core->remove_acked(stream_seq{1});
  stream_config config = b.f.core->config();
  config.sources.front().name = "P";
  b.f.core->change(config, b.f.now);
  b.sources->configure();
  b.sources->checkpoint(b.f.now);
  b.reopen();
  CHECK(has(b.next_request(), R"("deliver_policy":"all")"));
}

TEST_CASE("source: one that is added again finds its copies, also after an early restart",
          "[jetstream]") {
  copy_bench b(false);
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns);
  b.deliver(2, second_ns);
  const stream_config with = b.f.core->config();
  stream_config without = with;
  without.sources.clear();
  for (const stream_config& config : {without, with}) {
    b.f.core->change(config, b.f.now);
    b.sources->configure();
  }
  REQUIRE(b.sources->checkpoint(b.f.now));
  b.reopen();
  CHECK(has(b.next_request(), R"("opt_start_seq":3)"));
}

TEST_CASE("source: waits for three heartbeats, whatever the wall clock does", "[jetstream]") {
  copy_bench b(false);
  b.next_request();
  b.accept("one", "20000000000");
  b.f.step_clock(std::chrono::hours(GENERATE(24, -24)));
  const std::int64_t heard = b.f.now;
  b.next_request();
  CHECK(b.f.now == later_by(heard, 1min));
}

TEST_CASE("mirror: stops at a message of a new origin whose sequence it has used", "[jetstream]") {
  copy_bench b(true);
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns), b.deliver(2, second_ns);
  b.sources->checkpoint(never);
  b.reopen();
  CHECK(has(b.next_request(), "Nats-Stream-Identity: one"));
  b.refuse_identity();
  for (int attempt = 0; attempt < 2; ++attempt) {
    CHECK(has(b.next_request(), R"("opt_start_time":"1970-01-01T00:00:01Z")"));
    b.accept("two");
    CHECK(b.mirror_error().empty() == (attempt == 0));
    b.deliver(1, 2 * second_ns);
    CHECK(has(b.mirror_error(), "created anew"));
  }
  CHECK(b.f.core->take_warnings(b.f.now).size() == 1);

  // The origin has been purged.
  b.next_request();
  b.accept("two");
  b.deliver(3, 2 * second_ns);
  CHECK(b.mirror_error().empty());
  b.sources->checkpoint(never);
  b.reopen();
  CHECK(has(b.next_request(), "Nats-Stream-Identity: two"));
  CHECK(has(b.request.body, R"("opt_start_seq":4)"));
}

TEST_CASE("mirror: skips no message of a restored origin, whatever its time", "[jetstream]") {
  copy_bench b(true);
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns);
  b.sources->checkpoint(never);
  b.reopen();
  b.next_request();
  b.refuse_identity();
  b.next_request();
  b.accept("two", "1000000000", 5);
  CHECK(b.f.core->store().totals().last == stream_seq{1});
  CHECK(has(b.next_request(), "Nats-Stream-Identity: two"));
  CHECK(has(b.request.body, R"("opt_start_seq":2)"));
}

TEST_CASE("mirror: stores its origin's identity without a message to copy", "[jetstream]") {
  copy_bench b(true);
  b.next_request();
  b.accept("one");
  b.sources->checkpoint(never);
  b.reopen();
  CHECK(has(b.next_request(), "Nats-Stream-Identity: one"));
}
