// Goes through the bytes of a segment: each record, each end of a frame, each damage.
//
// Pure. Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/segment/segment_format.hpp"

namespace troupe::storage {

class segment_walk {
public:
  segment_walk(std::string_view segment, const format::segment_header& header)
      : segment_walk(segment, header.salt, header.bytes) {}
  /// A part of a segment, with a frame at its byte `first`.
  segment_walk(std::string_view part, uint64_t salt, size_t first)
      : all_(part), salt_(salt), at_(first) {}

  /// Moves to the next item. False if nothing but zeros follows.
  bool next();
  /// Behind the item.
  size_t end() const { return at_; }

  enum class item : uint8_t { record, frame_end, damage };
  item what = item::damage;
  size_t offset = 0;
  std::string_view bytes;                    // of a record or damage
  format::record record;                     // if it is one
  std::optional<format::frame_header> frame; // that the item belongs to
  std::optional<stream_seq> claimed;         // damage that has the head of a record: its sequence

private:
  bool take(item kind, size_t size);

  std::string_view all_;
  uint64_t salt_;
  size_t at_;
  size_t frame_end_ = 0;
};

} // namespace troupe::storage
