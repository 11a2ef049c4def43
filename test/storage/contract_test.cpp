// What holds for a store on every medium.
#include <memory>
#include <string>

#include "storage/files/memory_file_system.hpp"
#include "storage/files/posix_file_system.hpp"
#include "storage/stream_store.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/stream_driver.hpp"
#include "test/storage/temporary_directory.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

/// The number of compactions.
int run_at_random(file_system& files, store_options options, uint64_t seed, int changes) {
  CAPTURE(seed);
  options.first = stream_seq{1 + seed % 3 * 100};
  options.segment_bytes = seed % 2 == 0 ? 4096 : 100'000;
  options.recent_bytes = seed % 3 * 3000;
  stream_driver driver{files, options, seed};
  driver.open();
  for (int i = 0; i < changes; ++i) {
    CAPTURE(i);
    driver.change();
    if (driver.pick(10) == 0)
      driver.commit(driver.pick(4) == 0 ? stream_store::durability::later
                                        : stream_store::durability::now);
    if (driver.pick(30) == 0) driver.compare();
    if (driver.pick(100) == 0) driver.search_beside_changes();
    if (driver.pick(50) == 0) driver.store->rest();
    if (driver.pick(20) == 0) driver.compact();
    if (driver.pick(100) == 0) {
      driver.commit();
      if (driver.pick(8) == 0) driver.compress = !driver.compress;
      if (driver.pick(16) == 0) driver.options().key = test_key(3 + driver.pick(2));
      driver.open();
      REQUIRE(driver.store->recovery().lost.empty());
      REQUIRE(driver.store->recovery().notes.empty());
      driver.compare();
    }
  }
  return driver.compactions;
}

} // namespace

TEST_CASE("contract: a store in memory does what the model does") {
  int compactions = 0;
  for (int seed = 1; seed <= troupe::test::rounds(60); ++seed) {
    memory_file_system files;
    REQUIRE(files.make_directory("s"));
    store_options options;
    options.directory = "s";
    options.kind = medium::memory;
    compactions += run_at_random(files, options, static_cast<uint64_t>(seed), 1000);
  }
  CHECK(compactions > 0);
}

TEST_CASE("contract: a store on files does what the model does") {
  for (int seed = 1; seed <= troupe::test::rounds(10); ++seed) {
    const temporary_directory folder;
    posix_file_system files;
    store_options options;
    options.directory = folder.path;
    run_at_random(files, options, static_cast<uint64_t>(seed), 500);
  }
}

TEST_CASE("contract: a store whose records are not always in memory does what the model does") {
  int compactions = 0;
  for (int seed = 1; seed <= troupe::test::rounds(60); ++seed) {
    faulty_file_system files{static_cast<uint64_t>(seed)};
    REQUIRE(files.make_directory("s"));
    store_options options;
    options.directory = "s";
    compactions += run_at_random(files, options, static_cast<uint64_t>(seed), 1000);
  }
  CHECK(compactions > 0);
}

TEST_CASE("contract: full segments are not kept open") {
  faulty_file_system files{1};
  REQUIRE(files.make_directory("s"));
  store_options options;
  options.directory = "s";
  options.segment_bytes = 4096;
  stream_driver driver{files, options, 1};
  driver.open();
  for (int i = 0; i < 300; ++i) {
    driver.append();
    driver.commit(i % 3 == 0 ? stream_store::durability::now : stream_store::durability::later);
  }
  driver.commit();
  CHECK(files.paths().size() > 5);
  CHECK(files.open_files() <= 2);
}
