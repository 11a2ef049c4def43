// A leader's answers to the stamped messages of one sender: `publish_group.hpp`.
//
// Pure; written by `field_codec.hpp` at `receipt_level`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/release.hpp"

namespace troupe {

/// The level in the mark of each receipt, and of each stored record of a sender. It is fixed,
/// because a sender need not belong to the stream's cluster.
inline constexpr level_number receipt_level = 2;

/// A stream with `no_ack` subscribes here too: the reply subjects of its messages belong to others,
/// so a sender sends no errors there.
inline std::string no_ack_subject(const std::string& probe_subject) { return probe_subject + ".N"; }

/// One answer as text, or the plain PubAcks of consecutive messages. A message may have any number.
struct publish_outcome {
  std::uint64_t number = 0, count = 1;
  std::uint64_t seq = 0; // of the first PubAck; 0: the answer is `payload`
  std::string payload{};
  std::uint32_t header_bytes = 0;
  bool confirms = true; // a failed write makes it untrue; only the leader knows this

  std::uint64_t end() const { return number + count; }
};

/// The answer to a probe.
struct leader_status {
  std::uint64_t probe = 0, leadership = 0;
  std::uint64_t accepted = 0; // the last number, committed or not
  /// At least for so long the table of senders has missed no message.
  std::chrono::nanoseconds age{};
};

struct publish_receipt {
  std::string group;
  std::uint64_t from = 0, through = 0; // these numbers are committed
  std::uint64_t known_from = 0;        // the outcomes before it are lost
  std::string ack_start{};             // of a plain PubAck, up to its sequence
  std::vector<publish_outcome> outcomes{};
  std::optional<leader_status> status{};
  /// The stream is beyond a leaf connection now, and no leader has taken the later numbers.
  bool has_moved = false;
};

void fields(auto& io, publish_outcome& x) {
  io(x.number, x.count, x.seq, x.payload, x.header_bytes);
}
void fields(auto& io, leader_status& x) { io(x.probe, x.leadership, x.accepted, x.age); }
void fields(auto& io, publish_receipt& x) {
  io(x.group, x.from, x.through, x.known_from, x.ack_start, x.outcomes, x.status, x.has_moved);
}

} // namespace troupe
