#include "storage/segment/segment_index.hpp"

#include <map>
#include <random>

#include "test/catch.hpp"
#include "test/effort.hpp"

using namespace troupe;
using namespace troupe::storage;

TEST_CASE("segment index: it knows offset, size and next message of each") {
  struct slot {
    uint64_t offset;
    size_t size;
    stream_seq next{};
  };
  for (int seed = 0; seed < troupe::test::rounds(200); ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random{static_cast<uint64_t>(seed)};
    segment_index index{stream_seq{1000}};
    std::map<stream_seq, slot> expected;
    stream_seq next{1000 + random() % 3};
    uint64_t offset = 128;
    for (int i = 0; i < 300; ++i) {
      const uint64_t far = random() % 50;
      next = next + 1
             + (far == 0   ? random() % 1000
                : far == 1 ? random() % 300'000'000 % (i == 200 ? ~uint64_t{0} : 5000)
                           : far < 10);
      offset += random() % 4 == 0 ? random() % 400 : 0;
      const size_t size = 28 + random() % 500;
      index.push(next, offset, size, false);
      expected[next] = {offset, size, {}};
      offset += size;
      const auto from = std::next(expected.begin(), static_cast<long>(random() % expected.size()));
      if (from->first < next) {
        index.lead(index.find(from->first), next);
        from->second.next = next;
      }
    }
    for (const auto& [sequence, s] : expected) {
      const size_t at = index.find(sequence);
      REQUIRE(at != segment_index::none);
      REQUIRE(index.sequence(at) == sequence);
      REQUIRE(index.live(at));
      REQUIRE(index.offset(at) == s.offset);
      REQUIRE(index.size(at) == s.size);
      REQUIRE(index.next_of_subject(at) == s.next);
      const size_t before = index.find(sequence - 1);
      REQUIRE((before == segment_index::none || expected.contains(sequence - 1)
               || !index.live(before)));
    }
    REQUIRE(index.find_from(next + 1) == index.slots());
  }
}

TEST_CASE("segment index: a message takes 8 bytes") {
  segment_index index{stream_seq{1}};
  uint64_t offset = 128;
  for (uint64_t s = 1; s <= 100'000; ++s, offset += 100)
    index.push(stream_seq{s}, offset + s / 10 * 48, 100, false);
  index.seal();
  REQUIRE(index.memory() == 800'000);
}
