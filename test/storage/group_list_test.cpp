// What the lists of groups of paged segments save, and what becomes of their files.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/files/posix_file_system.hpp"
#include "storage/match_search.hpp"
#include "storage/segment/segment_check.hpp"
#include "test/catch.hpp"
#include "test/data_path.hpp"
#include "test/storage/paged_fixture.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

/// Groups of 16 segments with about 100 messages each. Message `n` has the subject `k.<n % 10>`,
/// but 5 and 6,000 have `rare.one`, and 2,500 has `secret`.
struct grouped_store : storage::test::paged_fixture {
  explicit grouped_store(uint64_t group_size = 16, int messages = 6500) {
    options.group_size = group_size;
    open();
    for (int i = 1; i <= messages; ++i)
      store->append(i == 5 || i == 6000 ? "rare.one"
                    : i == 2500         ? "secret"
                                        : "k." + std::to_string(i % 10),
                    "", "0123456789", i);
    keep_up();
    build_lists();
  }

  /// Returns how many it has built.
  int build_lists() const {
    int built = 0;
    for (; const auto work = store->plan_group_list(); ++built) {
      REQUIRE((built < 100 && work->run()));
      store->compacted(*work);
      REQUIRE(store->commit_here());
    }
    return built;
  }
  /// Returns how many pages the call reads with empty caches.
  template <class F>
  uint64_t pages_of(const F& call) {
    store->rest();
    for (const auto& in : store->segments()) {
      if (in->pages) options.cache->forget(in->pages->number());
      if (in->group && in->group->whole.pages)
        options.cache->forget(in->group->whole.pages->number());
    }
    const uint64_t before = options.cache->loads();
    call();
    return options.cache->loads() - before;
  }
  stream_seq next_match(const std::string& filter, uint64_t from) const {
    const subject_filters filters{{filter}};
    match_search search;
    for (stream_seq at{from};;) {
      const search_result step = search.next(*store, filters, at, 100);
      if (step.what == search_result::outcome::none) return {};
      at = step.sequence;
      if (step.what == search_result::outcome::found) return at;
      if (step.what == search_result::outcome::needs_read) REQUIRE(store->prefetch(at)());
    }
  }
  stream_seq last_up_to(const std::string& subject, uint64_t up_to) const {
    const subject_filters filters{{subject}};
    stream_seq found{};
    for (last_search search{stream_seq{up_to}};;) {
      const step_result step =
          store->advance(search, filters, 100, [&](std::string_view, stream_seq s) { found = s; });
      if (step.is_done) return found;
      if (step.needs_read) REQUIRE(store->prefetch(*step.needs_read)());
    }
  }
  uint64_t count(const std::string& filter, uint64_t from) const {
    return *store->messages_from(filter, stream_seq{from});
  }
  void remove(uint64_t sequence, bool erase = false) const {
    while (!store->remove(stream_seq{sequence}, erase))
      REQUIRE((store->contains(stream_seq{sequence}) && store->prefetch(stream_seq{sequence})()));
  }
  const std::shared_ptr<segment>& segment_of(uint64_t sequence) const {
    return *index_of(*store).segment_from(stream_seq{sequence});
  }
  std::string list_path(uint64_t sequence) const {
    return store->files().group_path(segment_of(sequence)->number);
  }
  long lists() const {
    return std::ranges::count_if(
        files.paths(), [](const std::string& path) { return path.starts_with("s/2000000000"); });
  }
};

} // namespace

TEST_CASE("group lists: they save most pages of a start, a count and a rare subject") {
  const auto pages_with = [](uint64_t group_size) {
    grouped_store s{group_size};
    s.open();
    std::vector<uint64_t> pages{s.options.cache->loads()};
    CHECK(s.store->subject("k.7").value()->messages == 650);
    pages.push_back(s.pages_of([&] { CHECK(s.count("*.7", 1501) == 500); }));
    pages.push_back(s.pages_of([&] { CHECK(s.next_match("rare.one", 6) == stream_seq{6000}); }));
    pages.push_back(s.pages_of([&] { CHECK(s.next_match("*.one", 6) == stream_seq{6000}); }));
    pages.push_back(s.pages_of([&] { CHECK(s.last_up_to("rare.one", 5999) == stream_seq{5}); }));
    pages.push_back(s.pages_of([&] { s.remove(6000); }));
    CHECK(s.store->last_of("rare.one") == stream_seq{5});
    CHECK(s.reported.empty());
    return pages;
  };
  const std::vector<uint64_t> without = pages_with(1), with = pages_with(16);
  CAPTURE(without, with);
  for (size_t i = 0; i < with.size(); ++i)
    CHECK(3 * with[i] < without[i]);
}

