#include <algorithm>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/comparison_core.hpp"
#include "actors/jetstream/migrate/failed_jobs_core.hpp"
#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/migrate/space_plan_core.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream::migrate_jobs_test {
namespace {

using numbers = std::vector<std::uint64_t>;
using enum retention_policy;

struct listed_messages final : message_index {
  result<std::uint64_t> first_at(std::int64_t) const override { return std::uint64_t{1}; }
  result<numbers> matching(std::span<const std::string>, sequence_span within) const override {
    numbers out = all;
    std::erase_if(out, [&](std::uint64_t n) { return n < within.first || n > within.last; });
    return out;
  }
  numbers all;
};

moved_consumer worker(int max_deliver, consumer_summary summary,
                      ack_policy ack = ack_policy::explicit_acks) {
  consumer_config config;
  config.ack = ack;
  config.max_deliver = max_deliver;
  return {"C", to_json(config), 0, summary, {}};
}

found_positions search(retention_policy retention, const numbers& stored,
                       const std::vector<moved_consumer>& consumers) {
  listed_messages index;
  index.all = stored;
  const auto found = find_positions(retention, consumers, index, 7);
  REQUIRE(found);
  return *found;
}

numbers failed_of(const found_positions& found, std::size_t consumer = 0) {
  const storage::consumer_state& state = found.states.at(consumer);
  numbers out;
  for (const storage::pending_message& m : state.pending) {
    CHECK((m.stream > state.ack_floor.stream && m.consumer > state.ack_floor.consumer));
    CHECK(m.consumer <= state.delivered.consumer);
    if (m.time == 0) out.push_back(value(m.stream));
  }
  return out;
}

} // namespace

TEST_CASE("migration: a message that a stream retains behind its consumer has failed") {
  for (const retention_policy retention : {workqueue, interest}) {
    moved_consumer one = worker(1, {{6, 6}, {5, 5}, 1});
    CHECK(failed_of(search(retention, {2, 4, 6, 7}, {one})) == numbers{2, 4});
    one.acked = {{4, 4}}; // its removal is under way
    CHECK(failed_of(search(retention, {2, 4, 6, 7}, {one})) == numbers{2});
    CHECK(failed_of(search(retention, {2}, {worker(3, {{6, 6}, {6, 6}, 0, 0})})).empty());
    // One of the two is pending, and nobody tells which.
    const found_positions both = search(retention, {2, 4}, {worker(2, {{5, 4}, {1, 1}, 1, 1})});
    CHECK((both.states[0].pending.size() == 2 && both.repeats.empty()));
  }
}

TEST_CASE("migration: the count tells a failed job from the messages of other consumers") {
  const moved_consumer done = worker(2, {{7, 6}, {7, 6}, 0, 1});
  const moved_consumer slow = worker(-1, {{4, 4}, {4, 4}, 0});
  found_positions found = search(interest, {2, 5, 6}, {done, slow});
  CHECK((failed_of(found) == numbers{2} && position_remarks({}, found.failed).empty()));

  found = search(interest, {5, 6}, {done, slow});
  CHECK((failed_of(found) == numbers{5, 6} && found.failed.at(0).awaited == 2));
  CHECK(!position_remarks({}, found.failed).at(0).remedy.empty());

  found = search(interest, {2, 3}, {done, done});
  CHECK((failed_of(found, 1) == numbers{2, 3} && found.failed.at(1).shared == 2));
  CHECK(position_remarks({}, found.failed).at(0).remedy.empty());

  found = search(interest, {2, 6}, {done, worker(2, {{7, 6}, {5, 5}, 0, 1})});
  CHECK((failed_of(found, 0) == numbers{2} && failed_of(found, 1) == numbers{6}));
}

TEST_CASE("migration: with the retention limits no acknowledged message counts as failed") {
  const numbers all{1, 2, 3, 4};
  CHECK(failed_of(search(limits, all, {worker(1, {{3, 3}, {0, 0}, 0})})) == numbers{1});
  CHECK(failed_of(search(limits, {2, 3}, {worker(1, {{3, 3}, {0, 0}, 0})})).empty());
  CHECK(failed_of(search(limits, all, {worker(2, {{6, 4}, {2, 2}, 0, 2})})) == numbers{3, 4});
  CHECK(failed_of(search(limits, all, {worker(1, {{3, 3}, {1, 1}, 0}, ack_policy::all)}))
        == numbers{2, 3});
  const found_positions found = search(limits, all, {worker(2, {{6, 4}, {3, 2}, 0, 2})});
  CHECK((failed_of(found) == numbers{3} && found.failed.at(0).unnamed == 1));
  CHECK(search(limits, all, {worker(-1, {{4, 4}, {1, 1}, 1})}).repeats.at(0).oldest == 2);
}

