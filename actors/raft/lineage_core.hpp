// Tells whether this node's store is an old copy, by how far its peers have seen it get.
//
// Each start is a *run* of the store, and each beat has the store's mark: the run, and the durable
// frames of the log. A node keeps the last mark of each peer, and repeats it in its beats. A store
// that has never reached such a mark has forgotten votes or entries. A false alarm costs a doubt,
// and no data.
//
// A run's number is the wall time of its start, rounded up so that all runs of a store leave the
// same remainder, its *tag*. The tag tells them from the runs of a replaced disk.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "protocol/raft/beat.hpp"

namespace troupe::raft {

/// The content of the file `peers`.
struct lineage_record {
  std::vector<store_mark> runs; // rising, each with the frames at its end
  /// A second, empty mark flags a peer that knew another disk of this node when they first met.
  std::vector<peer_mark> peers;
  bool operator==(const lineage_record&) const = default;
};

void fields(auto& io, store_mark& x) { io(x.run, x.frames); }
void fields(auto& io, peer_mark& x) { io(x.node, x.mark); }
void fields(auto& io, lineage_record& x) { io(x.runs, x.peers); }

class lineage_core {
public:
  static constexpr std::size_t most_runs = 64;
  /// A prime, so that coarse clocks reach all tags. It is also the runs' spacing in microseconds.
  static constexpr std::uint64_t store_tags = 4093;

  /// Without runs the store is new. `found`: the wall time and the log's frames at this start.
  /// `groups`: those that it may have forgotten something of.
  lineage_core(lineage_record stored, store_mark found, std::set<group_id> groups);

  /// Compares the store with the sender's mark of it. Returns true if this beat is the first to
  /// prove that the store is old. A mark that may be a replaced disk's only causes doubt.
  bool on_beat(const beat& from, const beat& own, std::uint64_t frames);
  /// An old store tells no mark until all its groups are settled. So its peers keep the one that
  /// shows its age, in case it crashes before.
  void fill(beat& own, std::uint64_t frames) const;

  std::uint64_t run() const { return record_.runs.back().run; }
  /// Returns whether no other run lies between that one and the present one, which counts too.
  bool is_latest_run(std::uint64_t number) const {
    const std::vector<store_mark>& runs = record_.runs;
    return number != 0 && (number == run() || (runs.size() > 1 && number == runs.end()[-2].run));
  }
  bool is_old() const { return is_old_; }
  bool is_unsettled(group_id group) const { return unsettled_.contains(group); }
  bool must_doubt(group_id group) const { return is_old_ && is_unsettled(group); }
  /// The group has caught up with a leader, or its doubt is durable.
  void settle(group_id group);

  const lineage_record& record() const { return record_; }
  bool has_changes() const { return record_ != saved_; }
  /// True once after a change of more than frames.
  bool take_urgency() { return std::exchange(is_urgent_, false); }
  void on_saved(lineage_record saved) { saved_ = std::move(saved); }

private:
  bool has_reached(store_mark mark, std::uint64_t frames) const;
  bool may_be_of_replaced_disk(store_mark mark, node_id witness) const;
  std::uint64_t first_run_from(std::uint64_t earliest) const;
  void remember(node_id peer, store_mark mark);
  void begin_anew();

  lineage_record record_, saved_;
  std::set<group_id> unsettled_;
  std::uint64_t unknown_run_ = 0; // the highest in a mark that it has not reached
  bool is_new_, is_old_ = false, is_proven_old_ = false, is_urgent_ = false;
};

} // namespace troupe::raft
