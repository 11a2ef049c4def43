#include "actors/reactor/recent_peak.hpp"

#include <chrono>

#include "test/catch.hpp"

TEST_CASE("recent peak: the longest counts for the window, then the next longest", "[reactor]") {
  using namespace std::chrono_literals;
  troupe::recent_peak peak;
  CHECK(peak.longest(0s) == 0s);
  peak.add(1ms, 100s);
  peak.add(50ms, 104s);
  peak.add(2ms, 104s);
  peak.add(7ms, 106s);
  peak.add(1ns, 134s);
  CHECK(peak.longest(134s) == 50ms);
  CHECK(peak.longest(135s) == 7ms);
  CHECK(peak.longest(140s) == 1us);
  CHECK(peak.longest(1h) == 0s);
}
