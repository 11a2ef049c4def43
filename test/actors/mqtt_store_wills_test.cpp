// The wills of a server that the session store has lost.
#include <algorithm>

#include "test/actors/fixtures/mqtt_store.hpp"
#include "test/catch.hpp"

namespace troupe::mqtt::wills_test {
namespace {

using namespace std::chrono_literals;

struct lost_server {
  /// The channel says its last word 10 s after the device has come.
  void lose_device(bool retain, uint32_t delay_s = 0) {
    s.greet();
    converted_message will;
    REQUIRE_FALSE(to_headers({.topic = "w", .retain = retain}, will));
    attach_op request = troupe::test::mqtt_store::request(2, "b");
    request.will = stored_will{"w", will.block, body, delay_s};
    block = will.block;
    s.submit(request);
    s.pass(10s);
    s.publish("w", "its own");
    lost_ms = s.now_ms;
    s.pass(1s);
  }
  void publish_elsewhere(std::string_view subject) {
    s.core->on_copy({subject, plain_block(1), "online"}, {});
    s.work();
  }
  std::ptrdiff_t published_on(std::string_view subject) const {
    return std::ranges::count(s.published, subject, [](const auto& one) { return one.first; });
  }
  bool has_dropped_will() const { return std::ranges::count(s.reports, "will") == 1; }

  troupe::test::mqtt_store s;
  std::string block, body = "gone";
  int64_t lost_ms = 0;
};

/// The fixture's channel is a device's old server, and a second channel is its new one.
struct two_servers {
  two_servers() {
    s.lag_ms = 123'456'789;
    s.greet();
    s.submit_bytes({});
  }
  void connect_at_the_new_one() {
    parcel_head head{.channel = channel_id{8}, .greeting = 1, .life = s.life};
    head.number = floor_level - first_level;
    s.core->on_parcel(encode_fields(head) + encode_fields(hello_body{1 << 20, false}));
    head.kind = parcel_kind::operations;
    head.number = 1;
    s.core->on_parcel(encode_fields(head)
                      + encode_fields(operation{troupe::test::mqtt_store::request(1, "device")}));
    s.work();
  }
  bool is_admitted_at_the_old_one() {
    s.submit(troupe::test::mqtt_store::request(1, "device"));
    s.pass(1s);
    REQUIRE(s.attached.member == member_id{1});
    return s.attached.is_kept;
  }

  troupe::test::mqtt_store s;
};

} // namespace

TEST_CASE_METHOD(lost_server, "mqtt wills: none follows a message after the loss", "[mqtt]") {
  lose_device(false, GENERATE(0U, 20U));
  const bool is_back = GENERATE(false, true);
  publish_elsewhere(is_back ? "w" : "other");
  s.pass(60s);
  CHECK(published_on("w") == (is_back ? 0 : 1));
  CHECK(has_dropped_will() == is_back);
  if (!is_back) CHECK(s.routed_headers == block);
}

TEST_CASE_METHOD(lost_server,
                 "mqtt wills: the stream judges a retained one by the time of the loss", "[mqtt]") {
  lose_device(true, GENERATE(0U, 20U));
  s.pass(32s);
  s.restart();
  s.pass(20s);
  const auto condition = will_condition_of(s.retained_headers);
  REQUIRE(condition);
  CHECK(condition->connection == connection_number(s.channel, member_id{2}));
  CHECK(condition->due_ms == lost_ms);
  CHECK(s.now_ms - condition->sent_ms <= will_outbox::repeat_ms);
}

TEST_CASE_METHOD(lost_server, "mqtt wills: the records of a due will have its condition",
                 "[mqtt]") {
  lose_device(true, 20);
  const auto stores_condition = [this] {
    bool is_found = false;
    for (stream_seq seq{1}; seq <= s.stream->totals().last; seq = stream_seq{value(seq) + 1})
      if (const auto record = s.stream->read(seq))
        is_found |= record->body.find("Nmqtt-Will") != std::string_view::npos;
    return is_found;
  };
  s.pass(32s);
  REQUIRE(s.records(record_kind::will) == 0);
  CHECK(stores_condition());
  s.pass(20s);
  REQUIRE(s.records(record_kind::will) == 1);
  CHECK(stores_condition());
  CHECK(will_condition_of(s.retained_headers).value_or(will_condition{}).due_ms == lost_ms);
}

TEST_CASE_METHOD(lost_server, "mqtt wills: one that is superseded is not routed", "[mqtt]") {
  lose_device(true);
  s.pass(32s);
  const int newer = GENERATE(0, 1, 2); // none; in the stream; after the stream has taken the will
  if (newer == 2) publish_elsewhere("w");
  s.core->on_will_answer(s.retained_will,
                         newer == 1 ? will_verdict::superseded : will_verdict::current);
  s.pass(10s);
  CHECK(published_on("w") == (newer == 0 ? 1 : 0));
  CHECK(has_dropped_will() == (newer != 0));
  CHECK(s.records(record_kind::will) == 0);
}

TEST_CASE_METHOD(lost_server, "mqtt wills: the condition yields to max_payload", "[mqtt]") {
  const auto max_payload = static_cast<size_t>(store_turn{}.max_payload);
  body.resize(max_payload - 120);
  lose_device(true);
  s.pass(32s);
  REQUIRE(published_on("$MQTT.rmsgs.w") > 0);
  CHECK(s.retained_headers.size() + body.size() <= max_payload);
}

TEST_CASE_METHOD(two_servers, "mqtt wills: a CONNECT from a stalled link undoes no later one",
                 "[mqtt]") {
  s.pass(20s);
  connect_at_the_new_one();
  s.pass(5s);
  const bool is_stalled = GENERATE(false, true);
  if (is_stalled) s.lag_ms += 24'000;
  for (int beats = GENERATE(0, 5); beats > 0; --beats) // they arrive in the same burst
    s.core->on_parcel(encode_fields(s.head()));
  CHECK(is_admitted_at_the_old_one() == !is_stalled);
}

TEST_CASE_METHOD(two_servers, "mqtt wills: a step of a clock does not pass for a stall", "[mqtt]") {
  s.lag_ms += GENERATE(-3'600'000, 3'600'000);
  s.submit_bytes({});
  connect_at_the_new_one();
  s.pass(1s);
  CHECK(is_admitted_at_the_old_one());
}

} // namespace troupe::mqtt::wills_test
