#include <array>
#include <iterator>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/stream_copy.hpp"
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

std::unique_ptr<storage::stream_store> open_copy(storage::file_system& files,
                                                 std::size_t segment_bytes = 0) {
  storage::store_options options;
  options.segment_bytes = segment_bytes;
  options.directory = "/copy";
  REQUIRE(files.make_directory(options.directory));
  auto store = storage::stream_store::open(files, options);
  REQUIRE(store);
  return std::move(*store);
}

} // namespace

TEST_CASE("migration: a copy ends equal to a stream that has changed under it") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    INFO("seed " << seed);
    const auto per_subject = static_cast<std::int64_t>(seed % 3);
    changing_origin origin(seed, per_subject);
    storage::memory_file_system files;
    auto store = open_copy(files);
    stream_copy copy(*store, origin, {per_subject, std::array{0U, 1U, 1000U}.at(seed / 3 % 3)});
    for (int round = 0; round < 4; ++round) {
      for (int n = 0; n < 150; ++n)
        origin.change();
      if (round < 3) REQUIRE(copy.follow());
    }
    origin.is_running = false;
    REQUIRE(copy.settle(origin.last, false));
    store.reset();
    store = open_copy(files);
    std::map<std::uint64_t, std::string> kept;
    for (std::uint64_t n = 1; n <= origin.last; ++n)
      if (const auto m = store->read(stream_seq{n})) {
        kept[n] = m->subject;
        CHECK((m->body == std::to_string(n) && m->time == static_cast<std::int64_t>(n)));
      }
    CHECK(kept == origin.subjects);
    CHECK(value(store->totals().last) == origin.last);
  }
}

TEST_CASE("migration: a copy has the indexes of its full segments before the pause") {
  changing_origin origin(1, 0);
  storage::memory_file_system files;
  origin.is_running = false;
  const auto store = open_copy(files, 4096);
  stream_copy copy(*store, origin, {});
  for (int n = 0; n < 1000; ++n) {
    origin.subjects[++origin.last] = "s.a";
    REQUIRE(copy.follow());
    REQUIRE(store->commit_here());
  }
  REQUIRE(copy.summarize());
  REQUIRE(store->segments().size() > 10);
  for (const auto& in : store->segments())
    CHECK(static_cast<bool>(files.open(store->files().index_path(in->number)))
          == (in != store->segments().back()));
}

TEST_CASE("migration: a copy is compared with its snapshot by content") {
  changing_origin origin(1, 0);
  storage::memory_file_system files;
  auto store = open_copy(files);
  CHECK(stream_copy(*store, origin, {}).compare({}));
  store->append("s.a", "", "one", 1);
  store->skip(2, 5);
  store->append("s.b", "head", "two", 5);
  REQUIRE(store->commit_here());
  store.reset();
  store = open_copy(files);
  const auto compare_with = [&](const storage::message_view& second) {
    storage::message_digest sent;
    sent.add({stream_seq{1}, 1, "s.a", "", "one"});
    sent.add(second);
    return stream_copy(*store, origin, {}).compare(sent);
  };
  CHECK(compare_with({stream_seq{4}, 5, "s.b", "head", "two"}));
  CHECK(!compare_with({stream_seq{3}, 5, "s.b", "head", "two"}));
  CHECK(!compare_with({stream_seq{4}, 6, "s.b", "head", "two"}));
  CHECK(!compare_with({stream_seq{4}, 5, "s.c", "head", "two"}));
  CHECK(!compare_with({stream_seq{4}, 5, "s.b", "heat", "two"}));
  CHECK(!compare_with({stream_seq{4}, 5, "s.b", "head", "too"}));
  CHECK(!stream_copy(*store, origin, {}).compare({}));
}

TEST_CASE("migration: a copy is refused if the stream does not reach what it has accepted") {
  changing_origin origin(1, 0);
  origin.subjects = {{1, "s.a"}, {2, "s.b"}, {3, "s.c"}};
  origin.last = 3;
  origin.is_running = false;
  storage::memory_file_system files;
  const auto store = open_copy(files);
  stream_copy copy(*store, origin, {});
  CHECK(!copy.settle(4, false));
  CHECK(*copy.matching(std::vector<std::string>{"s.c", "s.a"}, {1, 3})
        == std::vector<std::uint64_t>{1, 3});
  CHECK(*copy.matching({}, {2, 2}) == std::vector<std::uint64_t>{2});
}

} // namespace troupe::jetstream::migrate_copy_test
