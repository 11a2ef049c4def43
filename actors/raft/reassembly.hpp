// The receiving end of one channel: joins pieces to messages, and says when an ack is due.
//
// A channel keeps its order and has one message under way, so a gap in its positions is a loss. It
// costs the message at hand and no other.
//
// Pure. Thread: its port's reactor; `of_all_channels` is shared.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/raft/envelope.hpp"

namespace troupe::raft {

class reassembly {
public:
  /// For the unfinished messages of all channels of a node.
  static constexpr std::uint64_t most_bytes = 2 * most_message_bytes;
  static constexpr std::uint64_t bytes_between_acks = std::uint64_t{128} * 1024;
  /// An unfinished message is dropped after so many ticks without a piece.
  static constexpr std::uint32_t patience_ticks = 40;

  enum class outcome : std::uint8_t {
    nothing,  // more has to come, or the message has lost a piece
    whole,    // the piece is the message
    joined,   // `take_message` has it
    too_much, // the message is dropped for `most_bytes`
  };

  explicit reassembly(std::atomic<std::uint64_t>& of_all_channels)
      : of_all_channels_(of_all_channels) {}
  ~reassembly() { take_message(); }
  reassembly(const reassembly&) = delete;
  reassembly& operator=(const reassembly&) = delete;

  /// `head` comes from `read_envelope`.
  outcome on_piece(const envelope& head, std::string_view piece);
  void on_probe(std::uint64_t position);
  void on_tick();
  std::string take_message();
  /// The position to acknowledge, once, when that is due.
  std::optional<std::uint64_t> take_ack();

private:
  bool begin_message(const envelope& head);

  std::atomic<std::uint64_t>& of_all_channels_;
  std::string message_;
  group_id group_{};
  std::uint32_t total_ = 0; // 0: no message is under way
  std::uint32_t quiet_ticks_ = 0;
  std::uint64_t position_ = 0, acked_ = 0;
  bool is_probed_ = false;
};

} // namespace troupe::raft
