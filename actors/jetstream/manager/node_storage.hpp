// The store directory of the node and the threads that wait for its disk.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "actors/jetstream/commit/commit_thread.hpp"
#include "actors/jetstream/manager/storage_setup.hpp"
#include "actors/jetstream/manager/store_place.hpp"
#include "actors/reactor/descriptor_reserve.hpp"
#include "actors/workers/work_lane.hpp"
#include "config/options.hpp"
#include "protocol/result.hpp"
#include "storage/files/deferred_file.hpp"
#include "storage/files/sync_meter.hpp"
#include "storage/store_directory.hpp"

namespace troupe::raft {
class log_writer;
class store_lineage;
} // namespace troupe::raft

namespace troupe::jetstream {

storage::store_keys store_keys_of(const config::jetstream_options& options);

class store_watch;
class claim_file;
struct cold_tools;

struct node_storage {
  static constexpr const char* removed_file = "/removed";

  /// Its errors keep the node from starting, or refuse a reload.
  static result<std::shared_ptr<node_storage>> open(const config::server_options& options,
                                                    const storage_setup& setup);
  /// After the last stream has ended: stops the threads and unlocks the directory.
  void close();
  /// Sets `was_removed` for later starts. Waits for the disk.
  result<void> mark_removed() const;
  /// Removes the folder of a stream that ends for good without a catalog's order, and first leaves
  /// its cold objects for deletion. Waits for the disk.
  result<void> delete_stream(const storage::stream_meta& meta) const;

  storage_setup setup;
  store_place place;
  storage::store_keys keys;
  std::optional<descriptor_reserve> descriptors;
  space_meter disk_space, memory_space;
  work_lane syncers{"sync"}; // before the commit thread, which uses it to its end
  std::shared_ptr<storage::file_system> disk;
  result<storage::probed_syncs> probe = storage::probed_syncs{}; // of a real disk
  std::unique_ptr<storage::store_directory> directory;
  std::shared_ptr<store_watch> watch;
  std::shared_ptr<raft::store_lineage> lineage; // with `log`
  std::unique_ptr<storage::journal> journal;
  std::unique_ptr<storage::disk_reserve> reserve;
  std::unique_ptr<commit_thread> commits;
  work_lane readers{"read"}, compactors{"compact"}, memory_compactors{"compact-memory"};
  work_lane openers{"open"}, closers{"close"}; // apart, or a slow open would use descriptors up
  std::shared_ptr<storage::file_opener> opener;
  std::shared_ptr<cold_tools> cold;      // nullptr: no `cold_storage`
  std::shared_ptr<claim_file> claims;    // with `cold`
  std::shared_ptr<raft::log_writer> log; // nullptr: the node cannot join a JetStream cluster
  bool was_removed = false;              // from that cluster, before this start
  raft::membership members;              // of its meta group, at this start
};

} // namespace troupe::jetstream
