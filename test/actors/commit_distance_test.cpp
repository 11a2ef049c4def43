#include <algorithm>

#include "actors/jetstream/report/commit_distance.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

/// A leader that commits 100 entries a second, and a follower that applies `pace` of them.
struct racing_follower {
  commit_distance::state run(std::chrono::nanoseconds time, std::uint64_t pace) {
    commit_distance::state found{};
    for (const auto end = now + time; now < end;) {
      now += 100ms;
      commit += 10;
      applied = std::min(applied + pace / 10, commit - 1);
      found = distance.step(raft::log_index{commit}, raft::log_index{applied}, now);
    }
    return found;
  }

  commit_distance distance;
  std::chrono::nanoseconds now = 1h;
  std::uint64_t commit = 1500, applied = 0;
};

} // namespace

TEST_CASE_METHOD(racing_follower, "commit distance: the first commit that was heard is no goal",
                 "[jetstream]") {
  CHECK(run(1s, 150) == commit_distance::state::unknown);
  while (run(100ms, 150) != commit_distance::state::near)
    REQUIRE(now < 1h + 40s);
  CHECK(commit - applied < 200);
}

TEST_CASE_METHOD(racing_follower, "commit distance: a replica that is near may lag for a moment",
                 "[jetstream]") {
  applied = commit;
  CHECK(run(1s, 100) == commit_distance::state::near);
  CHECK(run(4s, 0) == commit_distance::state::near);
  CHECK(run(1s, 10'000) == commit_distance::state::near);
  CHECK(run(5200ms, 0) == commit_distance::state::far);
  CHECK(distance.next_due() == std::chrono::nanoseconds::max());
  CHECK(run(300ms, 10'000) == commit_distance::state::near);
}

} // namespace troupe::jetstream
