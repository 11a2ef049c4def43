// The costs of a store in reads, syncs and space, and what its files show.
#include "storage/stream_store.hpp"

#include <map>
#include <random>
#include <string>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/index/index_format.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

struct counted_store {
  counted_store() {
    files.is_cached = true;
    REQUIRE(files.make_directory("s"));
    options.directory = "s";
    options.segment_bytes = 128 * 1024;
    open();
  }
  void open(const message_visitor& known = {}) {
    auto opened = stream_store::open(files, options, known);
    REQUIRE(opened);
    store = std::move(*opened);
  }
  void fill(int count) {
    for (int i = 0; i < count; ++i)
      store->append("k." + std::to_string(i), "", std::string(200, 'x'), i);
    compact();
    store->rest();
    files.reads = files.read_bytes = files.syncs = 0;
  }
  void compact() {
    REQUIRE(store->commit_here());
    while (const auto work = store->plan_compaction()) {
      REQUIRE(work->run());
      store->compacted(*work);
      REQUIRE(store->commit_here());
    }
  }

  storage::test::faulty_file_system files{1};
  store_options options;
  std::unique_ptr<stream_store> store;
};

} // namespace

TEST_CASE_METHOD(counted_store, "store: each of 100 readers has its own read-ahead") {
  fill(20'000);
  for (uint64_t i = 1; i <= 200; ++i)
    for (uint64_t reader = 0; reader < 100; ++reader)
      REQUIRE(store->read(stream_seq{200 * reader + i}));
  CHECK(files.reads < 1000);
}

TEST_CASE_METHOD(counted_store, "store: a read at a random place fetches its record only") {
  fill(5000);
  for (uint64_t i = 1; i <= 100; ++i)
    REQUIRE(store->read(stream_seq{i * 1931 % 5000}));
  CHECK(files.read_bytes < 100 * 240);
}

TEST_CASE_METHOD(counted_store, "store: removing the oldest messages frees their files") {
  fill(5000);
  for (stream_seq s{1}; s < stream_seq{5000}; ++s) {
    REQUIRE(store->remove(s));
    if (value(s) % 100 == 99) REQUIRE(store->commit_here());
  }
  CHECK(files.reads < 100);
  CHECK(files.paths().size() == 1);
  CHECK(files.open_files() <= 2);
}

TEST_CASE_METHOD(counted_store, "store: small values that replace each other leave no waste") {
  store->append("stays", "", "", 1);
  for (int i = 0; i < 5000; ++i) {
    REQUIRE(store->remove(store->append("k", "", "v", 1)));
    REQUIRE(store->commit_here());
  }
  compact();
  CHECK(files.paths().size() == 3); // the copy, its summary, the last segment
  CHECK(read_file(files, "s/1.seg")->size() < 1000);
}

TEST_CASE_METHOD(counted_store, "store: jobs of one group commit share the sync of their file") {
  fill(1);
  store->append("a", "", "", 1);
  const auto first = store->take_job();
  store->append("a", "", "", 1);
  const auto second = store->take_job();
  REQUIRE((first->write() && second->write() && first->sync() && second->sync()));
  CHECK(files.syncs == 1);
}

TEST_CASE_METHOD(counted_store, "store: a start reads summaries instead of full segments") {
  store->append("k.7", "id", "", 5);
  fill(60'000); // more subjects than one level of the table takes
  int told = 0;
  open({5, [&](const message_view& m) { told += m.headers == "id" ? 1 : 100; }});
  CHECK(told == 1);
  CHECK(files.read_bytes < store->totals().bytes / 8);
  CHECK(store->subject("k.7").value()->messages == 2);
  for (uint64_t i = 0; i < 60'000; i += 7)
    REQUIRE(store->last("k." + std::to_string(i)) == stream_seq{i + 2});
}

TEST_CASE_METHOD(counted_store, "store: a scan in windows finds what a scan of the whole does") {
  for (int i = 0; i < 100; ++i)
    fill(i % 17);
  const segment_file segment = *find_segment({&files, "s", nullptr}, 1);
  std::mt19937 random(1);
  for (int flips = 0; flips < 100; ++flips) {
    std::string bytes = *read_file(files, segment.path);
    const segment_summary whole = *scan_segment(bytes, segment, nullptr);
    const segment_summary parts =
        *scan_plain_segment(**files.open(segment.path), segment, nullptr, 1 + random() % 20'000);
    REQUIRE(
        (encode_index(parts, segment, nullptr).value() == encode_index(whole, segment, nullptr)));
    REQUIRE(std::ranges::equal(parts.damage, whole.damage, {}, &segment_damage::offset,
                               &segment_damage::offset));
    files.flip(segment.path, random());
  }
}

TEST_CASE_METHOD(counted_store, "store: damage to a summary costs nothing, behind one a message") {
  fill(2000);
  files.flip("s/1000000000000002.idx", 8000);
  files.flip("s/1.seg", 8 * 500);
  open();
  CHECK(store->totals().messages == 2000);
  CHECK(store->read(stream_seq{2}).error().context == "message 2 is damaged");
  CHECK(store->remove(stream_seq{2}));
  CHECK(store->totals().subjects == 1999);
}

TEST_CASE_METHOD(counted_store, "store: a compaction reports the live message that is damaged") {
  std::vector<uint64_t> lost;
  options.on_lost = [&](sequence_range range) { lost.push_back(value(range.first)); };
  open();
  const bool copies = GENERATE(false, true); // otherwise it writes a summary
  for (int i = 0; i < 2000; ++i)
    store->append("k." + std::to_string(i), "", std::string(200, 'x'), i);
  if (copies) compact();
  for (uint64_t sequence = 3; copies && sequence < 2000; ++sequence)
    REQUIRE(store->remove(stream_seq{sequence}, false));
  REQUIRE(store->commit_here());
  files.flip("s/1.seg", 8 * 500);
  const auto work = store->plan_compaction();
  REQUIRE(work);
  CHECK_FALSE(work->run());
  store->compacted(*work);
  CHECK(lost == std::vector<uint64_t>{2});
}

TEST_CASE_METHOD(counted_store, "store: a missing file is no missing message") {
  fill(2000);
  REQUIRE(files.remove("s/1.seg"));
  CHECK(store->read(stream_seq{2}).error().code == errc::io_failed);
  CHECK(store->place_of(stream_seq{2}).error().code == errc::io_failed);
  CHECK(store->remove(stream_seq{2}).error().code == errc::io_failed);
  CHECK(store->place_of(stream_seq{2001}).error().code == errc::not_found);
}

TEST_CASE_METHOD(counted_store, "store: places share a descriptor, also without a permit") {
  fill(100);
  std::vector<open_permit> permits;
  while (auto permit = files.permit(file_use::reading))
    permits.push_back(std::move(permit));
  const long before = files.open_files();
  std::vector<place> places;
  for (uint64_t i = 1; i <= 100; ++i)
    places.push_back(*store->place_of(stream_seq{i}));
  CHECK(files.open_files() == before + 1);
  places.clear();
  CHECK(files.open_files() == before);
}

TEST_CASE_METHOD(counted_store, "store: a start vouches for the last job before it") {
  fill(10);
  open();
  REQUIRE(store->commit_here());
  open();
  CHECK_FALSE(store->take_job());
  files.flip("s/1.seg", 8 * 500);
  open();
  CHECK(store->totals().messages == 9);
}

TEST_CASE_METHOD(counted_store, "store: a start merges subjects of any bytes and lengths") {
  options.segment_bytes = 4096;
  open();
  std::mt19937 random{1};
  std::map<std::string, std::vector<stream_seq>> model;
  for (int i = 0; i < 5000; ++i) {
    std::string subject(1 + random() % 12, 'a');
    for (auto more = random() % 5; more > 0; --more)
      subject += "\0a\xff"[random() % 3];
    model[subject].push_back(store->append(subject, "", "", 1));
  }
  compact();
  open();
  REQUIRE(store->totals().subjects == model.size());
  for (const auto& [subject, all] : model) {
    REQUIRE(store->subject(subject).value()->messages == all.size());
    REQUIRE(*store->messages_from(subject, all.back()) == 1);
  }
}

TEST_CASE_METHOD(counted_store, "store: a missing segment is reported") {
  const int number = GENERATE(1, 2);
  fill(2000);
  REQUIRE(store->commit_here());
  REQUIRE(files.remove("s/" + std::to_string(number) + ".seg"));
  open();
  REQUIRE(store->recovery().lost.size() == 1);
  CHECK(store->totals().messages + store->recovery().lost[0].count == 2000);
}

TEST_CASE_METHOD(counted_store, "store: removed messages of a missing first segment are not lost") {
  fill(2000);
  for (const uint64_t sequence : {1, 3})
    REQUIRE(store->remove(stream_seq{sequence}, false));
  REQUIRE(store->commit_here());
  REQUIRE(files.remove("s/1.seg"));
  open();
  const auto& lost = store->recovery().lost;
  REQUIRE(lost.size() == 2);
  CHECK(value(lost[0].first) == 2);
  CHECK(value(lost[1].first) == 4);
}

TEST_CASE_METHOD(counted_store, "store: no file keeps the subject of an erased message") {
  store->set_compression(GENERATE(false, true));
  fill(200);
  const stream_seq secret = store->append("Patient", "", "Diagnosis", 1);
  fill(1000);
  REQUIRE(files.contains("Diagnosis"));
  REQUIRE(store->remove(secret, true));
  compact();
  CHECK_FALSE((files.contains("Patient") || files.contains("Diagnosis")));
  options.mode = open_mode::inspect;
  open();
  CHECK(store->totals().messages == 1200);
}

TEST_CASE_METHOD(counted_store, "store: encrypted segments are compressed, too") {
  options.key = std::make_shared<data_key>("key", cipher_kind::aes);
  open();
  store->set_compression(true);
  fill(1000);
  CHECK(read_file(files, "s/1.seg")->size() < options.segment_bytes / 4);
  CHECK_FALSE(files.contains("xxxxxx"));
  options.key = nullptr;
  CHECK(stream_store::open(files, options).error().code == errc::unauthorized);
}

TEST_CASE("store: a change to an encrypted record is noticed, also with a mended sum") {
  const data_key key{"key", GENERATE(cipher_kind::chacha, cipher_kind::aes)};
  std::string record, again, buffer;
  for (std::string* to : {&record, &again})
    format::append_record(*to, format::record_kind::message, {stream_seq{1}, 2, "a", "h", "b"},
                          &key);
  CHECK(record != again);
  for (size_t i = 4; i < record.size(); ++i) {
    std::string changed = record;
    changed[i] ^= 1;
    format::put(changed.data(), crc32c(changed.substr(4)));
    CHECK_FALSE(read_message(changed, stream_seq{1}, &key, buffer));
  }
  CHECK(read_message(record, stream_seq{1}, &key, buffer)->body == "b");
}
