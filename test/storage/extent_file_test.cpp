// Files that were deleted or cut short from outside, and the crashes that must not look like that.
#include "storage/extent_file.hpp"

#include <memory>
#include <string>
#include <utility>

#include "storage/consumer_log.hpp"
#include "storage/loss_report.hpp"
#include "storage/stream_store.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

struct extent_fixture {
  explicit extent_fixture(uint64_t seed = 1, extent_rule rule = extent_rule::skip) : files(seed) {
    REQUIRE(files.make_directory("s"));
    open(rule);
  }

  void open(extent_rule rule = extent_rule::skip) {
    store_options options;
    options.directory = "s";
    options.segment_bytes = 4096;
    options.extent = rule;
    options.on_lost = [this](sequence_range range) { lost += range_text(range); };
    lost.clear();
    auto messages = stream_store::open(files, options);
    REQUIRE(messages);
    store = std::move(*messages);
    auto consumers = consumer_log::open(files, "s", store->totals().last, {}, rule);
    REQUIRE(consumers);
    log = std::move(*consumers);
  }

  /// A job for each message. Three of them fill a segment.
  bool publish(int count) {
    for (int i = 0; i < count; ++i) {
      store->append("a", {}, std::string(1000, 'x'), 7);
      store->record_extent();
      if (!store->commit_here()) return false;
    }
    return true;
  }

  bool commit_log(stream_store::durability when = stream_store::durability::now) {
    log->record_extent();
    const auto job = log->take_job(when);
    if (!job->run()) return false;
    log->committed(*job);
    return true;
  }

  bool add_consumer(const std::string& name, size_t config_bytes = 2) {
    log->create(name, std::string(config_bytes, 'c'), 1);
    return commit_log();
  }

  void cut(const std::string& path, uint64_t size) { REQUIRE((*files.open(path))->truncate(size)); }
  uint64_t last() const { return value(store->totals().last); }
  bool is_sound() const {
    return lost.empty() && store->recovery().notes.empty() && log->notes().empty();
  }

  faulty_file_system files;
  std::string lost;
  std::unique_ptr<stream_store> store;
  std::unique_ptr<consumer_log> log;
};

} // namespace

TEST_CASE("extent: a deleted newest segment is a loss, and its sequences are used up") {
  const bool is_only = GENERATE(false, true);
  extent_fixture f;
  REQUIRE(f.publish(is_only ? 2 : 5));
  REQUIRE(f.files.remove(is_only ? "s/1.seg" : "s/2.seg"));
  for (int start = 0; start < 2; ++start) { // the first one ends before its first job
    f.open();
    CHECK(f.lost == (is_only ? "1-2" : "4-5"));
  }
  REQUIRE(f.publish(1));
  f.files.crash();
  f.open();
  CHECK(f.is_sound());
  CHECK(f.last() == (is_only ? 3U : 6U));
  CHECK(f.store->totals().messages == (is_only ? 1U : 4U));
}

TEST_CASE("extent: a segment that is cut anywhere loses the messages behind the cut") {
  constexpr uint64_t job_bytes = format::frame_bytes + format::record_bytes + 1001;
  for (uint64_t size = 0; size < format::header_bytes + 3 * job_bytes; size += 16) {
    CAPTURE(size);
    extent_fixture f;
    REQUIRE(f.publish(3));
    f.cut("s/1.seg", size);
    f.open();
    const uint64_t kept =
        size < format::header_bytes ? 0 : (size - format::header_bytes) / job_bytes;
    REQUIRE(f.lost == range_text({stream_seq{kept + 1}, 3 - kept}));
    REQUIRE(f.publish(1));
    f.open();
    REQUIRE(f.last() == 4);
    REQUIRE(f.store->totals().messages == kept + 1);
  }
}

TEST_CASE("extent: purged messages are not lost with their segment") {
  extent_fixture f;
  REQUIRE(f.publish(2));
  f.store->remove_before(stream_seq{3}).value();
  REQUIRE(f.publish(1));
  REQUIRE(f.files.remove("s/1.seg"));
  f.open();
  CHECK(f.lost == "3");
}

TEST_CASE("extent: an emptied stream keeps it without a block") {
  extent_fixture f;
  REQUIRE((f.add_consumer("first") && f.publish(2)));
  REQUIRE(f.files.used("s/extent") == 88);
  f.store->remove_before(stream_seq{3}).value();
  f.store->shrink();
  f.store->record_extent();
  REQUIRE((f.store->commit_here() && f.add_consumer("second")));
  f.open();
  CHECK(f.is_sound());
  CHECK(f.files.used("s/extent") == 0);

  SECTION("deleted files are noticed") {
    REQUIRE((f.files.remove("s/2.seg") && f.files.remove("s/consumers.log")));
    f.open();
    CHECK(f.last() == 2);
    CHECK(f.lost.empty());
    CHECK(f.log->notes().size() == 1);
  }
  SECTION("the next message moves both entries into the file") {
    REQUIRE(f.publish(1));
    CHECK(read_extent(f.files, "s")->consumers.durable > 0);
    REQUIRE(f.files.remove("s/extent"));
    CHECK(value(read_extent(f.files, "s")->messages.next) == 1);
  }
  SECTION("a replica removes it") {
    remove_extent(f.files, "s");
    CHECK(value(read_extent(f.files, "s")->messages.next) == 1);
  }
}

TEST_CASE("extent: a stream that is emptied around a restart frees the block too") {
  const bool restarts_first = GENERATE(false, true);
  extent_fixture f;
  REQUIRE(f.publish(1));
  if (restarts_first) f.open();
  f.store->remove_before(stream_seq{2}).value();
  f.store->record_extent();
  REQUIRE(f.store->commit_here());
  if (!restarts_first) f.open();
  f.store->shrink();
  REQUIRE(f.store->commit_here());
  CHECK(f.files.used("s/extent") == 0);
  CHECK(value(read_extent(f.files, "s")->messages.next) == 2);
}

