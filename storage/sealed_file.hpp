// A file that is replaced as a whole: a head with magic, format and sum, then its body.
// docs/internals/storage-format.md has the bytes.
//
// Any thread. Safe on any bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"

namespace troupe::storage {

/// `magic` has 8 bytes. The content is encrypted if there is a `keys.key`.
std::string encode_sealed_file(std::string_view magic, std::string_view content,
                               const store_keys& keys);
/// The content, which may be plain in spite of a key. Errors: `malformed` if it is damaged,
/// `unsupported` if its format is too new, `unauthorized` if neither key fits.
result<std::string> decode_sealed_file(std::string_view magic, std::string_view bytes,
                                       const store_keys& keys);

// Its parts, for files with a body of their own.
namespace format {

/// A reader has to know `version`.
std::string with_head(std::string_view magic, uint16_t version, std::string_view body);
/// `known`: the highest format that the caller reads.
result<std::string_view> body_of(std::string_view bytes, std::string_view magic, uint16_t known);
error damaged_file();

/// A salt, then the text encrypted with that and `keys.key`.
std::string encrypt_body(std::string_view text, std::string_view context, const store_keys& keys);
/// `what` is the subject of the error's sentence.
result<std::string> decrypt_body(std::string_view body, std::string_view context,
                                 const store_keys& keys, std::string_view what);

} // namespace format

} // namespace troupe::storage
