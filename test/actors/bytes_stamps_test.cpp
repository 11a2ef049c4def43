#include "actors/jetstream/stream/sender_table.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"

namespace troupe::test::recorded {

TEST_CASE("bytes: stamps, receipts and the records of senders are as recorded", "[bytes]") {
  using std::chrono::nanoseconds;
  const publish_stamp stamp{.sender = 0xab, .number = 32, .previous = 30, .floor = 29, .tag = 5};
  std::string name = publish_group(42);
  CHECK(end_group_of(name) == "_sys_.e.42");
  CHECK(publish_probe_subject(name) == "$NRG.T.P.42");
  CHECK(no_ack_subject(publish_probe_subject(name)) == "$NRG.T.P.42.N");
  CHECK(receipt_subject(43) == "$NRG.T.R.43");
  append_stamp(name, stamp);
  CHECK(name == "_sys_.p.42:ab:20:2:3:5");
  CHECK(read_stamp(name.substr(without_stamp(name).size())) == stamp);
  for (const char* bad : {"", ":1:2:1:0", ":1:2:1:0:0:", ":0:2:1:0:0", ":1:2:0:0:0", ":1:2:3:0:0",
                          ":1:2:1:2:0", ":1:x:1:0:0"})
    CHECK(!read_stamp(bad));

  recording r("stamps.txt");
  const publish_outcome outcome{
      .number = 2, .count = 3, .seq = 4, .payload = "p", .header_bytes = 5};
  const leader_status status{.probe = 6, .leadership = 7, .accepted = 8, .age = nanoseconds(9)};
  r.check("publish_receipt",
          publish_receipt{.group = "g",
                          .from = 10,
                          .through = 11,
                          .known_from = 12,
                          .ack_start = "a",
                          .outcomes = {outcome},
                          .status = status,
                          .has_moved = true},
          codec_of_level_2<publish_receipt, encode_fields<publish_receipt>>{});
  r.check("sender_record",
          sender_record{.sender = 6,
                        .floor = 7,
                        .taken = 8,
                        .at = nanoseconds(9),
                        .complete_since = nanoseconds(10),
                        .outcomes = {outcome}},
          codec_of_level_2<sender_record, encode_fields<sender_record>>{});
  r.check(
      "relay_note",
      replica_note{relay_note{raft::term_number{2}, 3, false, {{"s", "r", "pp", 2, false, stamp}}}},
      codec_of_level_2<replica_note, encode_note>{});
  relay_note first{raft::term_number{2}, 3, false, {}};
  first.atomic = relayed_batches{stream_seq{4}, {relayed_batch{"i", {{"s", "h", "b"}}}}};
  first.atomic->log_end = raft::log_index{5};
  r.check("relay_note.atomic", replica_note{first}, codec_of_level_2<replica_note, encode_note>{});
}

} // namespace troupe::test::recorded
