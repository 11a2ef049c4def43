// The costs of searches and removals, in steps of the index and in reads.
#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "protocol/subject/level_skipper.hpp"
#include "storage/match_search.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/store_probe.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

struct searched_store {
  searched_store() {
    files.is_cached = true;
    REQUIRE(files.make_directory("s"));
    store_options options;
    options.directory = "s";
    options.segment_bytes = 16 * 1024;
    options.recent_bytes = 0;
    store = std::move(*stream_store::open(files, options));
  }
  stream_seq add(const std::string& subject) { return store->append(subject, "", "x", 1); }
  void compact() {
    REQUIRE(store->commit_here());
    while (const auto work = store->plan_compaction()) {
      REQUIRE(work->run());
      store->compacted(*work);
      REQUIRE(store->commit_here());
    }
  }
  uint64_t steps() const { return store->steps(); }
  size_t slots() const {
    size_t sum = 0;
    for (const auto& in : store->segments())
      sum += in->index.slots();
    return sum;
  }
  /// All matches. No call may take more than a few times the steps that it was given.
  std::vector<stream_seq> find(std::vector<std::string> texts) const {
    const subject_filters filters{std::move(texts)};
    match_search search;
    std::vector<stream_seq> found;
    for (stream_seq from{};;) {
      const uint64_t before = steps();
      const search_result next = search.next(*store, filters, from, 100);
      REQUIRE(steps() - before < 400);
      if (next.what == search_result::outcome::none) return found;
      from = next.sequence;
      if (next.what != search_result::outcome::found) continue;
      found.push_back(from);
      search.on_taken(*store, filters, from);
      ++from;
    }
  }
  std::vector<std::string> list(const std::string& filter, size_t at_once) const {
    std::vector<std::string> found;
    const auto note = [&](std::string_view one, const subject_total&) { found.emplace_back(one); };
    std::string from;
    for (bool more = true; more;)
      more = !store->subjects(filter, from, at_once, note).is_done;
    return found;
  }

  storage::test::faulty_file_system files{1};
  std::unique_ptr<stream_store> store;
};

} // namespace

TEST_CASE_METHOD(searched_store, "search: a few subjects are found without reading the others") {
  for (const char* event : {"placed", "paid", "sent"}) {
    add(std::string("orders.7.") + event);
    for (int i = 0; i < 3000; ++i)
      add("orders.other." + std::to_string(i));
  }
  const auto filters =
      GENERATE(std::vector<std::string>{"orders.7.>"},
               std::vector<std::string>{"orders.7.*", "orders.7.paid"},
               std::vector<std::string>{"orders.7.sent", "orders.7.placed", "orders.7.paid"});
  CHECK(find(filters) == std::vector{stream_seq{1}, stream_seq{3002}, stream_seq{6003}});
  CHECK(steps() < 200);
}

