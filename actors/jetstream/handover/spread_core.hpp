// Decides which leads this node gives away, so that the leaders of streams spread out again after
// restarts. Each node decides for its own leads, by the figures that all nodes exchange.
//
// Pure; times are those of the steady clock. A round is O(streams log streams).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "actors/jetstream/report/stream_directory.hpp"

namespace troupe::jetstream {

class spread_core {
public:
  using nanos = std::chrono::nanoseconds;
  using move = std::pair<std::uint64_t, raft::node_id>; // a stream and its next leader

  static constexpr std::size_t moves_per_round = 4;
  /// The figures of a round's new leaders have arrived by then.
  static constexpr std::chrono::seconds round_interval{1};

  explicit spread_core(raft::node_id self) : self_(self) {}

  /// Whether to call `plan`. `up`: the other nodes. `delay`: the option; zero for never.
  bool is_due(const std::map<raft::node_id, raft::incarnation>& up, nanos delay, nanos now);
  /// A stream may refuse its move. `movable`: see `lead_origin`.
  std::vector<move> plan(const std::vector<stream_directory::entry>& streams,
                         const std::set<std::uint64_t>& movable, nanos now);

private:
  raft::node_id self_;
  std::map<raft::node_id, raft::incarnation> up_;
  std::set<move> tried_; // since the last rest
  nanos waits_since_{};
};

/// Whether a lead may be moved: not if the stream's placement or an operator has chosen it.
class lead_origin {
public:
  explicit lead_origin(bool is_new_group) {
    if (is_new_group) chosen_after_.emplace();
  }

  /// The leader of that term steps down on request.
  void on_step_down(raft::term_number term) { chosen_after_ = term; }
  /// With each term that has a leader.
  void on_leader(raft::term_number term) {
    if (!chosen_after_ || term <= *chosen_after_) return;
    chosen_after_.reset();
    chosen_ = term;
  }
  bool is_movable(raft::term_number term) const { return term != chosen_; }

private:
  std::optional<raft::term_number> chosen_after_;
  raft::term_number chosen_{};
};

} // namespace troupe::jetstream
