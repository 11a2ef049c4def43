#include <set>
#include <string>
#include <vector>

#include "protocol/headers.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/subject/subject.hpp"
#include "test/catch.hpp"
#include "test/protocol/mqtt_packets.hpp"

using namespace troupe;
using namespace troupe::mqtt;
using namespace troupe::test;
using namespace std::string_literals;

namespace {

frame whole(std::string_view packet) {
  frame out;
  REQUIRE_FALSE(read_frame(packet, SIZE_MAX, out));
  REQUIRE(out.is_whole);
  return out;
}

struct decoded_connect {
  decoded_connect(std::string_view name, unsigned level, unsigned flags,
                  std::initializer_list<std::string_view> fields = {"id"}) {
    append_data(body, name);
    body += {static_cast<char>(level), static_cast<char>(flags), '\0', '\0'};
    for (const std::string_view one : fields)
      append_data(body, one);
    code = decode_connect({.type = packet_type::connect, .body = body}, packet).code;
  }

  std::string body;
  connect_packet packet;
  reason code = reason::success;
};

/// All texts of 1 to `longest` of these characters.
std::vector<std::string> texts_of(std::string_view alphabet, size_t longest) {
  std::vector<std::string> all{""};
  for (size_t i = 0; all[i].size() < longest; ++i)
    for (const char c : alphabet)
      all.push_back(all[i] + c);
  all.erase(all.begin());
  return all;
}

/// Section 4.7 of the standards, without the rule for `$`.
bool matches_by_levels(std::string_view filter, std::string_view topic) {
  const size_t f = filter.find('/'), t = topic.find('/');
  if (filter == "#") return true;
  if (filter.substr(0, f) != "+" && filter.substr(0, f) != topic.substr(0, t)) return false;
  if (t == std::string_view::npos) return f == t || filter.substr(f + 1) == "#";
  return f != std::string_view::npos
         && matches_by_levels(filter.substr(f + 1), topic.substr(t + 1));
}

} // namespace

TEST_CASE("mqtt: a frame's length is known before its body, at each width", "[mqtt]") {
  for (const size_t length : {0U, 127U, 128U, 16'383U, 16'384U, 2'097'151U, 2'097'152U}) {
    const std::string packet = mqtt_packet(packet_type::publish, std::string(length, 'x'));
    const size_t head = packet.size() - length;
    CHECK(head == 1 + varint_bytes(length));
    frame part;
    CHECK_FALSE(read_frame(std::string_view(packet).substr(0, head - 1), SIZE_MAX, part));
    CHECK(part.bytes == 0);
    CHECK_FALSE(read_frame(std::string_view(packet).substr(0, head), packet.size(), part));
    CHECK(part.bytes == packet.size());
    CHECK(part.is_whole == (length == 0));
    CHECK(read_frame(packet.substr(0, head), packet.size() - 1, part).code
          == reason::packet_too_large);
    CHECK(part.bytes == packet.size());
  }
}

TEST_CASE("mqtt: a CONNECT is read whole, and refused if cut anywhere", "[mqtt]") {
  const std::string packet =
      mqtt_connect{version::v5, "id", 60, mqtt_properties({{property_id::receive_maximum, 7}}), "w"}
          .packet();
  connect_packet read;
  REQUIRE_FALSE(decode_connect(whole(packet), read));
  CHECK(read.client_id == "id");
  CHECK(read.keep_alive_s == 60);
  CHECK(read.props.number_or(property_id::receive_maximum, 0) == 7);
  CHECK(read.will.value_or(publish_packet{}).payload == "gone");
  for (frame cut = whole(packet); !cut.body.empty();) {
    cut.body.remove_suffix(1);
    CHECK(decode_connect(cut, read).code == reason::malformed_packet);
  }
}

