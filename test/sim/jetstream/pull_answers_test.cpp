#include "test/sim/jetstream/pull_answers.hpp"

#include <algorithm>
#include <string_view>

#include "test/catch.hpp"

TEST_CASE("pull answers: a new leader excuses one further end, and no further message") {
  // m: a message, s: a status, L: a new leader.
  const auto passes = [](std::string_view events) {
    std::size_t leaders = 5;
    troupe::test::pull_answers pull(2, leaders);
    return std::ranges::all_of(events, [&](char event) {
      if (event == 'L') ++leaders;
      return event == 'L' || pull.take(event == 's', leaders);
    });
  };
  for (const char* events : {"mm", "ms", "mLms", "sLs", "sLmm", "LsLss"})
    CHECK(passes(events));
  for (const char* events : {"ss", "sm", "mms", "LLmmm", "Lsss", "Lssm", "Lsmms"})
    CHECK_FALSE(passes(events));
}

TEST_CASE("pull answers: only a successor's first answer may be the end of a repeat") {
  // c: the status of a change of leader.
  const auto passes = [](std::size_t leaders, std::string_view events) {
    troupe::test::pull_answers pull(2, leaders);
    return std::ranges::all_of(
        events, [&](char event) { return pull.take(event != 'm', leaders, event == 'c'); });
  };
  for (const char* events : {"cs", "cmm"}) {
    CHECK(passes(2, events));
    CHECK_FALSE(passes(1, events));
  }
  for (const char* events : {"sc", "mmc", "csm", "cmmm"})
    CHECK_FALSE(passes(2, events));
}
