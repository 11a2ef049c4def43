// The changes of a stream's cold part, its files' records, and the notes that carry them.
#include <string>

#include "storage/cold/cold_state.hpp"
#include "storage/cold/object_format.hpp"
#include "storage/replica/entry_format.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::storage;
using raft::log_index;
using troupe::test::recorded::codec_of_level_3;
using troupe::test::recorded::recording;

TEST_CASE("bytes: cold rows, their changes and their notes are as recorded", "[bytes]") {
  recording r("cold.txt");
  const cold_row row{.name = "name",
                     .number = 2,
                     .first = stream_seq{3},
                     .end = stream_seq{4},
                     .salt = 5,
                     .size = 6,
                     .index_offset = 7,
                     .index_bytes = 8,
                     .list_offset = 9,
                     .plain_bytes = 10,
                     .directory_sum = 11,
                     .first_time = 12,
                     .secret = "secret",
                     .generation = 13,
                     .time_before = 14,
                     .carried = {carried_message{15, 16, true, "record"}}};
  const cold_removal removal{"ranges", 17, 18, {cold_run{19, 20, 21, 22}}, 23, true};
  const cold_change stored = cold_stored{row, removal, "list"};
  const cold_change removed =
      cold_removed{24, removal, {cold_subject_removal{"subject", 25, stream_seq{26}}}};
  const cold_change order = cold_order{"name", cold_stage::ordered, 27};
  const cold_record record{28, stream_seq{29}, 30, {stored, removed, order}, {log_index{31}, 32}};
  r.check("cold_record", record);
  r.check_written("cold.log", cold_log_header() + encode_cold_record(record, nullptr));
  r.check_written("cold_head",
                  encode_cold_head({cold_origin{"account", "stream", "config"}, row}, nullptr));

  const format::store_digest digest{stream_seq{2}, stream_seq{3}, 4, 5, 6, stream_seq{7}, 8};
  std::string effects;
  format::put_cold(effects, order);
  format::put_digest(effects, digest);
  format::put_cold_range(effects, {stream_seq{9}, log_index{10}});
  r.check_written("effects", effects);
  r.check("replica_checkpoint",
          replica_checkpoint{.marks = {}, .digest = digest, .cold_mark = log_index{9}});

  const codec_of_level_3<replica_note, encode_note> level_3;
  const cold_list_id id{2, 3};
  r.check<replica_note>("cold_request", cold_request{{4, 5, 6}, log_index{7}, {id}}, level_3);
  r.check<replica_note>(
      "cold_note", cold_note{4, raft::term_number{5}, {6, 7, 8, "piece"}, {cold_list{id, "list"}}},
      level_3);
}
