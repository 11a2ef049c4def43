#include "protocol/mqtt/sparkplug.hpp"

#include <optional>

#include "protocol/subject/subject.hpp"

namespace troupe::mqtt {

namespace {

constexpr std::string_view sparkplug_namespace = "spBv1//0.";
constexpr uint64_t timestamp_tag = 1 << 3;

std::optional<uint64_t> take_protobuf_number(std::string_view& bytes) {
  uint64_t n = 0;
  for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(bytes[0]);
    bytes.remove_prefix(1);
    n |= uint64_t{byte & 0x7FU} << shift;
    if (byte < 0x80) return n;
  }
  return std::nullopt;
}

bool skip_protobuf_value(uint64_t tag, std::string_view& bytes) {
  const uint64_t wire_type = tag & 7;
  if (wire_type == 0) return take_protobuf_number(bytes).has_value();
  std::optional<uint64_t> size;
  if (wire_type == 1) size = 8;
  if (wire_type == 2) size = take_protobuf_number(bytes);
  if (wire_type == 5) size = 4;
  if (!size || *size > bytes.size()) return false;
  bytes.remove_prefix(*size);
  return true;
}

void append_timestamp(std::string& out, int64_t unix_ms) {
  out += static_cast<char>(timestamp_tag);
  auto n = static_cast<uint64_t>(unix_ms);
  for (; n >= 0x80; n >>= 7)
    out += static_cast<char>(n | 0x80);
  out += static_cast<char>(n);
}

} // namespace

sparkplug_kind sparkplug_kind_of_any(std::string_view subject) {
  const bool is_certificate = subject.starts_with(certificate_prefix);
  if (is_certificate) subject.remove_prefix(certificate_prefix.size());
  const size_t tokens = num_tokens(subject);
  if (!subject.starts_with(sparkplug_namespace) || tokens < 4 || tokens > 5)
    return sparkplug_kind::other;
  const std::string_view type = token_at(subject, 3);
  if (type == "NBIRTH" || type == "DBIRTH")
    return is_certificate ? sparkplug_kind::certificate : sparkplug_kind::birth;
  return type == "NDEATH" || type == "DDEATH" ? sparkplug_kind::death : sparkplug_kind::other;
}

bool with_timestamp(std::string_view payload, int64_t unix_ms, std::string& out) {
  out.clear();
  bool has_one = false;
  while (!payload.empty()) {
    const std::string_view field = payload;
    const auto tag = take_protobuf_number(payload);
    if (!tag || *tag >> 3 == 0 || !skip_protobuf_value(*tag, payload)) return false;
    if (*tag != timestamp_tag) out.append(field.substr(0, field.size() - payload.size()));
    else if (!has_one) append_timestamp(out, unix_ms);
    has_one |= *tag == timestamp_tag;
  }
  if (!has_one) append_timestamp(out, unix_ms);
  return true;
}

} // namespace troupe::mqtt
