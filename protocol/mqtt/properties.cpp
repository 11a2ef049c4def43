#include "protocol/mqtt/properties.hpp"

#include <array>

namespace troupe::mqtt {

namespace {

enum class encoding : uint8_t { unknown, flag, two_bytes, four_bytes, varint, text, bytes, pair };

struct property_rule {
  encoding is = encoding::unknown;
  unsigned places = 0; // a bit for each property_place; 0: only a server sends it
  bool may_be_zero = true;
};

constexpr unsigned bit_of(property_place place) { return 1U << static_cast<unsigned>(place); }

constexpr auto property_rules = [] {
  using enum property_place;
  using id = property_id;
  using e = encoding;
  const unsigned message = bit_of(will) | bit_of(publish);
  std::array<property_rule, 64> all{};
  const auto set = [&](id which, property_rule rule) { all[static_cast<size_t>(which)] = rule; };
  set(id::payload_format, {e::flag, message});
  set(id::message_expiry, {e::four_bytes, message});
  set(id::content_type, {e::text, message});
  set(id::response_topic, {e::text, message});
  set(id::correlation_data, {e::bytes, message});
  set(id::subscription_id, {e::varint, bit_of(subscribe), false});
  set(id::session_expiry, {e::four_bytes, bit_of(connect) | bit_of(disconnect)});
  set(id::assigned_client_id, {e::text});
  set(id::authentication_method, {e::text, bit_of(connect)});
  set(id::authentication_data, {e::bytes, bit_of(connect)});
  set(id::request_problem_information, {e::flag, bit_of(connect)});
  set(id::will_delay, {e::four_bytes, bit_of(will)});
  set(id::request_response_information, {e::flag, bit_of(connect)});
  set(id::server_reference, {e::text, bit_of(disconnect)});
  set(id::reason_string, {e::text, bit_of(ack) | bit_of(disconnect)});
  set(id::receive_maximum, {e::two_bytes, bit_of(connect), false});
  set(id::topic_alias_maximum, {e::two_bytes, bit_of(connect)});
  set(id::topic_alias, {e::two_bytes, bit_of(publish)});
  set(id::maximum_qos, {e::flag});
  set(id::retain_available, {e::flag});
  set(id::user_property, {e::pair, ~0U});
  set(id::maximum_packet_size, {e::four_bytes, bit_of(connect), false});
  return all;
}();

property_rule rule_of(property_id id) {
  const auto at = static_cast<size_t>(id);
  return at < property_rules.size() ? property_rules[at] : property_rule{};
}

property read_property(wire_reader& in) {
  property one{static_cast<property_id>(in.byte())};
  const encoding is = rule_of(one.id).is;
  if (is == encoding::flag) one.number = in.byte();
  else if (is == encoding::two_bytes) one.number = in.two_bytes();
  else if (is == encoding::four_bytes) one.number = in.four_bytes();
  else if (is == encoding::varint) one.number = in.varint();
  else one.data = in.data();
  if (is == encoding::pair) one.value = in.data();
  return one;
}

flaw check_property(const property& one, property_place place) {
  const property_rule rule = rule_of(one.id);
  if (rule.is == encoding::unknown) return malformed("a property is unknown");
  if ((rule.places & bit_of(place)) == 0) return violation("a property is not for this packet");
  if (rule.is != encoding::bytes && !(is_text(one.data) && is_text(one.value)))
    return malformed("a property is no UTF-8, or contains NUL");
  if ((rule.is == encoding::flag && one.number > 1) || (!rule.may_be_zero && one.number == 0))
    return violation("a property is out of its range");
  return {};
}

} // namespace

property properties::pop() {
  wire_reader in(block_);
  const property first = read_property(in);
  block_ = in.rest();
  return first;
}

std::optional<property> properties::find(property_id id) const {
  for (properties rest = *this; !rest.empty();)
    if (const property one = rest.pop(); one.id == id) return one;
  return std::nullopt;
}

flaw read_properties(wire_reader& in, property_place place, properties& out) {
  const std::string_view block = in.take(in.varint());
  if (!in.is_ok()) return malformed("the properties are longer than their packet");
  uint64_t seen = 0;
  for (wire_reader each(block); !each.rest().empty();) {
    const property one = read_property(each);
    if (!each.is_ok()) return malformed("a property is cut off");
    if (const flaw bad = check_property(one, place)) return bad;
    const uint64_t bit = uint64_t{1} << static_cast<unsigned>(one.id);
    if ((seen & bit) != 0 && one.id != property_id::user_property)
      return violation("a property stands twice");
    seen |= bit;
  }
  out = properties(block);
  return {};
}

void append_property(std::string& block, const property& one) {
  block += static_cast<char>(one.id);
  const encoding is = rule_of(one.id).is;
  if (is == encoding::flag) append_number(block, one.number, 1);
  else if (is == encoding::two_bytes) append_number(block, one.number, 2);
  else if (is == encoding::four_bytes) append_number(block, one.number, 4);
  else if (is == encoding::varint) append_varint(block, one.number);
  else append_data(block, one.data);
  if (is == encoding::pair) append_data(block, one.value);
}

} // namespace troupe::mqtt
