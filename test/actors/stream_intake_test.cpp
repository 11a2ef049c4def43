// TTLs, schedules, counters and batches under virtual time and across crashes.
#include <string>

#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::test;
using namespace std::chrono_literals;

namespace {

void with_ttl(stream_config& c) { c.allow_msg_ttl = true; }
void with_schedules(stream_config& c) { c.allow_msg_schedules = c.allow_msg_ttl = true; }
void with_counters(stream_config& c) { c.allow_msg_counter = c.allow_atomic = true; }
void with_batches(stream_config& c) { c.allow_atomic = c.allow_batched = true; }

std::string schedule(const std::string& pattern) {
  return "Nats-Schedule-Target: t\r\nNats-Schedule: " + pattern;
}
std::string in_batch(const std::string& id, int seq, bool commits = false) {
  return "Nats-Batch-Id: " + id + "\r\nNats-Batch-Sequence: " + std::to_string(seq)
         + (commits ? "\r\nNats-Batch-Commit: 1" : "");
}

} // namespace

TEST_CASE("stream intake: a TTL counts from the publish, also after a restart", "[jetstream]") {
  stream_fixture f(with_ttl);
  f.publish("long", "Nats-TTL: 9223372036854775807");
  for (int i = 0; i < 3000; ++i)
    f.publish("a", "Nats-TTL: 1h");
  f.publish("b", "Nats-TTL: 5");
  f.pass(5s);
  CHECK(f.messages("b") == 0);
  f.restart(55s);
  f.pass(59min - 1ms);
  CHECK(f.messages("a") == 3000);
  f.pass(1ms);
  CHECK(f.messages() == 1);
  CHECK(f.account->memory.used == static_cast<int64_t>(f.core->store().totals().bytes));
  CHECK(f.intake->next_due() == never);
}

