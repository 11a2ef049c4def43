#include <array>
#include <iterator>
#include <map>
#include <numeric>
#include <random>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/stream_copy.hpp"
#include "protocol/headers.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream::migrate_copy_test {
namespace {

/// A stream that clients change between any two answers, until it is stopped.
class changing_origin final : public copied_origin {
public:
  changing_origin(std::uint64_t seed, std::int64_t per_subject)
      : random_(seed), per_subject_(per_subject) {}

  void change() {
    const std::uint64_t what = random_() % 100;
    if (what < 70) {
      const std::string& subject = subjects[++last] = "s." + std::to_string(random_() % 12);
      const auto is_same = [&](const auto& one) { return one.second == subject; };
      if (per_subject_ > 0 && std::ranges::count_if(subjects, is_same) > per_subject_)
        subjects.erase(std::ranges::find_if(subjects, is_same));
    } else if (!subjects.empty()) {
      const auto at = std::next(subjects.begin(), static_cast<int>(random_() % subjects.size()));
      if (what == 99) subjects.erase(subjects.begin(), std::next(at));
      else subjects.erase(at);
    }
  }

  result<foreign_state> state(bool with_deleted) override {
    if (is_running) change();
    foreign_state out{subjects.size(),
                      0,
                      subjects.empty() ? last + 1 : subjects.begin()->first,
                      last,
                      static_cast<std::int64_t>(last),
                      0,
                      {}};
    out.gaps = last + 1 - out.first - out.messages;
    for (std::uint64_t n = out.first; with_deleted && n <= last; ++n)
      if (!subjects.contains(n)) out.deleted.push_back(n);
    return out;
  }

  std::vector<result<foreign_message>>
  next_messages(std::span<const std::uint64_t> asked) override {
    std::vector<result<foreign_message>> out;
    for (const std::uint64_t sequence : asked) {
      if (is_running && random_() % 4 == 0) change();
      const auto at = subjects.lower_bound(sequence);
      if (at == subjects.end()) out.emplace_back(error{errc::not_found, {}});
      else
        out.emplace_back(foreign_message{at->first,
                                         static_cast<std::int64_t>(at->first),
                                         at->second,
                                         {},
                                         std::to_string(at->first)});
    }
    return out;
  }
  result<void> go_on() override { return {}; }

  std::map<std::uint64_t, std::string> subjects;
  std::uint64_t last = 0;
  bool is_running = true;

private:
  std::mt19937_64 random_;
  std::int64_t per_subject_;
};

constexpr std::chrono::hours id_window{1};

/// With `segment_bytes` it pages its full segments.
opened_store open_copy(storage::file_system& files, std::size_t segment_bytes = 0) {
  storage::store_options options;
  options.segment_bytes = segment_bytes;
  options.directory = "/copy";
  options.pages = segment_bytes != 0;
  options.cache = std::make_shared<storage::page_cache>(1 << 20);
  REQUIRE(files.make_directory(options.directory));
  auto opened = open_store(files, options, id_window, 0);
  REQUIRE(opened);
  return std::move(*opened);
}

} // namespace

TEST_CASE("migration: a copy ends equal to a stream that has changed under it") {
  const std::vector<std::string> filters{"s.3", "s.7"};
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    INFO("seed " << seed);
    const auto per_subject = static_cast<std::int64_t>(seed % 3);
    changing_origin origin(seed, per_subject);
    storage::memory_file_system files;
    auto opened = open_copy(files, per_subject == 0 && seed % 2 == 0 ? 1024 : 0);
    stream_copy copy(opened, origin, {per_subject, std::array{0U, 1U, 1000U}.at(seed / 3 % 3)});
    for (int round = 0; round < 4; ++round) {
      for (int n = 0; n < 150; ++n)
        origin.change();
      if (round == 3) break;
      REQUIRE(copy.follow());
      REQUIRE(opened.store->commit_here());
      REQUIRE(copy.summarize());
      REQUIRE(copy.matching(filters, {1 + seed % 50, origin.last + 5}));
    }
    origin.is_running = false;
    REQUIRE(copy.settle(origin.last, false));
    std::vector<std::uint64_t> matches;
    for (const auto& [sequence, subject] : origin.subjects)
      if (subject == filters[0] || subject == filters[1]) matches.push_back(sequence);
    CHECK(copy.matching(filters, {1, origin.last}).value() == matches);
    opened = {};
    opened = open_copy(files);
    std::map<std::uint64_t, std::string> kept;
    for (std::uint64_t n = 1; n <= origin.last; ++n)
      if (const auto m = opened.store->read(stream_seq{n})) {
        kept[n] = m->subject;
        CHECK((m->body == std::to_string(n) && m->time == static_cast<std::int64_t>(n)));
      }
    CHECK(kept == origin.subjects);
    CHECK(value(opened.store->totals().last) == origin.last);
  }
}

TEST_CASE("migration: a copy has the indexes of its full segments before the pause") {
  changing_origin origin(1, 0);
  storage::memory_file_system files;
  origin.is_running = false;
  auto opened = open_copy(files, 4096);
  stream_copy copy(opened, origin, {});
  for (int n = 0; n < 1000; ++n) {
    origin.subjects[++origin.last] = "s.a";
    REQUIRE(copy.follow());
    REQUIRE(opened.store->commit_here());
  }
  REQUIRE(copy.summarize());
  REQUIRE(opened.store->segments().size() > 10);
  for (const auto& in : opened.store->segments())
    CHECK(static_cast<bool>(files.open(opened.store->files().index_path(in->number)))
          == (in != opened.store->segments().back()));
}

