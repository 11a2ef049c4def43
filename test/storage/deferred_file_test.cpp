// Stores whose thread never waits to open a file.
#include "storage/files/deferred_file.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "storage/store_snapshot.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::storage::test {
namespace {

/// Has a closed segment for each of its messages, and two spare descriptors.
struct deferring_store {
  static constexpr uint64_t messages = 6;

  deferring_store() {
    files.is_cached = true;
    REQUIRE(files.make_directory("s"));
    store_options options;
    options.directory = "s";
    options.segment_bytes = 4096;
    options.recent_bytes = 0;
    options.on_read_failure = [this](const error&) { ++failures; };
    options.opener = std::make_shared<file_opener>(files, 2, [this](std::function<void()> work) {
      background.push_back(std::move(work));
      return true;
    });
    auto opened = stream_store::open(files, options);
    REQUIRE(opened);
    store = std::move(*opened);
    for (uint64_t n = 0; n < messages; ++n)
      store->append("a", "", std::string(3000, 'x'), 1);
    REQUIRE(store->commit_here());
    store->rest();
    REQUIRE(files.open_files() == 0);
  }
  bool fails_with(uint64_t sequence, errc code) const {
    const auto message = store->read(stream_seq{sequence});
    return !message && message.error().code == code;
  }

  faulty_file_system files{1};
  std::vector<std::function<void()>> background;
  std::unique_ptr<stream_store> store;
  int failures = 0;
};

} // namespace

TEST_CASE_METHOD(deferring_store, "deferred file: a closed one is a miss, and opens elsewhere") {
  CHECK(fails_with(2, errc::unavailable));
  auto fetch = store->prefetch(stream_seq{2});
  CHECK(files.open_files() == 0);
  SECTION("by the prefetch, also if the store rests meanwhile") {
    store->rest();
    REQUIRE(fetch());
  }
  SECTION("for a caller that does not prefetch") {
    REQUIRE(background.size() == 1);
    background.front()();
  }
  fetch = nullptr;
  CHECK(store->read(stream_seq{2}));
  store->rest();
  CHECK(files.open_files() == 0);
}

TEST_CASE_METHOD(deferring_store, "deferred file: one that opens without waiting is no miss") {
  files.has_cached_names = true;
  const bool has_permits = GENERATE(true, false);
  if (!has_permits) files.set_descriptors(0);
  for (uint64_t n = 1; n < messages; ++n)
    CHECK(store->read(stream_seq{n}));
  CHECK(background.empty());
  CHECK((files.open_files() > 0) == has_permits);
}

TEST_CASE_METHOD(deferring_store, "deferred file: without permits the repeated read succeeds") {
  files.set_descriptors(0);
  for (uint64_t n = 1; n < messages; ++n) {
    CHECK(fails_with(n, errc::unavailable));
    REQUIRE(store->prefetch(stream_seq{n})());
    CHECK(store->read(stream_seq{n}));
    CHECK(files.open_files() <= 2);
  }
}

TEST_CASE_METHOD(deferring_store, "deferred file: a missing one fails only while it is needed") {
  const auto fetch = store->prefetch(stream_seq{2});
  SECTION("the store has removed it") {
    REQUIRE_FALSE(store->remove_before(stream_seq{4}).needs_read);
    REQUIRE(store->commit_here());
    CHECK(fetch());
    CHECK(failures == 0);
  }
  SECTION("the disk has lost it") {
    REQUIRE(files.rename("s/2.seg", "s/away"));
    CHECK(fetch());
    CHECK(fails_with(2, errc::io_failed));
    CHECK(failures == 1);
    CHECK_FALSE(store->prefetch(stream_seq{2})());
    REQUIRE(files.rename("s/away", "s/2.seg"));
    CHECK(store->prefetch(stream_seq{2})());
    CHECK(store->read(stream_seq{2}));
  }
}

TEST_CASE_METHOD(deferring_store, "deferred file: the job that removes one opens it for a backup") {
  store_snapshot snapshot(*store, {});
  auto batch = snapshot.batch_from({});
  REQUIRE_FALSE(store->remove_before(stream_seq{5}).needs_read);
  const auto job = store->take_job();
  CHECK(files.open_files() == 0);
  REQUIRE(job->run());
  store->committed(*job);
  uint64_t seen = 0;
  for (uint64_t n = 0; n < messages; ++n) {
    REQUIRE(batch);
    REQUIRE(batch->read([&seen](const message_view&) { ++seen; }));
    batch = snapshot.batch_from(batch->next());
  }
  CHECK(seen == messages);
}

} // namespace troupe::storage::test
