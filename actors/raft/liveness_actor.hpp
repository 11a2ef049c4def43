// Carries `liveness_core`: publishes and reads beats, watches the routes to peers and this node's
// fitness, and tells the ports and routing. Also carries `clock_core`, and sets the
// `cluster_clock`.
//
// It begins when all ports have subscribed, so a peer that hears this node can reach each lane. The
// ports learn of a peer before the beat leaves that tells the peer so.
//
// Thread: reactor 0.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/raft/clock_core.hpp"
#include "actors/raft/liveness_core.hpp"
#include "actors/raft/port_actor.hpp"
#include "actors/raft/silence_report.hpp"

namespace troupe::raft {

using liveness_handle = caf::typed_actor<caf::reacts_to<stop_network>>;

struct spawned_port {
  port_handle handle;
  port_actor* direct = nullptr;
};

class liveness_actor final : public pinned<liveness_handle::base>, private bus_listener {
public:
  /// `ports`: by reactor.
  liveness_actor(caf::actor_config& cfg, std::shared_ptr<network_state> network,
                 std::vector<spawned_port> ports);

  const char* name() const override { return "raft liveness"; }
  void inject_failure() {
    bus_.contained([] { throw injected_failure(); });
  }
  void set_facts(node_facts facts);
  void set_voters(std::vector<node_id> voters) { clocks_.set_voters(std::move(voters)); }

protected:
  behavior_type make_behavior() override;

private:
  void open();
  void close();
  bool wants(std::string_view subject, std::string_view payload) const override;
  void on_payload(std::string_view payload) override;
  void on_turn_end() override;
  void on_tick();
  void check_fitness();
  void check_clock();
  /// Returns the node's fitness, and the reason if it is not fit.
  std::pair<fitness, std::string> examine(const log_health& health) const;
  bool is_stalled(std::size_t port) const;
  beat with_marks(const beat& own) const;
  bool has_route_to(node_id node) const;
  void apply_effects(bool is_tick);
  void tell_ports(bool is_tick, bool has_changed);

  const std::shared_ptr<network_state> network_;
  const std::vector<spawned_port> ports_;
  const std::string beat_subject_;
  raft_bus bus_;
  liveness_core core_;
  silence_report silence_;
  clock_core clocks_{network_->setup.self, network_->start, network_->setup.voters};
  std::map<node_id, std::shared_ptr<peer_gauges>> gauges_;
  std::vector<std::uint64_t> sent_ticks_; // by port
  timer timer_;
  std::size_t open_ports_ = 0;
  bool is_open_ = false, is_beat_due_ = false, have_routes_changed_ = false;
  bool has_given_up_ = false; // because of the log
};

} // namespace troupe::raft
