#include "storage/cold/object_format.hpp"

#include "protocol/codec/field_codec.hpp"
#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/cold/blob_store.hpp"
#include "storage/index/index_format.hpp"
#include "storage/sealed_file.hpp"
#include "storage/segment/compressed_segment.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view cold_magic{"TRPCLD\r\n"};
constexpr uint16_t cold_format = 1;
constexpr size_t max_cold_head_bytes = 16 << 20, max_cold_index_bytes = 64 << 20;
/// A segment's last record may begin just below segment_index::max_offset.
constexpr size_t max_cold_plain_bytes = 192 << 20;

} // namespace

std::string encode_cold_head(const cold_head& head, const data_key* cluster_key) {
  field_writer out;
  out(head.origin, head.row);
  std::string body(sizeof(uint32_t), '\0');
  body += static_cast<char>(cluster_key != nullptr);
  const size_t from = body.size();
  body += out.view();
  if (cluster_key != nullptr) cluster_key->encrypt_from(body, from, cold_magic);
  format::put(body.data(), static_cast<uint32_t>(body.size() - sizeof(uint32_t)));
  return format::with_head(cold_magic, cold_format, body);
}

result<size_t> cold_head_size(std::string_view prefix) {
  if (prefix.size() < cold_head_prefix_bytes || !prefix.starts_with(cold_magic))
    return format::damaged_file();
  const size_t rest = format::get<uint32_t>(&prefix[cold_head_prefix_bytes - sizeof(uint32_t)]);
  if (rest == 0 || rest > max_cold_head_bytes) return format::damaged_file();
  return cold_head_prefix_bytes + rest;
}

result<cold_head> decode_cold_head(std::string_view bytes, const data_key* cluster_key) {
  const auto size = cold_head_size(bytes);
  if (!size || *size != bytes.size()) return format::damaged_file();
  const auto body = format::body_of(bytes, cold_magic, cold_format);
  if (!body) return body.error();
  std::string content{body->substr(sizeof(uint32_t) + 1)};
  if ((*body)[sizeof(uint32_t)] != 0
      && (cluster_key == nullptr || !cluster_key->decrypt_all(content, cold_magic)))
    return error{errc::unauthorized, "the object has another key; check cold_storage.key"};
  cold_head head;
  field_reader in{content};
  in(head.origin, head.row);
  head.row.index_offset += static_cast<uint32_t>(*size);
  head.row.size += static_cast<uint32_t>(*size);
  if (!in.is_ok() || !is_sound(head.row)) return format::damaged_file();
  return head;
}

bool is_sound(const cold_row& row) {
  return is_blob_name(row.name) && row.number > 0 && row.number < stream_files::cold_numbers
         && row.first != stream_seq{} && row.first < row.end && row.end - row.first <= UINT32_MAX
         && row.list_offset >= index_prefix::bytes && row.list_offset < row.index_bytes
         && row.index_bytes <= max_cold_index_bytes && row.plain_bytes > format::header_bytes
         && row.plain_bytes <= max_cold_plain_bytes
         && row.index_offset + cold_directory_bytes(row) < row.size;
}

size_t cold_chunks(const cold_row& row) {
  return (row.plain_bytes + compressed_chunk_bytes - 1) / compressed_chunk_bytes;
}

size_t cold_directory_bytes(const cold_row& row) {
  return row.index_bytes + format::header_bytes + (2 * cold_chunks(row) + 1) * sizeof(uint32_t);
}

segment_file cold_segment_file(const cold_row& row) {
  segment_file segment{.path = row.name, .header = {}, .has_header = true, .size = row.plain_bytes};
  format::segment_header& header = segment.header;
  header.number = header.last_number = stream_files::cold_numbers + row.number;
  header.cipher = row.secret.empty() ? 0 : 1;
  header.codec = 1;
  header.first = row.first;
  header.salt = row.salt;
  header.complete_bytes = row.plain_bytes;
  return segment;
}

std::string cold_list_of(const cold_row& row, std::string_view index) {
  return std::string{index.substr(0, index_prefix::bytes)}.append(
      index.substr(row.list_offset, row.index_bytes - row.list_offset));
}

result<chunk_table> chunk_table::of(const cold_row& row, std::string_view directory) {
  const error damaged{errc::io_failed, "its index is damaged"};
  if (directory.size() != cold_directory_bytes(row) || crc32c(directory) != row.directory_sum)
    return damaged;
  chunk_table table;
  format::byte_reader in{directory.substr(row.index_bytes)};
  for (size_t left = cold_chunks(row); left > 0; --left)
    table.sums_.push_back(in.fixed<uint32_t>());
  const uint64_t segment_offset = row.index_offset + directory.size() - in.rest().size();
  in.bytes(format::header_bytes);
  while (!in.rest().empty()) {
    const uint64_t offset = segment_offset + in.fixed<uint32_t>();
    const uint64_t before = table.offsets_.empty() ? segment_offset : table.offsets_.back();
    if (offset > row.size || offset <= before + sizeof(uint32_t)
        || offset > before + 2 * compressed_chunk_bytes)
      return damaged;
    table.offsets_.push_back(static_cast<uint32_t>(offset));
  }
  return table;
}

bool chunk_table::has(size_t first, size_t end, std::string_view bytes) const {
  if (bytes.size() != offset(end) - offset(first)) return false;
  for (format::byte_reader in{bytes}; first < end; ++first) {
    const std::string_view chunk = in.bytes(offset(first + 1) - offset(first) - sizeof(uint32_t));
    if (in.fixed<uint32_t>() != sums_[first] || crc32c(chunk) != sums_[first]) return false;
  }
  return true;
}

} // namespace troupe::storage
