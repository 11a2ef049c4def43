// What a store makes of full segments and index files that lack messages, and what searches make
// of a store that is opened anew.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "test/catch.hpp"
#include "test/storage/paged_fixture.hpp"

using namespace troupe;
using namespace troupe::storage;
using storage::test::paged_fixture;

namespace {

/// 2,000 messages on 20 subjects in about 20 segments.
struct twenty_subjects : paged_fixture {
  twenty_subjects() {
    for (int i = 1; i <= 2000; ++i)
      store->append("k." + std::to_string(i % 20) + (i % 2 == 0 ? ".even" : ".odd"), "", "body", i);
    REQUIRE(store->commit_here());
  }

  /// Opens the store with or without paging, and `step` goes on with the other kind.
  template <class F>
  bool reopen_within(bool pages, int steps, const F& step) {
    options.pages = pages;
    open();
    for (; steps > 0; --steps)
      if (step().is_done) return false;
    options.pages = !pages;
    open();
    while (!step().is_done) {
    }
    return true;
  }
};

} // namespace

TEST_CASE_METHOD(twenty_subjects, "reopening: a count that is under way stays exact") {
  const subject_filters even{{"k.*.even"}};
  for (const bool pages : {true, false})
    for (int steps = 1;; steps += 1 + steps / 4) {
      message_count count{stream_seq{501}, change_reports::unreported};
      if (!reopen_within(pages, steps, [&] { return store->advance(count, even, 20); })) break;
      CAPTURE(pages, steps);
      REQUIRE(count.messages() == 750);
    }
}

TEST_CASE_METHOD(twenty_subjects, "reopening: a search for last messages finds each subject once") {
  const subject_filters even{{"k.*.even"}};
  std::map<std::string, stream_seq> expected;
  for (uint64_t i = 982; i <= 1000; i += 2)
    expected["k." + std::to_string(i % 20) + ".even"] = stream_seq{i};
  for (const bool pages : {true, false})
    for (int steps = 1;; steps += 1 + steps / 4) {
      last_search search{stream_seq{1001}};
      std::map<std::string, stream_seq> lasts;
      const auto note = [&](std::string_view subject, stream_seq last) {
        REQUIRE(lasts.emplace(subject, last).second);
      };
      if (!reopen_within(pages, steps, [&] { return store->advance(search, even, 8, note); }))
        break;
      CAPTURE(pages, steps);
      REQUIRE(lasts == expected);
    }
}

TEST_CASE_METHOD(paged_fixture, "paging: a segment that has lost its last frames stays resident") {
  std::vector<stream_seq> lost;
  options.on_lost = [&](sequence_range range) { lost.push_back(range.first); };
  open();
  for (int i = 1; i <= 10; ++i)
    store->append("early", "", "body", i);
  REQUIRE(store->commit_here());
  const uint64_t cut = store->segments()[0]->end;
  while (store->segments().size() < 3)
    store->append("late", "", "body", 11);
  REQUIRE(store->commit_here());
  const auto file = *files.open("s/1.seg");
  if (GENERATE(false, true)) REQUIRE(file->truncate(cut));
  else REQUIRE(write_part(*file, cut, std::string(*file->size() - cut, '\0')));

  const auto work = store->plan_compaction();
  CHECK(work->run().error().code == errc::malformed);
  store->compacted(*work);
  keep_up();
  CHECK_FALSE(store->is_paged());
  CHECK(store->suspects() == std::vector<uint64_t>{1});
  REQUIRE(lost.size() == store->segments()[0]->messages - 10);
  CHECK(lost.front() == stream_seq{11});
}

TEST_CASE_METHOD(twenty_subjects, "paging: a start rejects a list that contradicts its head") {
  keep_up();
  const stream_files paths = store->files();
  const segment_file segment = *find_segment(paths, 2);
  std::string bytes = *read_file(files, paths.index_path(2));
  const index_prefix prefix = *decode_index_prefix(bytes, segment);
  const auto index = store->segments()[1]->pages;
  const page_request directory{page_kind::list_directory, index->head().list_directory};
  const page_place place =
      (*index->read(paths, files.open(paths.index_path(2))->get(), directory, wait_mode::may_wait))
          ->children.front()
          .place;
  // Its first run has no bytes in common, a subject, a count, and its first sequence.
  std::string page = bytes.substr(place.offset, place.size);
  REQUIRE(open_page(page, place.offset, prefix, nullptr));
  const size_t count_at = 2 + static_cast<size_t>(page[1]);
  const std::string sound = page;
  const int how = GENERATE(0, 1, 2);
  if (how == 0) --page[count_at];
  if (how == 1) page[count_at + 1] = 127; // it ends behind the segment
  if (how == 2) page[2] = 'z';            // and the next page's subjects are before it
  const uint32_t sum = format::get<uint32_t>(&bytes[place.offset + page.size()]);
  format::put_fixed(page, sum ^ crc32c(sound) ^ crc32c(page));
  REQUIRE(replace_file(files, paths.index_path(2), bytes.replace(place.offset, place.size, page)));

  open();
  CHECK(reported == std::vector{paths.index_path(2)});
  CHECK(store->totals().subjects == 20);
  CHECK(*store->messages_from("k.*.odd", {}) == 1000);
}