TEST_CASE_METHOD(grouped_store,
                 "group lists: after a removal only the bits serve, until a rebuild") {
  const uint64_t exact = pages_of([&] { count("*.7", 2); });
  const uint64_t rare = pages_of([&] { next_match("rare.one", 6); });
  remove(2507);
  CHECK(pages_of([&] { CHECK(count("*.7", 2) == 649); }) > exact + 16);
  CHECK(pages_of([&] { next_match("rare.one", 6); }) == rare);
  if (GENERATE(false, true)) {
    REQUIRE(store->commit_here());
    open();
    CHECK_FALSE(files.open(list_path(2507)));
  }
  CHECK(build_lists() == 1);
  CHECK(pages_of([&] { CHECK(count("*.7", 2) == 649); }) == exact);
  open();
  CHECK((build_lists() == 0 && reported.empty()));
}

TEST_CASE("group lists: only a thousandth of its messages is worth a rebuild") {
  grouped_store s{32}; // of about 3,200 messages
  REQUIRE(s.store->remove(stream_seq{100}));
  s.keep_up();
  CHECK(s.build_lists() == 0);
  for (const uint64_t more : {101U, 102U, 103U})
    REQUIRE(s.store->remove(stream_seq{more}));
  s.keep_up();
  CHECK(s.build_lists() == 1);
}

TEST_CASE_METHOD(grouped_store, "group lists: a count stays exact if a removal comes at any step") {
  const subject_filters all{{"k.*"}};
  uint64_t expected = count("k.*", 2);
  for (uint64_t steps = 1, victim = 2001;; steps += 1 + steps / 16, ++victim) {
    message_count counting{stream_seq{2}};
    bool is_done = false;
    for (uint64_t left = steps; left > 0 && !is_done; --left)
      is_done = store->advance(counting, all, 30).is_done;
    if (is_done) break;
    remove(victim);
    counting.on_remove(stream_seq{victim}, "k." + std::to_string(victim % 10));
    while (!store->advance(counting, all, 30).is_done) {
    }
    REQUIRE(counting.messages() == --expected);
    REQUIRE(store->commit_here());
    REQUIRE(build_lists() == 1);
  }
}

TEST_CASE_METHOD(grouped_store, "group lists: a bad or missing one is reported and built anew") {
  const std::string path = list_path(2500);
  const int damage = GENERATE(0, 1, 2), finder = GENERATE(0, 1, 2, 3, 4);
  CAPTURE(damage, finder);
  if (damage == 0) REQUIRE(files.remove(path));
  if (damage == 1) files.flip(path, 8 * (read_file(files, path)->find("secret") + 1));
  if (damage == 2) REQUIRE((*files.open(path))->truncate(60));
  pages_of([&] {
    if (finder == 0) CHECK(count("*", 2) == 1);
    if (finder == 1) CHECK(next_match("*", 2) == stream_seq{2500});
    if (finder == 2) CHECK(last_up_to("rare.one", 5999) == stream_seq{5});
    if (finder == 3)
      for (const auto& in : store->segments())
        segment_check{store->files(), in}.run();
  });
  if (finder == 4) open();
  // A start cannot tell a missing list from one that was never built.
  CHECK(reported == std::vector(finder == 4 && damage == 0 ? 0 : 1, path));
  CHECK((store->last_of("secret") == stream_seq{2500} && count("*.7", 2) == 650));
  CHECK(build_lists() == 1);
  reported.clear();
  open();
  CHECK((build_lists() == 0 && reported.empty()));
}

TEST_CASE("group lists: a start notices each changed byte, and a key hides the subjects") {
  grouped_store s{4, 500};
  if (GENERATE(false, true)) {
    s.options.key = std::make_shared<data_key>("key", cipher_kind::aes);
    s.open();
    REQUIRE(s.build_lists() == 1);
    CHECK_FALSE(s.files.contains("rare"));
  }
  const std::string path = s.list_path(1), sound = *read_file(s.files, path);
  for (size_t at = 0; at < sound.size(); ++at) {
    std::string changed = sound;
    CAPTURE(at, sound.size());
    changed[at] ^= 16;
    REQUIRE(replace_file(s.files, path, changed));
    s.open();
    REQUIRE(std::exchange(s.reported, {}) == std::vector{path});
    REQUIRE_FALSE(s.files.open(path));
    REQUIRE(s.count("*.7", 0) == 50);
  }
}

TEST_CASE_METHOD(grouped_store, "group lists: a start tells other messages from as many") {
  // The list lacks a message whose removal never reaches the disk.
  remove(2507);
  const std::string path = list_path(2507);
  REQUIRE(store->plan_group_list()->run());
  const std::string list = *read_file(files, path + ".tmp");
  open();
  remove(2508);
  REQUIRE((store->commit_here() && replace_file(files, path, list)));
  open();
  CHECK((count("*.7", 0) == 650 && count("*.8", 0) == 649 && reported.empty()));
}

TEST_CASE_METHOD(grouped_store, "group lists: none keeps the subject of an erased message") {
  const int when = GENERATE(0, 1, 2); // the list is in use; being built; waiting for its name
  std::shared_ptr<compaction> work;
  if (when > 0) {
    remove(2501);
    REQUIRE(store->commit_here());
    work = store->plan_group_list();
    REQUIRE(work->run());
  }
  if (when == 2) store->compacted(*work);
  remove(2500, true);
  if (when == 1) store->compacted(*work);
  REQUIRE(store->commit_here());
  CHECK_FALSE(files.contains("secret"));
  CHECK(pages_of([&] { CHECK(count("*.7", 2) == 650); }) > 0);
  keep_up();
  CHECK((build_lists() == 1 && !files.contains("secret") && reported.empty()));
}

