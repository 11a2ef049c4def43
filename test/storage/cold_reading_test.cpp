// The requests that readers of cold messages cause, and a cold store that is down or lies.
#include <random>
#include <string>
#include <vector>

#include "test/catch.hpp"
#include "test/storage/cold_fixture.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

constexpr uint64_t cold_messages = 3000;

/// Objects of 1.5 MB. Each hundredth message has a subject that its row carries.
struct cold_objects {
  explicit cold_objects(size_t cache_bytes = 8 << 20, uint64_t rows = 2)
      : cache(std::make_shared<range_cache>(cache_bytes)) {
    REQUIRE(files.make_directory("s"));
    open();
    for (uint64_t n = 1; n <= rows * cold_messages / 2 + 1; ++n)
      store->append(n % 100 == 1 ? "m." + std::to_string(n) : "c", "", body_of(n),
                    static_cast<int64_t>(n));
    REQUIRE(store->commit_here());
    for (uint64_t row = 1; row <= rows; ++row) {
      const cold_row start{.name = "s/" + std::to_string(row),
                           .number = row,
                           .first = stream_seq{1 + (row - 1) * cold_messages / 2},
                           .salt = row};
      const auto built =
          build_object(*store, start, start.first + cold_messages / 2, {.carried_prefix = "m."});
      REQUIRE(blobs->put(start.name, built->object.bytes));
      insist_cold(*store, [&] { return store->store_cold(built->object, 0); });
      REQUIRE(store->commit_here());
    }
    open();
  }

  void open() {
    store.reset();
    store_options options;
    options.directory = "s";
    options.pages = true;
    options.cache = std::make_shared<page_cache>(1 << 20);
    options.cold = std::make_shared<cold_access>(
        blobs, cache, [](const std::function<void()>& work) { work(); },
        [this](const cold_row& row, const result<void>& how) {
          conditions.push_back(row.name + (how ? " is good" : ": " + how.error().context));
        },
        16 << 10, 512 << 10);
    auto opened = stream_store::open(files, options);
    REQUIRE(opened);
    store = std::move(*opened);
  }

  static std::string body_of(uint64_t n) {
    std::mt19937 random{static_cast<uint32_t>(n)};
    std::string body(1000, '\0');
    for (char& c : body)
      c = static_cast<char>(random());
    return body;
  }

  result<void> read(uint64_t n) const {
    return store->wait_for_reads([&]() -> std::optional<stream_seq> {
      const auto message = store->read(stream_seq{n});
      REQUIRE((message ? message->body == body_of(n) : message.error().code == errc::unavailable));
      REQUIRE((message || store->needs_cold_store(stream_seq{n})));
      return message ? std::nullopt : std::optional{stream_seq{n}};
    });
  }

  memory_file_system files;
  std::shared_ptr<faulty_blob_store> blobs = std::make_shared<faulty_blob_store>();
  std::shared_ptr<range_cache> cache;
  std::vector<std::string> conditions;
  std::unique_ptr<stream_store> store;
};

} // namespace

TEST_CASE("cold storage: a get takes two requests, and a replay a few for each object", "[cold]") {
  cold_objects s;
  REQUIRE(s.blobs->reads == 0);
  REQUIRE(s.read(2222));
  CHECK(s.blobs->reads == 2);
  for (uint64_t n = 1; n <= cold_messages; ++n)
    REQUIRE(s.read(n));
  CHECK(s.blobs->reads <= 14);
  s.store.reset();
  CHECK(s.cache->bytes() == 0);
}

TEST_CASE("cold storage: a replay has a directory before it needs a range there", "[cold]") {
  cold_objects s{8 << 20, 3};
  const auto third = s.store->cold_segment(3)->cold->object;
  REQUIRE(s.read(1));
  CHECK_FALSE(third->has_directory());
  for (uint64_t n = 2; n <= cold_messages / 4; ++n)
    REQUIRE(s.read(n));
  CHECK(third->has_directory());
  const uint64_t reads = s.blobs->reads;
  REQUIRE(s.read(cold_messages + 2));
  CHECK(s.blobs->reads == reads + 1);
}

