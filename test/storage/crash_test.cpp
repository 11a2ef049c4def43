// A store is opened again after a crash at each call to the disk, and after bits have flipped.
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "storage/group_commit.hpp"
#include "storage/stream_store.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/stream_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

store_options small_segments() {
  store_options options;
  options.directory = "s";
  options.segment_bytes = 4096;
  options.extent = extent_rule::skip;
  // Copies of the function share the counter, or a copy could get the salt of its original.
  options.random = [n = std::make_shared<uint64_t>()] { return ++*n * 0x9e3779b97f4a7c15; };
  return options;
}

/// Commits up to three jobs as a group. False after a failure.
bool commit_some(stream_driver& driver, std::vector<stream_model>& possible) {
  std::vector<std::shared_ptr<write_job>> jobs;
  std::vector<stream_model> states; // after each job
  for (uint64_t n = 1 + driver.pick(3); n > 0; --n) {
    if (n != 2) driver.store->record_extent();
    if (auto job = driver.store->take_job()) {
      jobs.push_back(std::move(job));
      states.push_back(driver.model);
    }
    possible.push_back(driver.model);
    for (uint64_t more = driver.pick(4); more > 0 && n > 1; --more)
      driver.change();
  }
  commit_lane lane;
  std::vector<commit_entry> group;
  for (const auto& job : jobs)
    group.push_back({&lane, job.get()});
  commit_group(group);
  for (size_t i = 0; i < group.size(); ++i) {
    if (!group[i].how) return false;
    driver.store->committed(*jobs[i]);
    possible = {states.begin() + static_cast<ptrdiff_t>(i), states.end()};
  }
  possible = {driver.model};
  return true;
}

/// Works until the disk stops. Returns the stream as of the last job that succeeded, which
/// its owner may have confirmed, and as of each later job.
std::vector<stream_model> work(stream_driver& driver, int turns) {
  std::vector<stream_model> possible{driver.model};
  for (int i = 0; i < turns; ++i) {
    for (uint64_t n = driver.pick(12); n > 0; --n)
      driver.append();
    driver.change();
    if (driver.pick(8) == 0) driver.store->rest();
    if (driver.pick(6) == 0) driver.store->set_space_rule({1000, 2U << driver.pick(8)});
    if (driver.pick(6) == 0) driver.store->tidy(300);
    if (driver.pick(6) == 0) driver.store->shrink();
    if (const auto copy = driver.store->plan_compaction()) {
      (void)copy->run(); // may fail: the disk stops at any call
      driver.store->compacted(*copy);
      ++driver.compactions;
    }
    if (!commit_some(driver, possible)) break;
  }
  return possible;
}

/// The number of calls until the end, or until `stop_after`.
uint64_t crash_once(uint64_t seed, uint64_t stop_after, bool power_cut, int& compactions) {
  CAPTURE(seed, stop_after, power_cut);
  faulty_file_system files{seed * 1000 + stop_after};
  REQUIRE(files.make_directory("s"));
  stream_driver driver{files, small_segments(), seed};
  driver.open();
  files.stop_after = stop_after;
  const std::vector<stream_model> possible = work(driver, 12);
  const uint64_t calls = files.calls();
  compactions += driver.compactions;
  driver.store.reset();
  power_cut ? files.crash() : files.kill();

  driver.open();
  REQUIRE(driver.store->recovery().lost.empty());
  REQUIRE(driver.store->recovery().notes.empty());
  driver.adopt_one_of(possible);
  for (const auto& entry : driver.model.messages)
    driver.compare_message(entry.first);

  // It goes on as if nothing had happened, and the next crash takes nothing away either.
  const store_state now = driver.store->state();
  const stream_seq added = driver.store->append("after", "", "crash", 1);
  REQUIRE(added == now.last + 1);
  const auto job = driver.store->take_job();
  REQUIRE(job->run());
  driver.store->committed(*job);
  driver.store.reset();
  files.crash();
  driver.open();
  REQUIRE(driver.store->contains(added));
  REQUIRE(driver.store->state().messages == now.messages + 1);
  REQUIRE(driver.store->state().bytes == now.bytes + 30 + 10);
  return calls;
}

} // namespace

TEST_CASE("crash: whole jobs are there, and all confirmed ones, after a stop at any call") {
  int compactions = 0;
  const auto seeds = static_cast<uint64_t>(troupe::test::rounds(20));
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const uint64_t calls = crash_once(seed, ~uint64_t{0} / 2, true, compactions);
    for (uint64_t stop = 1; stop <= calls; ++stop)
      crash_once(seed, stop, stop % 3 != 0, compactions);
  }
  CHECK((compactions > 0 || seeds < 20));
}

