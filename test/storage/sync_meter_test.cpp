#include "storage/files/sync_meter.hpp"

#include <chrono>

#include "test/catch.hpp"

TEST_CASE("sync meter: buckets keep all syncs, the window the recent ones, overlaps count once") {
  using namespace std::chrono_literals;
  troupe::storage::sync_meter meter;
  const auto start = troupe::storage::sync_meter::time_point{} + 100s;
  meter.add(start, start + 100us);
  meter.add(start + 1s, start + 3s);
  meter.add(start + 2s, start + 4s);
  auto figures = meter.figures(start + 9s);
  CHECK(figures.at_most[0] == 0);
  CHECK(figures.at_most[1] == 1);
  CHECK(figures.at_most.back() == 1);
  CHECK(figures.recent.count == 3);
  CHECK(figures.recent_busy == 3s + 100us);

  meter.add(start + 13s, start + 13s + 2ms);
  figures = meter.figures(start + 14s);
  CHECK(figures.all.count == 4);
  CHECK(figures.usual_time() == 2ms);
  CHECK(meter.figures(start + 1h).usual_time() == (4s + 2100us) / 4);
}
