#include "storage/sealed_file.hpp"

#include <string>
#include <string_view>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr uint16_t sealed_format = 1;
constexpr size_t body_salt_bytes = 16;
constexpr char plain_content = 0, encrypted_content = 1;

} // namespace

std::string format::with_head(std::string_view magic, uint16_t version, std::string_view body) {
  std::string out{magic};
  put_fixed(out, version);
  put_fixed(out, version); // the lowest format that a reader has to know
  put_fixed(out, crc32c(body));
  out.append(body);
  return out;
}

error format::damaged_file() { return {errc::malformed, "the file is damaged"}; }

result<std::string_view> format::body_of(std::string_view bytes, std::string_view magic,
                                         uint16_t known) {
  byte_reader in{bytes};
  const bool has_magic = in.bytes(magic.size()) == magic;
  const auto version = in.fixed<uint16_t>();
  const auto lowest = in.fixed<uint16_t>();
  const auto sum = in.fixed<uint32_t>();
  if (!has_magic || !in.ok() || sum != crc32c(in.rest())) return damaged_file();
  // The sum covers neither, and one flipped bit must not keep a server from starting.
  if (lowest > known && version > known) return newer_format(version, known);
  return in.rest();
}

std::string format::encrypt_body(std::string_view text, std::string_view context,
                                 const store_keys& keys) {
  std::string body = random_bytes(body_salt_bytes);
  const data_key key{body + keys.key, keys.cipher};
  key.encrypt_from(body.append(text), body_salt_bytes, context);
  return body;
}

result<std::string> format::decrypt_body(std::string_view body, std::string_view context,
                                         const store_keys& keys, std::string_view what) {
  if (keys.key.empty())
    return error{errc::unauthorized,
                 std::string{what} + " is encrypted: set `key` in the jetstream block"};
  byte_reader in{body};
  const std::string salt{in.bytes(body_salt_bytes)};
  for (const std::string* key : {&keys.key, &keys.previous}) {
    std::string plain{in.rest()};
    if (!key->empty() && data_key{salt + *key, keys.cipher}.decrypt_all(plain, context))
      return plain;
  }
  return error{errc::unauthorized, std::string{what}
                                       + " is encrypted with another key: set that one as `key` "
                                         "in the jetstream block, or as `prev_key` to replace it"};
}

std::string encode_sealed_file(std::string_view magic, std::string_view content,
                               const store_keys& keys) {
  std::string body(1, keys.key.empty() ? plain_content : encrypted_content);
  if (keys.key.empty()) body += content;
  else body += format::encrypt_body(content, magic, keys);
  return format::with_head(magic, sealed_format, body);
}

result<std::string> decode_sealed_file(std::string_view magic, std::string_view bytes,
                                       const store_keys& keys) {
  const auto body = format::body_of(bytes, magic, sealed_format);
  if (!body) return body.error();
  if (body->starts_with(plain_content)) return std::string{body->substr(1)};
  if (!body->starts_with(encrypted_content)) return format::damaged_file();
  return format::decrypt_body(body->substr(1), magic, keys, "the file");
}

} // namespace troupe::storage
