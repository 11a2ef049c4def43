// Raft's messages and the beat. raft_transport_test.cpp fixes the envelope.
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/raft/lineage_core.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/raft/beat.hpp"
#include "protocol/raft/raft_message.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::raft;
using troupe::test::recorded::recording;

namespace {

using raft_body = decltype(raft_message::body);

struct message_codec {
  static std::string write(const raft_message& x) {
    std::string head, all;
    for (const std::string_view part : encode_message(x, head))
      all += part;
    return all;
  }
  static auto read(std::string_view bytes) { return decode_message(bytes); }
};

append_request full_append(const std::string& on) {
  const membership members{.voters = {node_id{41}, node_id{42}}, .learners = {node_id{43}}};
  const auto body = [](const std::string& text) {
    return std::make_shared<const std::string>(text);
  };
  const std::vector<log_entry> entries{{.at = {.index = log_index{3}, .term = term_number{4}},
                                        .kind = entry_kind::empty,
                                        .body = nullptr},
                                       {.at = {.index = log_index{4}, .term = term_number{5}},
                                        .kind = entry_kind::command,
                                        .body = body("command")},
                                       {.at = {.index = log_index{5}, .term = term_number{6}},
                                        .kind = entry_kind::members,
                                        .body = body(encode_members(members))}};
  const doubt_notice doubt{.of = incarnation{7},
                           .ends_at = log_index{8},
                           .members_since = log_index{9},
                           .members = members};
  return {.previous = {.index = log_index{2}, .term = term_number{3}},
          .commit = log_index{11},
          .last = log_index{12},
          .held_by_all = log_index{10},
          .round = 13,
          .bytes_ahead = 14,
          .wants_answer = on == "wants_answer",
          .is_oldest = on == "is_oldest",
          .is_established = on == "is_established",
          .doubt = doubt,
          .entries = entries};
}

} // namespace

TEST_CASE("bytes: the messages of Raft are as recorded", "[bytes]") {
  recording r("raft.txt");
  static_assert(std::variant_size_v<raft_body> == 8, "record the new message");
  const auto check = [&r](const std::string& name, const raft_body& body) {
    const raft_message sent{
        .term = term_number{300}, .sender = incarnation{31}, .is_in_doubt = true, .body = body};
    r.check(name, sent, message_codec{});
  };
  check("hello", hello{});
  check("resignation", resignation{});
  check("timeout_now", timeout_now{});
  for (const std::string on : {"is_pre", "is_forced"})
    check("vote_request." + on,
          vote_request{.last = {.index = log_index{2}, .term = term_number{3}},
                       .is_pre = on == "is_pre",
                       .is_forced = on == "is_forced"});
  for (const std::string on : {"is_pre", "is_granted"})
    check("vote_answer." + on, vote_answer{.asker = incarnation{2},
                                           .asked_in = term_number{3},
                                           .is_pre = on == "is_pre",
                                           .is_granted = on == "is_granted",
                                           .holders = {node_id{4}, node_id{5}}});
  check("append_request.empty", append_request{});
  for (const std::string on : {"wants_answer", "is_oldest", "is_established"})
    check("append_request." + on, full_append(on));
  const append_refusal refused{.previous = log_index{11},
                               .hint = {.index = log_index{12}, .term = term_number{13}}};
  check("append_answer", append_answer{.asker = incarnation{2},
                                       .matched = log_index{4},
                                       .acked = log_index{3},
                                       .committed = {.index = log_index{7}, .term = term_number{8}},
                                       .round = 9,
                                       .is_receiving = true,
                                       .refusal = refused,
                                       .reluctant = reluctance::no_files});
  check("owner_note", owner_note{.body = "body"});
}

TEST_CASE("bytes: a lazy append has the highest bit of its kind", "[bytes]") {
  append_request append;
  std::string plain, lazy;
  encode_message({term_number{1}, incarnation{2}, false, append}, plain);
  append.is_lazy = true;
  encode_message({term_number{1}, incarnation{2}, false, append}, lazy);
  CHECK(lazy == '\x85' + plain.substr(1));
  CHECK(std::get<append_request>(decode_message(lazy).value_or(raft_message{}).body).is_lazy);
  encode_message({term_number{1}, incarnation{2}, false, hello{}}, plain);
  CHECK_FALSE(decode_message('\x80' + plain.substr(1)));
}

TEST_CASE("bytes: the marks of stores, in the file `peers` and in a beat", "[bytes]") {
  const lineage_record record{{store_mark{3, 4}}, {peer_mark{node_id{5}, {6, 7}}}};
  CHECK(encode_fields(record) == "\1\3\4\1\5\6\7");
  CHECK(decode_fields<lineage_record>("\1\3\4\1\5\6\7") == record);
  const std::string head = R"({"level":1,"node":2,"start":3,"reactors":4,"run":3,"frames":4,)";
  const beat read = read_beat(head + R"("peer_stores":[5,6,7]})").value_or(beat{});
  CHECK(lineage_record{{read.store}, read.peer_stores} == record);
  CHECK_FALSE(read_beat(head + R"("peer_stores":[5,6]})"));
}

// A beat may gain members, so only the reader is fixed.
TEST_CASE("bytes: a beat of level 1 is read", "[bytes]") {
  for (const std::string on :
       {"fit", "leaving", "has_streams", "outpost", "memory_full", "disk_full", "meta_offline"}) {
    INFO(on);
    const auto read = read_beat(R"({"level":1,"node":2,"start":3,"reactors":4,"name":"n",)"
                                R"("cluster":"c","tags":["a","b"],"domain":5,"memory_room":-1,)"
                                R"("disk_room":6,"hears":[7,8],")"
                                + on + R"(":true})");
    REQUIRE(read);
    CHECK(read->level == 1);
    CHECK(read->sender == node_id{2});
    CHECK(read->start == incarnation{3});
    CHECK(read->reactors == 4);
    CHECK(read->is_fit == (on == "fit"));
    CHECK(read->is_leaving == (on == "leaving"));
    CHECK(read->facts.name == "n");
    CHECK(read->facts.cluster == "c");
    CHECK(read->facts.tags == std::vector<std::string>{"a", "b"});
    CHECK(read->facts.domain == domain_id{5});
    CHECK(read->facts.has_streams == (on == "has_streams"));
    CHECK(read->facts.is_outpost == (on == "outpost"));
    CHECK(read->facts.is_memory_full == (on == "memory_full"));
    CHECK(read->facts.is_disk_full == (on == "disk_full"));
    CHECK(read->facts.is_meta_offline == (on == "meta_offline"));
    CHECK(read->facts.memory_room == -1);
    CHECK(read->facts.disk_room == 6);
    CHECK(read->hears == std::vector{incarnation{7}, incarnation{8}});
  }
}
