#include "actors/raft/raft_network.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <utility>
#include <vector>

#include "actors/raft/liveness_actor.hpp"
#include "actors/reactor/machine_port.hpp"

namespace troupe::raft {

struct raft_network::parts {
  std::shared_ptr<network_state> state;
  std::vector<spawned_port> ports; // by reactor
  liveness_handle liveness;
};

raft_network::raft_network(network_setup setup) : parts_(std::make_unique<parts>()) {
  driver_pool& drivers = *setup.drivers;
  parts_->state = std::make_shared<network_state>(std::move(setup), incarnation{random_seed() | 1});
  for (unsigned r = 0; r < drivers.size(); ++r) {
    const port_handle port = spawn_pinned<port_actor, caf::lazy_init>(
        drivers.at(static_cast<reactor_index>(r)), parts_->state);
    parts_->ports.push_back(
        {port, static_cast<port_actor*>(caf::actor_cast<caf::abstract_actor*>(port))});
  }
  parts_->liveness = spawn_pinned<liveness_actor>(drivers.at(0), parts_->state, parts_->ports);
}

raft_network::~raft_network() { stop(); }

raft_port& raft_network::port(reactor_index r) const { return *parts_->ports[r].direct; }

memory_budget& raft_network::memory() const { return *parts_->state->setup.memory; }

bool raft_network::stands_aside() const { return parts_->state->stands_aside; }

void raft_network::set_facts(node_facts facts) {
  static_cast<liveness_actor*>(caf::actor_cast<caf::abstract_actor*>(parts_->liveness))
      ->set_facts(std::move(facts));
}

void raft_network::set_voters(std::vector<node_id> voters) {
  static_cast<liveness_actor*>(caf::actor_cast<caf::abstract_actor*>(parts_->liveness))
      ->set_voters(std::move(voters));
}

void raft_network::stop() {
  if (parts_->state->is_stopped.exchange(true)) return;
  caf::anon_send(parts_->liveness, stop_network{});
  for (const spawned_port& port : parts_->ports)
    caf::anon_send(port.handle, stop_network{});
}

} // namespace troupe::raft