TEST_CASE("extent: a power cut while it changes its form raises no alarm") {
  for (uint64_t stop = 1, is_done = 0; is_done == 0; ++stop) {
    CAPTURE(stop);
    extent_fixture f{stop};
    f.files.stop_after = f.files.calls() + stop;
    uint64_t confirmed = 0;
    for (int turn = 0; turn < 3 && f.publish(2); ++turn) {
      confirmed = f.last();
      f.store->remove_before(stream_seq{confirmed + 1}).value();
      f.store->shrink();
      f.store->record_extent();
      if (!f.store->commit_here() || !f.add_consumer(std::to_string(turn))) break;
    }
    is_done = f.files.calls() <= f.files.stop_after ? 1 : 0;
    f.files.crash();
    for (const extent_rule rule : {extent_rule::skip, extent_rule::none, extent_rule::skip}) {
      f.open(rule);
      REQUIRE(f.is_sound());
      REQUIRE(f.last() >= confirmed);
      REQUIRE(f.publish(1));
      confirmed = f.last();
      f.files.crash();
    }
  }
}

TEST_CASE("extent: of several parked ones the oldest counts, and other names do not") {
  extent_fixture f;
  for (const char* name : {"extent-10-10-7-5-90", "extent-9-9-7-5-80", "extent-", "extent-2-2-7-5",
                           "extent-2-2-7-5-80.old", "extent-2-2-7-5-99999999999999999999"})
    REQUIRE(f.files.create(std::string{"s/"} + name));
  const auto known = read_extent(f.files, "s");
  REQUIRE(known);
  CHECK(value(known->messages.next) == 9);
  CHECK(known->messages.last_time == 7);
  CHECK(known->consumers.salt == 5);
  CHECK(known->consumers.durable == 80);
}

TEST_CASE("extent: a mirror reports the loss once, and takes the sequences again") {
  extent_fixture f{1, extent_rule::report};
  REQUIRE(f.publish(5));
  REQUIRE(f.files.remove("s/2.seg"));
  f.open(extent_rule::report);
  CHECK(f.lost == "4-5");
  CHECK(f.last() == 3);
  f.open(extent_rule::report);
  CHECK(f.is_sound());
}

TEST_CASE("extent: a consumer log that is deleted or cut short is reported once") {
  const bool is_deleted = GENERATE(false, true);
  const bool is_full = GENERATE(false, true);
  extent_fixture f;
  REQUIRE(f.add_consumer("first"));
  const uint64_t size = read_extent(f.files, "s")->consumers.durable;
  REQUIRE(f.add_consumer("second"));
  if (is_deleted) REQUIRE(f.files.remove("s/consumers.log"));
  else f.cut("s/consumers.log", size);
  if (is_full) f.files.space = 0;
  f.open();
  CHECK(f.log->notes().size() == 1);
  CHECK(f.log->take_consumers().size() == (is_deleted ? 0U : 1U));
  CHECK(f.files.open("s/consumers.log.damaged"));
  f.open();
  CHECK(f.is_sound());
}

TEST_CASE("extent: a release without it may change the files in between") {
  extent_fixture f;
  REQUIRE((f.publish(5) && f.add_consumer("large", 10'000)));
  f.open(extent_rule::none);
  REQUIRE(f.publish(4));
  f.store->remove_before(stream_seq{10}).value();
  f.log->remove(f.log->take_consumers().at(0).number);
  f.log->shrink(true);
  REQUIRE((f.store->commit_here() && f.commit_log()));
  REQUIRE(f.files.used("s/consumers.log") < read_extent(f.files, "s")->consumers.durable);
  f.open();
  CHECK(f.is_sound());
  CHECK(value(read_extent(f.files, "s")->messages.next) == 10);
}

TEST_CASE("extent: it costs no sync, and a flipped bit in it raises no alarm") {
  extent_fixture f, without{1, extent_rule::none};
  for (extent_fixture* one : {&f, &without})
    REQUIRE((one->publish(5) && one->add_consumer("first")));
  CHECK(f.files.syncs == without.files.syncs);
  const std::string intact = *read_file(f.files, "s/extent");
  for (uint64_t bit = 0; bit < 8 * intact.size(); bit += 7) {
    REQUIRE((replace_file(f.files, "s/extent", intact) && f.files.flip("s/extent", bit)));
    f.open();
    REQUIRE(f.is_sound());
  }
  REQUIRE(replace_file(f.files, "other/extent", intact));
  CHECK(value(read_extent(f.files, "other")->messages.next) == 1);
}

TEST_CASE("extent: a power cut at any call raises no alarm, also with unsynced jobs") {
  using durability = stream_store::durability;
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(5)); ++seed)
    for (uint64_t stop = 1, is_done = 0; is_done == 0; ++stop) {
      CAPTURE(seed, stop);
      extent_fixture f{seed * 1000 + stop};
      f.files.stop_after = f.files.calls() + stop;
      bool works = true;
      for (int turn = 0; turn < 8 && works; ++turn) {
        const durability when = turn % 3 == 1 ? durability::now : durability::later;
        f.store->append("a", {}, std::string(1000, 'x'), 7);
        f.store->record_extent();
        const auto job = f.store->take_job(when);
        works = static_cast<bool>(job->run());
        if (works) f.store->committed(*job);
        f.log->create(std::to_string(turn), std::string(2000, 'c'), 1);
        if (turn == 5) f.log->shrink(true);
        works = works && f.commit_log(when);
      }
      is_done = works ? 1 : 0;
      f.files.crash();
      f.open();
      REQUIRE(f.is_sound());
    }
}
