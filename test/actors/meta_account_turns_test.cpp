#include "actors/jetstream/meta/account_turns.hpp"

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
}
