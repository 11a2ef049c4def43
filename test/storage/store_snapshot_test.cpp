#include "storage/store_snapshot.hpp"

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "storage/files/memory_file_system.hpp"
#include "storage/files/posix_file_system.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/stream_driver.hpp"
#include "test/storage/temporary_directory.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

struct snapshot_paths {
  int finished = 0, gaps = 0, with_kept_files = 0, overtaken = 0, compactions = 0;
};

/// Reads a snapshot in the sender's steps, and compares it with the model of its instant.
class snapshot_judge {
public:
  snapshot_judge(stream_driver& of, stream_seq from)
      : snapshot_(*of.store, from, {1 + of.pick(12), 1 + of.pick(600)}), model_(of.model),
        listed_(model_.state().first), from_(std::clamp(from, listed_, model_.next)), next_(from_) {
  }

  stream_seq next() const { return next_; }

  /// True at the end.
  bool step(snapshot_paths& paths) {
    paths.with_kept_files += snapshot_.kept_bytes() > 0 ? 1 : 0;
    if (snapshot_.has_gaps()) return list_gaps(paths), false;
    expect_listed(from_, true);
    if (batch_) return read_batch(paths), false;
    auto batch = snapshot_.batch_from(next_);
    INFO((batch ? "" : batch.error().context));
    REQUIRE(batch);
    batch_ = std::move(*batch);
    if (next_ < model_.next) return false;
    REQUIRE(model_.messages.empty());
    REQUIRE(snapshot_.kept_bytes() == 0);
    ++paths.finished;
    return true;
  }

private:
  void expect_listed(stream_seq end, bool has_messages) {
    for (; listed_ < end; ++listed_)
      if ((model_.messages.erase(listed_) == 1) != has_messages) FAIL(value(listed_));
  }

  void list_gaps(snapshot_paths& paths) {
    const auto gaps = snapshot_.next_gaps();
    REQUIRE(gaps);
    for (const sequence_range& gap : *gaps) {
      REQUIRE((listed_ <= gap.first && end_of(gap) <= from_));
      expect_listed(gap.first, true);
      expect_listed(end_of(gap), false);
      ++paths.gaps;
    }
  }

  void read_batch(snapshot_paths& paths) {
    const auto ok = batch_->read([this](const message_view& m) {
      REQUIRE_FALSE(model_.messages.empty());
      const auto expected = model_.messages.extract(model_.messages.begin());
      REQUIRE(value(m.sequence) == value(expected.key()));
      REQUIRE(copy_of(m) == expected.mapped());
    });
    next_ = batch_->next();
    batch_.reset();
    if (ok) return;
    REQUIRE(snapshot_.recover(next_));
    ++paths.overtaken;
  }

  store_snapshot snapshot_;
  stream_model model_;
  stream_seq listed_, from_, next_;
  std::optional<snapshot_batch> batch_;
};

/// Jobs run late and are confirmed later, as those of a replica.
void run_snapshots(file_system& files, store_options options, uint64_t seed,
                   snapshot_paths& paths) {
  CAPTURE(seed);
  options.segment_bytes = seed % 2 == 0 ? 1024 : 6000;
  options.recent_bytes = seed % 3 * 3000;
  stream_driver driver{files, options, seed};
  driver.open();
  std::list<snapshot_judge> judges;
  std::deque<std::shared_ptr<write_job>> jobs;
  size_t ran = 0;
  const uint64_t reader_pause = 1 + driver.pick(12), disk_pause = 1 + driver.pick(8);
  for (int i = 0; i < 1000 || !judges.empty(); ++i) {
    REQUIRE(i < 100'000);
    driver.change();
    if (driver.pick(8) == 0)
      if (auto job = driver.store->take_job()) jobs.push_back(std::move(job));
    if (ran < jobs.size() && driver.pick(disk_pause) == 0) REQUIRE(jobs[ran++]->run());
    for (; ran > 0 && driver.pick(2) == 0; --ran, jobs.pop_front())
      driver.store->committed(*jobs.front());
    if (driver.pick(10) == 0) driver.compact();
    if (driver.pick(50) == 0) driver.store->rest();
    if (i < 1000 && judges.size() < 3 && driver.pick(20) == 0)
      judges.emplace_back(driver, driver.pick(2) == 0 ? stream_seq{} : driver.some_sequence());
    if (!judges.empty() && driver.pick(20) == 0) driver.remove(judges.back().next(), true);
    judges.remove_if(
        [&](snapshot_judge& one) { return driver.pick(reader_pause) == 0 && one.step(paths); });
  }
  paths.compactions += driver.compactions;
}

/// Ten messages, each in a segment of its own.
struct ten_segments {
  ten_segments() {
    REQUIRE(files.make_directory("s"));
    store_options options;
    options.directory = "s";
    options.segment_bytes = 1024;
    store = std::move(*stream_store::open(files, options));
    for (int n = 0; n < 10; ++n)
      store->append("a", {}, std::string(800, 'x'), 1);
    REQUIRE(store->commit_here());
  }
  void remove_before(uint64_t sequence) const {
    store->remove_before(stream_seq{sequence}).value();
    REQUIRE(store->commit_here());
  }

  memory_file_system files;
  std::unique_ptr<stream_store> store;
};

} // namespace

