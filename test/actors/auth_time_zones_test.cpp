#include "actors/auth/time_zones.hpp"

#include <chrono>
#include <fstream>
#include <string>

#include "test/catch.hpp"

using namespace troupe;

TEST_CASE("time zones: names, links and changes of the clock", "[auth]") {
  constexpr int64_t hour = 3600, spring_2026 = 1'774'746'000, july_2200 = 7'273'756'800;
  CHECK(offset_in_zone("Europe/Berlin", spring_2026 - 1) == hour);
  CHECK(offset_in_zone("Europe/Berlin", spring_2026) == 2 * hour);
  CHECK(offset_in_zone("US/Eastern", july_2200) == -4 * hour);
  CHECK(offset_in_zone("posix/Europe/Berlin", spring_2026) == 2 * hour);
  CHECK(offset_in_zone("right/Europe/Berlin", spring_2026) == 2 * hour);
  CHECK(find_time_zone("localtime"));
  CHECK(offset_in_zone("UTC", spring_2026) == 0);
  CHECK(offset_in_zone("", spring_2026) == find_time_zone("Local")(spring_2026));
  for (const char* wrong : {"", "Europe", "europe/berlin", "../zoneinfo/UTC", "/etc/localtime"})
    CHECK_FALSE(find_time_zone(wrong));
}

TEST_CASE("time zones: the system's tzdata comes before the library's copy", "[auth]") {
  std::string first_line;
  REQUIRE(std::getline(std::ifstream("/usr/share/zoneinfo/tzdata.zi"), first_line));
  load_time_zones();
  CHECK(first_line == "# version " + std::chrono::get_tzdb().version);
}
