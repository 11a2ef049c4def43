#include "protocol/mqtt/decoder.hpp"

namespace troupe::mqtt {

namespace {

constexpr flaw cut_off = malformed("the packet is shorter than its fields");
constexpr flaw no_packet_id = violation("the packet identifier is 0");

flaw check_end(const wire_reader& in) {
  if (!in.is_ok()) return cut_off;
  return in.rest().empty() ? flaw{} : malformed("the packet is longer than its fields");
}

flaw read_properties_of(version level, wire_reader& in, property_place place, properties& out) {
  if (!in.is_ok()) return cut_off;
  return level == version::v5 ? read_properties(in, place, out) : flaw{};
}

struct connect_flags {
  explicit connect_flags(uint8_t bits)
      : is_reserved_set(bits & 0x01), clean_start(bits & 0x02), has_will(bits & 0x04),
        will_retain(bits & 0x20), has_password(bits & 0x40), has_user(bits & 0x80),
        will_qos(bits >> 3 & 3) {}

  /// MQTT 3.1 gives unused flags no value.
  flaw check(version level, bool is_v3_1) const {
    if (is_reserved_set && !is_v3_1) return malformed("the reserved flag of CONNECT is set");
    if (will_qos > 2) return malformed("the will has QoS 3");
    if (!has_will && !is_v3_1 && (will_qos != 0 || will_retain))
      return malformed("CONNECT has flags of a will, but no will");
    if (level == version::v3_1_1 && has_password && !has_user)
      return malformed("CONNECT has a password, but no user name");
    return {};
  }

