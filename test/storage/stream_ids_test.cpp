// Message ids outlive their messages: over crashes, on a full disk, and with damage noticed.
#include <algorithm>
#include <string>
#include <vector>

#include "storage/stream_store.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

/// The headers of a message are its id, and its time is its sequence.
struct store_with_ids {
  explicit store_with_ids(uint64_t seed = 0) : disk(seed) {
    REQUIRE(disk.make_directory("/s"));
    if (seed % 2 == 1) add_key();
    open();
  }

  static std::string id_of(uint64_t n) { return "order-" + std::to_string(n) + "."; }
  void add_key() { key = std::make_shared<data_key>("secret", cipher_kind::chacha); }
  void open(int64_t since = 0, std::optional<int64_t> look_back = {}) {
    store_options options;
    options.directory = "/s";
    options.segment_bytes = 2048;
    options.key = key;
    std::vector<uint64_t> seen;
    auto opened = stream_store::open(
        disk, options,
        {since, [&](const message_view& m) { seen.push_back(value(m.sequence)); }, look_back});
    REQUIRE(opened);
    store = std::move(*opened);
    for (const uint64_t n : seen)
      store->ids().note(id_of(n), stream_seq{n}, static_cast<int64_t>(n));
  }
  /// Every third one is skipped.
  bool publish(int count) {
    for (; count > 0; --count) {
      const stream_seq next = store->totals().last + 1;
      const auto time = static_cast<int64_t>(value(next));
      const std::string id = id_of(value(next));
      if (time % 3 == 0) store->skip(1, time);
      else store->ids().note(id, store->append("a", id, std::string(100, 'x'), time), time);
      store->ids().keep(id, next, time);
    }
    return commit();
  }
  bool commit() { return static_cast<bool>(store->commit_here()); }
  bool purge() {
    store->remove_before(store->totals().last + 1).value();
    store->shrink();
    return commit();
  }
  bool compact() {
    for (uint64_t n = 2; n < 40; ++n)
      (void)store->remove(stream_seq{n}, "a");
    if (!commit()) return false;
    const auto copy = store->plan_compaction();
    REQUIRE(copy);
    (void)copy->run();
    store->compacted(*copy);
    return commit();
  }
  size_t known() const {
    const auto all = store->ids().ledger().between({}, format::max_sequence);
    return static_cast<size_t>(std::ranges::count_if(
        all, [](const stored_id& id) { return id.hash == hash_of_id(id_of(value(id.sequence))); }));
  }
  bool shows_hash(uint64_t n) const {
    return disk.contains(hashed_id(hash_of_id(id_of(n))).substr(2));
  }

  storage::test::faulty_file_system disk;
  data_key_ptr key;
  std::unique_ptr<stream_store> store;
};

} // namespace

TEST_CASE("ids: each stored sequence keeps its id, after a crash in any call") {
  for (uint64_t seed = 0;; ++seed) {
    CAPTURE(seed);
    store_with_ids f(seed);
    f.disk.stop_after = f.disk.calls() + seed / 4;
    const bool is_done = f.publish(60) && f.store->remove(stream_seq{58}, "a", true) && f.commit()
                         && f.compact() && f.purge() && f.publish(20) && f.purge();
    for (int crash = 0; crash < 2; ++crash) {
      f.disk.crash();
      f.open();
      REQUIRE(f.known() == value(f.store->totals().last));
      REQUIRE(f.store->recovery().notes.empty());
    }
    if (is_done) break;
  }
}

TEST_CASE("ids: a publish has one sync, an erasure leaves no text, and a key hides the hashes") {
  store_with_ids f;
  REQUIRE((f.publish(30) && f.purge()));
  const uint64_t syncs = f.disk.syncs;
  REQUIRE(f.publish(3));
  CHECK(f.disk.syncs == syncs + 1);
  REQUIRE((f.store->remove(stream_seq{31}, "a", true) && f.commit()));
  CHECK_FALSE(f.disk.contains(store_with_ids::id_of(31)));
  CHECK((f.shows_hash(1) && f.shows_hash(31)));
  f.add_key();
  f.open();
  REQUIRE(f.commit());
  CHECK_FALSE((f.shows_hash(1) || f.shows_hash(31)));
  f.open();
  CHECK(f.known() == 33);
}

TEST_CASE("ids: files go with their window, and any loss of one is noticed") {
  store_with_ids f;
  REQUIRE((f.publish(2100) && f.purge() && f.publish(30) && f.purge()));
  SECTION("the window") {
    f.open(5000);
    REQUIRE((f.known() == 0 && f.commit()));
    f.open();
    CHECK(f.known() == 2130);
    f.store->ids().forget_through(stream_seq{2130});
    REQUIRE(f.commit());
    CHECK(f.disk.used() < 1024);
  }
  SECTION("a loss") {
    const int fault = GENERATE(1, 2, 3, 4, 8);
    if ((fault & 1) != 0) REQUIRE(f.disk.remove("/s/ids"));
    if ((fault & 2) != 0) REQUIRE(f.disk.remove("/s/1.ids"));
    if (fault >= 4) REQUIRE(f.disk.flip(fault == 4 ? "/s/ids" : "/s/1.ids", 999));
    f.open();
    CHECK((f.store->ids().has_losses() && !f.store->recovery().notes.empty()));
    REQUIRE(f.commit());
    f.open();
    CHECK(f.known() == ((fault & 5) != 0 ? 0U : 30U) + ((fault & 10) != 0 ? 0U : 2100U));
  }
  f.open();
  CHECK_FALSE(f.store->ids().has_losses());
}

