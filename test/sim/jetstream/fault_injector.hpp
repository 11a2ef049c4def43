// The faults that JetStream has to survive, drawn by the seed. Each one ends by itself.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/jetstream_shape.hpp"
#include "test/sim/jetstream/simulated_cold_store.hpp"

namespace troupe::test {

class fault_injector {
public:
  /// A seed has some of the kinds of faults only, so that each kind also meets itself.
  fault_injector(cluster_simulation& world, const jetstream_shape& shape);
  ~fault_injector();
  fault_injector(const fault_injector&) = delete;
  fault_injector& operator=(const fault_injector&) = delete;

  /// Begins a fault, or none.
  void strike();
  /// Cleanly or by a kill, unless it is down.
  void restart(size_t node);
  /// A transfer or a repair has begun on this node. A few of them meet a fault.
  void on_transfer(size_t node);
  /// Plays the operator, whom the log asks for a restart. False: no fault explains the stop.
  bool on_stopped_stream(size_t node);
  /// Lets the simulation run until all faults are over. No further one begins.
  void end();
  /// All faults so far are over by then, and all servers run.
  nanos calm_from() const { return calm_from_; }
  bool is_any_restarting() const { return world_.time <= restarted_by_; }
  /// That line of its log follows from a fault of its disk or of an actor.
  bool explains(size_t node, std::string_view text) const;
  /// If the cluster is healthy, forgets each damage that is no longer on its disk. That damage then
  /// explains no further error.
  void forget_repaired_damage();
  /// How often the node has lost its streams.
  size_t losses_of(size_t node) const { return losses_.at(node); }

  std::shared_ptr<simulated_cold_store> cold; // nullptr without cold storage
  /// A node has woken up from a long pause, and does not know yet that it is cut off.
  std::function<void(size_t node)> on_stale_node = [](size_t) {};

private:
  /// The bytes that a fault has left in a file: up to a flipped bit, or all of a cut file.
  struct damage {
    size_t node = 0;
    std::string path, bytes;
    bool is_cut = false;
  };

  void strike(size_t node);
  /// Only a minority of any group may have forgotten something and not yet have caught up.
  bool may_forget(size_t node);
  bool may_restart(size_t node) { return !shape_.is_in_memory || may_forget(node); }
  bool may_lose_power(size_t node) {
    return shape_.lazy == lazy_streams::cut_on_minority ? may_forget(node) : may_restart(node);
  }
  void wipe(size_t node, nanos duration);
  void return_to_copy(size_t node, nanos duration);
  void damage_log(size_t node, nanos duration);
  void damage_files(rare_path kind, size_t node, nanos duration);
  void damage_file(rare_path kind, size_t node, const std::string& path);
  bool is_damaged(size_t node, std::string_view path) const;
  /// Returns whether the text names a segment that was damaged together with its index file.
  bool has_damaged_with_index(size_t node, std::string_view text) const;
  /// Returns whether the text names a segment whose index file was damaged.
  bool has_damaged_index_of(size_t node, std::string_view text) const;
  void fill_disk(size_t node, nanos duration);
  void hang_disk(size_t node, nanos duration);
  void fail_syncs(size_t node, nanos duration);
  void on_fatal(size_t node, const std::string& why);
  void exceed_limits(size_t node, nanos duration);
  void shift_majority(size_t lagging, nanos duration);
  void isolate(size_t node, nanos duration);
  void pause(simulated_server& server, nanos duration);
  void look_for_doubt(size_t node, int times);
  void begin(rare_path kind, size_t node, nanos duration);
  void cut_power(size_t node, nanos duration);
  void crash_in_disk_call(size_t node, nanos duration);
  void fail_actors(rare_path kind, simulated_server& server);
  void stop_cleanly(simulated_server& server);
  void part(rare_path kind, size_t node, nanos duration);
  void slow_down_routes(const simulated_server& server, nanos duration);
  void cut_off_region(size_t region, nanos duration);
  /// Starts a new process; kills the present one if it is still there then.
  void restart_after(nanos duration, size_t node);
  void end_after(nanos duration, std::function<void()> mend);
  void note(rare_path kind, size_t node);

  cluster_simulation& world_;
  const jetstream_shape& shape_;
  std::vector<rare_path> kinds_;
  std::set<size_t> forgetful_, filled_, erring_;
  std::set<size_t> damaged_; // for good, since a node that seems healthy may not have noticed yet
  std::vector<damage> damages_; // until their repair
  std::vector<size_t> losses_;
  std::set<size_t> restored_;                               // on an old copy
  std::map<std::pair<size_t, rare_path>, size_t> failures_; // of actors, by node and kind
  nanos calm_from_{}, restarted_by_{};
  size_t transfer_faults_left_ = 3;
  bool was_healthy_ = false, has_ended_ = false;
};

} // namespace troupe::test
