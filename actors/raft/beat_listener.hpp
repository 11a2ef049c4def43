// Gives a server without JetStream the verdict on the servers that have it: carries a
// `liveness_core` that reads their beats and sends none.
//
// A member of an actor on reactor 0, for all of its life.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/raft/liveness_core.hpp"
#include "actors/raft/raft_bus.hpp"
#include "actors/raft/silence_report.hpp"

namespace troupe::raft {

class beat_listener final : private bus_listener {
public:
  /// Of `setup` it needs only `system_account`, `id` and `on_silent`.
  template <class Actor>
  beat_listener(Actor& actor, reactor& home, network_setup setup)
      : home_(home), network_(std::move(setup), incarnation{1}), bus_(actor, *this, home, network_),
        timer_([](void* self, nanos) { static_cast<beat_listener*>(self)->on_tick(); }, this) {}

  /// Begins to listen, unless it does so already. `cluster` is the name of this server's cluster.
  void start(std::string_view server_id, const std::string& cluster);
  /// Ends the subscription, and withdraws the verdict.
  void stop();

private:
  void on_payload(std::string_view payload) override;
  void on_turn_end() override;
  void on_tick();
  bool has_route_to(node_id node) const;

  reactor& home_;
  network_state network_;
  raft_bus bus_;
  std::optional<liveness_core> core_; // while it listens
  silence_report silence_;
  timer timer_;
};

} // namespace troupe::raft
