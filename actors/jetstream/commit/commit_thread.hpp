// The thread that writes for all streams of the server.
//
// It takes all jobs that wait, commits them as a group, and only then tells their streams: what
// comes in during a sync is written with the next one, so a lone message waits for one sync, and
// thousands share one. The next group may wait a little for the publishers of the last one.
//
// Thread: `submit` on any; the rest on the thread that owns the service.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

#include "actors/jetstream/commit/disk_chores.hpp"
#include "actors/workers/lane_board.hpp"
#include "actors/workers/lane_loop.hpp"
#include "protocol/result.hpp"
#include "storage/batch_core.hpp"
#include "storage/group_commit.hpp"

namespace troupe::jetstream {

/// The disk work of one turn of a stream. Either job may be null.
struct commit_unit {
  std::uint64_t number = 0;
  std::shared_ptr<storage::write_job> messages;
  std::shared_ptr<storage::consumer_job> consumers;
  std::uint64_t publishes = 0; // whose answers wait for its sync
};

/// The units of one opened stream.
struct write_lane {
  job_owner owner;
  /// Called on the commit thread for each unit in turn; nothing: it is committed.
  std::function<void(commit_unit, const result<void>&)> on_unit_done;
  storage::commit_lane jobs; // only for the commit thread
  bool is_in_group = false;  // the same
};

class commit_thread {
public:
  /// A group has the files of `most_lanes` streams open. The others must outlive the thread.
  commit_thread(storage::journal& journal, storage::disk_reserve& reserve, const space_meter& space,
                std::size_t most_lanes);
  ~commit_thread() { stop(); }
  commit_thread(const commit_thread&) = delete;
  commit_thread& operator=(const commit_thread&) = delete;

  void submit(std::shared_ptr<write_lane> lane, commit_unit unit);
  /// Another thread has found no space. Gives up the reserve, and looks for room from now on.
  /// Waits for the disk.
  void on_no_space();
  /// The stored streams are open: restores the reserve for them. Waits for the disk.
  void on_streams_opened();
  /// Waits until all that was submitted before is done. Any thread that may wait.
  void drain();
  /// Returns when all that was submitted has been written.
  void stop();

private:
  struct entry {
    std::shared_ptr<write_lane> lane;
    commit_unit unit;
  };

  class group_job;

  /// Commits the waiting jobs and does the chores that are due. Returns when the next chore is.
  std::chrono::nanoseconds step();
  /// Returns whether the waiting jobs may wait for more. Under `mutex_`.
  bool is_short() const;
  /// Tells `batches_` of a commit, before an answered publisher can send again. Only a commit that
  /// `is_small` shows the time of a sync.
  void before_answers(std::chrono::nanoseconds began, bool is_small);
  std::size_t group_size(std::span<entry> jobs) const;
  void commit(std::span<entry> jobs);
  void answer(std::span<entry> jobs);

  storage::journal& journal_;
  storage::disk_reserve& reserve_;
  const space_meter& space_;
  disk_chores chores_;
  std::size_t most_lanes_;
  std::vector<storage::commit_entry> group_;
  std::vector<entry> taken_; // by the current step
  std::mutex mutex_;         // of what follows
  std::vector<entry> waiting_;
  std::uint64_t waiting_bytes_ = 0;
  storage::batch_core batches_;
  std::condition_variable work_is_done_;
  std::uint64_t submitted_ = 0, done_ = 0;
  lane_loop loop_; // last: its steps use the rest
};

} // namespace troupe::jetstream
