// Acks that a worker's server repeats to the next leader, under virtual time.
#include <string>

#include "storage/files/memory_file_system.hpp"
#include "test/actors/fixtures/consumer_bench.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;

namespace troupe::jetstream {
namespace {

struct repeating_worker : consumer_bench {
  bool has_interest(std::string_view) const override { return true; } // also in advisories

  /// Takes job 1 and works on it for a second.
  void begin(consumer_config config = {}) {
    now += 1'000'000; // a whole second is no time of a delivery
    keeps_activities = true;
    reopen();
    config.ack_wait = 1h;
    config.durable_name = "C";
    create(config);
    publish();
    REQUIRE(pull("1") == numbers{1});
    subject = acks.at(1);
    after(1s);
    sent_at = now;
    after(1s);
    notices.clear();
  }
  void repeat(std::string_view body) { c().on_repeated_ack(subject, body, sent_at, now); }
  std::int64_t pending() { return c().info(now).num_ack_pending; }

  std::string subject;
  std::int64_t sent_at = 0;
};

} // namespace

TEST_CASE_METHOD(repeating_worker, "repeated acks: a lost one counts, and pulls nothing") {
  const std::string body = GENERATE(as<std::string>{}, "", "+ACK", "+NXT", "+TERM");
  begin();
  reopen();
  publish();
  repeat(body);
  CHECK(pending() == 0);
  CHECK(after(0s).empty());
}

TEST_CASE_METHOD(repeating_worker, "repeated acks: none counts for a namesake's message") {
  const std::string body = GENERATE(as<std::string>{}, "+ACK", "+TERM", "-NAK");
  now = 1'700'000'000'000'000'000; // an ack subject with an early time names none
  begin();
  ack_subject other = parse_ack_subject(subject).value();
  ++other.time_ns;
  std::string foreign;
  append_ack_subject(foreign, ack_prefix("S", "C"), other);
  c().on_repeated_ack(foreign, body, sent_at, now);
  CHECK(pull("9").empty());
  CHECK(pending() == 1);
  repeat("+ACK");
  CHECK(pending() == 0);
}

TEST_CASE_METHOD(repeating_worker, "repeated acks: a termination is reported once") {
  begin();
  repeat("+WPI");
  repeat("-NAK");
  CHECK(notices.empty());
  repeat("+TERM");
  repeat("+TERM");
  CHECK(notices.size() == 1);
}

TEST_CASE_METHOD(repeating_worker, "repeated acks: a NAK counts once, for its own delivery") {
  begin();
  SECTION("without a delay") {
    repeat("-NAK");
    CHECK(pull("9") == numbers{1});
    repeat("-NAK");
    CHECK(after(1s).empty());
  }
  SECTION("with one") {
    repeat("-NAK 10s");
    CHECK(pull("9").empty());
    CHECK(after(9s).empty());
    repeat("-NAK 10s");
    CHECK(after(1s) == numbers{1});
  }
}

TEST_CASE_METHOD(repeating_worker, "repeated acks: none counts after a reset or a new creation") {
  begin();
  SECTION("reset") { set->reset(c(), stream_seq{1}); }
  SECTION("created again") {
    set->set_time(now);
    set->remove("C");
    create();
  }
  REQUIRE(pull("1") == numbers{1});
  REQUIRE(acks.at(1) == subject);
  publish();
  REQUIRE(pull("1") == numbers{2});
  reopen();
  after(1s);
  sent_at = now; // as the clock of another leader may see it
  repeat("+ACK");
  CHECK(pending() == 2);
  subject = acks.at(2); // no earlier delivery has had it
  repeat("+ACK");
  CHECK(pending() == 1);
}

TEST_CASE("repeated acks: after a leader that keeps no fences, all messages so far are fenced") {
  storage::stored_consumer entry{storage::consumer_number{1}, ">active", "", 0, {}};
  storage::memory_file_system files;
  REQUIRE(files.make_directory("/s"));
  const auto log = storage::consumer_log::open(files, "/s", stream_seq{7});
  REQUIRE(log);
  CHECK(activity_log(log->get(), storage::log_content(), stream_seq{7}).fence("C") == stream_seq{});
  entry.number = (*log)->create(entry.name, "", 0);
  activity_log fences(log->get(), storage::log_content({entry}), stream_seq{7});
  fences.raise_fence("C", stream_seq{9});
  CHECK(fences.fence("C") == stream_seq{9});
  CHECK(fences.fence("D") == stream_seq{7});
  for (int other = 1; other < 1023; ++other)
    fences.raise_fence(std::to_string(other), stream_seq{100});
  CHECK(fences.fence("D") == stream_seq{7});
  fences.raise_fence("one too many", stream_seq{100});
  CHECK(fences.fence("C") == stream_seq{9});
  CHECK(fences.fence("D") == stream_seq{9});
}

} // namespace troupe::jetstream
