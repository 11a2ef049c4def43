#include <algorithm>

#include "test/catch.hpp"
#include "test/sim/mqtt/session_scenario.hpp"
#include "test/sim/seed_search.hpp"

TEST_CASE("simulated MQTT sessions: all properties hold for each seed", "[sim][mqtt]") {
  using troupe::test::rare_path;
  constexpr int seeds_for_each_path = 50;
  troupe::test::seed_search search("MQTT", std::max(seeds_for_each_path, TROUPE_SIM_SEEDS / 2));
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    troupe::mqtt::sim::session_scenario scenario(seed, search.only != 0);
    INFO("MQTT_SEED=" << seed);
    REQUIRE_NOTHROW(scenario.run());
    CHECK(scenario.world.violation == std::string());
    search.reached.add(scenario.world.reached);
  }
  std::vector<rare_path> paths{rare_path::crash_in_disk_call};
  for (auto path = static_cast<size_t>(rare_path::lost_parcel);
       path < troupe::test::rare_path_names.size(); ++path)
    paths.push_back(static_cast<rare_path>(path));
  search.check_reached(paths);
}
