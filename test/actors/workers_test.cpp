#include <atomic>
#include <latch>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "actors/observe/process_port.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/workers/lane_loop.hpp"
#include "actors/workers/timed_task.hpp"
#include "storage/files/thread_progress.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

observe::lane_snapshot state_of(lane_id lane, nanos now = steady_now()) {
  return lane_board::report(now)[lane.index];
}

void spin_until(const std::function<bool()>& holds) {
  const nanos end = steady_now() + 30s;
  bool has_held = false;
  while (!(has_held = holds()) && steady_now() < end)
    std::this_thread::yield();
  REQUIRE(has_held);
}

/// Takes the log lines of this thread.
struct lane_log final : observe::process_port {
  lane_log() { current = this; }
  ~lane_log() { current = nullptr; }
  nanos wall_clock() override { return {}; }
  void log(config::log_level /*level*/, std::string_view text) override {
    lines.emplace_back(text);
  }
  std::vector<std::string> lines;
};

} // namespace

TEST_CASE("lanes: a job of each lane becomes stuck at its time, and is logged once") {
  const job_owner owner{"A", "ORDERS\n"};
  for (lane_id lane = "commit"; lane.index < lane_table.size(); ++lane.index) {
    const std::string name = lane.spec().name;
    CAPTURE(name);
    CHECK(name.size() <= 15);
    lane_log seen;
    {
      const running_job job(lane, &owner);
      const nanos due = storage::thread_progress->load() + lane.spec().stuck_after_s * 1s;
      CHECK(lane_board::log_stuck_jobs(due - 1ns) == due);
      CHECK(state_of(lane, due - 1ns).stuck == 0);
      CHECK(seen.lines.empty());
      CHECK(lane_board::log_stuck_jobs(due) > due);
      lane_board::log_stuck_jobs(due + 1h);
      REQUIRE(seen.lines.size() == 1);
      CHECK(seen.lines[0].starts_with("Lane " + name + " is stuck: "));
      CHECK(seen.lines[0].find(R"(stream "ORDERS\n" in account "A")") != std::string::npos);
      CHECK(state_of(lane, due).stuck == 1);
    }
    CHECK(seen.lines.back().find("has ended") != std::string::npos);
    CHECK(state_of(lane, steady_now() + 1h).stuck == 0);
  }
}

TEST_CASE("lanes: a long job that makes progress is old but not stuck, and hides no stuck one") {
  const job_owner large{"A", "LARGE"}, hung{"A", "HUNG"};
  const nanos later = steady_now() + 1h;
  const running_job first("stream-files", &large);
  *storage::thread_progress = later;
  CHECK(state_of("stream-files", later).stuck == 0);
  CHECK(state_of("stream-files", later).oldest_age > 59min);
  const running_job second("stream-files", &hung);
  CHECK(state_of("stream-files").oldest_owner.stream == "LARGE");
  CHECK(state_of("stream-files", later).oldest_owner.stream == "HUNG");
  CHECK(state_of("stream-files", later).running == 2);
}

TEST_CASE("lanes: a job makes progress again after a job within it") {
  const running_job outer("manager");
  const auto* const progress = storage::thread_progress;
  *storage::thread_progress = steady_now() - 1h;
  CHECK(state_of("manager").stuck == 1);
  run_job("stream-files", {{}, [&] { CHECK(storage::thread_progress != progress); }, {}});
  CHECK(storage::thread_progress == progress);
  CHECK(state_of("manager").stuck == 0);
}

TEST_CASE("lanes: a full lane refuses the owner that filled it, and takes another's job") {
  const uint64_t refused = state_of("redrive").refused;
  std::latch begun(2), go(1), done(5);
  work_lane lane("redrive"); // two threads and four places
  const auto block = [&] {
    begun.count_down();
    go.wait();
  };
  const auto count = [&] { done.count_down(); };
  for (int i = 0; i < 2; ++i)
    CHECK(lane.try_run({{"A"}, block, {}}));
  begun.wait();
  for (int i = 0; i < 4; ++i)
    CHECK(lane.try_run({{"A"}, count, {}}));
  std::string why;
  lane.run({{"A"}, count, [&](const error& e) { why = e.context; }});
  CHECK(why == "too many jobs wait");
  CHECK(lane.try_run({{"B"}, count, {}}));
  CHECK(state_of("redrive").waiting == 5);
  go.count_down();
  done.wait();
  lane.stop();
  CHECK_FALSE(lane.try_run({{}, count, {}}));
  CHECK(state_of("redrive").refused == refused + 1);
  CHECK(state_of("redrive").waiting == 0);
}

TEST_CASE("lanes: an exception reaches its owner, and the next job runs") {
  const uint64_t failed = state_of("catalog").failed;
  std::vector<std::string> told;
  std::latch done(1);
  work_lane lane("catalog");
  const auto tell = [&](const error& why) { told.push_back(why.context); };
  lane.run({{}, [] { throw std::runtime_error("broken"); }, tell});
  lane.run({{}, [] { throw 1; }, tell});
  lane.run({{}, [] { throw 1; }, [](const error&) { throw 2; }});
  lane.run({{}, [&] { done.count_down(); }, tell});
  spin_until([&] { return done.try_wait(); }); // `wait` acquires within libstdc++, unseen by TSan
  CHECK(told == std::vector<std::string>{"broken", "unknown exception"});
  CHECK(state_of("catalog").failed == failed + 4);
}

TEST_CASE("lanes: a stop ends an injected hang, and drops the waiting jobs") {
  CHECK_FALSE(lane_board::inject("catalogue", lane_fault::hang));
  REQUIRE(lane_board::inject("catalog", lane_fault::hang));
  std::atomic<int> runs = 0;
  work_lane lane("catalog");
  for (int i = 0; i < 3; ++i)
    lane.run({{}, [&] { ++runs; }, {}});
  spin_until([] { return state_of("catalog").running == 1; });
  CHECK(runs == 0);
  lane.stop();
  lane_board::clear_faults();
  CHECK(runs == 1);
  CHECK(state_of("catalog").waiting == 0);
}

TEST_CASE("lanes: a loop misses no wake-up") {
  std::atomic<int> given = 0, taken = 0;
  const auto step = [&] {
    taken = given.load();
    taken.notify_one();
    return machine_thread::idle;
  };
  lane_loop loop("commit", step, machine_thread::idle);
  while (given < 5000) {
    const int before = given++;
    loop.wake();
    taken.wait(before);
  }
  CHECK(taken == 5000);
}

TEST_CASE("timed task: it runs when it is due, again after an exception, and not after a stop") {
  std::atomic<int> runs = 0;
  timed_task task("survey", [&]() -> timed_task::pause {
    if (++runs == 1) throw std::runtime_error("broken");
    return 3h;
  });
  const auto next_due = [] {
    spin_until([] { return timed_task::start_due({}) != nanos::max(); });
    return timed_task::start_due({});
  };
  CHECK(timed_task::start_due(steady_now() + 24h) == nanos::max());
  task.run_within(1h);
  const nanos due = next_due();
  task.run_within(2h);
  CHECK(timed_task::start_due(due - 1ns) == due);
  timed_task::start_due(due);
  const nanos retry = next_due();
  CHECK(retry <= steady_now() + timed_task::retry_after);
  timed_task::start_due(retry);
  CHECK(next_due() > due + 1h);
  task.stop();
  CHECK(timed_task::start_due(due + 24h) == nanos::max());
  CHECK(runs == 2);
}
