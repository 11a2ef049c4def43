#include "storage/segment/segment_image.hpp"

#include <utility>

#include "storage/segment/compressed_segment.hpp"

namespace troupe::storage {
namespace {

constexpr size_t copy_frame_bytes = 64 * 1024;

} // namespace

segment_image::segment_image(const format::segment_header& first, stream_seq live, data_key_ptr key)
    : header(first), key_(std::move(key)), out_(format::header_bytes, '\0') {
  header.cipher = key_ ? 1 : 0;
  frame_.salt = header.salt;
  frame_.next = frame_.live = live;
}

segment_image::record_place segment_image::add_message(const message_view& message) {
  if (body_.size() + message.body.size() > copy_frame_bytes && !body_.empty()) close_frame();
  const size_t at = body_.size();
  format::append_record(body_, format::record_kind::message, message,
                        header.codec == 0 ? key_.get() : nullptr);
  frame_.next = message.sequence + 1;
  ++frame_.records;
  return {static_cast<uint32_t>(out_.size() + format::frame_bytes + at),
          static_cast<uint32_t>(body_.size() - at)};
}

void segment_image::add_record(std::string_view encoded) {
  body_.append(encoded);
  ++frame_.records;
}

void segment_image::add_removals(format::record_kind kind, std::span<const sequence_range> joined,
                                 stream_seq end) {
  if (joined.empty()) return;
  const std::string ranges = format::encode_ranges(joined);
  format::append_record(body_, kind, {end - 1, 0, {}, {}, ranges}, nullptr);
  ++frame_.records;
}

void segment_image::close_frame() {
  format::append_frame(out_, frame_, body_);
  frame_.records = 0;
  body_.clear();
}

std::string segment_image::finish(stream_seq end) {
  frame_.next = end;
  frame_.closes_segment = true;
  close_frame();
  header.complete_bytes = out_.size();
  format::encode_header(header, out_.data());
  return std::move(out_);
}

result<void> segment_image::write(file_system& files, const std::string& path, stream_seq end) {
  std::string bytes = finish(end);
  if (header.codec != 0) bytes = compress_segment(bytes, key_.get());
  auto created = files.create(path);
  if (!created) return created.error();
  if (auto done = write_part(**created, 0, bytes); !done) return done;
  return (*created)->sync_data();
}

} // namespace troupe::storage
