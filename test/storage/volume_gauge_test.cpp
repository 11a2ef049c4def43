#include "storage/volume_gauge.hpp"

#include "test/catch.hpp"

namespace troupe::storage::test {

TEST_CASE("volume gauge: tells once of each clear growth of the free space") {
  uint64_t free_mib = 80;
  int told = 0;
  volume_gauge gauge([&] { return volume_gauge::reading{free_mib << 20, 0}; });
  gauge.on_growth([&] { ++told; });
  const auto tells_at = [&](uint64_t mib) {
    const int before = told;
    free_mib = mib;
    gauge.measure();
    return told > before;
  };
  CHECK_FALSE(tells_at(89));
  CHECK(tells_at(90));
  CHECK_FALSE(tells_at(90));
  CHECK_FALSE(tells_at(0));
  CHECK_FALSE(tells_at(0));
  CHECK(tells_at(1));
}

} // namespace troupe::storage::test
