#include "protocol/raft/beat.hpp"
#include "protocol/raft/names.hpp"
#include "test/catch.hpp"

namespace troupe::raft {
namespace {

std::string enveloped(const envelope& head, std::size_t piece_bytes) {
  std::string payload(envelope_bytes + piece_bytes, 'x');
  write_envelope(payload.data(), head);
  return payload;
}

} // namespace

TEST_CASE("raft envelope: has a fixed layout", "[raft]") {
  const envelope head{envelope_kind::piece, 3,  domain_id{4}, node_id{5}, incarnation{6},
                      incarnation{7},       8U, group_id{9},  11,         10};
  std::string expected(envelope_bytes, '\0');
  for (const auto& [at, byte] : {std::pair<std::size_t, char>{0, 1},
                                 {2, 3},
                                 {8, 11},
                                 {12, 10},
                                 {16, 4},
                                 {24, 5},
                                 {32, 6},
                                 {40, 7},
                                 {48, 8},
                                 {56, 9}})
    expected[at] = byte;
  CHECK(enveloped(head, 0) == expected);
  CHECK(read_envelope(enveloped(head, 1)) == head);
}

TEST_CASE("raft envelope: a piece lies within its message and the bounds", "[raft]") {
  CHECK(read_envelope(enveloped({}, 0)));
  CHECK(!read_envelope(enveloped({}, 0).substr(1)));
  CHECK(!read_envelope(char{troupe::built_release.level + 1} + enveloped({}, 0).substr(1)));
  CHECK(!read_envelope(enveloped({.kind = envelope_kind{3}}, 0)));
  CHECK(!read_envelope(enveloped({.reactor = max_reactors}, 0)));
  CHECK(!read_envelope(enveloped({.total = 5, .offset = 3}, 3)));
  CHECK(!read_envelope(enveloped({.total = 5, .offset = UINT32_MAX}, 3)));
  CHECK(!read_envelope(enveloped({.total = 5}, 0)));
  CHECK(!read_envelope(enveloped({.kind = envelope_kind::ack, .total = 1}, 1)));
  CHECK(read_envelope(enveloped({.total = most_message_bytes}, most_piece_bytes)));
  CHECK(!read_envelope(enveloped({.total = most_message_bytes}, most_piece_bytes + 1)));
  CHECK(!read_envelope(enveloped({.total = most_message_bytes + 1}, 1)));
}

TEST_CASE("raft envelope: the subjects are the same in all releases", "[raft]") {
  CHECK(lane_subject(node_id_of("n0"), lane_number{255}) == "$NRG.T.6DVFpukC.255");
  CHECK(presence_subject(node_id_of("n0")) == "$NRG.T.6DVFpukC.up");
  CHECK(beat_subject("n0") == "$NRG.T.beat.6DVFpukC");
  CHECK(!is_presence_subject("$NRG.T.6DVFpukC.API"));
}

TEST_CASE("raft beat: reads as it was written, and ignores unknown members", "[raft]") {
  const beat sent{1,
                  node_id{UINT64_MAX},
                  incarnation{UINT64_MAX - 1},
                  4,
                  true,
                  true,
                  {"n \"0\"", "west", {"az:1", ""}, domain_id{9}, true, -1, 7},
                  {incarnation{3}, incarnation{5}}};
  CHECK(read_beat(write_beat(sent)) == sent);
  CHECK(read_beat(R"({"level":2,"node":1,"start":1,"reactors":1,"usage":[{}]})"));
  for (const char* bad : {"", "null", "{", R"({"level":1,"node":1,"start":0,"reactors":1})",
                          R"({"level":1,"node":1,"start":1,"reactors":65})",
                          R"({"level":1,"node":1,"start":1,"reactors":1,"hears":["x"]})"})
    CHECK(!read_beat(bad));
}

} // namespace troupe::raft
