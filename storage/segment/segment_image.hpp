// A full segment that is put together in memory and written in one go: a copy.
//
// Only `write` waits for the disk.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "storage/segment/segment_file.hpp"

namespace troupe::storage {

class segment_image {
public:
  struct record_place {
    uint32_t offset = 0, size = 0;
  };

  /// `live`: the stream's first message, as its frames are to say.
  segment_image(const format::segment_header& first, stream_seq live, data_key_ptr key);

  void reserve(size_t bytes) { out_.reserve(bytes); }
  /// In the order of their sequences.
  record_place add_message(const message_view& message);
  void add_record(std::string_view encoded);
  /// Behind the messages. `end`: where the next segment begins.
  void add_removals(format::record_kind kind, std::span<const sequence_range> joined,
                    stream_seq end);
  /// Ends the image, and returns it as it is before any compression.
  std::string finish(stream_seq end);
  const data_key* key() const { return key_.get(); }
  /// Ends the image. The file is durable, but not its name.
  result<void> write(file_system& files, const std::string& path, stream_seq end);

  format::segment_header header;

private:
  void close_frame();

  data_key_ptr key_;
  format::frame_header frame_;
  std::string out_, body_;
};

} // namespace troupe::storage
