// The one log of all Raft groups of a node: votes, checkpoints and entries, in one frame and one
// sync for each commit.
//
// The log retires its oldest parts by itself. It first writes again the votes and checkpoints that
// they hold, and the entries behind the checkpoints.
//
// Thread: one at a time, which may wait for the disk; read() and is_full() on any, also meanwhile.
// Errors of commit(): `limit_exceeded` means no space, so try again later. Any other error is
// final, and all later commits return it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/result.hpp"
#include "storage/log/draft_files.hpp"
#include "storage/log/group_table.hpp"
#include "storage/log/log_directory.hpp"
#include "storage/log/log_records.hpp"
#include "storage/log/log_retirement.hpp"
#include "storage/log/part_chain.hpp"

namespace troupe::storage {

struct recovered_log;

class node_log {
public:
  /// Reads all parts; what it has found is durable when it returns. Errors: those of the disk,
  /// `unsupported` for a newer format, `unauthorized` if no key fits. Damage is no error.
  static result<std::unique_ptr<node_log>> open(file_system& files, log_options options);

  /// The findings and repairs of the start, for the server's log.
  const std::vector<std::string>& notes() const { return directory_.notes; }
  /// This start has found damage. Each group that the log knows, and `raft::meta_group` in any
  /// case, now has a durable checkpoint in doubt, and the entries that follow it without a gap.
  bool was_damaged() const { return was_damaged_; }
  /// The durable frames since the log began; only damage lowers it. Any thread.
  uint64_t frames() const { return chain_.frames(); }

  std::vector<raft::group_id> groups() const;
  stored_group load(raft::group_id group) const;
  /// At least one entry, and no more once they have `most_bytes`. Errors: `not_found` if the log
  /// lacks the first one, `io_failed` if an entry behind the checkpoint cannot be read.
  result<std::vector<raft::log_entry>> read(raft::group_id group, raft::log_index from,
                                            size_t most_bytes) const;

  /// Makes the writes durable, all or none. Together they have at most 1 GiB. If all are lazy, it
  /// may only write them.
  result<void> commit(std::span<const log_write> writes);
  /// Makes all commits durable. Any error is final.
  result<void> sync();
  bool is_synced() const { return chain_.is_synced(); }
  /// Several times a second: syncs, confirms the last frame, retires parts, looks for room. Any
  /// error is final.
  result<void> tick(std::chrono::nanoseconds now);
  /// Writes an empty frame behind the last one, so that damage to that cannot pass for a torn
  /// write. Any error is final.
  result<void> confirm();
  /// After a final error: returns whether the disk is too full for a start. Writes a small file.
  bool lacks_space_to_start() { return is_no_space(directory_.write_members(members_)); }
  /// The disk has no more than the spare space.
  bool is_full() const { return chain_.is_full(); }

private:
  node_log(file_system& files, log_options options);

  result<void> start(recovered_log found);
  result<void> start_damaged(recovered_log found);
  result<void> write(std::span<const log_write> writes);
  result<draft_files::written> write_drafts(std::span<const log_write> writes);
  result<void> write_members(std::span<const log_write> writes);
  result<uint64_t> append(log_format::frame_builder& frame, uint64_t oldest,
                          bool may_be_lazy = false);
  result<void> upkeep(std::chrono::nanoseconds now);
  bool is_volume_short() const;
  std::vector<part_usage> usage() const;
  result<void> retire();
  result<void> copy_needed(log_format::frame_builder& frame, uint64_t below) const;
  /// The files stay readable, also if they are retired meanwhile.
  struct entry_source {
    record_place place;
    std::shared_ptr<file> part, draft;
  };
  entry_source source_of(const logged_entry& entry) const;
  /// Returns a thin entry as a whole one.
  result<log_format::record> read_record(const entry_source& from) const;
  /// Remembers an error that is final.
  result<void> noted(result<void> how);

  log_directory directory_;
  part_chain chain_;
  draft_files drafts_{directory_};
  log_retirement retirement_;
  log_key key_;
  log_format::members_by_group members_;
  mutable std::mutex mutex_; // of changes to `table_`, against read()
  group_table table_;

  std::optional<error> failure_;
  std::optional<std::chrono::nanoseconds> quiet_since_; // the first tick after the last write
  uint64_t newest_at_retirement_ = 0; // a newer part is the reason to look for surplus again
  bool was_damaged_ = false, is_confirmed_ = false, is_idle_ = false;
  bool allows_drafts_ = false;     // `members` has stated their format since this start
  bool has_stale_members_ = false; // the file may differ from `members_`
};

} // namespace troupe::storage
