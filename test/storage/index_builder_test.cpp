// A start merges the segments' subjects in batches: the result is the same for batches of any size.
#include "storage/index/index_builder.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/stream_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

/// A second index of the files of a store, whose builder is driven by hand.
struct rebuilt_index {
  rebuilt_index(const stream_store& store, size_t batch_bytes)
      : files(store.files()), builder(index, batch_bytes) {
    for (const auto& in : store.segments())
      if (in->file) segments.push_back(*find_segment(files, in->number));
    index.marks.live = index.marks.next = segments.front().header.first;
    for (size_t i = 0; i < segments.size(); ++i) {
      const auto in = std::make_shared<segment>(segments[i].header, segments[i].path);
      in->has_summary = i % 3 != 0;
      segment_summary summary = *scan(i);
      builder.add(in, summary);
    }
  }
  result<segment_summary> scan(size_t position) const {
    std::string bytes = *load_segment(files, segments[position]);
    return scan_segment(bytes, segments[position], files.key.get());
  }

  const stream_files& files;
  std::vector<segment_file> segments;
  message_index index{medium::disk};
  index_builder builder;
};

struct driven_store {
  explicit driven_store(uint64_t seed) : driver(files, small_segments(), seed) {
    REQUIRE(files.make_directory("s"));
    driver.open();
    for (int i = 0; i < 900; ++i) {
      if (i % 3 == 0) driver.change();
      else driver.append();
      if (i % 5 == 0) driver.commit();
      if (i % 200 == 0) driver.compact();
    }
    driver.commit();
  }
  static store_options small_segments() {
    store_options options;
    options.directory = "s";
    options.segment_bytes = 4096;
    return options;
  }

  memory_file_system files;
  stream_driver driver;
};

} // namespace

TEST_CASE("index builder: batches of any size give each subject its messages") {
  size_t asked_again = 0;
  for (int seed = 1; seed <= troupe::test::rounds(15); ++seed) {
    const driven_store s{static_cast<uint64_t>(seed)};
    std::map<std::string, std::vector<stream_seq>> expected;
    for (const auto& [sequence, message] : s.driver.model.messages)
      expected[message.subject].push_back(sequence);
    for (const size_t batch_bytes : {0, 1000, 1 << 20}) {
      CAPTURE(seed, batch_bytes);
      rebuilt_index built{*s.driver.store, batch_bytes};
      REQUIRE(built.builder.finish(s.driver.store->totals().first, [&](size_t position) {
        REQUIRE(batch_bytes < 1 << 20);
        ++asked_again;
        return built.scan(position);
      }));
      std::map<std::string, std::vector<stream_seq>> chains;
      built.index.subjects().visit("", [&](std::string_view subject, const auto& e) {
        auto& chain = chains[std::string{subject}];
        for (stream_seq at = e.first; at != stream_seq{}; at = built.index.next_counted(at))
          chain.push_back(at);
        REQUIRE(e.messages == chain.size());
        REQUIRE(e.last == chain.back());
        return true;
      });
      REQUIRE(chains == expected);
      REQUIRE(built.index.unlinked_bridges() == 0);
    }
  }
  CHECK(asked_again > 7 * static_cast<size_t>(troupe::test::rounds(15)));
}

TEST_CASE("index builder: it fails if a segment's subjects are not given again") {
  const driven_store s{2};
  const bool is_unreadable = GENERATE(false, true);
  rebuilt_index built{*s.driver.store, 0};
  const auto again = [&](size_t) -> result<segment_summary> {
    if (is_unreadable) return error{errc::io_failed, "the disk has failed"};
    return segment_summary{};
  };
  CHECK_FALSE(built.builder.finish(s.driver.store->totals().first, again));
}

TEST_CASE("index builder: a store with more subjects than one batch opens whole") {
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  store_options options;
  options.directory = "s";
  options.segment_bytes = 1 << 20;
  const auto subject_of = [](int i) { return std::to_string(i % 40) + std::string(50'000, 'x'); };
  auto store = std::move(*stream_store::open(files, options));
  for (int i = 0; i < 240; ++i) {
    store->append(subject_of(i), "", "", 1);
    REQUIRE(store->commit_here());
  }
  REQUIRE(store->remove(stream_seq{48}));
  store->remove_before(stream_seq{5}).value();
  REQUIRE(store->commit_here());
  while (const auto work = store->plan_compaction()) {
    REQUIRE(work->run());
    store->compacted(*work);
    REQUIRE(store->commit_here());
  }
  store.reset();
  store = std::move(*stream_store::open(files, options));
  for (int i = 0; i < 40; ++i)
    CHECK(store->subject(subject_of(i)).value()->messages == (i < 4 || i == 7 ? 5U : 6U));
}
