#include "storage/cold/object_builder.hpp"

#include <optional>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "protocol/invariant.hpp"
#include "storage/index/index_format.hpp"
#include "storage/segment/compressed_segment.hpp"

namespace troupe::storage {
namespace {

/// A run takes about so much of a list beside its subject.
constexpr size_t run_bytes = 12;
constexpr size_t max_carried_bytes = 8 << 10;

/// Returns the offset of the first page that a list file has; nothing if the index is not intact.
std::optional<uint32_t> list_offset_in(std::string_view index, const segment_file& segment,
                                       const data_key* key) {
  if (!decode_index(index, segment, key)) return std::nullopt;
  const index_prefix prefix = decode_index_prefix(index, segment).value();
  const auto page_at = [&](page_place place) {
    std::string page{index.substr(place.offset, place.size)};
    invariant(open_page(page, place.offset, prefix, key));
    return page;
  };
  segment_summary unused;
  const index_head head = decode_index_head(page_at(prefix.head), segment, unused).value();
  return decode_page(page_kind::list_directory, page_at(head.list_directory))
      ->children.at(0)
      .place.offset;
}

bool expands_to(const built_object& object, std::string_view plain, const data_key* key) {
  const std::string_view bytes = object.bytes;
  const cold_row& row = object.row;
  const auto table =
      chunk_table::of(row, bytes.substr(row.index_offset, cold_directory_bytes(row)));
  std::string stored, expanded;
  for (size_t chunk = 0; table && chunk < table->chunks(); ++chunk) {
    stored = bytes.substr(table->offset(chunk), table->offset(chunk + 1) - table->offset(chunk));
    if (!table->has(chunk, chunk + 1, stored)
        || !expand_chunk(chunk, stored, plain.size(), key, expanded)
        || expanded != plain.substr(chunk * compressed_chunk_bytes, compressed_chunk_bytes))
      return false;
  }
  return static_cast<bool>(table);
}

} // namespace

object_builder::object_builder(cold_row start, cold_origin origin, object_limits limits)
    : row_(std::move(start)), origin_(std::move(origin)), limits_(std::move(limits)),
      image_(cold_segment_file(row_).header, row_.first,
             row_.secret.empty() ? nullptr
                                 : std::make_shared<data_key>(row_.secret, cipher_kind::chacha)) {
  image_.reserve(limits_.bytes + limits_.bytes / 64);
  image_.header.last_time = row_.time_before;
}

bool object_builder::add(const message_view& message) {
  const size_t size = format::record_size(message, nullptr);
  if (message.sequence - row_.first >= UINT32_MAX) return false;
  if (empty()) row_.first_time = message.time;
  else if (bytes_ + size > limits_.bytes || list_bytes_ >= limits_.list_bytes
           || messages_ >= limits_.messages || message.time - row_.first_time > limits_.time_span)
    return false;
  if (subjects_.insert(std::hash<std::string_view>{}(message.subject)).second)
    list_bytes_ += message.subject.size() + run_bytes;
  const segment_image::record_place place = image_.add_message(message);
  if (!limits_.carried_prefix.empty() && message.subject.starts_with(limits_.carried_prefix)
      && size <= max_carried_bytes) {
    carried_message& copy =
        row_.carried.emplace_back(static_cast<uint32_t>(message.sequence - row_.first),
                                  place.offset, !message.headers.empty());
    format::append_record(copy.record, format::record_kind::message, message, nullptr);
    list_bytes_ += size;
  }
  bytes_ += size;
  ++messages_;
  return true;
}

result<built_object> object_builder::finish(stream_seq end, const data_key* cluster_key) {
  invariant(!empty());
  const error differs{errc::io_failed,
                      "the object " + row_.name + " does not read as it was built"};
  const data_key* const key = image_.key();
  std::string plain = image_.finish(end);
  built_object object{row_, compress_segment(plain, key)};
  cold_row& row = object.row;
  row.end = end;
  row.plain_bytes = static_cast<uint32_t>(plain.size());
  const segment_file segment = cold_segment_file(row);
  const auto summary = scan_segment(plain, segment, key);
  auto front =
      summary && summary->damage.empty() ? encode_index(*summary, segment, key) : std::nullopt;
  const auto list_offset = front ? list_offset_in(*front, segment, key) : std::nullopt;
  if (!list_offset) return differs;
  row.list_offset = *list_offset;
  row.index_bytes = static_cast<uint32_t>(front->size());
  for (size_t chunk = 0; chunk < cold_chunks(row); ++chunk) {
    const std::string_view stored = stored_chunk(object.bytes, chunk);
    front->append(stored.substr(stored.size() - sizeof(uint32_t)));
  }
  row.directory_sum =
      crc32c(*front + object.bytes.substr(0, cold_directory_bytes(row) - front->size()));
  row.size = static_cast<uint32_t>(front->size() + object.bytes.size());
  const std::string head = encode_cold_head({origin_, row}, cluster_key);
  object.bytes.insert(0, head + *front);
  const auto decoded = decode_cold_head(head, cluster_key);
  if (!decoded) return differs;
  row = decoded->row;
  if (row.size != object.bytes.size() || !expands_to(object, plain, key)) return differs;
  return object;
}

} // namespace troupe::storage