TEST_CASE_METHOD(searched_store, "search: it costs a small multiple of the cheaper way") {
  const int subjects = GENERATE(20, 10'000);
  for (int i = 0; i < 10'000; ++i)
    add("orders." + std::to_string(i % subjects) + (i % 500 == 0 ? ".eu" : ".us"));
  CHECK(find({"orders.*.eu"}).size() == 20);
  CHECK(steps() < (subjects == 20 ? 1000 : 40'000));
  const uint64_t before = steps();
  CHECK(find({"orders.*.us"}).size() == 9980);
  CHECK(steps() - before <= 20);
}

TEST_CASE_METHOD(searched_store, "search: a damaged message is found if it matches") {
  for (const char* subject : {"a.1", "b.1", "a.2"})
    add(subject);
  compact();
  const auto in = index_of(*store).find(stream_seq{2});
  files.flip("s/1.seg", 8 * (in.in->index.offset(in.slot) + in.in->index.size(in.slot) - 1));
  store->rest();
  REQUIRE(store->read(stream_seq{2}).error().code == errc::malformed);
  CHECK(find({"b.*"}) == std::vector{stream_seq{2}});
  CHECK(find({"a.*"}) == std::vector{stream_seq{1}, stream_seq{3}});
}

TEST_CASE_METHOD(searched_store,
                 "search: stuck messages cost later ones neither steps nor memory") {
  const int stuck = GENERATE(1, 300);
  const int subjects = GENERATE(1, 7);
  const auto subject_of = [&](int i) { return "jobs." + std::to_string(i % subjects); };
  for (int i = 0; i < stuck; ++i)
    add(subject_of(i));
  constexpr int jobs = 20'000, backlog = 50;
  for (int done = 0; done < jobs; done += backlog) {
    const stream_seq first = store->totals().last + 1;
    for (int i = 0; i < backlog; ++i)
      add(subject_of(i));
    for (int i = 0; i < backlog; ++i)
      if (!store->remove(first + i, subject_of(i))) FAIL("a job is missing");
    if (done % 1000 == 0) compact();
  }
  compact();
  CHECK(steps() < 12 * jobs);
  CHECK(slots() < jobs / 5);
  const stream_seq job = add("jobs.0");
  const uint64_t before = steps();
  CHECK(store->next("jobs.0", stream_seq{1} + stuck, 1000).sequence == job);
  CHECK(steps() - before < 1000);
}

TEST_CASE_METHOD(searched_store, "search: a subject's last message is at hand after a removal") {
  for (int i = 0; i < 4000; ++i)
    add(i % 2 == 0 ? "a" : "b");
  store->remove_before(stream_seq{3000}).value();
  REQUIRE(store->is_unsettled());
  const uint64_t before = steps();
  CHECK(store->last("a") == stream_seq{3999});
  CHECK(steps() == before);
}

TEST_CASE_METHOD(searched_store, "search: the messages of a large removal are settled once") {
  for (int i = 0; i < 8000; ++i)
    add(i % 2 == 0 ? "a" : "b");
  store->remove_before(stream_seq{6001}).value();
  uint64_t before = steps();
  REQUIRE(store->remove(stream_seq{6001}));
  REQUIRE(store->remove(stream_seq{7001}));
  CHECK(steps() - before < 300);
  CHECK(store->subject("a").value()->messages == 998);
  before = steps();
  CHECK(store->subject("a").value()->first == stream_seq{6003});
  CHECK(steps() == before);
}

TEST_CASE_METHOD(searched_store, "search: segments without headers are passed as a whole") {
  std::vector<stream_seq> expected, found;
  for (int i = 0; i < 20'000; ++i)
    if (i % 7000 < 3) expected.push_back(store->append("a", "NATS/1.0\r\n\r\n", "", 1));
    else if (value(add("a")) % 100 == 0) REQUIRE(store->commit_here());
  REQUIRE(store->remove(expected.back()));
  expected.pop_back();
  const size_t at_most = GENERATE(1U, 1000U);
  const uint64_t before = steps();
  for (stream_seq at{}; (at = store->skip_to_headers(at, at_most)) < store->marks().next; ++at)
    if (std::ranges::count(expected, at) > 0) found.push_back(at);
    else REQUIRE(at_most == 1);
  CHECK(found == expected);
  CHECK(steps() - before < 200);
}

TEST_CASE_METHOD(searched_store, "search: a recent match of a wildcard spares most subjects") {
  add("old.x");
  for (int i = 0; i < 3000; ++i)
    add("k." + std::to_string(i));
  add("other");
  REQUIRE(store->remove(stream_seq{3001}));
  CHECK(store->last("k.*") == stream_seq{3000});
  CHECK(steps() < 400);
  CHECK(store->last("*.x") == stream_seq{1});
  CHECK(store->last("*.y") == std::nullopt);
}

TEST_CASE_METHOD(searched_store, "search: the index knows the subject of each message") {
  const std::vector<std::string> subjects{"a", "b", "c", "a", "b", "a", "b"};
  for (const std::string& subject : subjects)
    add(subject);
  REQUIRE(store->remove(stream_seq{4}));
  REQUIRE(store->remove(stream_seq{7}));
  for (const uint64_t n : {1, 2, 3, 5, 6})
    CHECK(index_of(*store).subject_of(stream_seq{n}) == subjects[n - 1]);
}

TEST_CASE_METHOD(searched_store, "search: a wildcard costs by the tokens of its level") {
  for (const std::string site : {"a", "a-b", "b"})
    for (int i = 0; i < 3000; ++i)
      add(site + ".device" + std::to_string(i) + ".state");
  const std::string filter = GENERATE("*.device2.state", "*.device2.>", "*.none.*", "*");
  const uint64_t before = steps();
  CHECK(list(filter, 256).size() == (filter.starts_with("*.device2") ? 3U : 0U));
  CHECK(steps() - before < 400);
}

TEST_CASE_METHOD(searched_store, "search: skipping finds the same subjects as a plain scan") {
  std::mt19937 dice(GENERATE(1U, 2U, 3U));
  // With bytes on both sides of the separator.
  const std::vector<std::string> tokens{"a", "a-", "a/", "ab", "!", "\xff", ">", "*", "*"};
  const auto draw = [&] {
    std::string text = tokens[dice() % tokens.size()];
    for (auto more = dice() % 5; more > 0; --more)
      text.append(".").append(tokens[dice() % tokens.size()]);
    return text;
  };
  std::set<std::string> all;
  while (all.size() < 2000)
    add(*all.insert(draw()).first);
  for (int round = 0; round < 200; ++round) {
    const std::string filter = draw();
    CAPTURE(filter);
    std::vector<std::string> expected;
    std::string skipped_to;
    for (const std::string& subject : all) {
      if (!matches_filter(subject, filter))
        skipped_to = std::max(skipped_to, end_of_mismatch(subject, filter));
      else if (subject < skipped_to) FAIL(subject);
      else expected.push_back(subject);
    }
    REQUIRE((list(filter, 1 + dice() % 200) == expected));
  }
}
