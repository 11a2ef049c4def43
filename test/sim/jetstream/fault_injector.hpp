// The faults that JetStream has to survive, drawn by the seed. Each one ends by itself.
#pragma once

#include <cstddef>
#include <vector>

#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {

class fault_injector {
public:
  /// `may_wipe`: the streams have replicas enough to lose one disk. A seed has some of the kinds of
  /// faults only, so that each kind also meets itself.
  fault_injector(cluster_simulation& world, bool may_wipe);

  /// Begins a fault, or none.
  void strike();
  /// All faults so far are over by then, and all servers run.
  nanos calm_from() const { return calm_from_; }

private:
  void begin(rare_path kind, size_t node, nanos duration);
  void cut_power(size_t node, nanos duration);
  void crash_in_disk_call(size_t node, nanos duration);
  void stop_cleanly(simulated_server& server);
  void part(rare_path kind, size_t node, nanos duration);
  /// Starts a new process; kills the present one if it is still there then.
  void restart_after(nanos duration, size_t node);
  void end_after(nanos duration, std::function<void()> mend);
  void note(rare_path kind, size_t node);

  cluster_simulation& world_;
  std::vector<rare_path> kinds_;
  nanos calm_from_{};
};

} // namespace troupe::test