TEST_CASE("migration: the streams of a run share the room") {
  json_reader reader;
  space_plan_core room;
  for (const char* server : {R"({"max_storage":900,"storage":800})", R"({"disk_free":200})", "{}"})
    room.add_server(json_value::read(reader, server));
  room.add_account("A", json_value::read(reader, R"({"memory":10,"limits":{"max_memory":100}})"));
  room.add_account(
      "T",
      json_value::read(reader, R"({"tiers":{"R3":{"limits":{"max_memory":50,"max_streams":2}}}})"));
  stream_config stream;
  stream.storage = storage_type::file;
  stream.num_replicas = 3;
  CHECK((room.take("A", stream, 60) && !room.take("B", stream, 60) && room.take("B", stream, 40)));
  stream.num_replicas = 2;
  CHECK((!room.take("A", stream, 101) && room.take("A", stream, 100)));
  stream.storage = storage_type::memory;
  stream.num_replicas = 3;
  CHECK((!room.take("A", stream, 31) && room.take("A", stream, 30) && !room.take("A", stream, 1)));
  CHECK((!room.take("T", stream, 51) && room.take("T", stream, 50)));
  CHECK((room.take("T", stream, 0) && !room.take("T", stream, 0)));
  stream.max_bytes = 20;
  CHECK((room.take("A", stream, 0) && !room.take("A", stream, 0)));
}

TEST_CASE("migration: the comparison names a difference of each kind") {
  const std::vector consumers{worker(2, {{3, 3}, {2, 2}, 1})};
  served_stream equal;
  equal.info.config = *read_stream_config(R"({"name":"S","subjects":["s"],"storage":"file"})");
  equal.info.state = {4, 400, 1, 4, 0, 0, {}};
  equal.consumers = {{"C", *read_consumer_config(consumers[0].config), 0, consumers[0].summary}};
  foreign_stream theirs = equal.info;
  theirs.config = moved_config(theirs.config);
  const copy_report copy{{}, 4, 400, 4};
  const auto names = [&](const char* words, auto change) {
    served_stream ours = equal;
    change(ours);
    return moved_difference(theirs, consumers, copy, ours).find(words) != std::string::npos;
  };
  CHECK(moved_difference(theirs, consumers, copy, equal).empty());
  CHECK(names("up to sequence 3", [](auto& s) { s.info.state.last = 3; }));
  CHECK(names("has 3 messages", [](auto& s) { s.info.state.messages = 3; }));
  CHECK(names("399 bytes", [](auto& s) { s.info.state.bytes = 399; }));
  CHECK(names("in max_msgs", [](auto& s) { s.info.config.max_msgs = 9; }));
  CHECK(names("is missing", [](auto& s) { s.consumers.clear(); }));
  CHECK(names("in max_deliver", [](auto& s) { s.consumers[0].config.max_deliver = 3; }));
  CHECK(names("ack floor 1", [](auto& s) { s.consumers[0].summary.floor.stream = 1; }));
  CHECK(names("has 4 deliveries", [](auto& s) { s.consumers[0].summary.delivered = {4, 4}; }));

  served_stream later = equal;
  later.info.state = {6, 600, 1, 6, 0, 0, {}};
  later.consumers[0].summary = {{7, 6}, {7, 6}, 0};
  CHECK(later_difference(theirs, consumers, later).empty());
  later.consumers[0].summary = {{2, 2}, {2, 2}, 0};
  CHECK(later_difference(theirs, consumers, later).find("has 2 deliveries") != std::string::npos);
  later.info.state.last = 3;
  CHECK(later_difference(theirs, consumers, later).find("4 to 4") != std::string::npos);

  theirs.state.last = 6;
  CHECK(names("sequences 5 to 6", [](auto&) {}));
}

} // namespace troupe::jetstream::migrate_jobs_test
