#include "storage/meta_format.hpp"

#include <cstring>
#include <string>
#include <string_view>

#include "protocol/compress/crc32c.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view stream_magic{"TRPstr\r\n", 8};
constexpr std::string_view store_magic{"TRPsto\r\n", 8};
constexpr uint16_t meta_format = 1;
constexpr size_t head_bytes = 16; // magic, format, lowest reader, sum of the rest

template <class T>
void add(std::string& out, T number) {
  char bytes[sizeof number];
  std::memcpy(bytes, &number, sizeof number);
  out.append(bytes, sizeof number);
}

void add_text(std::string& out, std::string_view text) {
  add(out, static_cast<uint32_t>(text.size()));
  out.append(text);
}

template <class T>
bool take(std::string_view& rest, T& number) {
  if (rest.size() < sizeof number) return false;
  std::memcpy(&number, rest.data(), sizeof number);
  rest.remove_prefix(sizeof number);
  return true;
}

bool take_meta_text(std::string_view& rest, std::string& text) {
  uint32_t size = 0;
  if (!take(rest, size) || rest.size() < size) return false;
  text = rest.substr(0, size);
  rest.remove_prefix(size);
  return true;
}

std::string with_head(std::string_view magic, std::string_view body) {
  std::string out{magic};
  add(out, meta_format);
  add(out, meta_format); // the lowest format that a reader has to know
  add(out, crc32c(body));
  return out.append(body);
}

error damaged_meta() { return {errc::malformed, "the file is damaged"}; }

result<std::string_view> body_of(std::string_view bytes, std::string_view magic) {
  if (!bytes.starts_with(magic) || bytes.size() < head_bytes) return damaged_meta();
  std::string_view head = bytes.substr(magic.size());
  uint16_t format = 0, lowest = 0;
  uint32_t sum = 0;
  take(head, format);
  take(head, lowest);
  take(head, sum);
  const std::string_view body = bytes.substr(head_bytes);
  if (sum != crc32c(body)) return damaged_meta();
  if (lowest > meta_format)
    return error{errc::unavailable, "the file has format " + std::to_string(format)
                                        + ", this release reads formats up to "
                                        + std::to_string(meta_format)};
  return body;
}

} // namespace

std::string encode_stream_meta(const stream_meta& meta) {
  std::string body;
  add(body, meta.id);
  add(body, meta.created);
  add_text(body, meta.account);
  add_text(body, meta.name);
  add_text(body, meta.config);
  return with_head(stream_magic, body);
}

result<stream_meta> decode_stream_meta(std::string_view bytes) {
  auto body = body_of(bytes, stream_magic);
  if (!body) return body.error();
  stream_meta meta;
  if (take(*body, meta.id) && take(*body, meta.created) && take_meta_text(*body, meta.account)
      && take_meta_text(*body, meta.name) && take_meta_text(*body, meta.config))
    return meta;
  return damaged_meta();
}

std::string encode_store_meta(uint64_t id) {
  std::string body;
  add(body, id);
  return with_head(store_magic, body);
}

result<uint64_t> decode_store_meta(std::string_view bytes) {
  auto body = body_of(bytes, store_magic);
  if (!body) return body.error();
  uint64_t id = 0;
  if (!take(*body, id)) return damaged_meta();
  return id;
}

} // namespace troupe::storage
