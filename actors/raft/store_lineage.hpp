// Carries `lineage_core`: keeps the file `peers`, and names an old store. It also holds the groups
// whose replica has forked, from the member's failure until its files are set aside.
//
// Thread: any. The constructor and `close` wait for the disk.
#pragma once

#include <chrono>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "actors/fetch/wait_pool.hpp"
#include "actors/raft/lineage_core.hpp"
#include "actors/raft/log_writer.hpp"
#include "storage/store_directory.hpp"

namespace troupe::raft {

class store_lineage {
public:
  /// Counts as a group, and is settled once the store has no stream that the cluster has deleted.
  static constexpr group_id stream_folders{};

  store_lineage(std::shared_ptr<storage::file_system> disk, const storage::store_directory& store,
                std::shared_ptr<const log_writer> log, const std::vector<group_id>& logged,
                bool was_log_damaged);

  void on_beat(const beat& from, const beat& own);
  /// Adds the marks to a beat of this node, and has the file written when that is due.
  beat complete(beat own, std::chrono::nanoseconds now);
  /// Writes the file for the last time.
  void close();

  bool must_doubt(group_id group) const;
  void settle(group_id group);
  /// A member that starts as the only voter elects itself, whatever it has forgotten.
  void on_sole_voter(group_id group);
  bool is_old_sole_voter(group_id group) const;

  /// `text` goes to /statusz.
  void on_fork(group_id group, const std::string& text);
  bool has_forked(group_id group) const;
  void end_fork(group_id group);

private:
  void save();

  const std::shared_ptr<storage::file_system> disk_;
  const std::string path_;
  const std::shared_ptr<const log_writer> log_;
  mutable std::mutex mutex_; // of what follows; never held during disk work
  lineage_core core_;
  std::set<group_id> forked_, sole_voters_;
  std::chrono::nanoseconds save_at_{};
  bool is_saving_ = false, has_failed_ = false;
  wait_pool thread_{1, 16, "raft-peers"};
};

} // namespace troupe::raft
