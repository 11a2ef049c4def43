#include "storage/cold/folder_store.hpp"

#include "storage/files/memory_file_system.hpp"
#include "storage/files/posix_file_system.hpp"
#include "test/catch.hpp"
#include "test/storage/blob_contract.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/temporary_directory.hpp"

using namespace troupe;
using namespace troupe::storage;

TEST_CASE("folder store: keeps the contract on a disk and in memory", "[cold]") {
  const storage::test::temporary_directory top;
  posix_file_system disk;
  folder_store on_disk{disk, top.path + "/not/yet"};
  storage::test::check_blob_contract(on_disk, 20);
  memory_file_system memory;
  folder_store in_memory{memory, "cold"};
  storage::test::check_blob_contract(in_memory, 20);
}

TEST_CASE("folder store: a power cut leaves an object whole or absent, and a confirmed one whole",
          "[cold]") {
  const std::string bytes(20'000, 'x');
  bool is_confirmed = false;
  for (uint64_t calls = 0; !is_confirmed; ++calls)
    for (uint64_t seed = 1; seed <= 20; ++seed) {
      CAPTURE(calls, seed);
      storage::test::faulty_file_system files{seed};
      folder_store store{files, "cold"};
      files.stop_after = calls;
      is_confirmed = static_cast<bool>(store.put("s/1.seg", bytes));
      files.crash();
      const auto stored = store.read("s/1.seg", 0, bytes.size());
      if (stored) CHECK((*stored == bytes));
      else CHECK((stored.error().code == errc::not_found && !is_confirmed));
      CHECK(store.list("s")->size() == (stored ? 1 : 0));
      REQUIRE(store.remove("s/1.seg"));
      files.crash();
      CHECK(files.used() == 0);
    }
}

TEST_CASE("folder store: a full or failing disk is never a missing object", "[cold]") {
  storage::test::faulty_file_system files{1};
  folder_store store{files, "cold"};
  REQUIRE(store.put("s/1.seg", "first"));
  files.space = 100;
  CHECK(store.put("s/2.seg", std::string(200, 'x')).error().code == errc::limit_exceeded);
  CHECK(files.used() == 5);
  files.fails_reads = true;
  CHECK(store.read("s/1.seg", 0, 5).error().code == errc::unavailable);
  CHECK(store.put("s/3.seg", "x").error().code == errc::unavailable);
}
