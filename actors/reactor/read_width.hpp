// How many bytes one read of small messages may take from a socket.
//
// A turn handles all that a read brings. That is 3,500 small messages in a usual read, and 10 ms if
// a stream with many consumers stores them. So reads are narrow while messages are that costly.
//
// Pure. One for each reactor.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace troupe {

class read_width {
public:
  static constexpr size_t usual_bytes = size_t{128} * 1024, narrow_bytes = size_t{32} * 1024;
  /// A smaller read or batch says nothing of the cost.
  static constexpr size_t least_telling_bytes = narrow_bytes / 2;
  /// For a usual read.
  static constexpr std::chrono::nanoseconds longest_time = std::chrono::milliseconds(5);
  static constexpr unsigned narrow_reads = 4;

  size_t bytes() const { return narrow_left_ > 0 ? narrow_bytes : usual_bytes; }

  /// The messages of a read of at least `least_telling_bytes` were handled on this reactor.
  void on_read(size_t bytes, std::chrono::nanoseconds took) {
    if (took * int64_t{usual_bytes} > longest_time * static_cast<int64_t>(bytes)) narrow();
    else if (narrow_left_ > 0) --narrow_left_;
  }
  /// Also called when the messages are costly on another reactor.
  void narrow() { narrow_left_ = narrow_reads; }

private:
  unsigned narrow_left_ = 0;
};

} // namespace troupe