TEST_CASE("crash: group lists and their members agree after a stop at any call") {
  int built = 0, used = 0;
  for (const uint64_t seed : {2, 6, 10, 14})
    for (uint64_t stop = 0;; ++stop) {
      CAPTURE(seed, stop);
      faulty_file_system files{seed * 1000 + stop};
      REQUIRE(files.make_directory("s"));
      store_options options = small_segments();
      options.segment_bytes = 1024;
      options.cache = std::make_shared<page_cache>(0);
      options.on_bad_index = [](const std::string& path) {
        REQUIRE_FALSE(path.starts_with("s/2")); // the index of a segment may be torn
      };
      stream_driver driver{files, options, seed};
      driver.compress = false;
      driver.open();
      for (int i = 0; i < 60; ++i)
        driver.append();
      driver.commit();
      driver.open();
      files.stop_after = files.calls() + stop;
      std::vector<stream_model> possible{driver.model};
      for (int turn = 0; turn < 10; ++turn) {
        const auto list = driver.store->plan_group_list();
        if (const auto work = list ? list : driver.store->plan_compaction()) {
          built += work->run() && list ? 1 : 0;
          driver.store->compacted(*work);
        }
        if (turn % 2 == 1) driver.remove(driver.some_sequence(), turn % 4 == 1);
        if (!commit_some(driver, possible)) break;
      }
      const bool has_stopped = files.calls() > files.stop_after;
      driver.store.reset();
      stop % 3 != 0 ? files.crash() : files.kill();
      driver.open();
      REQUIRE((driver.store->recovery().lost.empty() && driver.store->recovery().notes.empty()));
      driver.adopt_one_of(possible);
      for (const auto& in : driver.store->segments())
        used += in->group ? 1 : 0;
      if (!has_stopped) break;
    }
  CHECK((built > 100 && used > 100));
}

TEST_CASE("crash: flipped bits cost the messages that they hit, and those are reported") {
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(400)); ++seed) {
    CAPTURE(seed);
    faulty_file_system files{seed};
    REQUIRE(files.make_directory("s"));
    stream_driver driver{files, small_segments(), seed};
    driver.open();
    work(driver, 15);
    driver.store->rest(); // the next job vouches for all others
    driver.commit();
    driver.store.reset();

    const auto paths = files.paths();
    const int flips = 1 + static_cast<int>(driver.pick(3));
    for (int i = 0; i < flips; ++i)
      files.flip(paths[driver.pick(paths.size())], driver.pick(~uint64_t{0}));

    driver.options().mode = open_mode::inspect;
    driver.open();
    const stream_store& store = *driver.store;
    size_t missing = 0;
    for (const auto& [s, message] : driver.model.messages) {
      const auto where = store.place_later(s)();
      if (where) {
        std::string buffer;
        REQUIRE(copy_of(*where->read(buffer, wait_mode::may_wait)) == message);
        continue;
      }
      ++missing;
      bool is_reported = false;
      for (const sequence_range& range : store.recovery().lost)
        is_reported |= s >= range.first && s < range.first + range.count;
      INFO("message " << value(s));
      REQUIRE(is_reported);
    }
    if (missing > 0) REQUIRE_FALSE(store.recovery().notes.empty());
    REQUIRE(store.state().last >= driver.model.next - 1);
  }
}

TEST_CASE("crash: the encryption of a plain store goes on after a stop at any call") {
  for (const uint64_t seed : {1, 2}) // with and without compression
    for (uint64_t stop = 1, is_done = 0; is_done == 0; ++stop) {
      CAPTURE(seed, stop);
      faulty_file_system files{stop};
      REQUIRE(files.make_directory("s"));
      stream_driver driver{files, small_segments(), seed};
      driver.open();
      work(driver, 15);
      REQUIRE(files.contains("orders"));
      driver.options().key = test_key(3);
      files.stop_after = files.calls() + stop;
      is_done = stream_store::open(files, driver.options()) ? 1 : 0;
      files.crash();
      driver.open();
      driver.compare();
      REQUIRE_FALSE(files.contains("orders"));
    }
}

TEST_CASE("crash: what a store finds after a failed sync survives the next power cut") {
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(200)); ++seed) {
    CAPTURE(seed);
    faulty_file_system files{seed};
    REQUIRE(files.make_directory("s"));
    stream_driver driver{files, small_segments(), seed};
    driver.open();
    files.drop_sync_after = driver.pick(40);
    const std::vector<stream_model> possible = work(driver, 12);
    files.drop_sync_after = ~uint64_t{0};
    driver.open();
    driver.adopt_one_of(possible);
    driver.append();
    driver.commit();
    files.crash();
    driver.open();
    REQUIRE(driver.store->recovery().notes.empty());
    REQUIRE(driver.holds(driver.model));
  }
}
