// The bytes of a cold object. docs/internals/cold-storage.md specifies them.
//
//   head        whose it is, and its row: enough to recover a stream from its objects alone
//   directory   the segment's index, the sum of each chunk, and the segment's header and table
//   chunks      the rest of a compressed segment
//
// The row has the directory's sum. So each byte that a reader takes is bound to the row.
//
// Pure. Decoders are safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/cold/cold_change.hpp"
#include "storage/segment/segment_file.hpp"

namespace troupe::storage {

struct cold_origin {
  std::string account, stream;
  std::string config; // as JSON
  bool operator==(const cold_origin&) const = default;
};
void fields(auto& io, cold_origin& o) { io(o.account, o.stream, o.config); }

struct cold_head {
  cold_origin origin;
  cold_row row;
};

/// A reader fetches so many bytes to learn the size of the head.
inline constexpr size_t cold_head_prefix_bytes = 20;

/// Returns the head, in which `row.index_offset` and `row.size` count from its end.
std::string encode_cold_head(const cold_head& head, const data_key* cluster_key);
/// Returns the size of the head that begins so. Errors: `malformed`.
result<size_t> cold_head_size(std::string_view prefix);
/// Errors: `malformed`; `unsupported` for a later format; `unauthorized` without the right key.
result<cold_head> decode_cold_head(std::string_view bytes, const data_key* cluster_key);

/// Returns whether the row's numbers fit each other. The functions below take only such a row.
bool is_sound(const cold_row& row);
size_t cold_chunks(const cold_row& row);
/// The directory begins at `row.index_offset`.
size_t cold_directory_bytes(const cold_row& row);
/// Returns the segment that the object's index is of.
segment_file cold_segment_file(const cold_row& row);
/// Returns the content of the row's list file: the index without its slots and postings.
std::string cold_list_of(const cold_row& row, std::string_view index);

/// Where the chunks of an object stand, and what they end with.
class chunk_table {
public:
  /// Errors: `io_failed` unless the bytes are the row's directory.
  static result<chunk_table> of(const cold_row& row, std::string_view directory);

  size_t chunks() const { return sums_.size(); }
  /// Returns where a chunk begins in the object; for chunks(), where the last one ends.
  uint32_t offset(size_t chunk) const { return offsets_[chunk]; }
  /// Returns whether the bytes are just the chunks from `first` up to but without `end`.
  bool has(size_t first, size_t end, std::string_view bytes) const;

private:
  std::vector<uint32_t> offsets_, sums_;
};

} // namespace troupe::storage
