#include "storage/meta_format.hpp"

#include <memory>
#include <string>
#include <string_view>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view stream_magic{"TRPstr\r\n", 8};
constexpr std::string_view encrypted_magic{"TRPenc\r\n", 8};
constexpr std::string_view store_magic{"TRPsto\r\n", 8};
constexpr uint16_t meta_format = 1;
constexpr size_t meta_salt_bytes = 16;

std::string with_head(std::string_view magic, std::string_view body) {
  std::string out{magic};
  format::put_fixed(out, meta_format);
  format::put_fixed(out, meta_format); // the lowest format that a reader has to know
  format::put_fixed(out, crc32c(body));
  return out.append(body);
}

error damaged_meta() { return {errc::malformed, "the file is damaged"}; }

result<std::string_view> body_of(std::string_view bytes, std::string_view magic) {
  format::byte_reader in{bytes};
  const bool has_magic = in.bytes(magic.size()) == magic;
  const auto version = in.fixed<uint16_t>();
  const auto lowest = in.fixed<uint16_t>();
  const auto sum = in.fixed<uint32_t>();
  if (!has_magic || !in.ok() || sum != crc32c(in.rest())) return damaged_meta();
  if (lowest > meta_format) return format::newer_format(version, meta_format);
  return in.rest();
}

result<stream_meta> take_meta_fields(format::byte_reader& in) {
  stream_meta meta;
  meta.id = in.fixed<uint64_t>();
  meta.created = in.fixed<int64_t>();
  for (std::string* text : {&meta.account, &meta.name, &meta.config})
    *text = in.bytes(in.fixed<uint32_t>());
  if (!in.ok()) return damaged_meta();
  return meta;
}

} // namespace

std::string encode_stream_meta(const stream_meta& meta, const store_keys& keys) {
  const std::string salt = meta.key ? random_bytes(meta_salt_bytes) : "";
  std::string body = salt;
  if (meta.key) format::put_sized(body, meta.key->secret());
  format::put_fixed(body, meta.id);
  format::put_fixed(body, meta.created);
  for (const std::string* text : {&meta.account, &meta.name, &meta.config}) {
    format::put_fixed(body, static_cast<uint32_t>(text->size()));
    body += *text;
  }
  if (!meta.key) return with_head(stream_magic, body);
  data_key{salt + keys.key, keys.cipher}.encrypt_from(body, salt.size(), "meta");
  return with_head(encrypted_magic, body);
}

result<stream_meta> decode_stream_meta(std::string_view bytes, const store_keys& keys) {
  const bool is_encrypted = bytes.starts_with(encrypted_magic);
  const auto body = body_of(bytes, is_encrypted ? encrypted_magic : stream_magic);
  if (!body) return body.error();
  format::byte_reader in{*body};
  if (!is_encrypted) return take_meta_fields(in);
  if (keys.key.empty())
    return error{errc::unauthorized, "the stream is encrypted: set `key` in the jetstream block"};
  const std::string salt{in.bytes(meta_salt_bytes)};
  for (const std::string* key : {&keys.key, &keys.previous}) {
    std::string plain{in.rest()};
    if (key->empty() || !data_key{salt + *key, keys.cipher}.decrypt_all(plain, "meta")) continue;
    format::byte_reader fields{plain};
    const std::string secret{fields.sized()};
    auto meta = take_meta_fields(fields);
    if (meta) meta->key = std::make_shared<data_key>(secret, keys.cipher);
    return meta;
  }
  return error{errc::unauthorized,
               "the stream is encrypted with another key: set that one as `key` "
               "in the jetstream block, or as `prev_key` to replace it"};
}

std::string encode_store_meta(uint64_t id) {
  std::string body;
  format::put_fixed(body, id);
  return with_head(store_magic, body);
}

result<uint64_t> decode_store_meta(std::string_view bytes) {
  const auto body = body_of(bytes, store_magic);
  if (!body) return body.error();
  if (body->size() < sizeof(uint64_t)) return damaged_meta();
  return format::get<uint64_t>(body->data());
}

} // namespace troupe::storage
