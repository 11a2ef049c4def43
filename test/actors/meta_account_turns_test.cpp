#include "actors/jetstream/meta/account_turns.hpp"

#include "actors/jetstream/meta/change_window.hpp"
#include "actors/jetstream/requests/call_slices.hpp"
#include "test/catch.hpp"

TEST_CASE("account turns: a used slice pauses all jobs, and accounts then alternate") {
  using namespace std::chrono_literals;
  using troupe::jetstream::job_stage;
  troupe::jetstream::account_turns<int> turns;
  for (const int job : {1, 2, 4})
    turns.add("A", job_stage::begins, job);
  CHECK(turns.take(10ms) == 1);
  turns.on_done(10ms, 12ms);
  CHECK(turns.take(10ms) == 2);
  turns.on_done(12ms, 14ms);
  turns.add("A", job_stage::goes_on, 3);
  turns.add("B", job_stage::begins, 9);
  CHECK_FALSE(turns.take(14ms));
  CHECK(turns.next_due() == 14500us);
  CHECK(turns.take(15ms) == 3);
  turns.on_done(15ms, 17ms);
  CHECK(turns.take(15ms) == 9);
  CHECK(turns.take(15ms) == 4);
  CHECK(turns.next_due() == std::chrono::nanoseconds::max());
  turns.on_done(17ms, 22ms);
  turns.add("A", job_stage::begins, 5);
  CHECK(turns.next_due() == 28ms);
}

TEST_CASE("change window: a burst waits in order, and its time runs only while none is served") {
  using namespace std::chrono_literals;
  troupe::jetstream::change_window<int> window;
  const auto taken = [&window] {
    std::vector<std::pair<int, std::chrono::nanoseconds>> all;
    while (const auto one = window.take())
      all.emplace_back(one->job, one->waits_since);
    return all;
  };
  using jobs = decltype(taken());
  for (int job = 1; job <= 14; ++job)
    window.add("A", {job, job != 10, 1s});
  CHECK(taken().size() == 8U);
  window.add("B", {100, true, 2s});
  CHECK(taken() == jobs{{100, 2s}});
  window.on_end("A", true, 1s, 5s);
  CHECK(taken() == jobs{{9, 5s}, {10, 5s}});
  window.on_end("A", false, 1s, 9s);
  CHECK(taken() == jobs{{11, 5s}});
  window.on_end("A", true, 9s, 9100ms); // quick
  CHECK(taken() == jobs{{12, 9100ms}, {13, 9100ms}});
  window.on_end("A", true, 1s, 10s); // slow
  CHECK(taken().empty());
  CHECK(window.take_all().size() == 1U);
  window.on_end("A", true, 1s, 10s);
  CHECK_FALSE(window.has_next());
}

TEST_CASE("call slices: streams share a slice in turn, and free turns follow it") {
  using namespace std::chrono_literals;
  using troupe::jetstream::call_slices;
  call_slices slices;
  std::map<char, call_slices::admission> streams;
  std::string steps;
  for (std::uint64_t turn = 1; turn <= 10; ++turn, steps += '.')
    for (const char name : {'a', 'b', 'c'})
      for (; slices.admit(turn, streams[name]); steps += name)
        slices.on_step(2ms);
  CHECK(steps == "aa...bb...cc...aa.");
  // The others have ended, and hold up nobody.
  CHECK_FALSE(slices.admit(13, streams['a']));
  CHECK(slices.admit(14, streams['a']));
  CHECK(slices.admit(15, streams['a']));
}

TEST_CASE("call slices: a thousand waiting streams get short slices") {
  troupe::jetstream::call_slices slices;
  std::list<troupe::jetstream::call_slices::admission> waiting(1000);
  for (std::uint64_t turn = 1; turn < 100; ++turn) {
    const std::size_t served = waiting.remove_if([&](auto& one) {
      if (!slices.admit(turn, one)) return false;
      slices.on_step(std::chrono::microseconds(100));
      return true;
    });
    CHECK(served <= 60U);
  }
  CHECK(waiting.empty());
}
