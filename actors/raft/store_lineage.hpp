// Carries `lineage_core`: keeps the file `peers`, and names an old store. It also holds the groups
// whose replica has forked, from the member's failure until its files are set aside.
//
// Thread: any. The constructor and `close` wait for the disk.
#pragma once

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/raft/lineage_core.hpp"
#include "actors/raft/log_writer.hpp"
#include "actors/workers/work_lane.hpp"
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

  std::uint64_t run() const;
  bool is_latest_run(std::uint64_t number) const;
  bool must_doubt(group_id group) const;
  void settle(group_id group);
  /// A member that starts as the only voter elects itself, whatever it has forgotten.
  void on_sole_voter(group_id group);
  bool is_old_sole_voter(group_id group) const;

  /// The catalog's file at the start: its last version, and its streams. Only the first call
  /// counts.
  void on_stored_catalog(std::uint64_t version, std::set<std::uint64_t> streams);
  /// The first current catalog of this run has applied the versions from `first` to before `end`.
  /// Later calls change nothing: new entries take the numbers of lost ones.
  void on_current_catalog(std::uint64_t first, std::uint64_t end);
  /// The catalog has had the entry with that version, so it has deleted the stream if it lacks it.
  /// False if the file had forgotten the stream already: an operator has put its folder back.
  bool has_catalog_passed(std::uint64_t stream, std::uint64_t version) const;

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
  std::optional<std::pair<std::uint64_t, std::uint64_t>> passed_versions_;
  std::optional<std::uint64_t> stored_version_;
  std::set<std::uint64_t> stored_streams_;
  std::chrono::nanoseconds save_at_{};
  bool is_saving_ = false, has_failed_ = false;
  work_lane lane_{"raft-peers"};
};

} // namespace troupe::raft
