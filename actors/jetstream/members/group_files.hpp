// Turns the files of a stream without a group into the first replica of one, and back. A crash at
// any point leaves files that are good for the `meta` that the stream has then.
//
// A disk job of the manager, while the stream is suspended or has no actor.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <span>

#include "actors/jetstream/stream/stream_files.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/raft/log_writer.hpp"
#include "storage/consumer_log.hpp"
#include "storage/replica/mending.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

class group_files {
public:
  /// `has_group`: as the stream's `meta` says. `window`: its duplicate window. It borrows the store
  /// of `prepared`, if there is one.
  static result<group_files> open(storage::file_system& files,
                                  const storage::store_options& options, bool has_group,
                                  std::chrono::nanoseconds window,
                                  const std::shared_ptr<prepared_store>& prepared = nullptr);

  /// Applies all entries that the node's log has beyond the files. Only for the sole voter of a
  /// group, or for the survivor of a rescue: some may not be committed.
  result<void> apply_log(raft::log_writer& log, raft::group_id group);
  /// The same for entries that a memory replica has left behind.
  result<void> apply(std::span<const raft::log_entry> entries);
  /// Once `meta` has no group: drops the entries of `consumers.log` that only a group needs.
  result<void> leave_group();
  /// Marks both files with an entry that no log has, so that each other replica takes a transfer.
  result<void> begin_group(const unfiled_state& unfiled);
  /// For a group that was to start with `begin_group`: it has run without those files. That shows
  /// only while its log is short.
  bool lacks_beginning(const storage::stored_group& stored) const;

private:
  /// No peer is left to repair them: makes the files fit for the entries up to `last`.
  result<void> accept_losses(const storage::checkpoint_record& checkpoint, raft::log_index last);
  result<void> replace_consumers(raft::log_position at, std::vector<storage::stored_consumer> all);
  result<void> write();

  std::shared_ptr<storage::stream_store> store_;
  std::unique_ptr<storage::consumer_log> consumers_;
  std::function<void(storage::sequence_range)> on_lost_;
  storage::hole_kind hole_ = storage::hole_kind::none;
  bool is_in_memory_ = false;
};

} // namespace troupe::jetstream
