#include "actors/raft/floor_watch.hpp"

#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <mutex>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/raft/liveness_actor.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::raft {

struct floor_watch::state {
  state(network_setup setup, membership members)
      : network(std::move(setup), incarnation{random_seed() | 1}),
        core(network.setup.self, network.setup.facts, std::move(members)) {}

  network_state network;
  std::mutex mutex; // of the rest
  floor_core core;
  bool is_rising = false; // the verdict is final
};

class floor_watch::actor final : public pinned<liveness_handle::base>, private bus_listener {
public:
  actor(caf::actor_config& cfg, std::shared_ptr<state> shared, std::function<void()> on_rise)
      : pinned(cfg), state_(std::move(shared)), on_rise_(std::move(on_rise)),
        bus_(*this, *this, home(), state_->network),
        timer_([](void* self, nanos) { static_cast<actor*>(self)->on_tick(); }, this) {}

  const char* name() const override { return "level floor"; }

protected:
  behavior_type make_behavior() override {
    if (!bus_.is_stopped()) bus_.subscribe(beat_filter());
    on_tick();
    return {[this](stop_network) {
      timer_.cancel();
      bus_.close();
      quit();
    }};
  }

private:
  void on_payload(std::string_view payload) override {
    const std::optional<beat> from = read_beat(payload);
    if (!from) return bus_.refuse("a malformed beat");
    const std::lock_guard lock(state_->mutex);
    state_->core.on_beat(*from);
  }

  void on_tick() {
    if (bus_.is_stopped()) return;
    home().timers().arm(timer_, home().now() + liveness_core::tick);
    is_beat_due_ = true;
    bus_.wake();
    const std::lock_guard lock(state_->mutex);
    state_->core.on_tick();
  }

  void on_turn_end() override {
    decide();
    if (!std::exchange(is_beat_due_, false)) return;
    const network_setup& setup = state_->network.setup;
    beat own;
    own.sender = setup.self;
    own.start = state_->network.start;
    own.facts = setup.facts;
    own.awaits_floor = true;
    bus_.publish(beat_subject(setup.jetstream_domain), write_beat(own));
  }

  void decide() {
    std::unique_lock lock(state_->mutex);
    if (state_->is_rising) return;
    floor_verdict now = state_->core.verdict();
    state_->is_rising = now.may_rise;
    lock.unlock();
    if (now == logged_) return;
    if (now.may_rise) on_rise_();
    else if (now.refusal.empty()) log::info("JetStream waits for {}", now.awaited);
    else log::error("JetStream cannot serve: {}", now.refusal);
    logged_ = std::move(now);
  }

  const std::shared_ptr<state> state_;
  const std::function<void()> on_rise_;
  raft_bus bus_;
  timer timer_;
  floor_verdict logged_;
  bool is_beat_due_ = false;
};

floor_watch::floor_watch(network_setup setup, membership members, std::function<void()> on_rise)
    : state_(std::make_shared<state>(std::move(setup), std::move(members))) {
  const liveness_handle handle =
      spawn_pinned<actor>(state_->network.setup.drivers->at(0), state_, std::move(on_rise));
  end_actor_ = [handle] { caf::anon_send(handle, stop_network{}); };
}

void floor_watch::stop() {
  if (!state_->network.is_stopped.exchange(true)) end_actor_();
}

floor_verdict floor_watch::verdict() const {
  const std::lock_guard lock(state_->mutex);
  return state_->is_rising ? floor_verdict{true, {}, {}} : state_->core.verdict();
}

void floor_watch::force() {
  const std::lock_guard lock(state_->mutex);
  state_->core.force();
}

} // namespace troupe::raft
