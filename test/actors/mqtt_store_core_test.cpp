#include <algorithm>

#include "test/actors/fixtures/mqtt_store.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::mqtt;
using namespace std::chrono_literals;
using test::mqtt_store;

namespace {

using texts = std::vector<std::string>;
constexpr member_id first{1}, second{2};

struct store_with_session {
  store_with_session() {
    s.greet();
    s.open(1, "a", "t");
  }

  /// Of the deliveries since the last call.
  texts bodies() {
    texts all;
    for (mqtt_store::delivery& one : std::exchange(s.deliveries, {}))
      all.push_back(one.is_released ? "PUBREL" : std::move(one.body));
    return all;
  }
  void fail_over() {
    s.restart();
    s.greet();
  }
  std::string expiring_in(std::chrono::milliseconds time, uint8_t qos = 1) const {
    std::string block(plain_block(qos));
    add_expiry(block, s.now_ms + time.count());
    return block;
  }
  inquiry_answer ask(const inquiry& what) {
    s.core->on_inquiry(encode_fields(what), "reply");
    s.work();
    REQUIRE_FALSE(s.published.empty());
    return decode_fields<inquiry_answer>(s.published.back().second).value_or(inquiry_answer{});
  }
  auto published_on(std::string_view subject) const {
    return std::ranges::count_if(s.published,
                                 [&](const auto& one) { return one.first == subject; });
  }

  mqtt_store s;
};

template <class T>
std::string record_of(const T& what) {
  return encode_fields(record_version) + encode_fields(what);
}

} // namespace

