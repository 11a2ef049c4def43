#include "protocol/mqtt/message_headers.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <vector>

#include "protocol/base64.hpp"
#include "protocol/headers.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/subject/account_functions.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe::mqtt {

namespace {

constexpr std::string_view own_prefix = "Nmqtt-";
constexpr std::string_view pub_header = "Nmqtt-Pub";
constexpr std::string_view user_header = "Nmqtt-User";
constexpr std::string_view format_header = "Nmqtt-Format";
constexpr std::string_view expires_header = "Nmqtt-Expires";
constexpr std::string_view response_header = "Nmqtt-Response";
constexpr std::string_view correlation_header = "Nmqtt-Correlation";
constexpr std::string_view content_type_header = "Content-Type";
constexpr std::string_view encoded_type_header = "Nmqtt-Content-Type";
constexpr std::string_view message_id_header = "Nats-Msg-Id";
constexpr std::string_view requester_header = "Nats-Request-Info";
constexpr std::string_view will_id_prefix = "$MQTT.will.";
constexpr std::string_view live_header = "Nmqtt-Live";
constexpr std::string_view block_start = "NATS/1.0\r\nNmqtt-Pub:";

bool is_control(char c) { return static_cast<uint8_t>(c) < ' ' || c == '\x7F'; }
bool needs_escape(char c) { return is_control(c) || c == ' ' || c == '='; }

bool is_plain_value(std::string_view value) {
  return std::none_of(value.begin(), value.end(), is_control) && trim_blanks(value) == value;
}

/// Servers obey `Nats-` headers, and only the message id is a client's business. A redrive obeys
/// those of dead letters.
bool is_plain_name(std::string_view name) {
  const auto begins_with = [&](std::string_view prefix) {
    return same_ignoring_case(name.substr(0, prefix.size()), prefix);
  };
  const auto is_token = [](char c) {
    return is_letter(c) || is_digit(c)
           || std::string_view("!#$%&'*+-.^_`|~").find(c) != std::string_view::npos;
  };
  return name == message_id_header
         || (!name.empty() && std::all_of(name.begin(), name.end(), is_token)
             && !begins_with(own_prefix) && !begins_with("Nats-") && !begins_with("Troupe-Dead-")
             && !same_ignoring_case(name, content_type_header));
}

void append_encoded_pair(std::string& block, std::string_view name, std::string_view value) {
  append_own_line(block, user_header,
                  percent_encoded(name, needs_escape) + "=" + percent_encoded(value, needs_escape));
}

void append_line_of(std::string& block, const property& one) {
  switch (one.id) {
  case property_id::payload_format:
    return append_own_line(block, format_header, one.number == 1 ? "1" : "0");
  case property_id::correlation_data:
    return append_own_line(block, correlation_header, base64_encode(one.data));
  case property_id::content_type:
    if (is_plain_value(one.data)) return append_header_line(block, content_type_header, one.data);
    return append_own_line(block, encoded_type_header, percent_encoded(one.data, needs_escape));
  case property_id::user_property:
    if (is_plain_name(one.data) && is_plain_value(one.value))
      return append_header_line(block, one.data, one.value);
    return append_encoded_pair(block, one.data, one.value);
  default:
    return;
  }
}

/// Appends properties that are texts, and those that may stand once only once.
class property_writer {
public:
  explicit property_writer(std::string& out) : out_(out) {}

  bool is_whole() const { return is_whole_; }
  bool has(property_id id) const { return (seen_ >> static_cast<unsigned>(id) & 1) != 0; }
  void add(const property& one) {
    const bool is_valid = one.id == property_id::correlation_data
                              ? one.data.size() <= max_text_bytes
                              : is_safe_text(one.data) && is_safe_text(one.value);
    if (!is_valid) return leave_out();
    if (one.id != property_id::user_property && has(one.id)) return;
    seen_ |= uint64_t{1} << static_cast<unsigned>(one.id);
    append_property(out_, one);
  }
  void add_response(std::string_view subject) {
    std::string topic;
    if (to_topic(subject, topic)) add({.id = property_id::response_topic, .data = topic});
    else leave_out();
  }
  void add_line(const header_field& line);

private:
  void leave_out() { is_whole_ = false; }

  std::string& out_;
  uint64_t seen_ = 0;
  bool is_whole_ = true;
};

void property_writer::add_line(const header_field& line) {
  using enum property_id;
  const auto [key, value] = line;
  if (key == message_id_header && value.starts_with(will_id_prefix)) return;
  if (key == content_type_header) {
    add({.id = content_type, .data = value});
  } else if (!key.starts_with(own_prefix)) {
    add({.id = user_property, .data = key, .value = value});
  } else if (key == user_header) {
    const size_t equals = std::min(value.find('='), value.size());
    add({.id = user_property,
         .data = percent_decoded(value.substr(0, equals)),
         .value = percent_decoded(value.substr(std::min(equals + 1, value.size())))});
  } else if (key == encoded_type_header) {
    add({.id = content_type, .data = percent_decoded(value)});
  } else if (key == format_header) {
    add({.id = payload_format, .number = value == "1" ? 1U : 0U});
  } else if (key == response_header) {
    // A NATS client may have written it, and cannot have such a reply subject.
    if (value.starts_with("$JS.") || value.starts_with(internal_prefix)) leave_out();
    else add_response(value);
  } else if (key == correlation_header) {
    if (const auto data = base64_decode(value)) add({.id = correlation_data, .data = *data});
    else leave_out();
  }
}

} // namespace

void append_own_line(std::string& block, std::string_view key, std::string_view value) {
  block.append(key).append(":").append(value).append(crlf);
}

