// Carries a note of any size in pieces. The receiver asks for each, so that one is under way at a
// time, and a loss costs one piece.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "actors/jetstream/replica/replica_notes.hpp"

namespace troupe::jetstream {

/// Keeps one note for each peer.
class piece_sender {
public:
  using nanos = std::chrono::nanoseconds;
  static constexpr std::size_t piece_bytes = 1 << 20;
  static constexpr std::chrono::seconds timeout{60};

  /// Returns the first piece.
  note_piece begin(raft::node_id to, std::uint64_t transfer, std::string note, nanos now);
  /// Nothing: it has no note for that transfer.
  std::optional<note_piece> next(raft::node_id to, const head_request& asked, nanos now);
  /// Frees the notes that nobody has asked for within `timeout`.
  void expire(nanos now);

private:
  struct kept_note {
    std::uint64_t transfer = 0, id = 0;
    std::string bytes;
    nanos asked_at{};
    bool has_left = false; // with its last piece
  };

  note_piece cut(raft::node_id to, std::uint64_t offset);

  std::map<raft::node_id, kept_note> notes_;
  std::uint64_t last_id_ = 0;
};

/// For the pieces of one sender.
class piece_receiver {
public:
  head_request request(std::uint64_t transfer) const { return {transfer, id_, bytes_.size()}; }
  bool has_begun() const { return !bytes_.empty(); }
  /// False: it is neither the next piece nor the first one of another note.
  bool add(const note_piece& piece);
  /// The note, once it is whole.
  std::optional<std::string> take();

private:
  std::uint64_t id_ = 0, total_ = 0;
  std::string bytes_;
};

} // namespace troupe::jetstream
