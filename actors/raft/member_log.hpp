// All that a member stores (vote, entries, members, checkpoint), how far it is committed and
// durable, and the writes that make it so.
//
// Pure. Each change takes effect here at once and joins the next write. Writes finish in order.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/raft/log_tail.hpp"
#include "actors/raft/member_history.hpp"
#include "actors/raft/raft_rules.hpp"
#include "storage/log/log_records.hpp"

namespace troupe::raft {

class member_log {
public:
  /// `first` counts if `stored` has no checkpoint. `rules` outlives it.
  member_log(const storage::stored_group& stored, storage::checkpoint_record first,
             const safety_rules& rules);

  const log_tail& tail() const { return tail_; }
  log_position last() const { return tail_.last(); }
  const storage::vote_record& vote() const { return vote_; }
  term_number term() const { return vote_.term; }
  const storage::checkpoint_record& checkpoint() const { return checkpoint_; }
  log_index committed() const { return committed_; }
  log_index durable() const { return durable_; }
  log_index writable() const { return std::min(committed_, durable_); }
  /// `durable` and `writable` count lazy writes; this is the part of `writable` that is synced.
  log_index storable() const { return std::min(writable(), synced_.value_or(durable_)); }
  /// Committed, and synced here if the quorum may not have synced it.
  log_index lasting() const;
  bool is_lazy() const { return checkpoint_.is_lazy; }
  bool is_in_doubt() const { return checkpoint_.is_in_doubt; }
  /// The newest. The log of a member in doubt may end before changes that it once knew, so that
  /// member goes by what a leader has told it.
  const membership& members() const { return told_ ? *told_ : history_.newest(); }
  /// Whether a log that ends at `last` can have newer members than this member knows.
  bool may_name_other_members(log_position last) const;
  const member_history& history() const { return history_; }
  /// Counts the times that entries were replaced: a read from before is void.
  std::uint64_t cuts() const { return cuts_; }

  void set_vote(storage::vote_record vote);
  void append(log_entry entry);
  void cut_after(log_index index);
  void commit_through(log_index index);
  void tell_members(const membership& members);
  void begin_doubt();
  void end_doubt(log_index since);
  void set_checkpoint(log_position at, std::string state, bool forgets);
  void begin_receiving();
  void set_stand_in(bool stands_in);
  /// Commands and plain checkpoints need no sync from now on. A start in that state is in doubt.
  void set_lazy(bool is_lazy);
  /// False: `at` lies before the checkpoint, or contradicts a committed entry.
  bool install(log_position at, membership members, std::string state);

  void release_through(log_index index) { tail_.release_through(index); }
  /// These entries cannot be read any more.
  void forget_through(log_index index);

  /// No write that is still to be taken has more than entries.
  bool has_only_entries_to_write() const;
  /// Without their group's id.
  std::vector<storage::log_write> take_writes();
  /// The oldest write that was taken is durable, or written if it is lazy.
  void on_written();
  /// All writes that have finished are durable.
  void on_synced() { synced_.reset(); }
  /// A promise is a write that messages wait for: the first checkpoint, a vote, a transfer's start
  /// and end. Both counts only grow.
  std::uint64_t promises_made() const { return promises_made_; }
  std::uint64_t promises_kept() const { return promises_kept_; }
  void promise_checkpoint() {
    write_checkpoint();
    ++promises_made_;
  }
  bool has_kept_promises() const { return promises_kept_ == promises_made_; }

private:
  struct pending_write {
    log_index last{}; // lowered when entries are replaced
    std::uint64_t promises = 0;
    bool is_lazy = false;
  };

  void load_entries(const storage::stored_group& stored);
  void drop_entries(log_position at);
  void lower_durable(log_index index);
  storage::log_write& open_write();
  void close_write();
  void write_checkpoint() { open_write().checkpoint = checkpoint_; }
  void write_members() { open_write().newest_members = members(); }

  const safety_rules& rules_;
  storage::vote_record vote_;
  storage::checkpoint_record checkpoint_;
  log_tail tail_;
  member_history history_;
  std::optional<membership> told_;
  term_number told_in_{}; // beyond all terms if the owner has told them
  log_index committed_{}, durable_{};
  std::optional<log_index> synced_; // nothing: `durable_`
  std::uint64_t cuts_ = 0, promises_made_ = 0, promises_kept_ = 0;
  std::vector<storage::log_write> untaken_;
  bool is_write_open_ = false;         // the last of `untaken_` takes more
  std::vector<pending_write> pending_; // closed, and not durable yet
};

} // namespace troupe::raft
