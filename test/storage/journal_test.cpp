#include "storage/journal.hpp"

#include <deque>
#include <string>
#include <vector>

#include "storage/group_commit.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/consumer_model.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/stream_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

/// Several streams and a consumers' log that commit together.
struct shared_disk {
  shared_disk(uint64_t seed, uint64_t disk_seed, size_t count, uint64_t journal_bytes)
      : files(disk_seed), shared(files, "r", journal_bytes), consumers(files, seed) {
    for (size_t i = 0; i < count; ++i) {
      store_options options;
      options.directory = "r/" + std::to_string(i);
      options.segment_bytes = 4096;
      REQUIRE(files.make_directory(options.directory));
      streams.emplace_back(files, options, seed + i).open();
      confirmed.push_back(streams.back().model);
    }
    consumers.directory = "r/0";
    consumers.key = test_key(seed);
    consumers.open();
  }

  bool commit() {
    std::vector<std::shared_ptr<write_job>> jobs;
    for (stream_driver& stream : streams)
      jobs.push_back(stream.store->take_job());
    const auto changes = consumers.log->take_job();
    std::vector<commit_lane> lanes(jobs.size() + 1);
    std::vector<commit_entry> group;
    for (size_t i = 0; i < jobs.size(); ++i)
      group.push_back({&lanes[i], jobs[i].get()});
    group.push_back({&lanes.back(), nullptr, changes.get()});
    commit_group(group, &shared);
    for (const commit_lane& one : lanes)
      failed_lanes += one.failure ? 1U : 0U;
    for (size_t i = 0; i < jobs.size(); ++i) {
      if (!group[i].how) continue;
      if (jobs[i]) streams[i].store->committed(*jobs[i]);
      confirmed[i] = streams[i].model;
    }
    if (!group.back().how) return false;
    if (changes) consumers.log->committed(*changes);
    confirmed_consumers = as_stored(consumers.model);
    return std::ranges::none_of(lanes,
                                [](const commit_lane& one) { return one.failure.has_value(); });
  }

  bool append_to_all(const std::string& body) {
    for (stream_driver& stream : streams) {
      stream.store->append("a", "", body, 1);
      stream.model.append({"a", "", body, 1});
    }
    return commit();
  }

  /// False if the disk has stopped.
  bool work(int turns) {
    for (int turn = 0; turn < turns; ++turn) {
      for (stream_driver& stream : streams) {
        for (uint64_t n = stream.pick(8); n > 0; --n)
          stream.change();
        if (const auto copy = stream.store->plan_compaction()) {
          (void)copy->run();
          stream.store->compacted(*copy);
        }
        consumers.change();
      }
      if (!commit()) return false;
    }
    return true;
  }

  /// Returns how many writes only the journal had.
  size_t cut_power() {
    files.crash();
    files.stop_after = files.calls() + consumers.pick(20); // and once more during the replay
    const auto first = replay_journal(files, "r");
    files.crash();
    const auto second = replay_journal(files, "r");
    REQUIRE(second);
    for (size_t i = 0; i < streams.size(); ++i) {
      streams[i].open();
      REQUIRE(streams[i].store->recovery().notes.empty());
      streams[i].adopt_one_of({confirmed[i], streams[i].model});
    }
    const auto found = consumers.open();
    REQUIRE((found == confirmed_consumers || found == as_stored(consumers.model)));
    return first ? *first : *second;
  }

  faulty_file_system files;
  journal shared;
  std::deque<stream_driver> streams;
  std::vector<stream_model> confirmed;
  consumer_driver consumers;
  std::vector<stored_consumer> confirmed_consumers;
  size_t failed_lanes = 0;
};

} // namespace

TEST_CASE("journal: what was confirmed is there after a power cut at any call") {
  size_t restored = 0;
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(4)); ++seed) {
    bool is_done = false;
    for (uint64_t stop = 1; !is_done; ++stop) {
      CAPTURE(seed, stop);
      shared_disk disk{seed, stop, 2, seed % 2 == 0 ? 100'000U : 3000U};
      disk.files.stop_after = disk.files.calls() + stop;
      is_done = disk.work(20);
      restored += disk.cut_power();
    }
  }
  CHECK(restored > 0);
}

TEST_CASE("journal: an exception at any call fails one stream at most, and loses nothing") {
  size_t failures = 0;
  for (uint64_t call = 0;; ++call) {
    CAPTURE(call);
    shared_disk disk{1, call, 3, 300};
    disk.files.throw_at = disk.files.calls() + call;
    for (int i = 0; i < 8 && disk.append_to_all(std::string(900, 'x')); ++i) {
    }
    if (disk.files.throw_at != ~uint64_t{0}) break;
    CHECK(disk.failed_lanes <= 1);
    failures += disk.failed_lanes;
    disk.cut_power();
  }
  CHECK(failures > 0);
}