TEST_CASE("stream intake: a restart reads only the messages with headers for their TTLs",
          "[jetstream]") {
  stream_fixture f(with_ttl);
  for (int i = 0; i < 10'000; ++i)
    f.core->store().append("plain", {}, {}, f.now);
  f.publish("a", "Nats-TTL: 5");
  f.restart(10s);
  CHECK_FALSE(f.intake->advance(f.now, f.out));
  CHECK(f.messages() == 10'000);
}

TEST_CASE("stream intake: the last message of a subject leaves a marker, which leaves none",
          "[jetstream]") {
  stream_fixture f([](stream_config& c) {
    with_ttl(c);
    c.max_age = 10s;
    c.subject_delete_marker_ttl = 3s;
  });
  f.publish("kept", "Nats-TTL: never");
  f.publish("a");
  f.pass(1s);
  f.publish("a");
  f.pass(9s);
  CHECK(has(f.last("a"), "Nats-Sequence: 3"));
  f.restart(1min);
  f.pass();
  CHECK(has(f.last("a"), "Nats-Marker-Reason: MaxAge\r\nNats-TTL: 3s\r\nNats-Rollup: sub"));
  f.publish("b", "KV-Operation: PURGE\r\nNats-TTL: 3");
  f.pass(3s);
  CHECK(f.messages() == 1);
  CHECK(f.messages("kept") == 1);
}

TEST_CASE("stream intake: a marker takes the room of its message in a full stream", "[jetstream]") {
  stream_fixture f([](stream_config& c) {
    with_ttl(c);
    c.subject_delete_marker_ttl = 1s;
    c.max_msgs = 1;
    c.discard = discard_policy::new_messages;
  });
  f.publish("a", "Nats-TTL: 1");
  f.pass(1s);
  CHECK(has(f.last("a"), "MaxAge"));
}

TEST_CASE("stream intake: markers that a full disk refuses give one warning", "[jetstream]") {
  stream_fixture f([](stream_config& c) {
    with_ttl(c);
    c.subject_delete_marker_ttl = 1s;
  });
  f.publish("a", "Nats-TTL: 1");
  f.publish("b", "Nats-TTL: 1");
  f.core->set_disk_full(true);
  f.pass(1s);
  CHECK(f.messages() == 0);
  const auto warnings = f.core->take_warnings(f.now);
  REQUIRE(warnings.size() == 1);
  CHECK(has(warnings.front(), "no room for delete markers"));
}

TEST_CASE("stream intake: a delayed message comes once, and waits for room", "[jetstream]") {
  stream_fixture f(with_schedules);
  f.publish("s", schedule("@at 2026-03-01T00:00:00Z") + "\r\nOwn: 1\r\nNats-Msg-Id: 1", "body");
  f.pass(59 * 24h - 1ms);
  CHECK(f.messages("t") == 0);
  f.account->memory.limit = 1;
  f.restart(1h);
  f.pass(5s);
  CHECK(f.messages("t") == 0);
  f.account->memory.limit = -1;
  f.pass(1s);
  CHECK(f.last("t").starts_with(
      "NATS/1.0\r\nOwn: 1\r\nNats-Scheduler: s\r\nNats-Schedule-Next: purge"));
  f.restart();
  f.pass(24h);
  CHECK(f.messages() == 1);
}

TEST_CASE("stream intake: a restart neither repeats nor shifts a schedule", "[jetstream]") {
  stream_fixture f(with_schedules);
  f.publish("s", schedule("@every 1h") + "\r\nNats-Schedule-TTL: 1m");
  const auto fired = [&f] { return value(f.core->store().totals().last) - 1; };
  f.pass(150min);
  f.restart();
  f.pass(29min);
  CHECK(fired() == 2);
  f.pass(1min);
  CHECK(fired() == 3);
  f.restart(610min); // ten missed occurrences become one
  f.pass();
  CHECK(fired() == 4);
  CHECK(has(f.last("t"), "Nats-Schedule-Next: 2026-01-01T14:00:00Z"));
}

TEST_CASE("stream intake: a schedule samples its source until it is stopped", "[jetstream]") {
  stream_fixture f(with_schedules);
  f.publish("s", schedule("@daily") + "\r\nNats-Schedule-Source: v", "own");
  f.pass(24h);
  CHECK(f.last("t").ends_with("own"));
  f.publish("v", {}, "sample");
  f.pass(89 * 24h);
  CHECK(f.last("t").ends_with("sample"));
  SECTION("by a plain message") { f.publish("s"); }
  SECTION("by a purge") { f.ask(api_call::stream_purge, R"({"filter":"s"})"); }
  SECTION("by a header") { f.publish("v", "Nats-Scheduler: s\r\nNats-Schedule-Next: purge"); }
  f.pass(48h);
  f.restart();
  f.pass(48h);
  CHECK(f.messages("t") == 90);
}

TEST_CASE("stream intake: a schedule follows its time zone, also after a restart", "[jetstream]") {
  stream_fixture f(with_schedules);
  const std::string zoned = schedule("@daily") + "\r\nNats-Schedule-Time-Zone: ";
  f.publish("s", zoned + "Asia/Tokyo");
  CHECK(f.refused("s", zoned + "../../../etc/localtime") == 10223);
  CHECK(f.refused("s", zoned + "Asia") == 10223);
  f.restart();
  f.pass(24h);
  CHECK(has(f.last("t"), "Stamp: 2026-01-01T15:00:00Z"));
}

TEST_CASE("stream intake: counters go on from values that only the disk has", "[jetstream]") {
  stream_fixture f(with_counters);
  for (int i = 1; i <= 40; ++i) {
    CHECK(has(f.publish("a", "Nats-Incr: +1"), R"("val":")" + std::to_string(3 * i - 2) + '"'));
    f.restart();
    f.publish("a", in_batch("b", 1) + "\r\nNats-Incr: 1");
    CHECK(has(f.publish("a", in_batch("b", 2, true) + "\r\nNats-Incr: 1"), R"("count":2)"));
    f.restart();
  }
}

TEST_CASE("stream intake: a counter adds up the totals of its sources", "[jetstream]") {
  stream_fixture f(with_counters);
  const auto source = [&f](const std::string& stream, const std::string& body) {
    return f.core->append_sourced(
        "a", stream_fixture::block("Nats-Incr: 1\r\nNats-Stream-Source: " + stream + " 1 > > x"),
        body, f.now, f.out);
  };
  f.publish("a", "Nats-Incr: 100\r\nNats-Counter-Sources: {");
  source("A", R"({"val":"10"})");
  source("B", R"({"val":"5"})");
  source("A", R"({"val":"7"})");
  CHECK(has(f.last("a"), "Nats-Incr: -3\r\n"));
  CHECK(source("A", "7").why);
  CHECK(has(f.publish("a", "Nats-Incr: 1"), R"("val":"113")"));
  CHECK(has(f.last("a"), R"(Nats-Counter-Sources: {"A":{"x":"7"},"B":{"x":"5"}})"));
}

TEST_CASE("stream intake: a power cut leaves all of an atomic batch or nothing", "[jetstream]") {
  int whole = 0, lost = 0;
  for (uint64_t seed = 0; seed < 40; ++seed) {
    stream_fixture f(with_batches, seed);
    f.publish("a");
    f.restart();
    for (int i = 1; i <= 5; ++i)
      f.publish("b", in_batch("b", i, i == 5) + (i == 1 ? "\r\nNats-Rollup: all" : ""),
                std::string(40'000, 'x'));
    f.files.stop_after = f.files.calls() + seed % 8;
    const bool is_confirmed = static_cast<bool>(f.core->store().commit_here());
    f.files.crash();
    f.start();
    const bool is_whole = is_confirmed || f.messages("b") > 0;
    CHECK(f.messages("b") == (is_whole ? 5 : 0));
    CHECK(f.messages("a") == (is_whole ? 0 : 1));
    ++(is_whole ? whole : lost);
  }
  CHECK(std::min(whole, lost) > 0);
}

TEST_CASE("stream intake: open batches are limited and time out", "[jetstream]") {
  stream_fixture f(with_batches), other(with_batches);
  batch_limits& limits = *f.facts.batches;
  limits.per_stream = 2;
  limits.total = 3;
  other.facts.batches = f.facts.batches;
  f.restart();
  other.restart();
  f.publish("a", in_batch("1", 1));
  f.publish("a", in_batch("2", 1));
  CHECK(f.refused("a", in_batch("3", 1)) == 10210);
  CHECK(other.refused("a", in_batch("3", 1)) == 0);
  CHECK(other.refused("a", in_batch("4", 1)) == 10210);
  f.publish("fast", {}, {}, "i.f.5.ok.1.0.$FI");
  f.pass(9s);
  f.publish("a", in_batch("2", 2));
  f.pass(1s);
  CHECK(has(f.sent(), R"("stream":"S","batch":"1","reason":"timeout")"));
  CHECK(limits.node.open_fast == 0);
  CHECK(f.refused("a", in_batch("1", 2, true)) == 10176);
  CHECK(f.refused("a", in_batch("2", 3, true)) == 0);
  CHECK(f.messages("a") == 3);
  other.intake.reset();
  CHECK(limits.node.open_atomic == 0);
  CHECK(limits.node.staged_bytes == 0);
  limits.node.staged_bytes = limits.of({}).staged_bytes = 1 << 30;
  CHECK(f.refused("a", in_batch("5", 1)) == 10199);
}

TEST_CASE("stream intake: the batches of other accounts leave a share", "[jetstream]") {
  stream_fixture f(with_batches);
  batch_limits& limits = *f.facts.batches;
  limits.node.open_atomic = limits.total = 8;
  limits.node.staged_bytes = 1 << 30;
  f.restart();
  CHECK(f.refused("a", in_batch("1", 1)) == 0);
  CHECK(f.refused("a", in_batch("2", 1)) == 10210);
}

TEST_CASE("stream intake: an atomic batch has to fit into its account as a whole", "[jetstream]") {
  stream_fixture f(with_batches);
  f.account->memory.limit = 120;
  CHECK(f.refused("a", in_batch("1", 1)) == 0);
  CHECK(f.refused("a", in_batch("1", 2, true)) == 10002);
  CHECK(f.messages() == 0);
}

TEST_CASE("stream intake: a fast batch does not outlive a failed write", "[jetstream]") {
  stream_fixture f(with_batches);
  f.publish("a", {}, {}, "i.f.5.fail.1.0.$FI");
  f.core->replace(f.open());
  CHECK(stream_fixture::code_of(f.publish("a", {}, {}, "i.f.5.fail.2.2.$FI")) == 10208);
}

TEST_CASE("stream intake: only a service import passes on the reply of a fast batch",
          "[jetstream]") {
  stream_fixture f(with_batches);
  const std::string info = R"(Nats-Request-Info: {"acc":"A","reply":"i.f.5.ok.1.2.$FI"})";
  CHECK(f.publish("a", info, {}, "_R_.x.1") == R"({"stream":"S","seq":1,"batch":"f","count":1})");
  CHECK(f.publish("a", info) == R"({"stream":"S","seq":2})");
}

TEST_CASE("stream intake: open atomic batches go on at a successor, and count there",
          "[jetstream]") {
  stream_fixture old(with_batches), next(with_batches);
  old.publish("a", in_batch("kept", 1), "first");
  old.publish("b", in_batch("idle", 1));
  const std::int64_t bytes = old.facts.batches->node.staged_bytes;
  next.intake->atomic().resume(old.intake->atomic().take_all(), next.now);
  CHECK(old.facts.batches->node.staged_bytes.load() == 0);
  CHECK(old.facts.batches->node.open_atomic.load() == 0);
  CHECK(next.facts.batches->node.staged_bytes.load() == bytes);
  next.publish("a", in_batch("kept", 2, true));
  CHECK(next.messages("a") == 2);
  next.pass(10s);
  CHECK(next.messages() == 2);
  CHECK(next.facts.batches->node.staged_bytes.load() == 0);
}
