#include "protocol/codec/field_codec.hpp"

#include "protocol/raft/beat.hpp"
#include "test/catch.hpp"
#include "test/next_release.hpp"

using namespace troupe;
using troupe::test::next_level;

namespace {

struct growing_record {
  std::uint64_t first = 0, added = 9, last = 0;
  bool operator==(const growing_record&) const = default;
};
void fields(auto& io, growing_record& x) {
  io(x.first);
  io.since(next_level, x.added);
  io(x.last);
}

} // namespace

TEST_CASE("field codec: a field travels from its level on, and an earlier release refuses it") {
  using records = std::vector<growing_record>;
  const records both{{1, 2, 3}, {4, 5, 6}};
  const std::string early = encode_fields(both, first_level),
                    late = encode_fields(both, next_level);
  CHECK(early == "\2\1\3\4\6");
  CHECK(late == std::string(9, '\xff') + char{next_level} + "\2\1\2\3\4\5\6");
  CHECK_FALSE(decode_fields<records>(late));
  std::string_view unaware = late; // a reader of level 1 begins each value with a number
  CHECK_FALSE(codec::take_number(unaware));
  const troupe::test::running_release as(troupe::test::next_release);
  CHECK(decode_fields<records>(late) == both);
  CHECK(decode_fields<records>(early) == records{{1, 9, 3}, {4, 9, 6}});
  for (std::size_t size = 0; size < late.size(); ++size)
    CHECK_FALSE(decode_fields<records>(late.substr(0, size)));
}

TEST_CASE("field codec: the largest number is no mark of a level") {
  CHECK(decode_fields<std::uint64_t>(encode_fields(UINT64_MAX)) == UINT64_MAX);
}

TEST_CASE("envelope: it has the writer's level, and a reader takes each up to its own") {
  const auto passes = [](level_number level) {
    std::string bytes(raft::envelope_bytes, '\0');
    raft::write_envelope(bytes.data(), {.level = level});
    return raft::read_envelope(bytes) == raft::envelope{.level = level};
  };
  CHECK_FALSE(passes(0));
  CHECK_FALSE(passes(next_level));
  const troupe::test::running_release as(troupe::test::next_release);
  CHECK(passes(first_level));
  CHECK(passes(next_level));
}

TEST_CASE("beat: one without a release or level is read, and a release is one word") {
  const std::string front = R"({"level":1,"node":1,"start":1,"reactors":1)";
  CHECK(raft::read_beat(front + "}").value().release.empty());
  CHECK(raft::read_beat(front + "}").value().facts.domain_level == first_level);
  CHECK(raft::read_beat(front + R"(,"awaits_floor":true})").value().awaits_floor);
  CHECK_FALSE(raft::read_beat(front + R"(,"release":"1\n2"})"));
}
