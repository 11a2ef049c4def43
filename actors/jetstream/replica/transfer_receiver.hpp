// A follower's side of one transfer from one leader: asks for the head and then for each slice, and
// stages them in its files. After a change of the leader a new one goes on from what the files
// have.
//
// The cold part comes before the first slice. It comes again whenever the leader's boundary passes
// messages that are yet to be copied.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "actors/jetstream/replica/note_pieces.hpp"
#include "actors/jetstream/replica/replica_notes.hpp"
#include "storage/replica/comparison.hpp"

namespace troupe::jetstream {

class transfer_receiver {
public:
  using nanos = std::chrono::nanoseconds;

  /// `id` tells its notes from those of earlier transfers.
  transfer_receiver(raft::node_id leader, std::uint64_t id) : leader_(leader), id_(id) {}

  raft::node_id leader() const { return leader_; }
  /// The request that is due: a new one, or the last one again after a while without an answer.
  std::optional<replica_note> take_request(const storage::stream_store& store, nanos now);
  nanos next_due() const { return ask_at_; }
  /// Returns the note for `on_note` with its last piece.
  std::optional<replica_note> on_piece(const note_piece& piece);
  void on_note(replica_note note);

  /// Before `advance`, which may follow only without a difference or a read: compares the store
  /// with the notes that have come. `is_behind`: as for `compare_slice`.
  result<storage::slice_comparison> compare(const storage::stream_store& store, bool is_behind);
  /// A bounded step, as replica_files::apply_slice. `found`: the files have all, with the marks of
  /// the head.
  result<storage::search_result> advance(storage::replica_files& files,
                                         const storage::apply_listener& listener);
  /// Returns the entry that the files' cold part has to reach before `advance` goes on.
  std::optional<raft::log_index> awaited_cold() const {
    return awaits_cold_ ? std::optional{cold_->mark} : std::nullopt;
  }
  bool is_installed() const { return is_installed_; }
  bool has_head() const { return head_.has_value(); }
  /// Once it has come.
  const head_note& head() const { return *head_; }
  /// The first message that it has yet to get.
  stream_seq next() const { return next_; }
  raft::log_index log_end() const { return log_end_; }

private:
  raft::node_id leader_;
  std::uint64_t id_;
  piece_receiver pieces_;
  std::optional<head_note> head_;
  std::optional<slice_note> slice_;
  std::uint64_t progress_ = 0; // in the slice
  stream_seq next_{};
  stream_seq compared_{}; // the messages before it; 0: not even the head
  raft::log_index log_end_{};
  nanos ask_at_ = nanos::min();      // the minimum: a new request is due
  nanos first_asked_{}, patience_{}; // of the request under way
  std::uint32_t mebibytes_ = 1;
  std::optional<storage::format::cold_range> cold_; // the newest that the notes rely on
  bool awaits_cold_ = false;
  bool was_slice_large_ = false, is_installed_ = false;
};

} // namespace troupe::jetstream
