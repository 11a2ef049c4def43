// Which missing messages a restore excuses.
#include "actors/jetstream/operator/restore_comparison.hpp"

#include "test/catch.hpp"

namespace troupe::jetstream {

TEST_CASE("a restored stream may lack a message only for a cause") {
  stream_config config;
  compared_stream stream{config};
  archived_consumers found;
  const auto is_excused = [&] {
    return may_have_removed(stream, found, {stream_seq{5}, 0, "s.a", {}, {}});
  };

  SECTION("a limit removes the oldest, for newer ones") {
    config.max_msgs = 9;
    stream.found_first = 6;
    CHECK_FALSE(is_excused());
    stream.has_grown = true;
    CHECK(is_excused());
    stream.found_first = 4;
    CHECK_FALSE(is_excused());
  }
  SECTION("a bucket was written") {
    config.max_msgs_per_subject = 1;
    CHECK_FALSE(is_excused());
    stream.has_grown = true;
    CHECK(is_excused());
    stream.existed = true;
    CHECK_FALSE(is_excused());
  }
  SECTION("a job's consumer has reached it") {
    config.retention = retention_policy::workqueue;
    CHECK_FALSE(is_excused());
    found["C"].state.delivered.stream = stream_seq{4};
    CHECK_FALSE(is_excused());
    found["C"].state.delivered.stream = stream_seq{5};
    CHECK(is_excused());
    found["C"].config.filter_subject = "s.b";
    CHECK_FALSE(is_excused());
  }
  SECTION("a consumer with order per key works beyond its archived position") {
    config.retention = retention_policy::workqueue;
    found["C"].config.ack = ack_policy::explicit_acks;
    found["C"].config.metadata["troupe.order_by"] = "subject";
    CHECK_FALSE(is_excused());
    found["C"].state.delivered.consumer = storage::consumer_seq{1};
    CHECK(is_excused());
  }
  SECTION("no consumer has an interest") {
    config.retention = retention_policy::interest;
    found["C"].config.filter_subject = "s.b";
    CHECK(is_excused());
    found["D"].config.filter_subject = "s.*";
    CHECK_FALSE(is_excused());
  }
}

} // namespace troupe::jetstream
