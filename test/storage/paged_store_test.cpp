// What paged segments cost, and what becomes of their files.
#include <algorithm>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "storage/segment/segment_check.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/store_probe.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

/// 12,000 messages on 50 subjects in 11 segments. Message 3 and 9,000 have the subject `rare`.
struct long_store {
  long_store() {
    files.is_cached = true;
    REQUIRE(files.make_directory("s"));
    options.directory = "s";
    options.segment_bytes = 256 * 1024;
    options.pages = true;
    options.on_bad_index = [this](const std::string& path) { reported.push_back(path); };
    open();
    for (int i = 1; i <= 12'000; ++i)
      store->append(i == 3 || i == 9000 ? "rare"
                    : i == 5            ? "secret"
                                        : "k." + std::to_string(i % 50),
                    "", std::string(200, 'x'), i);
    keep_up();
  }

  void open() {
    store.reset();
    options.cache = std::make_shared<page_cache>(cache_bytes);
    auto opened = stream_store::open(files, options);
    REQUIRE(opened);
    store = std::move(*opened);
  }
  void compact() const {
    REQUIRE(store->commit_here());
    while (const auto work = store->plan_compaction()) {
      REQUIRE(work->run());
      store->compacted(*work);
      REQUIRE(store->commit_here());
    }
  }
  void keep_up() const {
    compact();
    while (store->has_settling_work())
      REQUIRE(store->wait_for_reads([this] { return store->settle(1000).needs_read; }));
    REQUIRE(store->commit_here());
  }
  result<message_view> read(uint64_t number) const {
    const stream_seq sequence{number};
    for (;;) {
      auto message = store->read(sequence);
      if (message || message.error().code != errc::unavailable) return message;
      if (auto done = store->prefetch(sequence)(); !done) return done.error();
    }
  }
  size_t slots() const {
    size_t all = 0;
    for (const auto& in : store->segments())
      all += in->index.slots();
    return all;
  }
  std::string index_path(uint64_t number) const { return store->files().index_path(number); }
  /// Damages the first page of slots.
  void spoil_index(uint64_t number) {
    files.flip(index_path(number), 8 * (index_prefix::bytes + 1));
  }

  storage::test::faulty_file_system files{1};
  size_t cache_bytes = 1 << 20;
  store_options options;
  std::unique_ptr<stream_store> store;
  std::vector<std::string> reported;
};

/// Adds 250,000 messages of one subject, whose chain still leads through paged segments.
void add_dense_segments(long_store& s) {
  s.options.segment_bytes = 4 << 20;
  s.open();
  for (int i = 0; i < 250'000; ++i)
    s.store->append("dense", "", "", 1);
  s.compact();
}

/// The file `<n>.idx` as release 0.2.0 wrote it.
std::string released_summary(const stream_files& files, uint64_t number) {
  const segment_file segment = *find_segment(files, number);
  const segment_summary summary = *scan_stored_segment(files, segment);
  std::string bytes = segment_identity({"TRPIDX\r\n\1\0\1\0", 12}, segment);
  put_summary_head(bytes, summary);
  format::put_sized(bytes, summary.messages);
  format::put_sized(bytes, summary.subjects);
  format::put_fixed(bytes, crc32c(bytes));
  return bytes;
}

} // namespace

TEST_CASE_METHOD(long_store, "paged store: only the last segment has slots, also after a start") {
  CHECK(slots() == store->segments().back()->index.slots());
  files.read_bytes = 0;
  open();
  CHECK(slots() < 1200);
  CHECK(files.read_bytes < 3 * options.segment_bytes);
  CHECK(store->subject("k.7").value()->messages == 240);
  CHECK(reported.empty());
}

TEST_CASE_METHOD(long_store, "paged store: a get takes three reads, and appends and totals none") {
  open();
  files.reads = 0;
  store->append("rare", "", "", 1);
  CHECK(store->last_of("secret") == stream_seq{5});
  CHECK(store->messages_from(stream_seq{2000}) == 10'002);
  CHECK(*store->messages_from("*.7", {}) == 240);
  CHECK(files.reads == 0);
  CHECK(read(5000)->time == 5000);
  CHECK(files.reads == 3);
}

TEST_CASE_METHOD(long_store, "paged store: a count near the end reads only the last lists") {
  open();
  files.reads = 0;
  CHECK(*store->messages_from("*.7", stream_seq{10'001}) == 40);
  CHECK(files.reads <= 6);
}

TEST_CASE_METHOD(long_store, "paged store: a replay takes an eighth of the cache") {
  cache_bytes = 64 * 1024; // all slots take 30 KB
  open();
  for (uint64_t i = 1; i <= 12'000; ++i)
    REQUIRE(read(i));
  CHECK(options.cache->bytes() < cache_bytes / 8 + 10 * 1000);
  store.reset();
  CHECK(options.cache->bytes() == 0);
}

TEST_CASE_METHOD(long_store,
                 "paged store: a stream at its limit pages though it is never settled") {
  for (int turn = 0; turn < 20; ++turn) {
    for (int i = 0; i < 500; ++i)
      store->append("k." + std::to_string(i % 50), "", std::string(200, 'x'), 1);
    static_cast<void>(store->settle(200));
    REQUIRE(store->remove_before(store->marks().live + 500).value().messages == 500);
    REQUIRE((store->is_unsettled() && store->commit_here()));
    if (const auto work = store->can_plan_compaction() ? store->plan_compaction() : nullptr) {
      REQUIRE(work->run());
      store->compacted(*work);
      REQUIRE(store->commit_here());
    }
  }
  CHECK(slots() < 4000);
  keep_up();
  CHECK(files.paths().size() == 2 * store->segments().size() - 1);
}

TEST_CASE_METHOD(long_store, "paged store: a bad or missing index is reported and built anew") {
  open();
  const int how = GENERATE(0, 1, 2);
  if (how == 1) REQUIRE(files.remove(index_path(2)));
  else spoil_index(2);
  if (how == 2) segment_check{store->files(), store->segments()[1]}.run();
  else CHECK(read(1500)->time == 1500);
  CHECK(reported == std::vector{index_path(2)});
  keep_up();
  CHECK_FALSE(store->segments()[1]->pages->is_in_memory());
  open();
  CHECK(read(1500)->time == 1500);
  CHECK(reported.size() == 1);
}

TEST_CASE_METHOD(long_store, "paged store: damage to a segment and its index is a reported loss") {
  open();
  const bool is_found_by_start = GENERATE(false, true);
  files.flip("s/2.seg", 8 * 5000);
  if (is_found_by_start) {
    files.flip(index_path(2), 8 * (read_file(files, index_path(2))->size() - 200)); // in the list
  } else {
    spoil_index(2);
    CHECK(read(1500).error().code == errc::io_failed);
    REQUIRE(store->has_settling_work());
    CHECK_THROWS_AS(store->settle(1), std::runtime_error);
  }
  open();
  REQUIRE(store->recovery().lost.size() == 1);
  CHECK(store->totals().messages == 11'999);
  CHECK(read(1500)->time == 1500);
}

TEST_CASE_METHOD(long_store, "paged store: the postings tell the subject of a damaged record") {
  files.flip("s/1.seg", 8 * read_file(files, "s/1.seg")->find("secret"));
  REQUIRE(read(5).error().code == errc::malformed);
  REQUIRE(store->remove(stream_seq{5}));
  CHECK(store->totals().subjects == 51);
}

TEST_CASE_METHOD(long_store, "paged store: no file keeps the subject of an erased message") {
  const bool is_unsettled = GENERATE(false, true);
  if (is_unsettled) {
    files.is_cached = false;
    store->rest();
    REQUIRE(
        store->wait_for_reads([this] { return store->remove_before(stream_seq{900}).needs_read; }));
    REQUIRE(store->wait_for_reads([this] { return store->erase_removed(stream_seq{5}); }));
    files.is_cached = true;
  } else {
    REQUIRE(store->remove(stream_seq{5}, true));
  }
  REQUIRE(store->commit_here());
  CHECK_FALSE(files.contains("secret"));
  CHECK(read(1000)->time == 1000);
  keep_up();
  keep_up();
  CHECK_FALSE(files.contains("secret"));
  CHECK((files.open(index_path(1)) && !store->last_of("secret") && reported.empty()));
}

TEST_CASE_METHOD(long_store,
                 "paged store: a subject's last message falls back over many segments") {
  REQUIRE(store->remove(stream_seq{9000}));
  files.reads = 0;
  CHECK(store->last_of("rare") == stream_seq{3});
  CHECK(files.reads == 0);
}

TEST_CASE_METHOD(long_store, "paged store: a start converts the summaries of a release unscanned") {
  const stream_files paths = store->files();
  for (uint64_t number = 1; number <= 10; ++number) {
    REQUIRE(replace_file(files, paths.summary_path(number), released_summary(paths, number)));
    REQUIRE(files.remove(paths.index_path(number)));
  }
  files.read_bytes = 0;
  open();
  CHECK(files.read_bytes < 3 * options.segment_bytes);
  CHECK((slots() < 1200 && read(5)->subject == "secret" && reported.empty()));
  CHECK((files.open(index_path(1)) && files.open(paths.summary_path(1))));
  REQUIRE((store->remove(stream_seq{5}, true) && store->commit_here()));
  CHECK_FALSE(files.contains("secret"));
}

TEST_CASE_METHOD(long_store, "paged store: it opens on a full disk without its index files") {
  for (uint64_t number = 1; number <= 10; ++number)
    REQUIRE(files.remove(index_path(number)));
  files.space = 0;
  open();
  CHECK((store->segments()[0]->pages->is_in_memory() && read(5)->subject == "secret"));
  files.space = ~uint64_t{0};
  keep_up();
  CHECK_FALSE(store->segments()[0]->pages->is_in_memory());
}

TEST_CASE_METHOD(long_store, "paged store: the misses of a page that the disk refuses show") {
  open();
  files.refuse_reads(index_path(2), index_prefix::bytes + 1);
  files.refuse_reads("s/2.seg", 200'000);
  const auto miss = [this] {
    REQUIRE(store->size_of(stream_seq{1500}).needs_read);
    CHECK_FALSE(store->prefetch(stream_seq{1500})());
  };
  miss();
  const uint64_t waits = store->page_waits();
  files.read_bytes = 0;
  for (int i = 0; i < 32; ++i)
    miss();
  CHECK(store->page_waits() == waits);
  CHECK(files.read_bytes < 32 * (2 * 256 * 1024 + options.segment_bytes / 2)); // with read-ahead

  SECTION("and another reader's record is fetched all the same") {
    REQUIRE(store->size_of(stream_seq{1500}).needs_read);
    const uint64_t loads = options.cache->loads();
    CHECK_FALSE(store->prefetch(stream_seq{5000})());
    CHECK(options.cache->loads() == loads + 2);
  }
  SECTION("until the disk gives the segment again") {
    files.refuse_reads("s/2.seg", UINT64_MAX);
    for (int failures = 0; !read(1500);)
      REQUIRE(++failures < 16);
    CHECK(read(1500)->time == 1500);
  }
}

TEST_CASE_METHOD(long_store, "paged store: fetched pages wait for their reader") {
  cache_bytes = 1;
  open();
  files.is_cold = true;
  int misses = 0;
  while (const auto missing = store->subject("k.7").needs_read) { // directory, then list
    REQUIRE((++misses < 5 && store->prefetch(*missing)()));
    options.cache->insert({0, misses}, std::make_shared<index_page>(), page_use::lookup);
  }
}

TEST_CASE_METHOD(long_store, "paged store: a page of one kind is never taken for another") {
  const index_file& index = *store->segments()[0]->pages;
  page_request request{page_kind::slot_directory, index.head().slot_directory};
  const page_ptr directory = *index.fetch(store->files(), request, true);
  request.kind = page_kind::list;
  CHECK(*index.fetch(store->files(), request, true) != directory);
}

TEST_CASE_METHOD(long_store, "paged store: an erasure makes no reader scan the segment") {
  open();
  REQUIRE((store->remove(stream_seq{5}, true) && store->commit_here()));
  store->rest();
  files.read_bytes = 0;
  CHECK(*store->messages_from("*.7", stream_seq{100}) == 238);
  CHECK(files.read_bytes < options.segment_bytes / 2);
}

TEST_CASE_METHOD(long_store, "paged store: an erasure reaches the index of a removed segment") {
  files.is_cold = true;
  store->rest();
  REQUIRE(
      store->wait_for_reads([this] { return store->remove_before(stream_seq{3000}).needs_read; }));
  REQUIRE(store->commit_here());
  REQUIRE((!files.open("s/1.seg") && files.contains("secret")));
  files.has_descriptors = false; // that is an error of the prefetch, and no loss
  CHECK_FALSE(store->prefetch(store->erase_removed(stream_seq{5}).value())());
  files.has_descriptors = true;
  REQUIRE(store->wait_for_reads([this] { return store->erase_removed(stream_seq{5}); }));
  REQUIRE(store->commit_here());
  CHECK_FALSE(files.contains("secret"));
  files.is_cold = false;
  keep_up();
  CHECK((store->totals().subjects == 51 && reported.empty()));
}

TEST_CASE_METHOD(long_store, "paged store: a prefetch that outlives its store deletes nothing") {
  open();
  spoil_index(2);
  const auto late = store->prefetch(stream_seq{1500});
  open();
  REQUIRE(late());
  CHECK((files.open(index_path(2)) && reported.empty()));
}

TEST_CASE_METHOD(long_store, "paged store: a limit finds the slots at the front fetched") {
  add_dense_segments(*this);
  keep_up();
  REQUIRE(store->remove_before(stream_seq{12'001}).value().messages == 12'000);
  keep_up();
  open();
  files.is_cold = true;
  int late = 0;
  for (int turn = 0; turn < 400; ++turn) {
    const stream_seq front = store->marks().live + 100;
    REQUIRE(store->wait_for_reads([&] {
      const auto missing = store->remove_before(front).needs_read;
      late += missing && turn >= 100 ? 1 : 0;
      return missing;
    }));
    while (store->has_settling_work())
      REQUIRE(store->wait_for_reads([this] { return store->settle(1000).needs_read; }));
  }
  CHECK(late == 0);
}

TEST_CASE_METHOD(long_store, "paged store: a long chain is unchained in steps") {
  add_dense_segments(*this);
  REQUIRE(index_of(*store).is_unchaining());
  uint64_t longest = 0;
  REQUIRE(store->wait_for_reads([&] {
    const uint64_t before = store->steps();
    const auto missing = store->subject("dense").needs_read;
    longest = std::max(longest, store->steps() - before);
    return missing;
  }));
  CHECK(longest < 20'000);
  CHECK(store->subject("dense").value()->messages == 250'000);
}

TEST_CASE_METHOD(long_store, "paged store: a long front goes although its slots exceed the cache") {
  add_dense_segments(*this);
  keep_up();
  cache_bytes = 1;
  open();
  files.is_cold = true;
  const stream_seq front{60'000};
  int misses = 0;
  REQUIRE(store->wait_for_reads([&] {
    REQUIRE(++misses < 100);
    return store->remove_before(front).needs_read;
  }));
  CHECK(store->totals().bytes == (262'001 - value(front)) * store->size_of(5, 0, 0));
}
