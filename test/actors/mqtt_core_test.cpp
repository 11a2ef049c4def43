#include <algorithm>
#include <deque>
#include <map>
#include <random>
#include <set>

#include "actors/mqtt/session_resume.hpp"
#include "protocol/subject/subject.hpp"
#include "test/actors/fixtures/mqtt_session.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::mqtt;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

constexpr version old = version::v3_1_1;

std::string ack(packet_type type, packet_id id) {
  return std::string(encoded_ack(old, type, id).view());
}

publish_packet read_publish(const std::string& packet, version level = old) {
  frame in;
  publish_packet out;
  if (read_frame(packet, SIZE_MAX, in) || in.type != packet_type::publish
      || decode_publish(in, level, out))
    FAIL("no PUBLISH");
  return out;
}

void subscribe_to_all(mqtt_session& s, char qos, const mqtt_connect& connect = {}) {
  s.hear(connect.packet() + mqtt_subscribe(connect.level, "#", qos));
  REQUIRE(std::exchange(s.sent, {}).size() == 2);
}

} // namespace

TEST_CASE("mqtt core: a socket without CONNECT has its time", "[mqtt]") {
  mqtt_session s;
  s.hear(mqtt_connect{}.packet().substr(0, 5));
  s.pass(10s - 1ms);
  CHECK_FALSE(s.closed);
  s.pass(1ms);
  CHECK(s.closed == closed_reason::authentication_timeout);
}

TEST_CASE("mqtt core: keep alive ends after one and a half times its value", "[mqtt]") {
  mqtt_session s;
  s.hear(mqtt_connect{.keep_alive_s = 1, .will_topic = "w"}.packet());
  s.pass(1499ms);
  s.hear(mqtt_packet(packet_type::pingreq));
  s.pass(1499ms);
  s.pass(1min, true);
  CHECK_FALSE(s.closed);
  s.pass(1500ms);
  CHECK(s.closed == closed_reason::read_error);
  s.shut();
  CHECK(s.published == std::vector<std::string>{"w"});
}

TEST_CASE("mqtt core: packets wait for the login and for the client id", "[mqtt]") {
  mqtt_session s;
  s.verdict = {.pending = true};
  s.claim = claim_outcome::too_soon;
  s.hear(mqtt_connect{.will_topic = "w"}.packet() + mqtt_publish({.topic = "early"}));
  s.pass(1min);
  s.core.login_done({.ok = true}, s.now());
  s.core.on_id_free(s.now());
  s.pass(mqtt_core::takeover_pause);
  s.hear();
  CHECK_FALSE(s.core.reads(false));
  CHECK(s.sent.empty());
  SECTION("the older connection ends") { s.core.on_id_free(s.now()); }
  SECTION("it does not") { s.pass(mqtt_core::takeover_patience); }
  s.hear();
  CHECK(s.sent == std::vector{encode_connack(old, reason::success)});
  CHECK(s.published == std::vector<std::string>{"early"});
}

TEST_CASE("mqtt core: no takeover cuts off paced input", "[mqtt]") {
  mqtt_session s;
  s.claim = claim_outcome::awaited;
  s.id_drains = true;
  s.hear(mqtt_connect{}.packet());
  CHECK(s.sent.empty());
  s.pass(mqtt_core::takeover_patience);
  s.shut();
  CHECK(s.sent == std::vector{encode_connack(old, reason::server_unavailable)});
}

TEST_CASE("mqtt core: a client that never got its CONNACK has no will", "[mqtt]") {
  mqtt_session s;
  s.claim = claim_outcome::awaited;
  s.hear(mqtt_connect{.will_topic = "w"}.packet());
  s.core.end({}, closed_reason::duplicate_client_id);
  s.shut();
  CHECK(s.sent == std::vector{encode_connack(old, reason::server_unavailable)});
  CHECK(s.published.empty());
}