TEST_CASE("ids: a damaged one is noticed though its segment has a summary") {
  store_with_ids f;
  REQUIRE((f.publish(60) && f.publish(1)));
  while (const auto summaries = f.store->plan_compaction()) {
    REQUIRE(summaries->run());
    f.store->compacted(*summaries);
    REQUIRE(f.commit());
  }
  f.open();
  REQUIRE(f.store->segments().front()->has_summary);
  CHECK(f.store->suspects().empty());
  REQUIRE(f.disk.flip("/s/1.seg", 8 * 238));
  f.open();
  CHECK(f.known() == 60);
  CHECK(f.store->suspects() == std::vector<uint64_t>{1});
}

TEST_CASE("ids: segments that go after an opening by a fast clock leave their ids") {
  store_with_ids f;
  REQUIRE(f.publish(100));
  f.open(5000, 59);
  REQUIRE(f.purge());
  f.open();
  CHECK(f.known() == 60);
}

TEST_CASE("ids: a purge frees a disk that has no room for them") {
  store_with_ids f;
  REQUIRE(f.publish(300));
  const uint64_t full = f.disk.used();
  f.store->remove_before(stream_seq{301}).value();
  const auto job = f.store->take_job();
  REQUIRE((job->write() && job->sync()));
  const bool stays_full = GENERATE(false, true);
  f.disk.space = stays_full ? 0 : f.disk.used();
  REQUIRE(job->finish());
  CHECK(f.disk.used() + 20'000 < full);
  f.disk.crash();
  const auto earlier = std::move(f.store);
  f.open();
  CHECK(f.store->ids().has_losses() == stays_full);
  f.store->ids().inherit(earlier->ids(), stream_seq{300});
  REQUIRE(f.commit());
  f.open();
  CHECK((f.known() == 300 && !f.store->ids().has_losses()));
}

TEST_CASE("ids: a save shares the pages of the ledger, and sees no later change") {
  constexpr uint64_t last = 20'000;
  id_ledger ledger;
  for (uint64_t n = 2; n <= last; n += 2)
    ledger.add({stream_seq{n}, 0, {}});
  const shared_id_pages saved = ledger.share(stream_seq{10}, stream_seq{last - 10});
  const auto is_copy = [](const auto& page) { return page.use_count() == 1; };
  CHECK(std::ranges::count_if(saved, is_copy) == 2);
  CHECK(ledger.add({stream_seq{5001}, 0, {}}));
  ledger.forget_after(stream_seq{9000});
  CHECK(ledger.between({}, format::max_sequence).size() == 4501);
  std::vector<uint64_t> found, expected;
  for (const auto& page : saved)
    for (const stored_id& id : *page)
      found.push_back(value(id.sequence));
  for (uint64_t n = 10; n < last - 10; n += 2)
    expected.push_back(n);
  CHECK((found == expected));
}

TEST_CASE("ids: a large save writes several files, or waits for room") {
  constexpr uint64_t count = 300'000;
  id_ledger ledger;
  for (uint64_t n = 1; n <= count; ++n)
    ledger.add({stream_seq{n}, 0, {}});
  storage::test::faulty_file_system disk(1);
  REQUIRE(disk.make_directory("/s"));
  stream_files place{};
  place.system = &disk;
  place.directory = "/s";
  id_files files(place);
  const bool is_full = GENERATE(false, true);
  disk.space = (is_full ? count / 2 : 2 * count) * sizeof(stored_id);
  REQUIRE((files.create() && files.save({ledger.share({}, format::max_sequence)})));
  CHECK(disk.list("/s")->size() == (is_full ? 1U : 3U));
  disk.space = 2 * count * sizeof(stored_id);
  REQUIRE(files.catch_up());
  const auto loaded = id_files(place).load(true);
  CHECK((loaded && loaded->damaged.empty() && loaded->ids.size() == count));
}

TEST_CASE("ids: a ledger forgets at once, and frees in steps") {
  id_ledger ledger;
  for (uint64_t page = 1; page <= 100; ++page)
    ledger.add({stream_seq{page * 1024}, 0, {}});
  ledger.forget_through(stream_seq{uint64_t{99} * 1024});
  CHECK(ledger.between({}, format::max_sequence).size() == 1);
  CHECK(ledger.share({}, format::max_sequence).size() == 1);
  ledger.free_forgotten(48);
  CHECK((ledger.page_count() == 50 && ledger.has_forgotten_pages()));
  ledger.free_forgotten(SIZE_MAX);
  CHECK((ledger.page_count() == 1 && !ledger.has_forgotten_pages()));
}
