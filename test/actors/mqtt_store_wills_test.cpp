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
    request.will = stored_will{"w", will.block, "gone", delay_s};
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
  std::string block;
  int64_t lost_ms = 0;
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

} // namespace troupe::mqtt::wills_test
