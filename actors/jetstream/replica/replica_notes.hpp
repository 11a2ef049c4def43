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

#include "actors/jetstream/stream/carried_pull.hpp"
#include "actors/jetstream/stream/fast_batch_state.hpp"
#include "actors/jetstream/stream/staged_batch.hpp"
#include "protocol/peer/publish_group.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/release.hpp"
#include "storage/cold/cold_state.hpp"
#include "storage/log/log_records.hpp"
#include "storage/replica/mending.hpp"
#include "storage/replica/patch.hpp"

namespace troupe::jetstream {

/// The pull requests with one reply subject: `waiting_pulls`.
struct pull_inbox {
  std::string consumer;
  delivery_mark mark;
  std::vector<pull_rest> pulls;          // all that wait as of `mark`; none if that is not certain
  std::int64_t batch = 0, max_bytes = 0; // the most that it has awaited with heartbeats
};
/// The reply subjects of pull requests that wait at the leader.
struct pulls_note {
  bool is_complete = false; // otherwise they add to the earlier ones
  std::vector<std::string> replies;
  raft::term_number term{};
  std::vector<pull_inbox> inboxes{}; // one for each of `replies`
  bool is_last = false;              // the leader has stopped serving
};

/// The leader of this term steps down on request: `lead_origin`.
struct step_down_note {
  raft::term_number term{};
};

// A follower asks for the head of a transfer, then for slice after slice. `transfer` is its choice.

struct head_request {
  std::uint64_t transfer = 0;
  std::uint64_t note = 0, offset = 0; // of the next piece
};
/// Of a large `head_note`, or of the catalog: `note_pieces.hpp`.
struct note_piece {
  std::uint64_t note = 0, total = 0, offset = 0;
  std::string bytes;
};
struct head_note {
  std::uint64_t transfer = 0;
  raft::log_position at;
  raft::membership members;
  stream_seq last{};
  raft::log_index log_end{}; // no slice shows a later state than the leader's last entry
  std::string snapshot;
};
struct slice_request {
  static constexpr std::uint32_t most_mebibytes = 8;

  std::uint64_t transfer = 0;
  raft::log_index at{}; // of the head
  stream_seq from{}, theirs{}, last{};
  std::uint32_t mebibytes = 1; // of the slice
};
struct slice_note {
  std::uint64_t transfer = 0;
  stream_seq from{}, next{};
  raft::log_index log_end{};
  std::string bytes;
};

// A replica with a hole asks any voter: `patch_search.hpp`. `search` is its choice.
struct patch_request {
  std::uint64_t search = 0;
  stream_seq from{}, end{};
  bool wants_messages = false; // otherwise the removals ...
  raft::log_index after{};     // ... of the entries up to here
  bool is_last_resort = false; // it leads without its consumers
};
struct patch_note {
  std::uint64_t search = 0;
  stream_seq from{}, next{};
  raft::term_number term{};
  raft::log_index log_end{};
  bool is_lacking = false; // these sequences
  bool is_whole = false;   // the sender
  std::string bytes;
};

// A replica asks any voter for its cold part: `cold_fetch`.
struct cold_request {
  static constexpr std::size_t max_lists = 1024;

  head_request piece;                       // of the state; `transfer` is the asker's choice
  raft::log_index after{};                  // the state has to reach this entry
  std::vector<storage::cold_list_id> lists; // if there are any, it has a state and wants these
};
struct cold_list {
  storage::cold_list_id id;
  std::string bytes; // empty: the peer has no such row
};
struct cold_note {
  std::uint64_t search = 0;
  raft::term_number term{};
  note_piece piece;
  std::vector<cold_list> lists; // the first ones of the request
};

// A leader that hands over passes on what it has taken since: `relay_core`.
struct relayed_message {
  std::string subject, reply, payload;
  std::uint32_t header_bytes = 0;
  bool is_for_consumer = false;
  publish_stamp stamp{};
};
struct relayed_batch {
  std::string id;
  std::vector<staged_batch::message> messages;
};
/// The open atomic batches of a leader that has drained.
struct relayed_batches {
  stream_seq last{}; // of the stream; with any other, a leader may have committed them since
  std::vector<relayed_batch> open{};
  raft::log_index log_end{}; // the sender's; any later entry of its term revokes them
};
struct relay_note {
  raft::term_number term{}; // in which the sender has led
  std::uint64_t number = 0;
  bool is_last = false;
  std::vector<relayed_message> messages;
  std::vector<open_fast_batch> batches{};  // in the first note
  std::optional<relayed_batches> atomic{}; // likewise
};

// A follower asks its leader before it answers direct gets: `read_gate`.
struct commit_request {
  std::uint64_t number = 0;
};
struct commit_note {
  std::uint64_t number = 0;
  raft::log_position committed;
  raft::log_index upper{}; // no client has seen a later entry
};

/// No node sends it. Notes go by their index in `replica_note`, so it keeps that index taken.
template <int Index>
struct unused_note {};

using replica_note =
    std::variant<pulls_note, head_request, head_note, slice_request, slice_note, unused_note<5>,
                 unused_note<6>, patch_request, patch_note, relay_note, commit_request, commit_note,
                 note_piece, step_down_note, cold_request, cold_note>;

std::string encode_note(const replica_note& note, level_number level);
std::optional<replica_note> decode_note(std::string_view bytes);

struct replica_checkpoint {
  storage::file_marks marks;
  /// A transfer may have anticipated the entries up to here, so their digests say nothing.
  raft::log_index compares_after{};
  /// Of the segments with their mark. Earlier checkpoints of format 2 have none.
  std::optional<storage::format::store_digest> digest{};
  raft::log_index cold_mark{}; // the last entry that has changed the cold part; with `digest`

  stream_seq last() const { return digest ? digest->last : stream_seq{}; }
};

std::string encode_checkpoint(const replica_checkpoint& state, level_number level);
/// Zeros for the empty state of a new group.
replica_checkpoint decode_checkpoint(std::string_view bytes);
/// The least that the files must have. Zeros in a transfer, which changes them without a
/// checkpoint.
replica_checkpoint promised_by(const storage::checkpoint_record& record);

} // namespace troupe::jetstream
