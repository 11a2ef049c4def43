// Puts the messages of a range together as a cold object, in memory.
//
// Pure. Any one thread; finish() takes about a tenth of a second for a full object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <unordered_set>

#include "storage/cold/object_format.hpp"
#include "storage/segment/segment_image.hpp"

namespace troupe::storage {

struct built_object {
  cold_row row;
  std::string bytes;
};

struct object_limits {
  size_t bytes = 32 << 20, list_bytes = 1 << 20;
  uint64_t messages = UINT64_MAX;
  int64_t time_span = INT64_MAX;
  std::string carried_prefix{}; // the row carries the small messages whose subjects begin so
};

class object_builder {
public:
  /// `start` has the name, number, first sequence, salt, secret, generation and `time_before` of
  /// the row.
  object_builder(cold_row start, cold_origin origin, object_limits limits);

  /// Adds a message behind the others, or returns false since a limit is reached. The first message
  /// always fits, if its sequence is less than 2^32 - 1 behind the row's first.
  bool add(const message_view& message);
  uint64_t bytes() const { return bytes_; }
  bool empty() const { return messages_ == 0; }
  /// Ends the object with the range's end, and decodes it again. It has a message at least.
  /// Errors: `io_failed` if that gives other bytes.
  result<built_object> finish(stream_seq end, const data_key* cluster_key);

private:
  cold_row row_;
  cold_origin origin_;
  object_limits limits_;
  segment_image image_;
  uint64_t messages_ = 0;
  size_t bytes_ = 0, list_bytes_ = 0;
  std::unordered_set<size_t> subjects_; // their hashes: a collision only lengthens the list
};

} // namespace troupe::storage
