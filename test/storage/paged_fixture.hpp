// A store that pages its small segments, on a disk in memory whose reads never wait.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/store_probe.hpp"

namespace troupe::storage::test {

struct paged_fixture {
  paged_fixture() {
    files.is_cached = true;
    REQUIRE(files.make_directory("s"));
    options.directory = "s";
    options.segment_bytes = 4096;
    options.pages = true;
    options.on_bad_index = [this](const std::string& path) { reported.push_back(path); };
    open();
  }

  /// Opens the store anew, with an empty cache.
  void open() {
    store.reset();
    options.cache = std::make_shared<page_cache>(1 << 20);
    auto opened = stream_store::open(files, options);
    REQUIRE(opened);
    store = std::move(*opened);
  }
  /// Commits, and does all work that the store has left.
  void keep_up() const {
    REQUIRE(store->commit_here());
    while (const auto work = store->plan_compaction()) {
      REQUIRE(work->run());
      store->compacted(*work);
      REQUIRE(store->commit_here());
    }
    while (store->has_settling_work())
      REQUIRE(store->wait_for_reads([this] { return store->settle(1000).needs_read; }));
    REQUIRE(store->commit_here());
  }

  faulty_file_system files{1};
  store_options options;
  std::unique_ptr<stream_store> store;
  std::vector<std::string> reported; // as bad indexes
};

} // namespace troupe::storage::test
