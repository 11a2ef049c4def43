// The drafts in the folder of the node's log: writes them ahead of a frame, and removes each with
// the last part that names it. See segment/draft.hpp.
//
// A draft takes consecutive entries of one group. Anything else closes it for good, and those
// entries go whole into the frame. No byte of a draft is written twice, and a start continues none.
//
// Thread: that of the log; `handle_of` and `read_thin_entry` on any.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/result.hpp"
#include "storage/log/log_directory.hpp"
#include "storage/log/log_format.hpp"
#include "storage/log/thin_entry.hpp"

namespace troupe::storage {

/// Returns the whole entry. `from` is its draft, or null if that is missing. `malformed`: the draft
/// is damaged. Other errors are those of the disk.
result<std::string> read_thin_entry(const log_directory& directory, file* from,
                                    const thin_entry& thin);

/// A draft that the log has not removed yet. It stays open, so that no read needs a descriptor.
struct kept_draft {
  uint64_t last_part = 0; // that names it; 0: none
  std::shared_ptr<file> handle;
};

class draft_files {
public:
  struct written {
    log_format::thin_bodies thin; // their messages are durable
    uint64_t bytes = 0;           // that the drafts have grown by
  };

  explicit draft_files(log_directory& directory) : directory_(directory) {}

  /// Takes the drafts that a start has found, by their salts.
  void resume(std::map<uint64_t, kept_draft> found) { kept_ = std::move(found); }
  /// Keeps the draft until this part is retired.
  void name(uint64_t salt, uint64_t part);
  /// Adds the entries of the writes to their drafts. `part` is the newest. A lack of space is no
  /// error, and an I/O error is final. `is_sealed`: the frame will be encrypted.
  result<written> write(std::span<const log_write> writes, uint64_t part, bool is_sealed);
  /// Closes all drafts, since the entries that they have taken may not reach the log.
  void close_all() { open_.clear(); }
  /// Removes the drafts that only parts below this one name.
  result<void> discard_below(uint64_t part);
  std::shared_ptr<file> handle_of(uint64_t salt) const;

private:
  struct open_draft {
    std::shared_ptr<draft> shared;
    std::shared_ptr<file> handle;
    draft_outline outline;
    raft::log_position last; // of all its entries
    bool has_durable_name = false;
  };
  /// One commit's part of a draft.
  struct growth {
    std::shared_ptr<open_draft> of;
    entry_splitter splitter;
    log_format::thin_bodies thin{};
    bool is_written = false;
  };

  void split(const log_write& write, bool is_sealed, std::vector<growth>& grown);
  /// Returns the group's open draft if the entry continues it or begins it, and otherwise null.
  std::shared_ptr<open_draft> continued(const log_write& write, const raft::log_entry& entry,
                                        raft::term_number term_before, bool is_sealed);
  result<void> append(growth& more, uint64_t part);
  /// Syncs the drafts that have grown enough, and drops the thin entries of the others.
  result<void> sync(std::vector<growth>& grown);
  /// Closes the draft, and lets its new entries go whole into the frame.
  void give_up(growth& more);
  void close(const std::shared_ptr<open_draft>& one);

  log_directory& directory_;
  std::map<raft::group_id, std::shared_ptr<open_draft>> open_;
  mutable std::mutex mutex_;            // of changes to `kept_`, against `handle_of`
  std::map<uint64_t, kept_draft> kept_; // by salt
};

} // namespace troupe::storage
