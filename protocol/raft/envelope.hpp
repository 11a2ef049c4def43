// The head of each message between the ports of two nodes, and the subjects of the transport.
//
// Pure. `read_envelope` is safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/ids.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/release.hpp"

namespace troupe::raft {

inline constexpr std::size_t envelope_bytes = 64;
/// With its head a piece stays below 256 KiB, and two fit into a pooled block.
inline constexpr std::size_t most_piece_bytes = std::size_t{255} * 1024;
inline constexpr std::size_t most_message_bytes = std::size_t{512} * 1024 * 1024;

enum class envelope_kind : std::uint8_t {
  piece = 0, // of a group's message
  probe = 1, // asks for an ack
  ack = 2,   // all up to `position` has arrived or is lost
};

/// A *channel* leads from one reactor of the sender to one of the receiver, and keeps the order.
struct envelope {
  envelope_kind kind = envelope_kind::piece;
  reactor_index reactor = 0; // of the sender
  domain_id domain{};
  node_id sender{};
  incarnation sender_start{}, receiver_start{};
  /// The bytes of all pieces on the channel so far, with their heads and with this one.
  std::uint64_t position = 0;
  group_id group{}; // in a probe: none, or one whose messages wait behind a backlog of the sender
  std::uint32_t total = 0, offset = 0; // the message's size, and where this piece begins in it
  level_number level = first_level;    // at which the sender writes

  bool operator==(const envelope&) const = default;
};

/// Fills `envelope_bytes` at `to`.
void write_envelope(char* to, const envelope& head);
/// The piece is the rest of `payload`, and lies within its message. Nothing: it is malformed, or of
/// a later level.
std::optional<envelope> read_envelope(std::string_view payload);

std::string lane_subject(node_id node, lane_number lane);
/// Nobody publishes here: a node's interest in it shows that a route leads to the node.
std::string presence_subject(node_id node);
bool is_presence_subject(std::string_view subject);
/// Shared by all nodes with this option `domain`.
std::string beat_subject(std::string_view jetstream_domain);
/// Matches that of each `domain`.
std::string beat_filter();

} // namespace troupe::raft