TEST_CASE("cold storage: only synced messages count towards an upload", "[cold]") {
  cold_objects s;
  const auto append = [&] {
    for (int n = 0; n < 100; ++n)
      s.store->append("c", "", cold_objects::body_of(1), 1'000'000);
  };
  append();
  REQUIRE(s.store->commit_here());
  append();
  CHECK(s.store->local_bytes_until(1'000'000).value() / 10'000 == 10);
  REQUIRE(s.store->commit_here());
  CHECK(s.store->local_bytes_until(1'000'000).value() == s.store->local_bytes());
  s.store->skip(10'000, 1'000'000);
  REQUIRE(s.store->commit_here());
  CHECK(s.store->local_bytes_until(1'000'000).value() == s.store->local_bytes());
}

TEST_CASE("cold storage: readers get on with a cache that is smaller than their ranges", "[cold]") {
  cold_objects s{200'000};
  for (uint64_t n = 1; n <= cold_messages / 2; ++n) {
    REQUIRE((s.read(n) && s.read(n + cold_messages / 2)));
    REQUIRE(s.cache->bytes() <= 200'000);
  }
}

TEST_CASE("cold storage: wrong bytes are reported, and never cached or passed over", "[cold]") {
  cold_objects s;
  if (GENERATE(false, true)) REQUIRE(s.read(2));
  s.blobs->spoils = [](std::string& bytes) { bytes[bytes.size() / 2] ^= 1; };
  CHECK(s.read(700).error().code == errc::io_failed);
  CHECK(s.store->suspects().empty());
  s.blobs->spoils = nullptr;
  REQUIRE(s.read(700));
  REQUIRE(s.conditions.size() == 2);
  CHECK_THAT(s.conditions[0], ContainsSubstring("damaged"));
  CHECK(s.conditions[1] == "s/1 is good");
}

TEST_CASE("cold storage: a listing finds a missing, short or archived object", "[cold]") {
  cold_objects s;
  cold_object& object = *s.store->cold_segments().front()->cold->object;
  const uint64_t size = object.row().size;
  const blob_entry good{"1", size}, cut{"1", size - 1}, archived{"1", size, false, true};
  for (const blob_entry* listed :
       {&good, static_cast<const blob_entry*>(nullptr), &cut, &archived, &good})
    object.check_listing(listed);
  CHECK(s.conditions
        == std::vector<std::string>{"s/1: it is missing", "s/1: it has another size",
                                    "s/1: it is archived", "s/1 is good"});
}

TEST_CASE("cold storage: counts, limits and carried messages need no cold store", "[cold]") {
  cold_objects s;
  s.blobs->is_down = true;
  CHECK(*s.store->messages_from("c", stream_seq{1}) == cold_messages - 30);
  for (const uint64_t n : {1U, 101U, 1501U}) {
    REQUIRE(s.read(n));
    REQUIRE(s.store->remove(stream_seq{n}));
  }
  CHECK_FALSE(s.store->remove_before(stream_seq{1501}).needs_read);
  REQUIRE(s.store->commit_here());
  s.open();
  CHECK(s.store->totals().first == stream_seq{1502});
  CHECK(s.blobs->reads == 0);
  CHECK(s.read(1502).error().code == errc::unavailable);
  CHECK(s.conditions.empty());
}

TEST_CASE("cold storage: a purge removes a run with few changes", "[cold]") {
  cold_objects s;
  purge_request request;
  request.filter = "c";
  size_t steps = 0;
  for (; !request.done; ++steps)
    if (const auto missing = s.store->purge(request, 1000)) REQUIRE(s.store->prefetch(*missing)());
  CHECK(request.total.messages == cold_messages - 30);
  CHECK(steps < 20);
  const auto before = read_file(s.files, s.store->files().cold_log_path())->size();
  REQUIRE(s.store->commit_here());
  CHECK(read_file(s.files, s.store->files().cold_log_path())->size() < before + 1000);
}
