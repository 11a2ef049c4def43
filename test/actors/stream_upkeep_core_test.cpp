// Streams that keep their own space, on a disk in memory and under virtual time.
#include <deque>
#include <random>
#include <string>

#include "actors/jetstream/commit/disk_chores.hpp"
#include "actors/jetstream/space/stream_upkeep.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

namespace {

struct upkept_bucket {
  upkept_bucket() {
    files.is_cached = true;
    REQUIRE(files.make_directory("s"));
    storage::store_options options;
    options.directory = "s";
    store = std::move(*storage::stream_store::open(files, options));
    commits.emplace(*store, nullptr, commit_core::policy{});
    upkeep.emplace(*store, storage::medium::disk, usage, node, now);
  }

  void turn() {
    usage.used = static_cast<std::int64_t>(store->totals().bytes);
    upkeep->advance(*commits, false, -1, now);
    if (const auto unit = commits->take_unit(now)) {
      REQUIRE(unit->messages->run());
      commits->on_committed(*unit, now);
      upkeep->on_committed(*unit, now);
    }
    if (const auto copy = upkeep->plan(now)) {
      upkeep->on_compacted(*copy, copy->run(), now);
      turn();
    }
  }
  std::chrono::nanoseconds next_due() const {
    return std::min(upkeep->next_due(), commits->next_due());
  }
  /// Wakes the stream only when it asks for that.
  void pass(std::chrono::nanoseconds span) {
    const auto end = now + span;
    for (int turns = 0; next_due() <= end; ++turns) {
      REQUIRE(turns < 1000);
      now = std::max(now, next_due());
      turn();
    }
    now = end;
  }
  void put(std::uint64_t key, std::size_t bytes) {
    const std::string subject = "k." + std::to_string(key);
    if (const auto before = store->subject(subject).value())
      REQUIRE(store->remove(before->first, subject));
    store->append(subject, "", std::string(bytes, 'x'), 1);
  }

  storage::test::faulty_file_system files{1};
  storage_meter usage;
  space_meter node;
  std::chrono::nanoseconds now{};
  std::unique_ptr<storage::stream_store> store;
  std::optional<commit_core> commits;
  std::optional<stream_upkeep> upkeep;
};

} // namespace

TEST_CASE_METHOD(upkept_bucket, "upkeep: a quiet stream takes twice its messages and 256 KiB") {
  const std::uint64_t keys = GENERATE(1, 50, 2000);
  const std::size_t bytes = GENERATE(1, 2000);
  std::mt19937_64 random{keys};
  for (int i = 0; i < 4000; ++i) {
    put(random() % keys, bytes);
    if (bytes == 1 || i % 20 == 0) turn();
    now += 1ms;
  }
  turn();
  pass(5s);
  CHECK(files.used() <= 2 * store->totals().bytes + (256 << 10));
  store->remove_before(store->totals().last + 1).value();
  turn();
  pass(5s);
  CHECK(files.used() <= 4096);
  CHECK(next_due() == std::chrono::nanoseconds::max());
  CHECK(node.writers == 0);
  upkeep.reset();
  CHECK(node.taken == 0);
}