TEST_CASE("mqtt: the protocol name and level tell MQTT 3.1 and bridges", "[mqtt]") {
  for (const unsigned level : {3U, 4U, 0x83U, 0x84U}) {
    const bool is_old = (level & 7) == 3;
    const decoded_connect got(is_old ? "MQIsdp" : "MQTT", level, 2);
    CHECK(got.code == reason::success);
    CHECK(got.packet.level.value_or(version::v5) == version::v3_1_1);
    CHECK(got.packet.is_v3_1 == is_old);
    CHECK(got.packet.is_bridge == (level > 4));
    CHECK(decoded_connect(is_old ? "MQTT" : "MQIsdp", level, 2).code
          == reason::unsupported_protocol_version);
  }
  CHECK(decoded_connect("MQIsdp", 5, 2).code == reason::unsupported_protocol_version);
  CHECK(decoded_connect("MQTT", 0x85, 2).code == reason::unsupported_protocol_version);
}

TEST_CASE("mqtt: only 3.1 may set flags of CONNECT without their fields", "[mqtt]") {
  for (const unsigned flags : {0x01U, 0x08U, 0x20U, 0x80U, 0xC0U}) {
    CHECK(decoded_connect("MQIsdp", 3, flags).code == reason::success);
    CHECK(decoded_connect("MQTT", 4, flags).code == reason::malformed_packet);
  }
  CHECK(decoded_connect("MQIsdp", 3, 0xC0, {"id", "u"}).packet.user == "u");
  CHECK(decoded_connect("MQIsdp", 3, 0xC0, {"id", "u", "p"}).packet.password == "p");
  CHECK(decoded_connect("MQIsdp", 3, 0xC4).code == reason::malformed_packet);
}

TEST_CASE("mqtt: a user name may be empty, and a client id of 3.1 may not", "[mqtt]") {
  CHECK(decoded_connect("MQTT", 4, 0x82, {"id", ""}).code == reason::success);
  CHECK(decoded_connect("MQIsdp", 3, 2, {""}).code == reason::client_identifier_not_valid);
}

TEST_CASE("mqtt: only 3.1 may set DUP on PUBREL, SUBSCRIBE and UNSUBSCRIBE", "[mqtt]") {
  frame out;
  for (const std::string& packet : {"\x6A\0"s, "\x60\0"s, "\x8A\0"s, "\xAA\0"s}) {
    CHECK_FALSE(read_frame(packet, SIZE_MAX, out, true));
    CHECK(read_frame(packet, SIZE_MAX, out).code == reason::malformed_packet);
  }
  CHECK(read_frame("\xC8\0"s, SIZE_MAX, out, true).code == reason::malformed_packet);
}

TEST_CASE("mqtt: a filter has no white space but blanks", "[mqtt]") {
  for (const char* bad : {"a\tb", "a/\r", "\n/#", "+/\f", "a\x7F", "$share/g/\t"})
    CHECK_FALSE(convert_filter(bad, version::v3_1_1));
  CHECK(convert_filter("a b/#", version::v3_1_1).has_value());
}

TEST_CASE("mqtt: answers in both versions", "[mqtt]") {
  CHECK(encode_connack(version::v3_1_1, reason::not_authorized, "unused") == "\x20\2\0\5"s);
  CHECK(encode_connack(version::v3_1_1, reason::malformed_packet).empty());
  CHECK(encode_connack(version::v5, reason::not_authorized) == "\x20\3\0\x87\0"s);
  CHECK(encode_filter_ack(version::v3_1_1, packet_type::suback, packet_id{258}, "\1\x87")
        == "\x90\4\1\2\1\x80"s);
  CHECK(encode_filter_ack(version::v5, packet_type::suback, packet_id{258}, "\1\x87")
        == "\x90\5\1\2\0\1\x87"s);
  CHECK(encode_filter_ack(version::v3_1_1, packet_type::unsuback, packet_id{1}, "\x11")
        == "\xB0\2\0\1"s);
  CHECK(
      encoded_ack(version::v3_1_1, packet_type::pubrel, packet_id{1}, reason::not_authorized).view()
      == "\x62\2\0\1"s);
  CHECK(encoded_ack(version::v5, packet_type::puback, packet_id{1}, reason::not_authorized).view()
        == "\x40\3\0\1\x87"s);
}

