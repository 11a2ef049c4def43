#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "protocol/raft/raft_message.hpp"
#include "test/catch.hpp"

namespace troupe::raft {
namespace {

std::string raft_bytes(const raft_message& message) {
  std::string head, bytes;
  for (const std::string_view part : encode_message(message, head))
    bytes += part;
  return bytes;
}

raft_message sample_append() {
  const membership members{{node_id{1}, node_id{UINT64_MAX}}, {node_id{2}}};
  append_request append;
  append.previous = {log_index{7}, term_number{2}};
  append.commit = log_index{6};
  append.last = log_index{11};
  append.round = 300;
  append.doubt = {incarnation{UINT64_MAX}, log_index{10}, log_index{9}, members};
  append.entries = {
      {{log_index{8}, term_number{2}}, entry_kind::command, std::make_shared<std::string>("abc")},
      {{log_index{9}, term_number{3}}, entry_kind::empty, nullptr},
      {{log_index{10}, term_number{3}},
       entry_kind::members,
       std::make_shared<std::string>(encode_members(members))}};
  return {term_number{3}, incarnation{5}, true, append};
}

} // namespace

TEST_CASE("raft_message: an append reads back, and no part of it does", "[raft]") {
  const raft_message sent = sample_append();
  const std::string bytes = raft_bytes(sent);
  const raft_message got = decode_message(bytes).value();
  const auto& append = std::get<append_request>(got.body);
  CHECK(got.is_in_doubt);
  CHECK(append.round == 300);
  CHECK(append.entries.at(2).at == log_position{log_index{10}, term_number{3}});
  CHECK(*append.entries.at(0).body == "abc");
  CHECK(decode_members(*append.entries.at(2).body) == append.doubt.value().members);
  CHECK(raft_bytes(got) == bytes);
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(decode_message(bytes.substr(0, size)));
  CHECK_FALSE(decode_message(bytes + '\0'));
}

TEST_CASE("raft_message: the bytes of a vote request are fixed", "[raft]") {
  using namespace std::string_literals;
  const vote_request request{{log_index{0x102}, term_number{3}}, true, false};
  CHECK(raft_bytes({term_number{4}, incarnation{5}, false, request})
        == "\3\4\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\0\2\1\0\0\0\0\0\0\3\0\0\0\0\0\0\0\1\0"s);
}

TEST_CASE("raft_message: an append that no leader sends is refused", "[raft]") {
  const std::vector<std::function<void(append_request&)>> flaws{
      [](auto& a) { a.commit = a.last + 1; },
      [](auto& a) { a.last = log_index{UINT64_MAX}; },
      [](auto& a) { a.previous.index = log_index{9}; },
      [](auto& a) { a.entries[0].at.term = term_number{1}; },
      [](auto& a) { a.entries[2].at.term = term_number{4}; },
      [](auto& a) { a.entries[0].kind = entry_kind::members; },
      [](auto& a) { a.entries[0].kind = entry_kind::empty; },
      [](auto& a) { a.entries[0].kind = entry_kind{3}; },
      [](auto& a) { a.doubt->ends_at = a.last + 1; },
      [](auto& a) { a.doubt->members.voters.clear(); },
      [](auto& a) { a.doubt->members.voters.push_back(node_id{3}); },
      [](auto& a) { a.doubt->members.learners = {node_id{1}}; },
  };
  for (size_t i = 0; i < flaws.size(); ++i) {
    raft_message message = sample_append();
    flaws[i](std::get<append_request>(message.body));
    INFO(i);
    CHECK_FALSE(decode_message(raft_bytes(message)));
  }
}

} // namespace troupe::raft
