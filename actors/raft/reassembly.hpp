// The receiving end of one channel: joins pieces to messages, and says when an ack is due.
//
// A channel keeps its order, so a gap in its positions is a loss. It costs the unfinished messages,
// of which each group has at most one.
//
// Pure. Thread: its port's reactor; `of_all_channels` is shared.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/raft/envelope.hpp"

namespace troupe::raft {

class reassembly {
public:
  /// For the unfinished messages of all channels of a node.
  static constexpr std::uint64_t most_bytes = 2 * most_message_bytes;
  static constexpr std::uint64_t bytes_between_acks = std::uint64_t{128} * 1024;
  /// An unfinished message is dropped after so many ticks without any piece, or without its own.
  static constexpr std::uint32_t patience_ticks = 40, patience_ticks_of_group = 240;
  static constexpr std::size_t most_messages = 4096;

  enum class outcome : std::uint8_t {
    nothing,  // more has to come, or the message has lost a piece
    whole,    // the piece is the message
    joined,   // `take_message` has it
    too_much, // the message is dropped for `most_bytes` or `most_messages`
  };

  explicit reassembly(std::atomic<std::uint64_t>& of_all_channels)
      : of_all_channels_(of_all_channels) {}
  ~reassembly() { drop_all(); }
  reassembly(const reassembly&) = delete;
  reassembly& operator=(const reassembly&) = delete;

  /// `head` comes from `read_envelope`.
  outcome on_piece(const envelope& head, std::string_view piece);
  void on_probe(std::uint64_t position);
  void on_tick();
  std::string take_message() { return std::exchange(joined_, {}); }
  /// The position to acknowledge, once, when that is due.
  std::optional<std::uint64_t> take_ack();

private:
  struct unfinished {
    std::string bytes;
    std::uint32_t total = 0, quiet_ticks = 0;
  };
  using by_group = std::map<group_id, unfinished>;

  bool begin_message(const envelope& head, std::string_view piece);
  by_group::iterator drop(by_group::iterator message);
  void drop_all();

  std::atomic<std::uint64_t>& of_all_channels_;
  by_group messages_;
  std::string joined_;
  std::uint32_t quiet_ticks_ = 0;
  std::uint64_t position_ = 0, acked_ = 0;
  bool is_probed_ = false;
};

} // namespace troupe::raft
