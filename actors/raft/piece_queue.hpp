// The messages of one port for one peer, cut into pieces, until the window has room for them.
//
// This is the sender's only copy: pieces lie side by side in pooled blocks, each behind room for
// its envelope, and reach the link's socket by reference.
//
// Thread: the reactor of the pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string_view>

#include "actors/reactor/buffer.hpp"
#include "protocol/raft/envelope.hpp"

namespace troupe::raft {

class piece_queue {
public:
  /// Beyond this it holds one message of several pieces, however large.
  static constexpr std::size_t most_bytes = std::size_t{16} * 1024 * 1024;

  struct piece {
    buffer_ref block;
    std::span<char> bytes; // room for the envelope, then the piece
    group_id group{};
    std::uint32_t total = 0, offset = 0;
    lane_number lane{};
    bool is_beyond_bound = false;
  };

  explicit piece_queue(buffer_pool& pool) : pool_(pool) {}

  /// False: the message is too large, or too much waits.
  bool push(lane_number lane, group_id group, std::span<const std::string_view> parts);
  bool empty() const { return pieces_.empty(); }
  const piece& front() const { return pieces_.front(); }
  void pop();
  void clear();
  /// Gives the rest of its open block back.
  void release_buffers() { open_.reset(); }

private:
  std::span<char> take_room(std::size_t bytes);

  buffer_pool& pool_;
  std::deque<piece> pieces_;
  buffer_ref open_;
  std::size_t used_ = 0; // of `open_`
  std::size_t bytes_ = 0, bytes_beyond_bound_ = 0;
};

} // namespace troupe::raft
