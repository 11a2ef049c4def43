// The messages of one port for one peer, cut into pieces, until the window has room for them.
//
// Groups get equal shares of the bytes (self-clocked fair queueing), and a small message of a group
// without a backlog goes first. The messages of one group keep their order.
//
// This is the sender's only copy: pieces lie side by side in pooled blocks, each behind room for
// its envelope, and reach the link's socket by reference.
//
// Thread: the reactor of the pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "actors/reactor/buffer.hpp"
#include "protocol/raft/envelope.hpp"

namespace troupe::raft {

class piece_queue {
public:
  /// Beyond this it holds one message of several pieces, however large.
  static constexpr std::size_t most_bytes = std::size_t{32} * 1024 * 1024;
  /// A group with so little in the queue has no backlog. Such groups have further room.
  static constexpr std::size_t small_bytes = 32 << 10, room_for_small = 4 << 20;
  /// Of all ports together: `admits` lets no further backlog begin.
  static constexpr std::size_t backlog_bytes = 8 << 20;

  struct piece {
    buffer_ref block;
    std::span<char> bytes; // room for the envelope, then the piece
    group_id group{};
    std::uint32_t total = 0, offset = 0;
    lane_number lane{};
    bool is_beyond_bound = false;
  };

  explicit piece_queue(buffer_pool& pool, std::size_t ports = 1)
      : pool_(pool), most_backlog_(backlog_bytes / ports) {}

  /// False: the message is too large, or too much waits.
  bool push(lane_number lane, group_id group, std::span<const std::string_view> parts,
            std::size_t piece_bytes = most_piece_bytes);
  /// Whether a group that can wait should send so much now. If not, `take_admitted` will name it.
  bool admits(group_id group, std::size_t bytes);
  /// The groups that should ask again, in the order of their refusals.
  std::vector<group_id> take_admitted();
  bool empty() const { return pieces_.empty(); }
  const piece& front() const { return pieces_.begin()->second; }
  void pop();
  void clear();
  /// Gives the rest of its open block back.
  void release_buffers() { open_.reset(); }

private:
  struct group_backlog {
    std::size_t bytes = 0;
    std::uint64_t last_tag = 0;
  };

  std::size_t bytes_of(group_id group) const;
  std::span<char> take_room(std::size_t bytes);

  buffer_pool& pool_;
  const std::size_t most_backlog_;
  /// By tag: `clock_` plus the group's bytes up to the piece's end; 0 goes first.
  std::multimap<std::uint64_t, piece> pieces_;
  std::map<group_id, group_backlog> groups_;
  std::uint64_t clock_ = 0;         // the highest tag that has left
  std::size_t bytes_put_first_ = 0; // since a piece with a tag has left
  std::deque<group_id> refused_;
  std::set<group_id> is_refused_;
  buffer_ref open_;
  std::size_t used_ = 0; // of `open_`
  std::size_t bytes_ = 0, bytes_beyond_bound_ = 0;
};

} // namespace troupe::raft
