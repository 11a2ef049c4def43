// The messages between a stream's replicas beside the log, and the state in a replica's
// checkpoint.
//
// Pure. The decoders are safe on any bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/jetstream/stream/opened_store.hpp"
#include "protocol/raft/ids.hpp"
#include "storage/replica/replica_files.hpp"

namespace troupe::jetstream {

/// The reply subjects of pull requests that wait at the leader.
struct pulls_note {
  bool is_complete = false; // otherwise they add to the earlier ones
  std::vector<std::string> replies;
};

// A follower asks for the head of a transfer, then for slice after slice. `transfer` is its choice.

struct head_request {
  std::uint64_t transfer = 0;
};
struct head_note {
  std::uint64_t transfer = 0;
  raft::log_position at;
  raft::membership members;
  stream_seq last{};
  raft::log_index log_end{}; // no slice shows a later state than the leader's last entry
  std::string snapshot;
  std::vector<known_id> ids;
};
struct slice_request {
  std::uint64_t transfer = 0;
  raft::log_index at{}; // of the head
  stream_seq from{}, theirs{}, last{};
};
struct slice_note {
  std::uint64_t transfer = 0;
  stream_seq from{}, next{};
  raft::log_index log_end{};
  std::string bytes;
};

// A replica asks for the ids of removed messages: `id_recall`.
struct ids_request {
  raft::term_number term{};
  stream_seq last{};
  std::uint64_t before = UINT64_MAX; // a position in the peer's table
  bool operator==(const ids_request&) const = default;
};
struct ids_note {
  ids_request request;
  id_page page;
};

using replica_note = std::variant<pulls_note, head_request, head_note, slice_request, slice_note,
                                  ids_request, ids_note>;

std::string encode_note(const replica_note& note);
std::optional<replica_note> decode_note(std::string_view bytes);

struct replica_checkpoint {
  storage::file_marks marks;
  /// A transfer may have anticipated the entries up to here, so their digests say nothing.
  raft::log_index compares_after{};
};

std::string encode_checkpoint(const replica_checkpoint& state);
/// Zeros for the empty state of a new group.
replica_checkpoint decode_checkpoint(std::string_view bytes);

} // namespace troupe::jetstream
