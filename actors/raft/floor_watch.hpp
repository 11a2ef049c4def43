// Carries `floor_core` on a node whose store is below the floor, in place of a `raft_network`.
//
// It reads the beats of the domain. Its own beats say that it waits, and that it is unfit, so the
// members of all releases count it as down.
//
// Thread: any. Its actor runs on reactor 0.
#pragma once

#include <functional>
#include <memory>

#include "actors/raft/floor_core.hpp"
#include "actors/raft/raft_network.hpp"

namespace troupe::raft {

class floor_watch {
public:
  /// Of `setup` it needs `drivers`, `system_account`, `id`, `self`, `jetstream_domain`, `facts` and
  /// `on_failure`. It calls `on_rise` once, on reactor 0, and goes on beating until `stop`.
  floor_watch(network_setup setup, membership members, std::function<void()> on_rise);
  ~floor_watch() { stop(); }
  floor_watch(const floor_watch&) = delete;
  floor_watch& operator=(const floor_watch&) = delete;

  floor_verdict verdict() const;
  /// See `floor_core::force`.
  void force();
  /// Ends the actor, without waiting for it. Must run before the accounts' shards end.
  void stop();

private:
  struct state;
  class actor;
  const std::shared_ptr<state> state_;
  std::function<void()> end_actor_;
};

} // namespace troupe::raft
