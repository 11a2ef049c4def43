// The place where a node's streams, its meta actor and monitoring exchange reports, so that none
// waits for another's turn.
//
// Thread: any.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "actors/jetstream/handover/leaf_peers.hpp"
#include "actors/jetstream/handover/movable_leads.hpp"
#include "actors/jetstream/report/stream_directory.hpp"
#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/observe/replication_snapshot.hpp"
#include "actors/routing/account.hpp"

namespace troupe::jetstream {

/// Of one stream. A busy stream takes only this lock, and the board's once for each `take_posted`.
struct figure_slot {
  std::mutex mutex;
  stream_figures figures;
  bool is_posted = false;
};

class cluster_board {
public:
  static constexpr std::chrono::hours repairs_shown_for{24};
  static constexpr std::chrono::minutes drops_shown_for{10};
  static constexpr std::size_t most_incidents_shown = 100; // of each kind

  cluster_board(raft::node_id self, const routing::account_ptr& system)
      : system_account_(system), directory_(self) {}

  routing::account_ptr system_account() const { return system_account_.lock(); }

  void count(std::uint64_t observe::replication_counters::* counter, std::uint64_t more);
  void on_repaired(observe::stream_incident repair);
  /// A handover has found no leader for these messages.
  void on_dropped(observe::stream_incident drop);
  void forget_old_incidents(std::chrono::nanoseconds now);

  void post(const std::shared_ptr<figure_slot>& slot, const stream_figures& figures);
  std::vector<stream_figures> take_posted();

  void on_catalog_listed() { has_catalog_ = true; }
  /// This node's catalog has been current since its start.
  bool has_catalog() const { return has_catalog_; }
  /// nullptr: the catalog has no such stream.
  std::shared_ptr<const listed_stream> find(std::string_view account, std::string_view stream) {
    const std::lock_guard lock(directory_mutex_);
    return directory_.find({std::string(account), std::string(stream)});
  }
  /// Calls `use(stream_directory&)` under its lock.
  template <class F>
  auto with_directory(F use) {
    const std::lock_guard lock(directory_mutex_);
    return use(directory_);
  }

  std::shared_ptr<const observe::replication_snapshot>
  snapshot(const cluster_tools& tools, bool with_streams, bool with_overlaps = false);

  movable_leads leads;
  leaf_peers beyond_leaf;

private:
  std::vector<observe::stream_overlap> overlaps();

  const std::weak_ptr<routing::account> system_account_;
  std::mutex mutex_; // of the next four
  observe::replication_counters counters_;
  std::vector<observe::stream_incident> repairs_, drops_; // the oldest first
  std::vector<std::shared_ptr<figure_slot>> posted_;
  std::mutex directory_mutex_;
  stream_directory directory_;
  std::mutex overlaps_mutex_; // of the next two; no reactor takes it
  std::vector<observe::stream_overlap> overlaps_;
  std::uint64_t searched_changes_ = 0; // of the directory
  std::atomic<bool> has_catalog_{false};
};

} // namespace troupe::jetstream
