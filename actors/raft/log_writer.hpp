// The thread of the node's log: commits all writes that wait as one frame, and reads entries for
// followers that lag.
//
// Thread: any. Callbacks run on the writer's threads, or within `load`, `groups` and `stop`, which
// they must not call. Those of writes run in the order of the writes.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/workers/work_lane.hpp"
#include "protocol/result.hpp"
#include "storage/log/log_records.hpp"
#include "storage/log/node_log.hpp"

namespace troupe::raft {

struct log_health {
  std::string failure;                 // all writes fail from then on, with this reason
  bool is_full = false;                // only the spare part is left: refuse messages
  std::chrono::nanoseconds busy_for{}; // the commit under way has taken so long, or waited for room
  /// The log has failed, and only a start can tell what is durable. False while the disk is full,
  /// since that start would fail.
  bool needs_restart = false;
};

class log_writer {
public:
  explicit log_writer(std::unique_ptr<storage::node_log> log);
  /// Without `stop`, writes that wait are dropped, as by a crash.
  ~log_writer();

  /// As of all writes that were submitted before. Waits for them; not on a reactor. Writes of
  /// this group that wait for room on the disk are dropped unanswered, as by a crash.
  storage::stored_group load(group_id group);
  /// The groups that the log knows. Waits likewise, and drops nothing.
  std::vector<group_id> groups();
  std::uint64_t frames() const { return log_->frames(); }
  /// `done` may be empty. On a full disk a write waits for room; an error is final for the log.
  /// `synced` follows a lazy write, at a moment when all that are `done` are durable. Of a group's
  /// writes since the last sync only the newest one's is called.
  void write(storage::log_write what, std::function<void(const result<void>&)> done,
             std::function<void()> synced = {});
  /// Durable entries from `from` on: at least one, and no more once they have `most_bytes`.
  /// `not_found`: the log has dropped them.
  void read(group_id group, log_index from, std::size_t most_bytes,
            const std::function<void(result<std::vector<log_entry>>)>& done, job_owner owner = {});
  /// Several times a second: confirms the last frame, retires parts, looks for room.
  void tick();
  log_health health() const;
  /// Commits what waits and confirms the last frame. Later calls of `write` and `read` do nothing.
  void stop();

private:
  using write_callback = std::function<void(const result<void>&)>;
  struct write_calls {
    write_callback done;
    std::function<void()> synced;
  };
  struct write_queue {
    std::vector<storage::log_write> writes;
    std::vector<write_calls> callbacks; // one for each write
  };

  void schedule(std::unique_lock<std::mutex> lock);
  void run_round();
  void examine_failure();
  void on_round_failed(const error& why);
  /// Commits what waits on the calling thread, and calls `then` before the next commit.
  void commit_here(const std::function<void()>& then);
  // Under `commit_mutex_`:
  void commit_waiting();
  void announce_sync();
  /// Runs disk work unless the log has failed, and keeps the health up to date.
  result<void> watched(const std::function<result<void>()>& work);

  const std::unique_ptr<storage::node_log> log_;
  std::mutex commit_mutex_; // of `log_` but for reads, and of `taken_`; before `mutex_`
  write_queue taken_;       // between commits: the writes that wait for room
  std::map<group_id, std::function<void()>> after_sync_; // under `commit_mutex_` too

  mutable std::mutex mutex_; // of what follows; never held during disk work
  write_queue submitted_;
  std::optional<error> failure_;
  std::optional<std::chrono::nanoseconds> busy_since_;
  std::size_t callers_ = 0; // in commit_here(); no round is scheduled, or they could starve
  bool is_scheduled_ = false, is_tick_due_ = false, lacks_room_ = false, is_stopped_ = false;
  bool needs_restart_ = false;

  work_lane commits_{"raft-log"}, reads_{"raft-read"};
};

} // namespace troupe::raft
