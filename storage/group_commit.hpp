// Runs the jobs of many streams together: writes all, syncs all, finishes all.
//
// Waits for the disk. One thread at a time.
#pragma once

#include <optional>
#include <span>

#include "protocol/result.hpp"
#include "storage/consumer_log.hpp"
#include "storage/disk_reserve.hpp"
#include "storage/journal.hpp"
#include "storage/write_job.hpp"

namespace troupe::storage {

/// The jobs of one opened stream.
struct commit_lane {
  /// Of the first entry that failed. All later ones are left out, and get this error.
  std::optional<error> failure;
  /// Its messages are committed in their group. No removal can pass them, so they may use the
  /// reserve too.
  bool is_replica = false;
};

/// The disk work of one turn of a stream. Either job may be null.
struct commit_entry {
  commit_lane* lane = nullptr;
  write_job* messages = nullptr;
  consumer_job* consumers = nullptr;
  result<void> how{}; // set by commit_group(); no error: committed
};

/// Follows the steps of a group commit.
class commit_observer {
public:
  /// Announces a step of the entry with this index. An exception fails that entry.
  virtual void before_step(size_t entry) = 0;
  /// Called while the exception of a step is being handled.
  virtual void on_exception() = 0;

protected:
  ~commit_observer() = default;
};

/// An exception in a job fails only its lane.
/// The entries of a lane are in their order. Without a journal each file has its own sync. A job
/// without messages that finds no space is tried again after the reserve has given up its file.
void commit_group(std::span<commit_entry> entries, journal* shared = nullptr,
                  disk_reserve* reserve = nullptr, commit_observer* observer = nullptr);

} // namespace troupe::storage
