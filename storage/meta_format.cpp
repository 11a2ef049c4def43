#include "storage/meta_format.hpp"

#include <memory>
#include <string>
#include <string_view>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view stream_magic{"TRPstr\r\n", 8};
constexpr std::string_view encrypted_magic{"TRPenc\r\n", 8};
constexpr std::string_view store_magic{"TRPsto\r\n", 8};
/// A release without replication must not serve a replica as a stream of its own.
constexpr uint16_t meta_format = 1, replicated_meta_format = 2;
/// A reader of format 2 would take the boundary of the cold messages for the first message.
constexpr uint16_t cold_meta_format = 3;
/// A reader of format 1 must not open a store above level 1.
constexpr uint16_t leveled_store_format = 2;

void put_meta_fields(std::string& out, const stream_meta& meta) {
  format::put_fixed(out, meta.id);
  format::put_fixed(out, meta.created);
  for (const std::string* text : {&meta.account, &meta.name, &meta.config}) {
    format::put_fixed(out, static_cast<uint32_t>(text->size()));
    out += *text;
  }
  for (const uint64_t field : {meta.domain, meta.version, meta.group})
    format::put_fixed(out, field);
  format::put_fixed(out, static_cast<uint32_t>(meta.peers.size()));
  for (const uint64_t peer : meta.peers)
    format::put_fixed(out, peer);
  if (meta.has_cold) format::put_fixed(out, uint8_t{1});
}

result<stream_meta> take_meta_fields(format::byte_reader& in) {
  stream_meta meta;
  meta.id = in.fixed<uint64_t>();
  meta.created = in.fixed<int64_t>();
  for (std::string* text : {&meta.account, &meta.name, &meta.config})
    *text = in.bytes(in.fixed<uint32_t>());
  if (!in.rest().empty()) {
    for (uint64_t* field : {&meta.domain, &meta.version, &meta.group})
      *field = in.fixed<uint64_t>();
    for (auto left = in.fixed<uint32_t>(); left > 0 && in.ok(); --left)
      meta.peers.push_back(in.fixed<uint64_t>());
  }
  if (!in.rest().empty()) meta.has_cold = in.fixed<uint8_t>() == 1;
  if (!in.ok()) return format::damaged_file();
  return meta;
}

result<stream_meta> decode_meta_up_to(uint16_t known, std::string_view bytes,
                                      const store_keys& keys) {
  const bool is_encrypted = bytes.starts_with(encrypted_magic);
  const auto body = format::body_of(bytes, is_encrypted ? encrypted_magic : stream_magic, known);
  if (!body) return body.error();
  if (format::byte_reader in{*body}; !is_encrypted) return take_meta_fields(in);
  const auto plain = format::decrypt_body(*body, "meta", keys, "the stream");
  if (!plain) return plain.error();
  format::byte_reader fields{*plain};
  const std::string secret{fields.sized()};
  auto meta = take_meta_fields(fields);
  if (meta) meta->key = std::make_shared<data_key>(secret, keys.cipher);
  return meta;
}

} // namespace

std::string encode_stream_meta(const stream_meta& meta, const store_keys& keys) {
  const uint16_t version = meta.has_cold     ? cold_meta_format
                           : meta.group != 0 ? replicated_meta_format
                                             : meta_format;
  std::string body;
  if (meta.key) format::put_sized(body, meta.key->secret());
  put_meta_fields(body, meta);
  if (!meta.key) return format::with_head(stream_magic, version, body);
  return format::with_head(encrypted_magic, version, format::encrypt_body(body, "meta", keys));
}

result<stream_meta> decode_stream_meta(std::string_view bytes, const store_keys& keys) {
  auto meta = decode_meta_up_to(cold_meta_format, bytes, keys);
  if (meta || meta.error().code != errc::unsupported) return meta;
  auto front = decode_meta_up_to(UINT16_MAX, bytes, keys);
  if (!front) return front.error().code == errc::unauthorized ? front : meta;
  front->unsupported = "meta: " + meta.error().context;
  return front;
}

std::string encode_store_meta(const store_meta& meta) {
  std::string body;
  for (const uint64_t field : {meta.id, meta.identity.node, meta.identity.domain})
    format::put_fixed(body, field);
  if (meta.identity.level == first_level) return format::with_head(store_magic, meta_format, body);
  format::put_fixed(body, meta.identity.level);
  return format::with_head(store_magic, leveled_store_format, body);
}

result<store_meta> decode_store_meta(std::string_view bytes) {
  const auto body = format::body_of(bytes, store_magic, leveled_store_format);
  if (!body) return body.error();
  format::byte_reader in{*body};
  store_meta meta;
  meta.id = in.fixed<uint64_t>();
  if (!in.rest().empty()) meta.identity = {in.fixed<uint64_t>(), in.fixed<uint64_t>()};
  if (!in.rest().empty()) meta.identity.level = in.fixed<level_number>();
  if (!in.ok()) return format::damaged_file();
  if (!speaks_level(meta.identity.level))
    return error{errc::unsupported, later_level_text(meta.identity.level)};
  return meta;
}

} // namespace troupe::storage