  bool is_reserved_set, clean_start, has_will, will_retain, has_password, has_user;
  uint8_t will_qos;
};

flaw read_level(wire_reader& in, connect_packet& out) {
  constexpr unsigned bridge_bit = 0x80;
  const std::string_view name = in.data();
  const unsigned level = in.byte();
  if (!in.is_ok()) return cut_off;
  const bool is_v3_1 = name == "MQIsdp";
  if (!is_v3_1 && name != "MQTT") return violation("the protocol name is not MQTT");
  const bool is_v5 = !is_v3_1 && level == 5;
  if (!is_v5 && (level & ~bridge_bit) != (is_v3_1 ? 3U : 4U))
    return {reason::unsupported_protocol_version, "the protocol is not MQTT 3.1, 3.1.1 or 5"};
  out.level = is_v5 ? version::v5 : version::v3_1_1;
  out.is_v3_1 = is_v3_1;
  out.is_bridge = (level & bridge_bit) != 0;
  return {};
}

flaw read_will(wire_reader& in, version level, publish_packet& will) {
  if (const flaw bad = read_properties_of(level, in, property_place::will, will.props)) return bad;
  will.topic = in.data();
  will.payload = in.data();
  return is_text(will.topic) ? flaw{} : malformed("the will's topic is no UTF-8, or contains NUL");
}

flaw check_options(uint8_t options, version level) {
  if (options > (level == version::v5 ? 0x3F : 0x03))
    return malformed("reserved bits of the subscription options are set");
  if ((options & 3) == 3) return malformed("a subscription asks for QoS 3");
  return options >> 4 == 3 ? violation("Retain Handling is 3") : flaw{};
}

} // namespace

flaw decode_connect(const frame& in, connect_packet& out) {
  wire_reader body(in.body);
  if (const flaw bad = read_level(body, out)) return bad;
  const version level = out.level.value_or(version::v3_1_1);
  const connect_flags flags(body.byte());
  if (const flaw bad = flags.check(level, out.is_v3_1)) return bad;
  out.clean_start = flags.clean_start;
  out.keep_alive_s = body.two_bytes();
  if (const flaw bad = read_properties_of(level, body, property_place::connect, out.props))
    return bad;
  out.client_id = body.data();
  if (flags.has_will) {
    publish_packet will{.qos = flags.will_qos, .retain = flags.will_retain};
    if (const flaw bad = read_will(body, level, will)) return bad;
    out.will = will;
  }
  // In MQTT 3.1 the packet's length overrules these two flags.
  const auto has_ended = [&] { return out.is_v3_1 && body.rest().empty(); };
  if (flags.has_user && !has_ended()) out.user = body.data();
  if (flags.has_password && !has_ended()) out.password = body.data();
  if (const flaw bad = check_end(body)) return bad;
  if (out.props.find(property_id::authentication_data)
      && !out.props.find(property_id::authentication_method))
    return violation("CONNECT has authentication data, but no method");
  if (!is_text(out.client_id))
    return {reason::client_identifier_not_valid, "the client id is no UTF-8, or contains NUL"};
  if (!is_text(out.user))
    return {reason::bad_user_name_or_password, "the user name is no UTF-8, or contains NUL"};
  if (out.is_v3_1 && out.client_id.empty())
    return {reason::client_identifier_not_valid, "MQTT 3.1 needs a client id"};
  return {};
}

flaw decode_publish(const frame& in, version level, publish_packet& out) {
  out.qos = in.flags >> 1 & 3;
  out.retain = (in.flags & 1) != 0;
  if (out.qos > 2) return malformed("PUBLISH has QoS 3");
  if (out.qos == 0 && (in.flags & 8) != 0) return malformed("PUBLISH with QoS 0 has DUP set");
  wire_reader body(in.body);
  out.topic = body.data();
  if (out.qos > 0) out.id = packet_id{body.two_bytes()};
  if (const flaw bad = read_properties_of(level, body, property_place::publish, out.props))
    return bad;
  if (out.qos > 0 && out.id == packet_id{}) return no_packet_id;
  out.payload = body.rest();
  return is_text(out.topic) ? flaw{} : malformed("the topic is no UTF-8, or contains NUL");
}

flaw decode_ack(const frame& in, version level, ack_packet& out) {
  wire_reader body(in.body);
  out.id = packet_id{body.two_bytes()};
  if (level == version::v5 && !body.rest().empty()) {
    out.code = static_cast<reason>(body.byte());
    properties unused;
    if (!body.rest().empty())
      if (const flaw bad = read_properties(body, property_place::ack, unused)) return bad;
  }
  if (const flaw bad = check_end(body)) return bad;
  return out.id == packet_id{} ? no_packet_id : flaw{};
}

flaw decode_filters(const frame& in, version level, filter_packet& out) {
  wire_reader body(in.body);
  out.has_options = in.type == packet_type::subscribe;
  out.id = packet_id{body.two_bytes()};
  properties props;
  const auto place = out.has_options ? property_place::subscribe : property_place::unsubscribe;
  if (const flaw bad = read_properties_of(level, body, place, props)) return bad;
  if (out.id == packet_id{}) return no_packet_id;
  out.subscription_id = props.number_or(property_id::subscription_id, 0);
  out.list = body.rest();
  if (out.list.empty()) return violation("the packet has no topic filter");
  while (!body.rest().empty()) {
    const std::string_view filter = body.data();
    const uint8_t options = out.has_options ? body.byte() : uint8_t{0};
    if (!body.is_ok()) return cut_off;
    if (filter.empty()) return violation("a topic filter is empty");
    if (!is_text(filter)) return malformed("a topic filter is no UTF-8, or contains NUL");
    if (const flaw bad = check_options(options, level)) return bad;
    if ((options & 4) != 0 && filter.starts_with("$share/"))
      return violation("a shared subscription has No Local set");
  }
  return {};
}

filter_request filter_packet::pop() {
  wire_reader in(list);
  const std::string_view filter = in.data();
  const uint8_t bits = has_options ? in.byte() : uint8_t{0};
  list = in.rest();
  return {filter,
          {subscription_id, static_cast<uint8_t>(bits & 3), (bits & 4) != 0, (bits & 8) != 0},
          static_cast<retain_handling>(bits >> 4 & 3)};
}

flaw decode_disconnect(const frame& in, version level, disconnect_packet& out) {
  wire_reader body(in.body);
  if (level == version::v5 && !body.rest().empty()) {
    out.code = static_cast<reason>(body.byte());
    if (!body.rest().empty())
      if (const flaw bad = read_properties(body, property_place::disconnect, out.props)) return bad;
  }
  return check_end(body);
}

} // namespace troupe::mqtt
