// The store and the consumer log of a replicated stream, as the state machine of its group.
//
// A leader changes both as any stream does, and takes the effects of a turn as one entry. A
// follower applies entries. Each file notes the last entry that has changed it as its mark, so
// after a crash each gets exactly the entries that it lacks.
//
// The owner takes and runs the jobs of store and log; the jobs of the log have only changes that
// were taken as entries or applied. No I/O that waits. Owned by the stream's reactor.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/raft/ids.hpp"
#include "storage/consumer_log.hpp"
#include "storage/replica/entry_format.hpp"
#include "storage/replica/entry_recorder.hpp"
#include "storage/replica/erasure_list.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

struct file_marks {
  raft::log_position messages, consumers;
  bool operator==(const file_marks&) const = default;
};

/// Hears what a follower stores, for its deduplication.
struct apply_listener {
  /// Each appended message. The views live during the call.
  std::function<void(const message_view&)> on_message;
  /// Each `note_id` of the leader, and all ids in slices and in entries that the store has already.
  std::function<void(std::string_view id, stream_seq sequence, std::int64_t time)> on_id;
  /// Each message of an entry, before the store has it.
  std::function<void(const message_view&)> before_message{};
};

/// A part of a transfer: all that the leader has of the sequences from `from` to before `next`.
struct transfer_slice {
  std::string bytes;
  stream_seq next{};
  /// Nothing more could be added without this message, which is not in memory. `bytes` may be
  /// empty.
  std::optional<stream_seq> needs_read;
};

/// Returns the last entry whose cold changes the store is known to have. It has none of a later
/// one.
inline raft::log_index cold_reach_of(const stream_store& store) {
  return std::max(store.mark().index, store.cold_log().progress().mark);
}

class replica_files {
public:
  /// The log was opened by `consumer_log::open_replicated`. Both outlive this object. It follows.
  replica_files(stream_store& store, consumer_log& log);
  ~replica_files();
  replica_files(const replica_files&) = delete;
  replica_files& operator=(const replica_files&) = delete;

  /// As staged.
  file_marks marks() const;
  /// Returns the consumer log as of the last entry that was taken or applied.
  log_content content() const { return log_content(entries()); }
  /// Returns the same as it is stored.
  std::vector<stored_consumer> entries() const;
  /// O(consumers).
  std::size_t consumer_count() const;
  /// True once after an entry with an erasure was taken or applied, or a snapshot with one was
  /// installed.
  bool take_erasure();

  /// Returns the entry up to which the cold part has all changes. After a peer's state it is ahead
  /// of the other marks, and those entries leave the cold part alone.
  raft::log_index cold_mark() const { return store_.cold_log().progress().mark; }
  /// Returns whether the files lack the cold part that a peer's slice or snapshot relies on.
  bool lacks(const format::cold_range& range) const {
    return store_.cold_log().record_number() == 0 || cold_reach_of(store_) < range.mark;
  }

  // Leading.

  /// Records all changes from now on, and lets the log stage changes of the present consumers.
  void lead();
  /// Only when nothing waits for `take_entry`.
  void follow();
  /// The id of a message that was skipped.
  void note_id(std::string_view id, stream_seq sequence, std::int64_t time);
  bool has_message_changes() const;
  bool has_consumer_changes() const;
  /// Returns whether the cold part has changed since the last call.
  bool take_cold_change() { return recorder_.take_cold_change(); }
  std::size_t staged_messages() const { return recorder_.messages(); }
  /// All changes since the last call, and a digest of the store. `at`: the entry's position, which
  /// becomes the mark of each file that it changes.
  std::string take_entry(raft::log_position at);

  // Following.

  /// Stages all effects of the entry in each file whose mark is before `at`, or none and returns
  /// the miss of a paged store. Effects that a transfer has anticipated change nothing. The digest
  /// is compared if `compares`, unless the store's mark is beyond `at`. Errors, after which the
  /// files must not be written any more: `malformed`; `unavailable` for an effect of a later
  /// release; `io_failed` if the digest differs, or an effect does not fit what the files have.
  result<std::optional<stream_seq>> apply(raft::log_position at, std::string_view entry,
                                          bool compares, const apply_listener& listener);

  /// The consumer log has lost changes, so those of later entries are left out.
  void pass_over_consumers() { has_consumers_ = false; }
  /// Ends a repair: both files count as having all entries up to `at`. Returns the miss.
  [[nodiscard]] std::optional<stream_seq> declare_whole(raft::log_position at);

  // Transfers. The leader may change between two slices.

  /// For a follower that has sequences up to `theirs`: of those which are still there, and behind
  /// them the records, up to `last`. Ends at about `most_bytes`, or after a bounded number of
  /// steps. It has a `cold_range` for cold messages. Errors: a message is damaged or its file
  /// cannot be read.
  result<transfer_slice> read_slice(stream_seq from, stream_seq theirs, stream_seq last,
                                    std::size_t most_bytes) const;
  /// A bounded step; repeat it with the same slice and `progress`, which begins as 0. The value is
  /// `more`, `needs_read` of its sequence, or `none` when the slice is done. It is `found` if
  /// the cold part has to come first. Errors: `malformed`,
  /// also if the store lacks what the slice takes for granted; a file cannot be read.
  result<search_result> apply_slice(std::string_view slice, std::uint64_t& progress,
                                    const apply_listener& listener);
  /// All consumers as of the last entry, and the store's first and last sequence and last time.
  std::string snapshot() const;
  /// After the last slice: replaces the consumers, overwrites the messages that were erased
  /// meanwhile, and gives both files the mark `at`. With the jobs that follow, a crash leaves the
  /// old consumers with their mark or the new ones with `at`. A miss and errors as for apply(),
  /// but they change nothing.
  result<std::optional<stream_seq>> install(raft::log_position at, std::string_view snapshot);

private:
  /// Calls `change` within stream_store::with_pages_for(), and returns its error or the miss.
  result<std::optional<stream_seq>> change_store(std::span<const planned_removal> removals,
                                                 const std::function<result<void>()>& change);
  result<void> apply_whole(raft::log_position at, std::string_view entry, bool compares,
                           const apply_listener& listener);

  stream_store& store_;
  consumer_log& log_;
  entry_recorder recorder_;
  std::vector<listed_erasure> unerased_; // the rest of a declare_whole() that has missed
  bool is_leading_ = false, has_erasure_ = false, has_consumers_ = true;
};

} // namespace troupe::storage
