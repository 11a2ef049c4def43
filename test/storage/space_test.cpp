// The space that stores take, and what they do when there is none.
#include <memory>
#include <string>
#include <vector>

#include "storage/files/read_cache.hpp"
#include "storage/group_commit.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

struct small_disk {
  small_disk() {
    files.is_cached = true;
    REQUIRE(files.make_directory("r/s"));
    open();
  }
  void open(size_t segment_bytes = 0) {
    store_options options;
    options.segment_bytes = segment_bytes;
    options.directory = "r/s";
    store = std::move(*stream_store::open(files, options));
    log = std::move(*consumer_log::open(files, "r/s", store->totals().last));
    lane = {};
  }
  result<void> commit() {
    const auto messages = store->take_job();
    const auto consumers = log->take_job();
    commit_entry entry{&lane, messages.get(), consumers.get()};
    commit_group({&entry, 1}, nullptr, &reserve);
    if (entry.how && messages) store->committed(*messages);
    if (entry.how && consumers) log->committed(*consumers);
    is_log_full = consumers && consumers->disk_is_full();
    return entry.how;
  }
  result<void> put(const std::string& subject, size_t bytes) {
    store->append(subject, "", std::string(bytes, 'x'), 1);
    return commit();
  }
  void compact() {
    (void)store->settle(SIZE_MAX);
    REQUIRE(commit());
    while (const auto work = store->plan_compaction()) {
      REQUIRE(work->run());
      store->compacted(*work);
      REQUIRE(commit());
    }
  }

  storage::test::faulty_file_system files{1};
  disk_reserve reserve{files, "r"};
  commit_lane lane;
  std::unique_ptr<stream_store> store;
  std::unique_ptr<consumer_log> log;
  bool is_log_full = false;
};

} // namespace

TEST_CASE_METHOD(small_disk, "space: a small stream under load stays within its slack") {
  const bool has_stuck_message = GENERATE(false, true);
  store->set_space_rule({64 << 10});
  if (has_stuck_message) REQUIRE(put("stuck", 10));
  for (int i = 0; i < 500; ++i) {
    REQUIRE(put("a", 4000));
    if (i >= 5) REQUIRE(store->remove(store->totals().last - 5));
    compact();
    REQUIRE(files.used("r/s") < 256 << 10);
    REQUIRE(store->space().taken <= files.used("r/s"));
  }
}