std::string without_message_id(std::string_view block) {
  if (!find_header(block, message_id_header)) return std::string(block);
  std::string out(header_line);
  header_cursor lines(block);
  while (const auto line = lines.next()) {
    if (line->key != message_id_header) append_own_line(out, line->key, line->value);
    else append_encoded_pair(out, line->key, line->value);
  }
  return out.append(crlf);
}

void add_will_id(std::string& block, uint64_t id) {
  block.resize(block.size() - crlf.size());
  append_own_line(block, message_id_header, std::string(will_id_prefix) + std::to_string(id));
  block += crlf;
}

std::string with_live_groups(std::string_view block, std::span<const std::string> queues) {
  return add_header(block, live_header, joined(queues, ",", live_mark_of));
}

std::string_view live_groups_of(std::string_view block) {
  return is_plain_block(block) ? std::string_view() : find_header(block, live_header).value_or("");
}

std::string live_mark_of(std::string_view queue) { return account_hash(queue); }

std::string without_live_groups(std::string_view block) {
  return remove_header(block, live_header);
}

std::string split_live_groups(std::string& block, std::span<const std::string> queues) {
  std::string left = std::string(live_groups_of(block)) + ',';
  std::vector<std::string> staying;
  for (const std::string& queue : queues) {
    const std::string mark = live_mark_of(queue) + ',';
    const size_t at = left.find(mark);
    if (at == std::string::npos) continue;
    left.erase(at, mark.size());
    staying.push_back(queue);
  }
  if (left.size() <= 1) return {};
  left.pop_back();
  const std::string plain = without_live_groups(block);
  block = staying.empty() ? plain : with_live_groups(plain, staying);
  return add_header(plain, live_header, only_for_groups + left);
}

bool has_stored_copy(std::string_view block) {
  if (!block.starts_with(block_start)) return false;
  std::string_view value = block.substr(block_start.size());
  if (value.starts_with(' ') && find_header(block, requester_header)) value.remove_prefix(1);
  return (value.starts_with('1') || value.starts_with('2'))
         && (is_plain_block(block) || !find_header(block, "Nats-Stream"));
}

std::string without_stored_copy(std::string_view payload, int32_t& header_bytes,
                                int64_t max_payload) {
  std::string out(payload);
  while (has_stored_copy({out.data(), static_cast<size_t>(header_bytes)})) {
    if (max_payload >= 0 && std::ssize(out) >= max_payload) {
      out[out.find_first_not_of(' ', block_start.size())] = '0';
    } else {
      out.insert(block_start.size(), 1, ' ');
      ++header_bytes;
    }
  }
  return out;
}

std::string with_correlation(std::string_view block, std::string_view correlation) {
  return add_header(remove_header(block, correlation_header), correlation_header, correlation);
}

std::optional<std::string_view> correlation_of(std::string_view block) {
  return find_header(block, correlation_header);
}

std::string_view response_of(std::string_view block) {
  return find_header(block, response_header).value_or("");
}

std::string_view plain_block(uint8_t qos) {
  static constexpr std::array<std::string_view, 3> blocks{"NATS/1.0\r\nNmqtt-Pub:0\r\n\r\n",
                                                          "NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n",
                                                          "NATS/1.0\r\nNmqtt-Pub:2\r\n\r\n"};
  return blocks[qos];
}

flaw to_headers(const publish_packet& message, converted_message& out) {
  out.reply.clear();
  out.block.assign(block_start);
  out.block += upper_hex_digits[message.qos];
  if (message.retain) out.block += upper_hex_digits[message.qos << 1 | 1];
  out.block += crlf;
  for (properties rest = message.props; !rest.empty();) {
    const property one = rest.pop();
    if (one.id != property_id::response_topic) append_line_of(out.block, one);
    else if (to_subject(one.data, out.reply))
      append_own_line(out.block, response_header, out.reply);
    else return violation("the response topic is empty, or has a wildcard or a control character");
  }
  out.block += crlf;
  return {};
}

void add_expiry(std::string& block, int64_t unix_ms) {
  block.resize(block.size() - crlf.size());
  append_own_line(block, expires_header, std::to_string(unix_ms));
  block += crlf;
}

publish_flags read_flags(std::string_view block) {
  if (block.empty()) return {};
  const bool is_own = block.size() > block_start.size() && block.starts_with(block_start)
                      && is_digit(block[block_start.size()]);
  const std::string_view value =
      is_own ? block.substr(block_start.size(), 2) : find_header(block, pub_header).value_or("");
  if (value.empty() || value[0] < '0' || value[0] > '2') return {};
  unsigned bits = 0;
  if (value.size() > 1 && value[1] != '\r') std::from_chars(&value[1], &value[1] + 1, bits, 16);
  return {static_cast<uint8_t>(value[0] - '0'), (bits & 1) != 0};
}

std::optional<int64_t> expiry_of(std::string_view block) {
  const auto value = find_header(block, expires_header);
  int64_t unix_ms = 0;
  if (!value
      || std::from_chars(value->data(), value->data() + value->size(), unix_ms).ec != std::errc{})
    return std::nullopt;
  return std::max<int64_t>(unix_ms, 0);
}

bool to_properties(std::string_view block, std::string_view reply, std::string& out) {
  property_writer writer(out);
  header_cursor lines(block);
  while (const auto line = lines.next())
    writer.add_line(*line);
  if (!reply.empty() && !writer.has(property_id::response_topic)) writer.add_response(reply);
  return writer.is_whole();
}

} // namespace troupe::mqtt
