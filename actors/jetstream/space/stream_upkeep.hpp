// Carries the decisions of upkeep_core to one opened store, and its figures to the node's meter.
//
// Owned by the stream's reactor.
#pragma once

#include <memory>
#include <optional>

#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/space/space_meter.hpp"
#include "actors/jetstream/space/upkeep_core.hpp"
#include "actors/jetstream/stream/usage_meter.hpp"

namespace troupe::jetstream {

class stream_upkeep {
public:
  using nanos = std::chrono::nanoseconds;

  /// `usage` and `node` are the server's, of the store's medium.
  stream_upkeep(storage::stream_store& store, storage::medium kind, const storage_meter& usage,
                space_meter& node, nanos now);

  /// Before each unit is taken.
  void advance(commit_core& commits, bool is_disk_full, std::int64_t account_limit, nanos now);
  void on_committed(const commit_unit& unit, nanos now);
  /// The files keep their space, but other streams must not wait for their compaction.
  void on_failure();
  /// Null if none is due. Otherwise run it, and call on_compacted().
  std::shared_ptr<storage::compaction> plan(nanos now);
  void on_compacted(const storage::compaction& done, const result<void>& how, nanos now);

  bool holds_publishers() const { return core_.holds_publishers(); }
  nanos next_due() const { return core_.next_due(); }

private:
  /// Returns null also while the stream waits for its turn.
  std::shared_ptr<storage::compaction> plan_group_list(nanos now);

  storage::stream_store& store_;
  const storage_meter& usage_;
  space_meter& node_;
  upkeep_core core_;
  space_meter::part taken_, waste_, writer_, compacting_;
  std::optional<space_meter::part> owed_; // to the volume
  storage::store_state seen_;
};

} // namespace troupe::jetstream
