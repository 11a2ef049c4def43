// The position of a watcher: how rarely it is logged, and what a successor makes of it.
#include "test/actors/fixtures/consumer_bench.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

struct watcher_bench : consumer_bench {
  watcher_bench() {
    settings.logs_all = keeps_activities = true;
    reopen();
    config.ack = ack_policy::none;
    config.mem_storage = true;
    config.num_replicas = 1;
    config.deliver_subject = "inbox";
  }
  void watch() {
    set->create("C", config, stream_seq{1}).set_bound(true, now);
    is_logged();
  }
  /// Writes the log, and returns whether it had changes.
  bool is_logged() {
    const auto job = log->take_job();
    if (job) REQUIRE(job->run());
    return job && job->has_changes();
  }
  /// Returns how many of the deliveries were logged.
  int deliver(int count, std::chrono::nanoseconds interval) {
    int logged = 0;
    for (; count > 0; --count) {
      const uint64_t seq = publish();
      REQUIRE(after(interval) == numbers{seq});
      logged += is_logged() ? 1 : 0;
    }
    return logged;
  }
  numbers fail_over() {
    reopen();
    c().set_bound(true, now);
    return after({});
  }
  uint64_t consumer_seq_of(uint64_t seq) { return parse_ack_subject(acks.at(seq))->consumer_seq; }

  consumer_config config;
};

} // namespace

TEST_CASE_METHOD(watcher_bench, "watcher: few deliveries are logged") {
  watch();
  CHECK(deliver(2000, 100ms) == 3);
}

TEST_CASE_METHOD(watcher_bench, "watcher: other consumers log each delivery") {
  SECTION("durable") { config.durable_name = "C"; }
  SECTION("on disk") { config.mem_storage = false; }
  SECTION("with the replicas of its stream") { config.num_replicas = 0; }
  SECTION("of a mirror") { config.direct = true; }
  watch();
  CHECK(deliver(10, 100ms) == 10);
}

TEST_CASE_METHOD(watcher_bench, "watcher: an ordered pull consumer sees no gap") {
  config.deliver_subject.clear();
  config.max_waiting = 1;
  set->create("C", config, stream_seq{1});
  for (uint64_t n = 1; n <= 6; ++n) {
    if (n == 6) reopen();
    publish();
    REQUIRE(pull("1") == numbers{n});
    CHECK(consumer_seq_of(n) == n);
  }
}

TEST_CASE_METHOD(watcher_bench, "watcher: a successor omits nothing, and its client sees a gap") {
  const int count = GENERATE(2, 3, 1025, 1026, 1027);
  watch();
  deliver(count, 1ms);
  const delivery_mark announced = c().mark();
  reopen();
  CHECK(c().mark() != announced);
  const uint64_t last = publish();
  const numbers again = fail_over();
  REQUIRE(!again.empty());
  CHECK(again.back() == last);
  CHECK(again.size() == last + 1 - again.front());
  CHECK(consumer_seq_of(again.front()) > last);
}

TEST_CASE_METHOD(watcher_bench, "watcher: a pause or a handover logs its exact position") {
  watch();
  deliver(10, 1s);
  const int64_t last_delivery = now;
  SECTION("a pause") {
    CHECK(sleeps() == 30s);
    after(30s);
    CHECK(c().next_deadline(now) == never);
  }
  SECTION("a handover") { set->save_positions(); }
  CHECK(fail_over().empty());
  CHECK(c().info(now).delivered.last_active == api_time::at(last_delivery));
  deliver(1, 1s);
  CHECK(consumer_seq_of(11) == 11);
}

} // namespace troupe::jetstream