TEST_CASE("migration: an open copy knows the ids that a new opening finds") {
  storage::memory_file_system files;
  const auto with_id = [](const char* id) {
    return header_builder().add("Nats-Msg-Id", id).finish();
  };
  auto opened = open_copy(files);
  opened.append("s.a", with_id("one"), "", 1);
  opened.skip(1, 2);
  CHECK(opened.last_id.empty());
  opened.append("s.a", "", "", 3);
  opened.append("s.a", with_id("four"), "", 4);
  REQUIRE(opened.store->commit_here());
  for (int opening = 1; opening <= 2; ++opening) {
    CHECK(opened.ids.find("one", 5) == stream_seq{1});
    CHECK(opened.ids.find("four", 5) == stream_seq{4});
    CHECK(opened.store->ids().ledger().between({}, stream_seq{5}).size() == 2);
    CHECK(opened.last_id == "four");
    opened = {};
    opened = open_copy(files);
  }
}

TEST_CASE("migration: an open copy keeps only the ids of its duplicate window") {
  storage::memory_file_system files;
  auto opened = open_copy(files);
  constexpr std::int64_t step = std::chrono::nanoseconds(id_window).count() / 10;
  for (std::int64_t n = 1; n <= 5000; ++n)
    opened.append("s.a", header_builder().add("Nats-Msg-Id", std::to_string(n)).finish(), "",
                  n * step);
  CHECK(opened.store->ids().ledger().between({}, stream_seq{5001}).size() == 10);
  CHECK(opened.store->ids().ledger().page_count() == 1);
}

TEST_CASE("migration: a search is repeated only for the sequences that are new to it") {
  using spans = std::vector<sequence_span>;
  match_cache cache;
  const auto searched_for = [&](const char* filter, sequence_span within) {
    spans searched;
    std::vector<std::uint64_t> all;
    const auto find = [&](sequence_span part) -> result<std::vector<std::uint64_t>> {
      searched.push_back(part);
      std::vector<std::uint64_t> out(part.last + 1 - part.first);
      std::iota(out.begin(), out.end(), part.first);
      return out;
    };
    REQUIRE(cache.visit({filter}, within, find, [&](std::uint64_t one) -> result<void> {
      CHECK(one == within.first + all.size());
      all.push_back(one);
      return {};
    }));
    CHECK(all.size() == within.last + 1 - within.first);
    return searched;
  };
  CHECK(searched_for("a", {10, 20}) == spans{{10, 20}});
  CHECK(searched_for("a", {12, 15}).empty());
  CHECK(searched_for("b", {12, 15}) == spans{{12, 15}});
  CHECK(searched_for("a", {5, 25}) == spans{{5, 9}, {21, 25}});
  cache.drop_unused();
  CHECK(searched_for("a", {20, 25}).empty());
  cache.drop_unused();
  CHECK(searched_for("a", {5, 25}) == spans{{5, 9}});
}

TEST_CASE("migration: a copy is compared with its snapshot by content") {
  changing_origin origin(1, 0);
  storage::memory_file_system files;
  auto opened = open_copy(files);
  CHECK(stream_copy(opened, origin, {}).compare({}));
  opened.store->append("s.a", "", "one", 1);
  opened.store->skip(2, 5);
  opened.store->append("s.b", "head", "two", 5);
  REQUIRE(opened.store->commit_here());
  opened = {};
  opened = open_copy(files);
  const auto compare_with = [&](const storage::message_view& second) {
    storage::message_digest sent;
    sent.add({stream_seq{1}, 1, "s.a", "", "one"});
    sent.add(second);
    return stream_copy(opened, origin, {}).compare(sent);
  };
  CHECK(compare_with({stream_seq{4}, 5, "s.b", "head", "two"}));
  CHECK(!compare_with({stream_seq{3}, 5, "s.b", "head", "two"}));
  CHECK(!compare_with({stream_seq{4}, 6, "s.b", "head", "two"}));
  CHECK(!compare_with({stream_seq{4}, 5, "s.c", "head", "two"}));
  CHECK(!compare_with({stream_seq{4}, 5, "s.b", "heat", "two"}));
  CHECK(!compare_with({stream_seq{4}, 5, "s.b", "head", "too"}));
  CHECK(!stream_copy(opened, origin, {}).compare({}));
}

TEST_CASE("migration: a copy is refused if the stream does not reach what it has accepted") {
  changing_origin origin(1, 0);
  origin.subjects = {{1, "s.a"}, {2, "s.b"}, {3, "s.c"}};
  origin.last = 3;
  origin.is_running = false;
  storage::memory_file_system files;
  auto opened = open_copy(files);
  stream_copy copy(opened, origin, {});
  CHECK(!copy.settle(4, false));
  CHECK(*copy.matching(std::vector<std::string>{"s.c", "s.a"}, {1, 3})
        == std::vector<std::uint64_t>{1, 3});
  CHECK(*copy.matching({}, {2, 2}) == std::vector<std::uint64_t>{2});
}

} // namespace troupe::jetstream::migrate_copy_test
