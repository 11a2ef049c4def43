// The small files beside the segments: a head with magic, format and sum, then fields one behind
// the other. docs/storage-format.md has the bytes. Fields are only ever added at the end.
//
// Pure. Safe on any bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"

namespace troupe::storage {

struct stream_meta {
  uint64_t id = 0; // random, also the folder's name
  std::string account;
  std::string name;
  std::string config; // JSON
  int64_t created = 0;
  data_key_ptr key{}; // of its segments and its consumers' log
};

/// A stream with a key of its own is encrypted with `keys.key`.
std::string encode_stream_meta(const stream_meta& meta, const store_keys& keys);
/// Errors: `malformed` if it is damaged, `unavailable` if its format is too new, `unauthorized` if
/// neither key fits.
result<stream_meta> decode_stream_meta(std::string_view bytes, const store_keys& keys);

std::string encode_store_meta(uint64_t id);
/// The store's id; errors as above.
result<uint64_t> decode_store_meta(std::string_view bytes);

} // namespace troupe::storage
