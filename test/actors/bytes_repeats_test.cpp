#include <chrono>
#include <string>
#include <vector>

#include "actors/jetstream/meta/meta_calls.hpp"
#include "protocol/jetstream/repeated_requests.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;

namespace troupe {

TEST_CASE("bytes: repeated acks and pulls, and their subscriptions, are fixed", "[bytes]") {
  CHECK(repeat_subject_prefix == "$NRG.T.W.");
  CHECK(repeat_group(42, 9) == "_sys_.w.42.9");
  CHECK(raft_group_of_repeats("_sys_.w.42.9") == 42U);
  CHECK(raft_group_of_consumers("_sys_.42.c") == 42U);
  for (const char* other : {"_sys_.42", "_sys_.p.42", "_sys_.*", "_sys_..c", ".c", ""})
    CHECK(raft_group_of_consumers(other) == 0U);
  for (const char* subject :
       {"$JS.ACK.S.C.1.2.3.4.5", "$JS.ACK._.hash.S.C.1.2.3.4.5", "$JS.API.CONSUMER.MSG.NEXT.S.C"}) {
    CHECK(parse_ack_or_pull(subject).stream == "S");
    CHECK(parse_ack_or_pull(subject).consumer == "C");
  }
  CHECK(parse_ack_or_pull("$JS.API.CONSUMER.INFO.S.C").stream.empty());

  std::vector<repeated_request> one{repeated_request{"s", "r", "xy", 1, 5ns}};
  const std::string bytes = encode_repeats(one);
  CHECK(bytes == "\1\1s\1r\2xy\1\5");
  CHECK(decode_repeats(bytes).at(0).body() == "y");
  one[0].header_bytes = 3;
  CHECK(decode_repeats(encode_repeats(one)).empty());
  one[0] = {"s", "a b", "", 0, 5ns};
  CHECK(decode_repeats(encode_repeats(one)).empty());
  one[0] = {"s", "r", "", 0, -5ns};
  CHECK(decode_repeats(encode_repeats(one)).empty());
}

TEST_CASE("bytes: stranded_groups and its group_voters are fixed", "[bytes]") {
  jetstream::group_standing one;
  one.group = 7;
  one.standing.is_stranded = true;
  one.standing.settled_voters = {raft::node_id{2}, raft::node_id{3}};
  const jetstream::call_reply reply = jetstream::standings_reply({one});
  CHECK(reply.response == "\1\7\2\2\3");
  CHECK(jetstream::standings_in(reply).at(7).settled_voters == one.standing.settled_voters);
}

} // namespace troupe
