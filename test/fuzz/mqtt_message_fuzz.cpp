// A topic comes back from its subject, and properties from their header block. No text breaks a
// line or writes a header that servers obey. Any bytes as a header block give valid properties.
#include <cstddef>
#include <cstdint>
#include <string>

#include "protocol/headers.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/subject/subject.hpp"

namespace {

using namespace troupe;
using namespace troupe::mqtt;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

bool read_block(const std::string& with_length, properties& out) {
  wire_reader in(with_length);
  return !read_properties(in, property_place::publish, out);
}

std::string with_length(std::string_view block) {
  std::string out;
  append_varint(out, block.size());
  return out.append(block);
}

void check_topic(std::string_view text) {
  std::string subject, topic;
  if (is_text(text) && to_subject(text, subject))
    require(is_valid_publish_subject(subject) && to_topic(subject, topic) && topic == text);
  if (to_topic(text, topic)) require(is_text(topic) && to_subject(topic, subject));
  for (const version level : {version::v3_1_1, version::v5})
    if (const auto filter = is_text(text) ? convert_filter(text, level) : std::nullopt)
      require(is_valid_subject(filter->subject)
              && filter->queue.find_first_of(" \t\r\n") == std::string::npos);
}

void check_properties(std::string_view bytes) {
  const std::string input = with_length(bytes);
  publish_packet packet;
  converted_message converted;
  if (!read_block(input, packet.props) || to_headers(packet, converted)) return;
  require(converted.block.find("\r\n\r\n") == converted.block.size() - 4);
  header_cursor lines(converted.block);
  while (const auto line = lines.next())
    require(!line->key.starts_with("Nats-") || line->key == "Nats-Msg-Id");
  std::string expected, back;
  bool is_whole = true;
  for (properties rest = packet.props; !rest.empty();)
    if (const property one = rest.pop(); one.id != property_id::correlation_data
                                         && !(is_safe_text(one.data) && is_safe_text(one.value)))
      is_whole = false;
    else if (one.id != property_id::message_expiry && one.id != property_id::topic_alias)
      append_property(expected, one);
  require(to_properties(converted.block, converted.reply, back) == is_whole && back == expected);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes{reinterpret_cast<const char*>(data), size};
  check_topic(bytes);
  check_properties(bytes);
  require(flags_of(bytes).qos <= 2 && expiry_of(bytes).value_or(0) >= 0);
  std::string block;
  to_properties(bytes, "reply", block);
  properties unused;
  require(read_block(with_length(block), unused));
  return 0;
}