TEST_CASE("mqtt: every topic has a subject of its own, and comes back", "[mqtt]") {
  std::set<std::string> subjects;
  std::string subject, back;
  for (const std::string& topic : texts_of("2A/. *", 6)) {
    if (to_subject(topic, subject) && is_valid_publish_subject(subject) && to_topic(subject, back)
        && back == topic && subjects.insert(subject).second)
      continue;
    FAIL(topic << " became " << subject << ", and then " << back);
  }
  CHECK(subjects.size() == 55'986);
}

TEST_CASE("mqtt: subjects that have no topic", "[mqtt]") {
  std::string topic;
  for (const std::string& subject : {"/"s, "a+b"s, "a.#"s, "a\xff"s, "a\0"s, "a/0A"s, "a\xc2\x85"s,
                                     "\xef\xbf\xbf"s, std::string(70'000, 'a')})
    CHECK_FALSE(to_topic(subject, topic));
  CHECK(to_topic("a/b./41", topic));
  CHECK(topic == "ab/41");
}

TEST_CASE("mqtt: a filter's subjects match what the filter matches", "[mqtt]") {
  size_t matches = 0;
  std::string subject;
  for (const std::string& filter : texts_of("a/+#", 5)) {
    const auto converted = convert_filter(filter, version::v5);
    if (!converted) continue;
    const std::string_view parent = parent_of(converted->subject);
    for (const std::string& topic : texts_of("ab/", 4)) {
      to_subject(topic, subject);
      const bool is_match = matches_filter(subject, converted->subject)
                            || (!parent.empty() && matches_filter(subject, parent));
      if (is_match != matches_by_levels(filter, topic)) FAIL(filter << " on " << topic);
      matches += is_match;
    }
  }
  CHECK(matches > 500);
  for (const char* bad : {"a+", "#/a", "a#", "$share/g", "$share//a", "$share/+/a", "$share/g/"})
    CHECK_FALSE(convert_filter(bad, version::v5));
}

TEST_CASE("mqtt: a shared filter names its queue group", "[mqtt]") {
  const auto shared =
      convert_filter("$share/g 1/a/#", version::v3_1_1).value_or(converted_filter{});
  CHECK(shared.subject == "a.>");
  CHECK(shared.queue == "$share/g%201/a/#");
  CHECK(share_name_of(shared.queue) == "g%201");
}

TEST_CASE("mqtt: QoS, RETAIN and expiry stand in the header block", "[mqtt]") {
  converted_message message;
  for (uint8_t qos = 0; qos < 3; ++qos) {
    REQUIRE_FALSE(to_headers({.qos = qos}, message));
    CHECK(message.block == plain_block(qos));
    CHECK_FALSE(flags_of(message.block).retain);
    REQUIRE_FALSE(to_headers({.qos = qos, .retain = true}, message));
    CHECK(flags_of(message.block).qos == qos);
    CHECK(flags_of(message.block).retain);
  }
  const size_t before = message.block.size();
  const int64_t latest = 4'000'000'000'000 + int64_t{UINT32_MAX} * 1000;
  add_expiry(message.block, latest);
  CHECK(message.block.size() - before <= expiry_line_bytes);
  CHECK(is_header_block(message.block));
  CHECK(expiry_of(message.block) == latest);
  CHECK(flags_of("NATS/1.0\r\nA: b\r\nNmqtt-Pub: 1\r\n\r\n").qos == 1);
  CHECK(flags_of("NATS/1.0\r\nNmqtt-Pub: 2\r\n\r\n").qos == 2);
  CHECK(flags_of("NATS/1.0\r\nNmqtt-Pub:3\r\n\r\n").qos == 0);
}
