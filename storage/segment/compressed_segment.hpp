// A full segment in compressed chunks, so that reading one message expands one chunk. Offsets in
// the rest of the store are those of the expanded segment. docs/internals/storage-format.md has the
// bytes.
//
// With a key the chunks are encrypted, and the records in them are not. Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

inline constexpr size_t compressed_chunk_bytes = 32 * 1024;

/// The file for a segment whose header has the codec and the segment's size.
std::string compress_segment(std::string_view plain, const data_key* key);

/// `stored` with other content for the chunks that hold `size` bytes at `offset` of `plain`.
std::string recompress_part(std::string_view stored, std::string_view plain, size_t offset,
                            size_t size, const data_key* key);

/// Returns the bytes of one chunk in a whole file, with their sum; fewer if the file is damaged.
std::string_view stored_chunk(std::string_view stored, size_t chunk);
/// Expands such bytes, which it changes. Returns false if they are damaged.
bool expand_chunk(size_t chunk, std::string& stored, uint64_t plain_bytes, const data_key* key,
                  std::string& plain);
/// Returns a part of the expanded segment, from a file that is known to be intact.
std::string expand_part(std::string_view stored, uint64_t plain_bytes, const data_key* key,
                        size_t offset, size_t size);

/// A read-only view of the expanded segment; damaged chunks read as bytes of 0xff. Any thread.
std::shared_ptr<file> expanding_file(std::shared_ptr<file> stored, uint64_t plain_bytes,
                                     data_key_ptr key);

} // namespace troupe::storage