TEST_CASE_METHOD(small_disk, "space: a stream without waste keeps large segments") {
  store->set_space_rule({64 << 10});
  for (int i = 0; i < 100; ++i)
    REQUIRE(put("a", 10'000));
  CHECK(store->space().waste < 100 * format::frame_bytes);
  CHECK(files.paths().size() == 1);
}

TEST_CASE_METHOD(small_disk, "space: an emptied stream and its consumers shrink to a block each") {
  const consumer_number worker = log->create("worker", "{}", 1);
  for (uint64_t i = 1; i <= 300; ++i) {
    log->delivered(worker, stream_seq{i}, consumer_seq{i}, 1, 1);
    REQUIRE(put("a", 1000));
  }
  log->acked_up_to(worker, stream_seq{300}, consumer_seq{300});
  store->remove_before(stream_seq{301}).value();
  store->shrink();
  log->shrink(true);
  compact();
  CHECK(files.paths().size() == 2);
  CHECK(files.used() < 1000);
  files.crash();
  open();
  CHECK(store->totals().last == stream_seq{300});
  CHECK(log->take_consumers().at(0).state.ack_floor.stream == stream_seq{300});
}

TEST_CASE_METHOD(small_disk, "space: a stricter rule copies the most wasteful segment first") {
  for (const uint64_t every : {10, 3}) {
    for (uint64_t i = 0; i < 90; ++i) {
      REQUIRE(put("a", 2000));
      if (i % every == 1) REQUIRE(store->remove(store->totals().last));
    }
    store->set_space_rule({UINT64_MAX, 16});
    store->tidy(1);
  }
  store->set_space_rule({UINT64_MAX, 16, 100'000}); // neither copy would fit
  compact();
  const uint64_t first = files.used("r/s/1.seg"), second = files.used("r/s/2.seg");
  store->set_space_rule({UINT64_MAX, 16, 200'000});
  const auto copy = store->plan_compaction();
  REQUIRE(copy->run());
  store->rest();
  CHECK(files.open_files() == 0); // thousands of copies may wait for their jobs
  store->compacted(*copy);
  const auto job = store->take_job();
  REQUIRE(store->read(stream_seq{91}));
  REQUIRE(job->run());
  store->rest();
  REQUIRE(store->read(stream_seq{91}));
  store->committed(*job);
  CHECK(files.used("r/s/1.seg") == first);
  CHECK(files.used("r/s/2.seg") < second / 4 * 3);
}

TEST_CASE_METHOD(small_disk, "space: a long stream copies its front only if space is short") {
  const bool is_long = GENERATE(false, true);
  open(64 << 10);
  for (int i = 0; i < (is_long ? 300 : 100); ++i)
    REQUIRE(put("a", 4000));
  compact();
  const uint64_t whole = files.used("r/s/1.seg");
  store->remove_before(stream_seq{13}).value();
  compact();
  CHECK((files.used("r/s/1.seg") == whole) == is_long);
  store->set_space_rule({UINT64_MAX, 16});
  compact();
  CHECK(files.used("r/s/1.seg") < whole / 2);
}

TEST_CASE_METHOD(small_disk, "space: removals and acks free a full disk") {
  files.can_allocate = GENERATE(true, false);
  files.space = 6 << 20;
  reserve.grow(0);
  const consumer_number worker = log->create("worker", "{}", 1);
  while (!reserve.is_full() && put("a", 50'000)) {
  }
  REQUIRE(reserve.is_full());
  reserve.recover(0);
  REQUIRE(reserve.is_full());
  open();
  log->acked_up_to(worker, stream_seq{1}, consumer_seq{1});
  store->remove_before(store->totals().last).value();
  store->tidy(1);
  compact();
  CHECK_FALSE(is_log_full);
  reserve.recover(0);
  CHECK_FALSE(reserve.is_full());
  CHECK(files.used("r/spare") == 1 << 20);
  CHECK(put("a", 50'000));
}

TEST_CASE_METHOD(small_disk,
                 "space: a disk that others have filled gives the spare file to removals") {
  files.can_allocate = false;
  const bool is_ack = GENERATE(false, true);
  const consumer_number worker = log->create("worker", "{}", 1);
  REQUIRE(put("a", 1000));
  reserve.grow(0);
  files.space = files.used();
  if (is_ack) log->acked_up_to(worker, stream_seq{1}, consumer_seq{1});
  else store->remove_before(stream_seq{2}).value();
  CHECK(commit());
  CHECK_FALSE(is_log_full);
  CHECK(reserve.is_full());
}

TEST_CASE_METHOD(small_disk, "space: jobs before one that finds no room are committed") {
  REQUIRE(put("a", 10));
  files.space = files.used() + (3 << 20);
  std::vector<std::shared_ptr<write_job>> jobs;
  std::vector<commit_entry> group;
  for (const size_t bytes : {10, 4 << 20, 10}) {
    store->append("a", "", std::string(bytes, 'x'), 1);
    group.push_back({&lane, jobs.emplace_back(store->take_job()).get()});
  }
  commit_group(group, nullptr, &reserve);
  CHECK(group[0].how);
  CHECK(is_no_space(group[1].how));
  CHECK(is_no_space(group[2].how));
  CHECK_FALSE(reserve.is_full()); // other streams go on
  CHECK(files.open_files() == 0);
  files.crash();
  open();
  CHECK(store->totals().messages == 2);
}

TEST_CASE_METHOD(small_disk, "space: messages on their way do not take the spare file's room") {
  REQUIRE(put("a", 10));
  files.space = files.used() + (3 << 20);
  reserve.grow(10 << 20);
  REQUIRE(reserve.is_full());
  CHECK(put("a", 100'000));
  CHECK(files.used() < 110'000);
  CHECK(is_no_space(put("a", 1'000'000)));
}

TEST_CASE_METHOD(small_disk, "space: the committed messages of a replica take that room") {
  lane.is_replica = true;
  reserve.grow(6 << 20);
  files.space = files.used();
  CHECK(put("a", 1'000'000));
  CHECK(reserve.is_full());
  CHECK(put("a", 1'000'000));
}

TEST_CASE_METHOD(small_disk, "space: the spare file follows the size of the streams") {
  reserve.grow(6 << 20);
  CHECK(files.used("r/spare") == 4 << 20);
  reserve.shrink(0);
  CHECK(files.used("r/spare") == 1 << 20);
}

TEST_CASE_METHOD(small_disk, "space: zeros ahead of small writes never cover a message") {
  for (int i = 0; i < 400; ++i)
    REQUIRE(put("a", i % 100 == 99 ? 100'000 : 500));
  files.crash();
  open();
  CHECK(store->recovery().notes.empty());
  CHECK(store->totals().messages == 400);
}

TEST_CASE("read cache: it gives only bytes that the file still has") {
  read_cache cache;
  std::string got(10, '\0');
  const read_cache::file_id file{1, 2};
  const auto fetch = [&](uint64_t offset, uint64_t written_meanwhile) {
    return *cache.fetch(file, got.data(), got.size(), offset, [&](char* to, size_t size) {
      cache.forget(file, written_meanwhile);
      std::fill_n(to, size, 'x');
      return result<size_t>{size};
    });
  };
  const auto cached = [&](uint64_t offset) { return cache.copy(file, got.data(), 10, offset); };
  CHECK(fetch(100, 5000) == 10);
  CHECK(cached(4000) == 10);
  CHECK(cached(4996) == 4);
  CHECK(cached(99) == 0);
  CHECK(cache.copy({1, 3}, got.data(), 10, 100) == 0);
  cache.forget(file, 50, 101);
  CHECK(cached(100) == 0);
  for (uint64_t part = 1; part <= 300; ++part)
    fetch(part << 20, UINT64_MAX);
  CHECK(cached(1 << 20) == 0);
  CHECK(cached(300 << 20) == 10);
}