TEST_CASE("group lists: a crash in a copy across two groups leaves none for an erasure to miss") {
  for (uint64_t calls = 0;; ++calls) {
    CAPTURE(calls);
    grouped_store s{2, 2900};
    // The segment of `secret` joins the one before it, which is of another group.
    const uint64_t number = s.segment_of(2500)->number;
    const size_t place = number - 1 - (number % 2 == 0 ? 2 : 1);
    for (stream_seq at = s.store->segments()[place]->index.first();
         at < s.store->segments()[number]->index.first(); ++at)
      if (at != stream_seq{2500}) s.remove(value(at));
    REQUIRE(s.store->commit_here());
    s.build_lists();
    const std::string list = s.list_path(2500);
    REQUIRE(read_file(s.files, list)->find("secret") != std::string::npos);
    const auto copy = s.store->plan_compaction();
    REQUIRE(copy->run());
    s.store->compacted(*copy);
    REQUIRE(s.list_path(2500) != list);
    s.files.stop_after = s.files.calls() + calls;
    const bool is_done = static_cast<bool>(s.store->commit_here());
    s.store.reset();
    s.files.kill();
    s.open();
    s.remove(2500, true);
    REQUIRE((s.store->commit_here() && !s.files.contains("secret") && s.reported.empty()));
    if (is_done) break;
  }
}

TEST_CASE_METHOD(grouped_store, "group lists: the one at the front goes with its first member") {
  const long before = lists();
  const uint64_t front = GENERATE(10U, 150U, 0U);
  const stream_seq first = front > 0 ? stream_seq{front} : store->segments()[1]->index.first();
  REQUIRE(store->wait_for_reads([&] { return store->remove_before(first).needs_read; }));
  CHECK(count("*.7", 1001) == 550);
  keep_up();
  CHECK(build_lists() == 0);
  CHECK(lists() == (front == 10 ? before : before - 1));
  CHECK(pages_of([&] { CHECK(next_match("*", 2) == stream_seq{2500}); }) > 0);
  CHECK(reported.empty());
}

TEST_CASE_METHOD(grouped_store, "group lists: a start removes those that it cannot use") {
  REQUIRE(lists() >= 3);
  if (GENERATE(false, true)) options.pages = false;
  else options.group_size = 7;
  open();
  CHECK((lists() == 0 && count("*.7", 2) == 650 && reported.empty()));
}

TEST_CASE("group lists: a group with too many subjects gets none, and is not tried again") {
  grouped_store s{16, 0};
  for (int i = 0; i < 2000; ++i)
    s.store->append("k." + std::to_string(i), "", "0123456789", 1);
  s.keep_up();
  CHECK((s.build_lists() == 1 && s.lists() == 0));
  CHECK(s.count("k.1000", 2) == 1);
}

TEST_CASE_METHOD(grouped_store, "group lists: a full disk only puts a rebuild off") {
  remove(2507);
  REQUIRE(store->commit_here());
  const auto work = store->plan_group_list();
  files.space = 0;
  CHECK(is_no_space(work->run()));
  files.space = ~uint64_t{0};
  store->compacted(*work);
  REQUIRE(store->commit_here());
  CHECK((count("*.7", 2) == 649 && build_lists() == 1 && reported.empty()));
}

// golden/group-lists is never written again: a failure here is a broken promise.
TEST_CASE("group lists: the stored ones are used, and the plain one is made byte for byte") {
  const std::string name = GENERATE("plain", "encrypted");
  grouped_store s{3, 0};
  s.store.reset();
  posix_file_system tree{file_access::read_only};
  for (const auto& entry : std::filesystem::directory_iterator(
           troupe::test::data_path("test/storage/golden/group-lists") / name))
    REQUIRE(replace_file(s.files, "s/" + entry.path().filename().string(),
                         *read_file(tree, entry.path().string())));
  if (name == "encrypted") s.options.key = std::make_shared<data_key>("key", cipher_kind::chacha);
  s.open();
  const std::string path = "s/2000000000000001.idx", stored = *read_file(s.files, path);
  REQUIRE((s.segment_of(1)->group && s.build_lists() == 0 && s.reported.empty()));
  const uint64_t last = value(s.store->totals().last);
  CHECK(s.store->subject("orders.3").value()->messages == (last + 4) / 7 - 1); // 10 is removed
  CHECK(s.last_up_to("rare", last) == stream_seq{2});
  CHECK(s.next_match("*", 3) == stream_seq{});
  REQUIRE(s.files.remove(path));
  s.open();
  REQUIRE(s.build_lists() == 1);
  if (name == "plain") CHECK(*read_file(s.files, path) == stored);
}
