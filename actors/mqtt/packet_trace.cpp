#include "actors/mqtt/packet_trace.hpp"

#include <format>

#include "actors/session/protocol_trace.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/client/redact.hpp"

namespace troupe::mqtt {

namespace {

constexpr size_t traced_text_bytes = 256;
constexpr size_t traced_filters = 16;

std::string quoted_front(std::string_view text) {
  return go_quote(text.substr(0, traced_text_bytes));
}

std::string publish_details(std::string_view topic, unsigned qos, bool retain, packet_id id,
                            size_t bytes) {
  return std::format("{} QoS={} retain={} pi={} size={}", quoted_front(topic), qos, retain,
                     static_cast<unsigned>(id), bytes);
}

std::string connect_details(const frame& in) {
  connect_packet p;
  if (decode_connect(in, p)) return {};
  const std::string_view third = p.is_v3_1 ? "3.1" : "3.1.1";
  std::string out = std::format("clientID={} version={} keepAlive={}s", quoted_front(p.client_id),
                                p.level == version::v5 ? "5" : third, p.keep_alive_s);
  if (p.will) out += " will=" + quoted_front(p.will->topic);
  if (!p.user.empty()) out += " username=" + quoted_front(redact_jwts(p.user));
  return p.password.empty() ? out : out + " password=****";
}

std::string filter_details(const frame& in, version level) {
  filter_packet p;
  if (decode_filters(in, level, p)) return {};
  std::string out;
  for (size_t shown = 0; !p.list.empty() && shown < traced_filters; ++shown) {
    const filter_request one = p.pop();
    out +=
        quoted_front(one.filter) + (p.has_options ? std::format(" QoS={} ", one.options.qos) : " ");
  }
  return std::format("{}{}pi={}", out, p.list.empty() ? "" : "... ", static_cast<unsigned>(p.id));
}

std::string details_of(const frame& in, version level) {
  using enum packet_type;
  if (in.type == connect) return connect_details(in);
  if (in.type == subscribe || in.type == unsubscribe) return filter_details(in, level);
  if (in.type == publish) {
    publish_packet p;
    if (decode_publish(in, level, p)) return {};
    return publish_details(p.topic, p.qos, p.retain, p.id, p.payload.size());
  }
  wire_reader body(in.body);
  if (in.body.empty() || in.type == auth) return {};
  if (in.type == connack) return std::format("rc={}", body.two_bytes() & 0xFF);
  if (in.type == disconnect) return std::format("rc={}", body.byte());
  return std::format("pi={}", body.two_bytes());
}

} // namespace

std::string traced_packet(const frame& in, version level) {
  return traced_op(trace_in, name_of(in.type), details_of(in, level));
}

std::string traced_answer(std::string_view packet) {
  frame out;
  read_frame(packet, packet.size(), out);
  return traced_op(trace_out, name_of(out.type), details_of(out, version::v5));
}

std::string traced_delivery(const publish_head& head) {
  return traced_op(trace_out, name_of(packet_type::publish),
                   publish_details(head.topic, head.qos, head.retain, head.id, head.payload_bytes)
                       + (head.dup ? " dup" : ""));
}

} // namespace troupe::mqtt