TEST_CASE("mqtt core: ack_wait repeats for 3.1.1 alone, and not into a full socket", "[mqtt]") {
  mqtt_session s, new_one;
  subscribe_to_all(s, 2);
  subscribe_to_all(new_one, 2, {.level = version::v5});
  for (mqtt_session* each : {&s, &new_one}) {
    each->offer("a", 2, "x");
    each->pass(30s);
  }
  CHECK(new_one.sent.size() == 1);
  const packet_id id = read_publish(s.sent.at(0)).id;
  CHECK(s.sent.at(1) == mqtt_publish({.qos = 2, .dup = true, .id = id, .topic = "a"}, "x"));
  s.blocked = true;
  s.pass(30s);
  s.blocked = false;
  s.hear(ack(packet_type::pubrec, id));
  s.pass(30s);
  CHECK(std::vector(s.sent.begin() + 2, s.sent.end())
        == std::vector(2, ack(packet_type::pubrel, id)));
  s.hear(ack(packet_type::pubcomp, id));
  CHECK(s.core.deadline() == nanos::max());
}

TEST_CASE("mqtt core: one stuck delivery keeps its id, and stops no other", "[mqtt]") {
  mqtt_session s;
  subscribe_to_all(s, 1);
  s.offer("stuck", 1);
  const packet_id stuck = read_publish(s.sent.at(0)).id;
  for (unsigned n = 0; n < 2 * delivery_window::id_count + 10; ++n) {
    s.sent.clear();
    s.offer("a", 1);
    const packet_id id = read_publish(s.sent.at(0)).id;
    if (id == stuck || id < packet_id{32'768}) FAIL("delivery " << n << " has a wrong id");
    s.hear(ack(packet_type::puback, id));
  }
  CHECK(s.core.awaits_acks());
}

TEST_CASE("mqtt core: copies for a repetition are bounded by bytes", "[mqtt]") {
  mqtt_session s;
  s.settings.max_pending = 40'000;
  subscribe_to_all(s, 1);
  for (int n = 0; n < 5; ++n)
    s.offer("a", 1, std::string(4000, 'x'));
  CHECK(s.sent.size() == 3);
  CHECK(s.core.queued_bytes() > 8000);
}

TEST_CASE("mqtt core: a held publisher gets its acks later, and is read within bounds", "[mqtt]") {
  mqtt_session s;
  s.hear(mqtt_connect{}.packet());
  s.held = true;
  std::vector<std::string> expected = s.sent;
  for (uint16_t n = 1; n <= own_receive_maximum + 1; ++n) {
    s.hear(mqtt_publish({.qos = 1, .id = packet_id{n}, .topic = "a"}));
    expected.push_back(ack(packet_type::puback, packet_id{n}));
    if (s.core.reads(true) != (n <= own_receive_maximum)) FAIL("after message " << n);
  }
  CHECK(s.sent.size() == 1);
  s.core.send_owed_acks();
  CHECK(s.sent == expected);
  CHECK(s.core.reads(true));
  SECTION("a large message") {
    s.hear(mqtt_publish({.qos = 1, .id = packet_id{1}, .topic = "a"}, std::string(70'000, 'x')));
  }
  SECTION("long topics") {
    for (int n = 0; n < 20; ++n)
      s.hear(mqtt_publish({.qos = 1, .id = packet_id{1}, .topic = std::string(4000, 't')}));
  }
  SECTION("QoS 0") { s.hear(mqtt_publish({.topic = "a"})); }
  SECTION("a full socket") { s.blocked = true; }
  CHECK_FALSE(s.core.reads(true));
}

TEST_CASE("mqtt core: a held client is read for the acks that it owes", "[mqtt]") {
  mqtt_session s;
  subscribe_to_all(s, 1);
  CHECK_FALSE(s.core.reads(true));
  s.offer("a", 1);
  CHECK(s.core.reads(true));
}

TEST_CASE("mqtt core: acks in any order bring each message once and in order", "[mqtt]") {
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::mt19937 random(seed);
    const uint32_t window = 1 + seed % 5;
    mqtt_session s;
    subscribe_to_all(s, 2,
                     {.level = version::v5,
                      .properties = mqtt_properties({{property_id::receive_maximum, window}})});
    std::vector<std::pair<packet_id, packet_type>> owed;
    unsigned offered = 0, got = 0;
    while (got < 300 || !owed.empty()) {
      if (offered < 300 && (owed.empty() || random() % 2 == 0)) {
        s.offer("a", 1 + random() % 2, std::to_string(offered++));
      } else {
        REQUIRE_FALSE(owed.empty());
        const auto one = owed.begin() + static_cast<ptrdiff_t>(random() % owed.size());
        s.hear(ack(one->second, one->first));
        if (one->second == packet_type::pubrec) one->second = packet_type::pubcomp;
        else owed.erase(one);
      }
      for (const std::string& packet : std::exchange(s.sent, {})) {
        if (packet[0] == ack(packet_type::pubrel, {})[0]) continue;
        const publish_packet m = read_publish(packet, version::v5);
        REQUIRE(m.payload == std::to_string(got++));
        owed.emplace_back(m.id, m.qos == 1 ? packet_type::puback : packet_type::pubrec);
      }
      REQUIRE(owed.size() <= window);
    }
    CHECK_FALSE(s.core.awaits_acks());
  }
}

TEST_CASE("mqtt core: any subscriptions give one copy, with the highest QoS and all ids",
          "[mqtt]") {
  const std::vector<std::string> filters{"a",   "a/b", "a/+", "a/#",  "+/b",
                                         "+/#", "#",   "+",   "$a/#", "a/b/#"};
  const std::map<std::string, std::set<uint32_t>> matching{
      {"a", {1, 4, 6, 7, 8}}, {"a.b", {2, 3, 4, 5, 6, 7, 10}}, {"c.b", {5, 6, 7}}, {"$a.b", {9}}};
  std::mt19937 random(1);
  mqtt_session s;
  s.hear(mqtt_connect{.level = version::v5}.packet());
  std::map<uint32_t, uint8_t> granted;
  for (int round = 0; round < 500; ++round) {
    const auto id = static_cast<uint32_t>(1 + random() % filters.size());
    const auto qos = static_cast<uint8_t>(random() % 4);
    if (qos < 2) {
      granted[id] = qos;
      s.hear(mqtt_subscribe(version::v5, filters[id - 1], qos,
                            mqtt_properties({{property_id::subscription_id, id}})));
    } else {
      granted.erase(id);
      s.hear(mqtt_subscribe(version::v5, filters[id - 1], std::nullopt));
    }
    for (const auto& [subject, candidates] : matching) {
      std::multiset<uint32_t> expected, ids;
      uint8_t highest = 0;
      for (const auto& [number, its_qos] : granted)
        if (candidates.contains(number))
          expected.insert(number), highest = std::max(highest, its_qos);
      s.sent.clear();
      s.offer(subject, 1);
      REQUIRE(s.sent.size() == (expected.empty() ? 0 : 1));
      if (expected.empty()) continue;
      wire_reader in(std::string_view(s.sent[0]).substr(2));
      in.data();
      REQUIRE((s.sent[0][0] >> 1 & 3) == highest);
      if (highest > 0) s.hear(ack(packet_type::puback, packet_id{in.two_bytes()}));
      for (properties all(in.take(in.varint())); !all.empty();)
        ids.insert(all.pop().number);
      REQUIRE(ids == expected);
    }
  }
}

TEST_CASE("mqtt core: beyond 64 wildcards each subscription gets its copy", "[mqtt]") {
  mqtt_session s;
  subscribe_to_all(s, 0);
  for (size_t n = 1; n <= subscription_set::most_merged_wildcards; ++n) {
    s.hear(mqtt_subscribe(old, std::to_string(n) + "/+", 0));
    s.sent.clear();
    s.offer("1.x", 0);
    REQUIRE(s.sent.size() == (n < subscription_set::most_merged_wildcards ? 1 : 2));
  }
}

TEST_CASE("mqtt core: a resume has slices, and keeps the deliveries that come early", "[mqtt]") {
  constexpr size_t slice = session_resume::filters_per_slice;
  mqtt_session s;
  const session_context context{s, s.account->node.space, {&s.settings, &s.options}};
  subscription_set filters(context);
  attach_outcome answer;
  for (size_t n = 0; n < 2 * slice + 3; ++n)
    answer.filters.push_back({"t." + std::to_string(n)});
  session_resume resume(std::move(answer));
  for (const size_t count : {size_t{3}, slice + 3, 2 * slice + 3}) {
    CHECK(resume.restore_slice(filters, s) == (count > 2 * slice));
    CHECK(filters.routed().size() == count);
  }
  filters.clear();

  for (const uint64_t serial : {1U, 2U, 1U, 2U, 3U}) // a new leader repeats two
    resume.hold({{.serial = serial, .is_repeat = true}, {"t.1", {}, std::to_string(serial)}});
  std::string bodies;
  for (const stored_delivery& one : resume.held())
    bodies += one.message.body;
  CHECK(bodies == "123");
}