TEST_CASE("snapshot: it has the model's messages of its instant, whatever follows") {
  snapshot_paths paths;
  for (int seed = 1; seed <= 10 + troupe::test::rounds(50); ++seed) {
    memory_file_system files;
    REQUIRE(files.make_directory("s"));
    store_options options;
    options.directory = "s";
    options.kind = seed % 11 < 3 ? medium::memory : medium::disk;
    run_snapshots(files, options, static_cast<uint64_t>(seed), paths);
  }
  CHECK(paths.finished > 0);
  CHECK(paths.gaps > 0);
  CHECK(paths.with_kept_files > 0);
  CHECK(paths.overtaken > 0);
  CHECK(paths.compactions > 0);
}

TEST_CASE("snapshot: the same on real files, encrypted and compressed") {
  const temporary_directory folder;
  posix_file_system files;
  store_options options;
  options.directory = folder.path;
  snapshot_paths paths;
  run_snapshots(files, options, 4, paths);
  CHECK(paths.with_kept_files > 0);
}

TEST_CASE("snapshot: it keeps only removed files ahead of its reader") {
  const ten_segments s;
  store_snapshot snapshot(*s.store, {});
  REQUIRE(snapshot.batch_from(stream_seq{4}));
  s.remove_before(4);
  CHECK(snapshot.kept_bytes() == 0);
  s.remove_before(6);
  CHECK(snapshot.kept_bytes() / 800 == 2);
  REQUIRE(snapshot.batch_from(stream_seq{6}));
  CHECK(snapshot.kept_bytes() == 0);
  CHECK(snapshot.take_released().size() == 2);
}

TEST_CASE("snapshot: one that has all shared descriptors leaves others their own") {
  ten_segments s;
  s.files.set_descriptors(16);
  const store_snapshot greedy(*s.store, {}), modest(*s.store, stream_seq{4});
  s.remove_before(5);
  CHECK_FALSE(greedy.failure());
  CHECK_FALSE(modest.failure());
}

TEST_CASE("snapshot: it keeps a message that is removed, and erased later") {
  ten_segments s;
  const std::string body{s.store->read(stream_seq{5})->body};
  store_snapshot snapshot(*s.store, stream_seq{5}, {});
  REQUIRE(s.store->remove(stream_seq{5}));
  REQUIRE_FALSE(s.store->erase_removed(stream_seq{5}));
  REQUIRE(s.store->commit_here());
  auto batch = snapshot.batch_from(stream_seq{5});
  REQUIRE(batch);
  std::string kept;
  REQUIRE(batch->read([&](const message_view& m) {
    if (m.sequence == stream_seq{5}) kept = m.body;
  }));
  CHECK((!body.empty() && kept == body));
}

TEST_CASE("snapshot: it fails and keeps nothing if it cannot keep all") {
  ten_segments s;
  s.files.set_descriptors(16);
  store_snapshot snapshot(*s.store, {}, {.erased_bytes = 1000});
  s.remove_before(3);
  REQUIRE_FALSE(snapshot.failure());
  SECTION("too many files") { s.remove_before(6); }
  SECTION("a file that cannot be opened") {
    REQUIRE(s.files.remove("s/3.seg"));
    s.remove_before(4);
  }
  SECTION("too many erasures") {
    for (const uint64_t sequence : {5U, 6U, 7U})
      REQUIRE(s.store->remove(stream_seq{sequence}, true));
  }
  SECTION("the end of the store") { s.store.reset(); }
  CHECK_FALSE(snapshot.batch_from({}));
  CHECK_FALSE(snapshot.recover(stream_seq{5}));
  CHECK(snapshot.kept_bytes() == 0);
}
