// An operator who rolls `next_release` in, takes servers back, and in the end raises the level, all
// in the midst of a run's faults. Does nothing unless the shape has `changes_releases`.
#pragma once

#include <cstddef>
#include <optional>

#include "test/running_release.hpp"
#include "test/sim/jetstream/fault_injector.hpp"

namespace troupe::test {

class release_operator {
public:
  /// Before the servers start: chooses the founders' releases.
  release_operator(cluster_simulation& world, fault_injector& faults, const jetstream_shape& shape);

  void burst();
  /// Before the faults end: all servers get the next release.
  void finish_rollout();
  /// After the faults: lets the simulation run until all servers have the next level.
  void finish_upgrade();

private:
  void install(size_t node, const release_info& release);
  void order_upgrade();
  /// Of each server that has a catalog.
  void expect_level(level_number level);

  cluster_simulation& world_;
  fault_injector& faults_;
  const bool is_on_;
  const running_release reads_all_; // for the checkers, which open the stores
  /// Keeps the earlier release until no server goes back any more.
  std::optional<size_t> last_node_;
  bool is_raised_ = false;
};

} // namespace troupe::test
