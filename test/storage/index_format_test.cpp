// The index file of a full segment, and the set of its gaps.
#include "storage/index/index_format.hpp"

#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>

#include "storage/stream_store.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

/// A scanned segment with skips, headers, and subjects that are dense, rare and long.
struct indexed_segment {
  indexed_segment(uint64_t seed, uint64_t messages, uint64_t subjects) : random(seed) {
    REQUIRE(disk.make_directory("s"));
    store_options options;
    options.directory = "s";
    if (seed % 2 == 0) options.key = key = std::make_shared<data_key>("key", cipher_kind::chacha);
    const auto store = stream_store::open(disk, options);
    for (uint64_t i = 0; i < messages; ++i) {
      const uint64_t pick = i < messages / 4 ? 0 : random() % subjects;
      const std::string subject = "orders." + std::to_string(pick);
      (*store)->append(pick == 7 ? subject + std::string(300, 'x') : subject,
                       random() % 5 == 0 ? "h" : "", std::string(random() % 200, 'b'), 1);
      if (seed % 3 == 0 && random() % 50 == 0) (*store)->skip(random() % 100, 1);
    }
    REQUIRE((*store)->commit_here());
    const stream_files files{&disk, "s", key};
    file = *find_segment(files, 1);
    summary = *scan_stored_segment(files, file);
    bytes = encode_index(summary, file, key.get()).value();
  }

  std::mt19937_64 random;
  storage::test::faulty_file_system disk{1};
  data_key_ptr key;
  segment_file file;
  segment_summary summary;
  std::string bytes;
};

} // namespace

TEST_CASE("index file: its subjects are sorted and counted, however alike they are") {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    storage::test::faulty_file_system disk{1};
    REQUIRE(disk.make_directory("s"));
    store_options options;
    options.directory = "s";
    const auto store = stream_store::open(disk, options);
    std::map<std::string, summary_subject> model;
    for (uint64_t distance = 0; distance < 2000; ++distance) {
      std::string subject(1 + seed % 3 * 6, 'p');
      for (uint64_t left = random() % 4; left > 0; --left)
        subject.append(random() % 2 == 0 ? 1 : 7, "a\xc3"[random() % 2]);
      (*store)->append(subject, "", std::string(seed * 10, 'b'), 1);
      summary_subject& known =
          model.try_emplace(subject, summary_subject{0, distance, distance}).first->second;
      ++known.messages;
      known.last = distance;
    }
    REQUIRE((*store)->commit_here());
    std::string expected;
    std::string_view before;
    for (const auto& [subject, state] : model)
      put_summary_subject(expected, std::exchange(before, subject), subject, state);
    const stream_files files{&disk, "s", nullptr};
    const segment_file file = *find_segment(files, 1);
    const segment_summary summary = *scan_stored_segment(files, file);
    CHECK(summary.subjects == expected);
    CHECK(encode_index(summary, file, nullptr)); // it follows each subject's messages
  }
}

TEST_CASE("index file: it gives back the summary that it was made of") {
  for (uint64_t seed = 0; seed < 24; ++seed) {
    const indexed_segment one(seed, seed * seed * 12, 1 + seed % 4 * seed * seed);
    const auto read = decode_index(one.bytes, one.file, one.key.get());
    CAPTURE(seed);
    REQUIRE(read);
    REQUIRE((read->messages == one.summary.messages && read->subjects == one.summary.subjects));
    REQUIRE(read->marks.next == one.summary.marks.next);
    if (one.key) REQUIRE(one.bytes.find("orders") == std::string::npos);
  }
}

TEST_CASE("index file: no changed byte, cut end or other segment goes unnoticed") {
  const indexed_segment one(GENERATE(2U, 3U), 100, 9);
  for (size_t at = 0; at < one.bytes.size(); ++at) {
    std::string changed = one.bytes;
    changed[at] ^= 4;
    REQUIRE_FALSE(decode_index(changed, one.file, one.key.get()));
    REQUIRE_FALSE(decode_index(one.bytes.substr(0, at), one.file, one.key.get()));
  }
  segment_file other = one.file;
  ++other.header.salt;
  CHECK_FALSE(decode_index(one.bytes, other, one.key.get()));
}

TEST_CASE("index file: a message takes less than 5 bytes on few subjects") {
  const indexed_segment one(1, 20'000, 200);
  CHECK(one.bytes.size() < 5 * 20'000);
}

TEST_CASE("gap set: it answers as a set of sequences does, in both forms") {
  constexpr stream_seq first{1000};
  for (uint64_t seed = 0; seed < 40; ++seed) {
    std::mt19937_64 random(seed);
    gap_set gaps{first};
    std::set<stream_seq> model;
    for (stream_seq at = first + seed % 3; model.size() < 20 * seed + 1; at = at + random() % 3) {
      const sequence_range more{at, 1 + random() % (seed % 2 == 0 ? 500 : 5)};
      gaps.append(more);
      for (; at < end_of(more); ++at)
        model.insert(at);
    }
    gaps.seal();
    const gap_set whole = gaps;
    const auto some = [&] { return first - 2 + random() % (whole.end() - first + 4); };
    while (!model.empty()) {
      const stream_seq at = some(), end = std::max(at, some());
      const auto next = model.lower_bound(at);
      stream_seq gap = at;
      while (model.contains(gap))
        ++gap;
      const auto between = static_cast<uint64_t>(std::distance(next, model.lower_bound(end)));
      REQUIRE(
          (gaps.has_message(at) == model.contains(at) && gaps.next_gap(at) == gap
           && gaps.next_message(at) == (next == model.end() ? std::nullopt : std::optional{*next})
           && gaps.last_message() == *model.rbegin() && gaps.messages() == model.size()
           && gaps.messages_between(at, end) == between));
      gaps.remove(model.extract(next == model.end() ? model.begin() : next).value());
    }
    REQUIRE((!gaps.last_message() && whole.covers(gaps, first) && !gaps.covers(whole, first)));
    REQUIRE(gaps.memory() <= (whole.end() - first) / 4 + 32);
  }
}
