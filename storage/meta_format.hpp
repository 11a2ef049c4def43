// The small files beside the segments: a head with magic, format and sum, then fields one behind
// the other. docs/internals/storage-format.md has the bytes. Fields are only ever added at the end.
//
// Pure. Safe on any bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/release.hpp"
#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::storage {

struct stream_meta {
  uint64_t id = 0; // random, also the folder's name
  std::string account;
  std::string name;
  std::string config; // JSON
  int64_t created = 0;
  data_key_ptr key{};            // of its segments and its consumers' log
  uint64_t domain = 0;           // whose catalog has the stream
  uint64_t group = 0;            // of a replicated stream; the file then needs a reader of format 2
  std::vector<uint64_t> peers{}; // the voters of that group
  uint64_t version = 0;          // of `config` in the catalog
  std::string unsupported{};     // not stored: the file has a later format, and must stay as it is
  /// The stream may have cold messages, or had some. It stays set, and needs a reader of format 3.
  bool has_cold = false;
};

/// The node's place in a JetStream cluster; 0 is none.
struct store_identity {
  uint64_t node = 0, domain = 0;
  level_number level = first_level; // of the protocol; above 1 the file needs a reader of format 2
  bool operator==(const store_identity&) const = default;
};

struct store_meta {
  uint64_t id = 0; // random
  store_identity identity;
};

/// A stream with a key of its own is encrypted with `keys.key`.
std::string encode_stream_meta(const stream_meta& meta, const store_keys& keys);
/// Errors: `malformed` if it is damaged, `unauthorized` if neither key fits, `unsupported` if a
/// later format lacks the known fields.
result<stream_meta> decode_stream_meta(std::string_view bytes, const store_keys& keys);

std::string encode_store_meta(const store_meta& meta);
/// Errors: `malformed` if it is damaged, `unsupported` if its format or its level is too new.
result<store_meta> decode_store_meta(std::string_view bytes);

} // namespace troupe::storage
