#include "protocol/mqtt/retained_format.hpp"

#include <algorithm>
#include <charconv>

#include "protocol/base64.hpp"
#include "protocol/headers.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/text.hpp"

namespace troupe::mqtt {

namespace {

constexpr std::string_view retained_flags_header = "Nmqtt-RFlags";
constexpr std::string_view origin_header = "Nmqtt-ROrigin";
constexpr std::string_view connection_header = "Nmqtt-RConn";

uint8_t qos_in_flags(uint64_t flags) { return std::min<uint8_t>(flags >> 1 & 3, 2); }

std::optional<retained_value> read_old_record(std::string_view json, std::string& buffer) {
  json_reader reader;
  const auto record = reader.read(json);
  std::string_view topic;
  if (!record || (*record)["topic"].get(topic) != simdjson::SUCCESS) return std::nullopt;
  std::string_view message;
  uint64_t flags = 0;
  if ((*record)["msg"].get(message) != simdjson::SUCCESS) message = {};
  if ((*record)["flags"].get(flags) != simdjson::SUCCESS) flags = 0;
  buffer = base64_decode(message).value_or("");
  return retained_value{buffer, qos_in_flags(flags)};
}

} // namespace

std::string retained_block(std::string_view subject, std::string_view block, bool is_empty,
                           const retained_source& from) {
  std::string out = without_message_id(block);
  out.resize(out.size() - crlf.size());
  if (std::string topic; to_topic(subject, topic)) append_own_line(out, "Nmqtt-RTopic", topic);
  std::string flags(is_empty ? "-" : "");
  flags += upper_hex_digits[flags_of(block).qos << 1 | 1];
  append_own_line(out, retained_flags_header, flags);
  append_own_line(out, origin_header, from.node);
  if (from.connection != 0)
    append_own_line(out, connection_header, std::to_string(from.connection));
  if (!from.user.empty() && is_safe_text(from.user))
    append_own_line(out, "Nmqtt-RSource", from.user);
  return out.append(crlf);
}

bool may_be_of_connection(std::string_view block, uint64_t connection) {
  const auto named = find_header(block, connection_header);
  return named ? *named == std::to_string(connection)
               : find_header(block, origin_header).has_value();
}

std::string without_connection(std::string_view block) {
  return remove_header(block, connection_header);
}

retained_value read_retained(std::string_view block, std::string_view body, std::string& buffer) {
  const auto text = block.empty() ? std::nullopt : find_header(block, retained_flags_header);
  if (!text) {
    const auto old = body.starts_with('{') ? read_old_record(body, buffer) : std::nullopt;
    return old.value_or(retained_value{body, 0});
  }
  uint64_t flags = 0;
  std::from_chars(text->data(), text->data() + text->size(), flags, 16);
  return {body, qos_in_flags(flags)};
}

} // namespace troupe::mqtt
