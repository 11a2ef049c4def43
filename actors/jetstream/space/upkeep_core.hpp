// When a stream frees the space of its removed messages.
//
// A busy stream may waste its share of the node's room, since each end of a segment costs syncs. A
// quiet one shrinks to its messages. Once messages and waste together pass the node's limit, all
// streams compact harder, and in the end publishers wait for that.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "protocol/result.hpp"
#include "storage/index/message_index.hpp"
#include "storage/store_space.hpp"

namespace troupe::jetstream {

/// All streams of the node on one medium.
struct node_space {
  std::int64_t room = INT64_MAX / 2; // the limit, less messages and waste
  std::int64_t writers = 0;
  bool is_compacting = false;
  std::uint64_t spare_given_up = 0; // on a full disk: all the room there is
  std::int64_t account_limit = -1;  // of this stream; below 0: none
};

/// A `node_space::room` at which compaction gets eager before the volume refuses messages.
std::int64_t room_by_volume(std::int64_t volume_room, std::int64_t headroom);

class upkeep_core {
public:
  using nanos = std::chrono::nanoseconds;

  struct orders {
    storage::space_rule rule;
    std::uint64_t tidies_from = 0; // for stream_store::tidy(); 0: not now
    bool shrinks = false;
  };

  /// An opened stream is quiet, and shrinks soon.
  upkeep_core(storage::medium kind, nanos now);

  /// Messages or consumers have changed.
  void on_change(nanos now);
  /// A job of the store is committed.
  void on_written() { wants_plan_ = true; }
  /// Before each job is taken.
  orders advance(const storage::store_space& own, const node_space& node, nanos now);

  /// True: plan a compaction, and report that with one of the next three, or with a group list.
  bool begin_plan(nanos now);
  /// The store cannot plan yet.
  void on_plan_put_off(nanos now);
  void on_nothing_to_compact(nanos now);
  void on_compaction_begun();
  /// Returns when the node's next group list may begin, if this compaction has written one.
  std::optional<nanos> on_compacted(const result<void>& how, nanos now);

  // The group lists of a node are written one at a time, with pauses of nine times their length.

  /// Returns whether this plan looks for a missing list, which visits all paged segments.
  bool begin_group_look(nanos now);
  /// A list is missing, but it is another stream's turn.
  void on_group_list_put_off() { plan_again_at_ = group_look_at_; }
  /// Returns when a turn that begins now ends at the latest, since its stream may end meanwhile.
  static nanos end_of_group_turn(nanos now);
  /// Such a compaction frees no space, so no publisher waits for it.
  void on_group_list_begun(nanos now);

  bool is_quiet() const { return is_quiet_; }
  /// From the first of a series of compactions until nothing is left to do.
  bool is_compacting() const { return is_compacting_; }
  /// Waste grows faster than compaction frees it.
  bool holds_publishers() const { return holds_; }
  nanos next_due() const;

private:
  nanos plan_due() const;
  storage::space_rule rule_for(const storage::store_space& own, const node_space& node) const;
  nanos next_tidy(const storage::store_space& own, const node_space& node, nanos now) const;

  storage::medium kind_;
  nanos quiet_at_, tidy_at_ = nanos::max(), recheck_at_ = nanos::max();
  nanos planned_at_ = nanos::min(), paused_until_ = nanos::min(), plan_again_at_ = nanos::max();
  nanos group_look_at_ = nanos::min();
  std::optional<nanos> grouping_since_; // of the compaction under way, if it writes a group list
  bool is_quiet_ = true, wants_plan_ = true, is_urgent_ = false;
  bool is_compacting_ = false, is_running_ = false, holds_ = false;
};

} // namespace troupe::jetstream