TEST_CASE("journal: many streams share one sync and keep few files open") {
  shared_disk disk{1, 1, 300, 1 << 20};
  REQUIRE(disk.append_to_all("creates the segments"));
  REQUIRE(disk.append_to_all("creates the journal"));
  disk.files.syncs = 0;
  REQUIRE(disk.append_to_all("x"));
  CHECK(disk.files.syncs == 1);
  CHECK(disk.files.open_files() == static_cast<long>(file_use::appending) + 1);
  for (stream_driver& stream : disk.streams)
    stream.store->rest();
  REQUIRE(disk.commit()); // vouches for the last job
  CHECK(disk.files.open_files() == 1);
}

TEST_CASE("journal: it has two files at most, and none after it is cleared") {
  shared_disk disk{1, 1, 3, 2000};
  for (int i = 0; i < 100; ++i)
    REQUIRE(disk.append_to_all("x"));
  CHECK(disk.files.list("r/journal")->size() <= 2);
  REQUIRE(disk.shared.clear());
  CHECK(disk.files.list("r/journal")->empty());
  CHECK(disk.cut_power() == 0);
}

TEST_CASE("journal: a failed sync confirms nothing") {
  shared_disk disk{1, 1, 2, 1 << 20};
  REQUIRE(disk.work(3));
  disk.files.fail_sync_after = disk.files.calls();
  CHECK_FALSE(disk.append_to_all("x"));
  disk.cut_power();
}

TEST_CASE("journal: it does not drop bytes that a failed sync has left out of their file") {
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(100)); ++seed) {
    CAPTURE(seed);
    shared_disk disk{seed, seed, 2, 3000};
    disk.files.drop_sync_after = disk.files.calls() + 3 * seed;
    disk.work(20);
    disk.files.drop_sync_after = ~uint64_t{0};
    REQUIRE(disk.shared.clear());
    disk.cut_power();
  }
}

TEST_CASE("journal: its sync of a file does not hide that file's error from the stream") {
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(300)); ++seed) {
    CAPTURE(seed);
    shared_disk disk{seed, seed, 2, 3000};
    disk.files.dropped_sync = errc::io_failed;
    disk.files.drop_sync_after = disk.files.calls() + seed;
    disk.work(20);
    disk.files.drop_sync_after = ~uint64_t{0};
    disk.cut_power();
  }
}

TEST_CASE("journal: it restores bytes that a closed file has lost without an error") {
  shared_disk disk{1, 1, 20, 1 << 20};
  const bool is_at_rest = GENERATE(false, true), is_idle = GENERATE(false, true);
  if (!is_at_rest) disk.files.set_descriptors(0);
  REQUIRE(disk.append_to_all("creates the segments"));
  const uint64_t lost_at = disk.streams[7].store->segments().back()->end;
  for (const char* body : {"is in the journal", "and this too"})
    REQUIRE(disk.append_to_all(body));
  for (stream_driver& stream : disk.streams)
    stream.store->rest();
  REQUIRE(disk.commit());
  // The write-back has failed, and the file has left the cache with the error.
  REQUIRE(write_part(**disk.files.open("r/7/1.seg"), lost_at, std::string(80, '\0')));
  while (is_idle && disk.shared.retire_some(4)) {
  }
  if (!is_idle) REQUIRE(disk.shared.clear());
  CHECK(disk.shared.is_empty());
  CHECK(disk.shared.take_failure().value().context.starts_with("r/7/1.seg has lost writes"));
  disk.cut_power();
}

TEST_CASE("journal: it reads no file back that has stayed open") {
  shared_disk disk{1, 1, 3, 1 << 20};
  for (const char* body : {"creates the segments", "is in the journal"})
    REQUIRE(disk.append_to_all(body));
  disk.files.reads = 0;
  REQUIRE(disk.shared.clear());
  CHECK(disk.files.reads == 0);
}

TEST_CASE("journal: an idle node empties it in steps") {
  shared_disk disk{1, 1, 10, 1 << 20};
  for (const char* body : {"creates the segments", "is in the journal"})
    REQUIRE(disk.append_to_all(body));
  REQUIRE(disk.shared.retire_some(4));
  REQUIRE(disk.append_to_all("comes in between"));
  int steps = 1;
  while (disk.shared.retire_some(4))
    ++steps;
  CHECK(steps == 5);
  CHECK(disk.shared.is_empty());
  CHECK(disk.cut_power() == 0);
}

TEST_CASE("journal: an erased message does not stay in it") {
  shared_disk disk{1, 1, 2, 1 << 20};
  REQUIRE(disk.append_to_all("first"));
  REQUIRE(disk.append_to_all("secret"));
  REQUIRE(read_file(disk.files, "r/journal/1.log")->find("secret") != std::string::npos);
  for (stream_driver& stream : disk.streams)
    stream.remove(stream_seq{2}, true);
  REQUIRE(disk.commit());
  CHECK_FALSE(disk.files.contains("secret"));
}
