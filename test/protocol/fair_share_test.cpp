#include "protocol/fair_share.hpp"

#include <string>
#include <vector>

#include "test/catch.hpp"

namespace troupe {

TEST_CASE("fair share: one owner gets the limit, and each further one half of the reserve's rest") {
  fair_queue<int> queue;
  std::vector<int> taken;
  for (const char* owner : {"a", "b", "c", "a"})
    for (taken.push_back(0); queue.has_room(owner, 160); ++taken.back())
      queue.push(owner, 0);
  CHECK(taken == std::vector{160, 20, 10, 0});
  CHECK(has_share(0, 1, 1));
  CHECK_FALSE(has_share(1, 1, 1));
  CHECK_FALSE(has_share(0, 200, 160));
  CHECK_FALSE(has_share(0, 0, 0));
}

TEST_CASE("fair share: owners take turns, and one that comes late gets no credit") {
  fair_queue<char> queue;
  for (const char item : std::string("abcdef"))
    queue.push("letters", item);
  std::string order{queue.pop(), queue.pop()};
  for (const char item : std::string("123"))
    queue.push("digits", item);
  while (!queue.empty())
    order += queue.pop();
  CHECK(order == "abc1d2e3f");
}

} // namespace troupe
