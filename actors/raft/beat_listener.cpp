#include "actors/raft/beat_listener.hpp"

#include "protocol/raft/names.hpp"

namespace troupe::raft {

void beat_listener::start(std::string_view server_id, const std::string& cluster) {
  if (!network_.setup.system_account) return;
  if (!core_) {
    bus_.subscribe(beat_filter());
    // Peers answer a new presence with a beat. One that was never heard cannot be missed.
    bus_.subscribe(presence_subject(node_id_of(server_id)));
    core_.emplace(beat{}, liveness_role::listener);
    home_.timers().arm(timer_, home_.now() + liveness_core::tick);
  }
  node_facts own;
  own.cluster = cluster;
  core_->set_facts(std::move(own));
}

void beat_listener::stop() {
  if (!core_) return;
  core_.reset();
  timer_.cancel();
  bus_.close();
  silence_.update({}, network_.setup);
}

void beat_listener::on_payload(std::string_view payload) {
  const std::optional<beat> from = read_beat(payload);
  if (from && core_) core_->on_beat(*from, has_route_to(from->sender), home_.now());
}

void beat_listener::on_turn_end() {
  if (core_ && core_->take_effects().has_changed)
    silence_.update(core_->silent_peers(), network_.setup);
}

void beat_listener::on_tick() {
  home_.timers().arm(timer_, home_.now() + liveness_core::tick);
  for (const auto& [node, known] : core_->peers())
    core_->on_route(node, has_route_to(node));
  core_->on_tick();
  core_->take_effects();
  silence_.update(core_->silent_peers(), network_.setup);
}

bool beat_listener::has_route_to(node_id node) const {
  return bus_.shard().core().has_interest(presence_subject(node));
}

} // namespace troupe::raft