TEST_CASE_METHOD(store_with_session, "mqtt store: packet ids go round beside a stuck delivery",
                 "[mqtt]") {
  s.publish("t", "stuck");
  const uint64_t stuck = s.deliveries.at(0).serial;
  std::string fifty;
  for (int n = 0; n < 50; ++n)
    fifty += encode_fields(operation(publish_op{{}, {}, {"t", plain_block(1), "x"}}));
  std::string acks;
  for (uint64_t last = stuck, count = 0; count < 2 * stored_id_count + 100; count += 50) {
    s.deliveries.clear();
    s.submit_bytes(std::exchange(acks, {}) + fifty);
    if (s.deliveries.size() != 50) FAIL("deliveries stop after " << count);
    for (const mqtt_store::delivery& one : s.deliveries) {
      const packet_id id = packet_id_of(one.serial);
      if (one.serial <= std::exchange(last, one.serial) || id == packet_id_of(stuck)
          || id == packet_id{} || id > packet_id{32'767})
        FAIL("serial " << one.serial << " has a wrong id");
      acks += encode_fields(operation(ack_op{first, one.serial}));
    }
  }
  s.submit_bytes(acks);
  s.pass(20ms);
  s.deliveries.clear();
  fail_over();
  s.submit(feed_op{first, {100, 1 << 20}, true});
  CHECK(s.deliveries.at(0).serial == stuck);
  CHECK(bodies() == texts{"stuck"});
}

TEST_CASE_METHOD(store_with_session, "mqtt store: messages of an absent session expire", "[mqtt]") {
  s.leave(1);
  s.publish("t", "short", expiring_in(2s));
  s.publish("t", "lasting");
  s.publish("t", "long", expiring_in(9s));
  if (GENERATE(false, true)) fail_over();
  s.pass(2s);
  CHECK(s.figures().messages == 3);
  s.pass(50ms);
  CHECK(s.records(record_kind::message) == 2);
  s.submit(mqtt_store::request(2, "a"));
  CHECK(bodies() == texts{"lasting", "long"});
}

TEST_CASE_METHOD(store_with_session, "mqtt store: expiry waits for a trusted clock", "[mqtt]") {
  s.leave(1, 2);
  s.publish("t", "short", expiring_in(1s));
  s.may_expire = false;
  fail_over();
  s.pass(3s);
  CHECK(s.core->next_due_ms() > s.now_ms);
  CHECK(s.figures().messages == 1);
  s.may_expire = true;
  s.work();
  CHECK(s.figures().sessions == 0);
}

TEST_CASE_METHOD(store_with_session,
                 "mqtt store: an expired delivery with QoS 2 still gets its PUBREL", "[mqtt]") {
  s.publish("t", "one", expiring_in(1s, 1));
  s.publish("t", "two", expiring_in(1s, 2));
  REQUIRE(bodies().size() == 2);
  s.leave(1);
  s.pass(2s);
  if (GENERATE(false, true)) fail_over();
  s.submit(mqtt_store::request(2, "a"));
  CHECK(bodies() == texts{"PUBREL"});
}

TEST_CASE_METHOD(store_with_session, "mqtt store: an absent session ends with all its records",
                 "[mqtt]") {
  SECTION("by its own expiry") { s.leave(1, 5); }
  SECTION("by that of the server") {
    s.leave(1);
    s.longest_absence_s = 5;
  }
  s.publish("t", "x");
  s.pass(3s);
  fail_over();
  s.pass(1999ms);
  CHECK(s.figures().sessions == 1);
  s.pass(50ms);
  CHECK(s.stream->totals().messages == s.records(record_kind::channel));
  s.submit(mqtt_store::request(2, "a"));
  CHECK_FALSE(s.attached.was_present);
}

TEST_CASE_METHOD(store_with_session, "mqtt store: a will waits for its delay", "[mqtt]") {
  attach_op request = mqtt_store::request(2, "b");
  request.will = stored_will{"w", std::string(plain_block(0)), "gone", 5};
  s.submit(request);
  SECTION("a new leader keeps the time") {
    s.leave(2);
    s.pass(3s);
    fail_over();
    s.pass(1999ms);
    CHECK(published_on("w") == 0);
    s.pass(50ms);
    fail_over();
    CHECK(published_on("w") == 1);
  }
  SECTION("the end of the session cuts it short") {
    s.leave(2, 1);
    s.pass(1s);
    CHECK(published_on("w") == 1);
  }
  SECTION("a client that returns withdraws it") {
    s.leave(2);
    s.submit(mqtt_store::request(3, "b"));
    s.pass(10s);
    CHECK(published_on("w") == 0);
  }
}

TEST_CASE_METHOD(
    store_with_session,
    "mqtt store: a will is retained before it is routed, and before its client is back", "[mqtt]") {
  converted_message will;
  REQUIRE_FALSE(to_headers({.topic = "w", .retain = true}, will));
  attach_op request = mqtt_store::request(2, "b");
  request.will = stored_will{"w", will.block, "gone"};
  s.submit(request);
  s.leave(2);
  s.pass(1s);
  CHECK(published_on("$MQTT.rmsgs.w") == 2);
  const bool stops_in_order = GENERATE(false, true);
  if (stops_in_order) s.core->flush(s.stream->totals().last);
  fail_over();
  s.submit(mqtt_store::request(3, "b"));
  CHECK(published_on("w") == 0);
  CHECK(published_on("$MQTT.rmsgs.w") == 3);
  CHECK(s.attached.member == second);
  s.core->on_will_answer(s.retained_will, will_verdict::current);
  s.work();
  CHECK(s.attached.member == member_id{3});
  fail_over();
  CHECK(published_on("w") == 1);
  s.pass(5s);
  CHECK(published_on("$MQTT.rmsgs.w") == 3);
  CHECK(s.records(record_kind::will) == 0);
}

TEST_CASE_METHOD(store_with_session, "mqtt store: a will cannot name a subject of the servers",
                 "[mqtt]") {
  attach_op request = mqtt_store::request(2, "b");
  request.will = stored_will{GENERATE("$MQTT.store._.0", "$MQTT.rmsgs.a", "a b", "a.*"),
                             std::string(plain_block(0))};
  s.submit(request);
  CHECK(is_failure(s.attached.code));
  CHECK(s.figures().sessions == 1);
}

TEST_CASE_METHOD(store_with_session, "mqtt store: when full, it refuses only what adds to it",
                 "[mqtt]") {
  s.publish("t", "x");
  s.is_full = true;
  CHECK(s.publish("t", "y") == reason::quota_exceeded);
  CHECK(s.publish("unwanted", "y") == reason::success);
  CHECK(s.submit(filter_op{first, {"u", {}, {.qos = 1}}}) == reason::quota_exceeded);
  s.submit(mqtt_store::request(2, "b"));
  CHECK(s.attached.code == reason::quota_exceeded);
  s.leave(1);
  s.submit(mqtt_store::request(3, "a"));
  CHECK(s.attached.was_present);
  s.submit(ack_op{member_id{3}, s.deliveries.at(0).serial});
  s.pass(20ms);
  CHECK(s.records(record_kind::message) == 0);
}

TEST_CASE_METHOD(store_with_session,
                 "mqtt store: a copy gets a PubAck, unless its channel is known", "[mqtt]") {
  s.core->on_copy({"t", {}, "of NATS"}, "inbox");
  s.core->on_copy({"t", plain_block(1), "own"}, subject_of(mqtt_store::channel) + ".c");
  s.core->on_copy({"t", plain_block(1), "foreign"}, subject_of(channel_id{8}) + ".c");
  s.work();
  CHECK(bodies() == texts{"of NATS", "foreign"});
  REQUIRE(s.published.size() == 1);
  CHECK(s.published[0].second.starts_with(R"({"stream":"$MQTT_store")"));
}

TEST_CASE_METHOD(store_with_session, "mqtt store: an inquiry lists by backlog, and deletes",
                 "[mqtt]") {
  s.open(2, "b", "*");
  s.leave(2);
  s.publish("t", "x");
  s.publish("u", "x");
  const inquiry_answer all = ask({.limit = 10});
  REQUIRE(all.sessions.size() == 2);
  CHECK(all.sessions[0].client_id == "b");
  CHECK(all.sessions[0].queued == 2);
  CHECK(all.sessions[1].in_flight == 1);
  CHECK(ask({.limit = 1}).sessions.size() == 1);
  CHECK(ask({.limit = 1, .removes = true}).figures.sessions == 2);
  CHECK(ask({.client_id = "b", .removes = true}).figures.sessions == 1);
  s.pass(20ms);
  CHECK(s.records(record_kind::message) == 1);
}

TEST_CASE_METHOD(store_with_session,
                 "mqtt store: a damaged record is reported once, and costs no other", "[mqtt]") {
  s.leave(1);
  s.publish("t", "kept");
  const uint64_t good = s.stream->totals().messages;
  const auto [kind, bytes] = GENERATE(table<std::string, std::string>({
      {"m", ""},
      {"m", record_of(message_record{.message = {"t", {}, "cut"}}).substr(0, 8)},
      {"m", record_of(message_record{.qos = 3, .message = {"t"}})},
      {"m", record_of(message_record{.message = {"t", "no block"}})},
      {"w", record_of(message_record{.message = {"t"}}) + encode_fields(std::string("a"))},
      {"w", record_of(message_record{.message = {"$MQTT.store._.0", plain_block(0)}})
                + encode_fields(std::string("a"))},
      {"s", record_of(session_record{.number = 1, .client_id = "same number"})},
      {"s", record_of(session_record{.number = 9, .client_id = "a"})},
      {"s", record_of(session_record{.number = 9, .client_id = "b", .filters = {{{"a b"}}}})},
      {"p", record_of(progress_head{.number = 9}) + encode_fields(flight_step{.serials = 1})},
      {"g", record_of(group_record{9, "a..b", "q"})},
      {"c", record_of(channel_record{mqtt_store::channel})},
      {"x", record_of(channel_record{})},
  }));
  CAPTURE(kind, bytes.size());
  s.stream->append(kind, {}, bytes, 1);
  fail_over();
  s.pass(20ms);
  CHECK(s.stream->totals().messages == good);
  fail_over();
  CHECK(s.reports == texts{"damaged"});
  CHECK(s.published.empty());
  s.submit(mqtt_store::request(2, "a"));
  CHECK(bodies() == texts{"kept"});
  CHECK(s.submit(ack_op{second, 1}) == reason::success);
}

TEST_CASE_METHOD(store_with_session, "mqtt store: a record of a newer release stops it, and stays",
                 "[mqtt]") {
  s.stream->append("s", {}, encode_fields(later_record_version + 1), 1);
  const uint64_t before = s.stream->totals().messages;
  CHECK_THROWS_WITH(s.restart(), "a newer release has written its MQTT sessions: run that one");
  s.core->flush();
  CHECK_FALSE(s.core->figures());
  CHECK(s.stream->totals().messages == before);
}

TEST_CASE_METHOD(store_with_session,
                 "mqtt store: a backlog beyond one step is loaded whole and in order", "[mqtt]") {
  s.leave(1);
  texts expected;
  for (size_t n = 0; n < 2 * jetstream::items_per_step + 1; ++n)
    s.core->on_copy({"t", {}, expected.emplace_back(std::to_string(n))}, {});
  s.work();
  fail_over();
  attach_op request = mqtt_store::request(2, "a");
  request.feed.messages = UINT16_MAX;
  s.submit(request);
  CHECK((bodies() == expected));
}

TEST_CASE("mqtt parcels: a batch of any size comes back, in parts within max_payload", "[mqtt]") {
  constexpr int64_t max_payload = 128;
  constexpr uint32_t part_bytes = part_bytes_within(max_payload);
  const parcel_head largest{.channel = channel_id{UINT64_MAX},
                            .greeting = UINT64_MAX,
                            .life = UINT64_MAX,
                            .number = UINT64_MAX,
                            .confirmed = UINT64_MAX,
                            .heard_bytes = UINT64_MAX,
                            .sent_ms = -1};
  parcel_joiner joiner;
  for (std::string batch; batch.size() < 4 * size_t{part_bytes};
       batch += static_cast<char>(batch.size())) {
    texts whole;
    cut_into_parcels(largest, batch, part_bytes, [&](const std::string& bytes) {
      REQUIRE(std::ssize(bytes) <= max_payload);
      parcel in = read_parcel(bytes).value_or(parcel{});
      std::string keeper;
      if (joiner.add(in, keeper) == parcel_joiner::outcome::whole) whole.emplace_back(in.body);
    });
    REQUIRE(whole == texts{batch});
    REQUIRE(joiner.bytes() == 0);
  }
}

TEST_CASE("mqtt parcels: a missing or foreign part breaks its batch, and not the next", "[mqtt]") {
  using enum parcel_joiner::outcome;
  parcel_joiner joiner;
  std::string keeper;
  const auto add = [&](uint64_t number, uint32_t part, bool is_last) {
    parcel in{{.number = number, .part = part, .is_last = is_last}, "x"};
    return joiner.add(in, keeper);
  };
  CHECK(add(1, 0, false) == waits);
  SECTION("a gap") { CHECK(add(1, 2, true) == broken); }
  SECTION("another batch") { CHECK(add(2, 1, true) == broken); }
  SECTION("no end") {}
  CHECK(add(3, 0, false) == waits);
  CHECK(add(3, 1, true) == whole);
  CHECK(keeper == "xx");
  CHECK(add(3, 2, true) == broken);
}

TEST_CASE("mqtt parcels: only a whole head of this version is read", "[mqtt]") {
  const std::string head = encode_fields(parcel_head{});
  CHECK(read_parcel(head));
  CHECK_FALSE(read_parcel(head.substr(0, head.size() - 1)));
  CHECK_FALSE(read_parcel(encode_fields(parcel_head{.version = own_release().level + 1})));
  CHECK(channel_in(subject_of(channel_id{UINT64_MAX}) + ".w.1.2") == channel_id{UINT64_MAX});
  CHECK(channel_in("_GR_.abcdef.ghijkl.$MQTT.node.7.c") == channel_id{7});
  CHECK_FALSE(channel_in("$MQTT.node.x"));
  CHECK_FALSE(channel_in("_INBOX.7"));
}