TEST_CASE_METHOD(upkept_bucket, "upkeep: a stream that is never quiet does not grow") {
  for (int i = 0; i < 600; ++i) {
    put(0, 10'000);
    turn();
    pass(100ms);
    REQUIRE(files.used() < 2 << 20);
  }
}

TEST_CASE_METHOD(upkept_bucket,
                 "upkeep: a quiet stream frees its waste when others need the room") {
  usage.limit = 100 << 20;
  for (std::uint64_t key = 0; key < 1200; ++key)
    put(key < 1000 ? key : key % 1000 * 5, 2000);
  turn();
  pass(5s);
  REQUIRE(store->space().waste > 300'000);
  node.waste += 140 << 20;
  pass(2s);
  CHECK(store->space().waste < 10'000);
}

TEST_CASE("upkeep: busy streams share the room of the node") {
  upkeep_core core(storage::medium::disk, 0s);
  const auto slack = [&](node_space node) { return core.advance({}, node, 0s).rule.slack; };
  CHECK(slack({.writers = 1}) >= 32 << 20);
  CHECK(slack({.room = 32 << 20, .writers = 16}) == 1 << 20);
  CHECK(slack({.room = -(40 << 20), .writers = 1}) == 64 << 10);
  CHECK(slack({.writers = 1, .account_limit = 8 << 20}) >= 32 << 20);
  core = upkeep_core(storage::medium::memory, 0s);
  CHECK(slack({.writers = 64}) == 1 << 20);
  CHECK(slack({.writers = 64, .account_limit = 8 << 20}) == 64 << 10);
}

TEST_CASE("upkeep: publishers wait only while a compaction can help") {
  upkeep_core core(storage::medium::disk, 0s);
  const storage::store_space wasteful{10 << 20, 9 << 20, 1 << 20, 1 << 20};
  const auto holds = [&](const storage::store_space& own, node_space node) {
    core.advance(own, node, 0s);
    return core.holds_publishers();
  };
  CHECK_FALSE(holds(wasteful, {}));
  core.on_compaction_begun();
  CHECK(holds(wasteful, {}));
  CHECK(core.next_due() == 10ms);
  core.on_compacted(error{errc::unavailable, ""}, 0s);
  CHECK_FALSE(holds(wasteful, {}));
  core.on_written();
  CHECK_FALSE(core.begin_plan(59s));
  CHECK(core.begin_plan(60s));
  CHECK_FALSE(holds({}, {.room = -(65 << 20)}));
  CHECK_FALSE(holds({}, {.room = -(63 << 20), .is_compacting = true}));
  CHECK(holds({}, {.room = -(65 << 20), .is_compacting = true}));
}

TEST_CASE("disk chores: a full disk is tried each second, and an idle small store needs none") {
  storage::test::faulty_file_system files{1};
  REQUIRE(files.make_directory("r"));
  storage::journal journal(files, "r");
  storage::disk_reserve reserve(files, "r");
  const space_meter space;
  disk_chores chores(journal, reserve, space);
  const disk_chores::time_point start{1h};
  files.space = 1000;
  chores.after_commit(start);
  chores.tend_journal(start);
  chores.tend_reserve(start);
  CHECK(reserve.is_full());
  files.space = ~std::uint64_t{0};
  REQUIRE(chores.next_due() == start + 1s);
  chores.tend_journal(chores.next_due());
  chores.tend_reserve(chores.next_due());
  CHECK_FALSE(reserve.is_full());
  CHECK(chores.next_due() == disk_chores::time_point::max());
}

TEST_CASE("upkeep: the group lists of all streams take a tenth of the time, and need no write") {
  upkept_bucket b;
  storage::store_options options;
  options.directory = "s";
  options.segment_bytes = 1024;
  options.pages = true;
  options.group_size = 2;
  options.cache = std::make_shared<storage::page_cache>(1 << 20);
  b.upkeep.reset();
  b.commits.reset();
  b.store = std::move(*storage::stream_store::open(b.files, options));
  for (int i = 0; i < 110; ++i)
    b.store->append("a", "", "0123456789abcdef", 1);
  REQUIRE(b.store->commit_here());
  b.store = std::move(*storage::stream_store::open(b.files, options));
  b.commits.emplace(*b.store, nullptr, commit_core::policy{});
  b.upkeep.emplace(*b.store, storage::medium::disk, b.usage, b.node, b.now);

  const auto first = b.upkeep->plan(b.now);
  CHECK_FALSE(stream_upkeep(*b.store, storage::medium::disk, b.usage, b.node, b.now).plan(b.now));
  CHECK(b.node.compacting == 0); // no publisher waits for a list
  b.now += 2s;
  b.upkeep->on_compacted(*first, first->run(), b.now);
  b.turn();
  CHECK(b.files.open(b.store->files().group_path(1)));
  b.pass(17s);
  CHECK_FALSE(b.files.open(b.store->files().group_path(3)));
  b.pass(1s);
  CHECK(b.files.open(b.store->files().group_path(3)));
}
