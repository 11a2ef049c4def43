// Frames in, payload out: unmasked and, where it was compressed, inflated, into the caller's room.
//
// It keeps nothing but an inflater and 16 KiB while a compressed message is in progress; inflaters
// are lent by the thread. Not for sharing between connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "actors/reactor/pieces.hpp"
#include "protocol/websocket/deflate.hpp"
#include "protocol/websocket/frame.hpp"

namespace troupe {

class websocket_inflow {
public:
  enum class event : uint8_t {
    more,    // all input is used, or the room is full
    ping,    // `control()` is what the pong must say; call again
    closed,  // `control()` is the body of the answer
    failed,
  };

  /// `bound`: bytes that one compressed message may become.
  explicit websocket_inflow(uint64_t bound) : bound_(bound) {}
  ~websocket_inflow();

  void begin(bool compression, bool masked = true) { reader_ = websocket::frame_reader(masked, compression); }
  void refuse_text() { reader_.refuse_text(); }
  /// Takes from the front of `in` and fills `out`.
  event take(std::string_view& in, room_cursor& out);
  /// Output waits for room, although all input was used.
  bool has_more() const { return !plain_.empty() || finishing_; }

  std::string_view control() const { return reader_.control(); }
  const std::string& failure() const { return failure_.empty() ? reader_.failure() : failure_; }
  uint16_t failure_code() const { return code_; }

private:
  enum class step : uint8_t { go_on, full, failed };
  step copy(std::string_view& in, room_cursor& out);
  step inflate(std::string_view& in, room_cursor& out);
  step pump(room_cursor& out);
  step fail(uint16_t code, const char* why);

  websocket::frame_reader reader_{true, false};
  uint64_t bound_;
  std::unique_ptr<websocket::inflater> inflater_;  // while a compressed message is in progress
  std::string plain_;                              // unmasked, not yet inflated
  size_t plain_at_ = 0;
  bool finishing_ = false;  // the message ends with `plain_`
  std::string failure_;
  uint16_t code_ = websocket::close_code::protocol_error;
};

} // namespace troupe
