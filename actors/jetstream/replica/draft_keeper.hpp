// Has the node's log and a replica's store fill the same drafts: see storage/segment/draft.hpp.
//
// A draft is a range of entries. A leader's store gets them before its log does, and a follower's
// after. Nothing here is needed for safety: a job adopts only a draft that equals its own bytes.
//
// Part of `replica_follower`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "actors/jetstream/replica/draft_core.hpp"
#include "actors/jetstream/space/space_meter.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

struct draft_parts {
  raft::group_member& member;
  stream_core& core;
  stream_turns& turns;
  space_meter& disk;
  std::uint64_t max_backlog; // of the stream; also bounds the node's open drafts
  /// Takes a unit that syncs all that is staged, and returns its number, or 0 without one.
  std::function<std::uint64_t()> take_unit;
};

class draft_keeper {
public:
  explicit draft_keeper(draft_parts parts);
  ~draft_keeper() { p_.member.set_drafting(nullptr); }
  draft_keeper(const draft_keeper&) = delete;
  draft_keeper& operator=(const draft_keeper&) = delete;

  /// Gives all drafts up while the files must not lag.
  void set_urgent(bool is_urgent);
  /// Counts an entry that the leader has proposed.
  void on_proposed(raft::log_index index, entry_size size, nanos now);
  /// Begins and ends the store's drafts. Call it between any two entries, and in each turn.
  void advance(nanos now) {
    if (!plans_.empty()) follow_plans(now);
    if (p_.core.store().drafted_bytes() > 0) p_.core.set_uncommitted(p_.member.unwritable_bytes());
  }
  /// Hears whether the unit with this number has adopted a draft.
  void on_written(std::uint64_t unit, bool has_adopted);
  nanos next_due() const;

private:
  enum class stage : std::uint8_t { planned, staging, taken };
  struct plan {
    storage::drafted_entries entries; // `last` is the highest index while it is open
    std::uint64_t bytes = 0;          // once it has ended
    stage in_store = stage::planned;
  };

  void on_write(storage::log_write& write);
  void on_entry(raft::log_index index, entry_size size, nanos now);
  bool may_begin() const;
  void end_plan();
  void follow_plans(nanos now);
  /// Returns whether the store has passed the plan.
  bool follow(plan& one);
  void give_up();

  draft_parts p_;
  draft_core core_{p_.disk.drafts};
  space_meter::part drafting_{p_.disk.drafting};
  std::vector<plan> plans_;
  std::vector<std::uint64_t> adoptions_;          // the units that are to adopt a draft
  raft::log_index counted_, written_, applied_{}; // the last entries
  nanos applied_at_{};
  bool is_urgent_ = true;
};

} // namespace troupe::jetstream
