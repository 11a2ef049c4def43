#include "actors/raft/liveness_actor.hpp"

#include <caf/send.hpp>

#include <chrono>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "actors/raft/store_lineage.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::raft {
namespace {

/// A reactor or the log that stands still for so long makes the node unfit.
constexpr std::chrono::seconds longest_standstill{5};

std::string_view reason_for(liveness_status status) {
  switch (status) {
  case liveness_status::left:
    return "it has stopped";
  case liveness_status::no_route:
    return "its route has closed";
  case liveness_status::silent:
    return "its beats are missing";
  case liveness_status::unfit:
    return "it reports a stalled reactor or log";
  case liveness_status::too_old:
    return "it is below the cluster's protocol level; install this server's release there";
  default:
    return "it does not hear this node";
  }
}

std::string shown_node_name(std::string_view name) {
  constexpr std::size_t longest = 256;
  return go_quote(name.substr(0, longest));
}

void log_liveness(const liveness_effects& effects) {
  for (const auto& [name, status] : effects.changes) {
    if (status == liveness_status::up)
      log::info("JetStream cluster: node {} is up", shown_node_name(name));
    else if (status == liveness_status::left)
      log::info("JetStream cluster: node {} is down: {}", shown_node_name(name),
                reason_for(status));
    else
      log::warn("JetStream cluster: node {} is down: {}", shown_node_name(name),
                reason_for(status));
  }
}

void report_duplicate_node(std::string_view name) {
  log::error("JetStream cluster: two running servers have the node id of {}. Stop one, and start "
             "it with a server_name and an empty store of its own",
             shown_node_name(name));
  observe::incident event;
  event.kind = observe::incident_kind::duplicate_server;
  event.detail = "one of them is " + shown_node_name(name);
  observe::record_incident(std::move(event));
}

beat first_beat(const network_state& network) {
  beat own;
  own.sender = network.setup.self;
  own.start = network.start;
  own.reactors = network.setup.drivers->size();
  own.is_fit = true;
  own.facts = network.setup.facts;
  return own;
}

} // namespace

liveness_actor::liveness_actor(caf::actor_config& cfg, std::shared_ptr<network_state> network,
                               std::vector<spawned_port> ports)
    : pinned(cfg), network_(std::move(network)), ports_(std::move(ports)),
      beat_subject_(beat_subject(network_->setup.jetstream_domain)),
      bus_(*this, *this, home(), *network_), core_(first_beat(*network_)),
      sent_ticks_(ports_.size()), timer_(
                                      [](void* self, nanos) {
                                        auto& liveness = *static_cast<liveness_actor*>(self);
                                        liveness.bus_.contained([&] { liveness.on_tick(); });
                                      },
                                      this) {
  cluster_clock::of_process().set(clocks_.trust()); // before any stream opens
}

liveness_actor::behavior_type liveness_actor::make_behavior() {
  for (const spawned_port& port : ports_)
    request(port.handle, caf::infinite, open_port{})
        .then(
            [this] {
              if (++open_ports_ == ports_.size()) bus_.contained([this] { open(); });
            },
            [](const caf::error&) {}); // the network was stopped
  return {[this](stop_network) { close(); }};
}

void liveness_actor::open() {
  if (bus_.is_stopped()) return;
  is_open_ = true;
  bus_.subscribe(beat_filter());
  bus_.subscribe(presence_subject(network_->setup.self));
  bus_.shard().interest().watch_private([this](const routing::interest_change& change) {
    if (!is_presence_subject(change.subject)) return;
    if (change.weight != 0) core_.on_new_route();
    have_routes_changed_ = true;
    bus_.wake();
  });
  on_tick();
}

void liveness_actor::close() {
  timer_.cancel();
  cluster_clock::of_process().set(clock_trust::system);
  silence_.update({}, network_->setup);
  if (is_open_) {
    beat last = core_.own();
    last.is_leaving = true;
    bus_.publish(beat_subject_, write_beat(with_marks(last)));
    bus_.shard().interest().watch_private(nullptr);
    bus_.close();
  }
  quit();
}

void liveness_actor::set_facts(node_facts facts) {
  if (bus_.is_stopped()) return;
  core_.set_facts(std::move(facts));
  apply_effects(false);
}

/// The option `domain` of a cluster changes server by server, so its members meet under any.
bool liveness_actor::wants(std::string_view subject, std::string_view payload) const {
  if (subject == beat_subject_) return true;
  const std::optional<beat> from = read_beat(payload);
  return from && core_.is_in_own_domain(from->facts);
}

void liveness_actor::on_payload(std::string_view payload) {
  const std::optional<beat> from = read_beat(payload);
  if (!from) return bus_.refuse("a malformed beat");
  if (!core_.on_beat(*from, has_route_to(from->sender), home().now()))
    return bus_.refuse("the beat of a node beyond the first " + std::to_string(most_peers));
  const auto known = core_.peers().find(from->sender);
  if (known == core_.peers().end() || known->second.state.start != from->start) return;
  // Before the ports take messages of that peer.
  if (const auto& lineage = network_->setup.lineage) lineage->on_beat(*from, core_.own());
  clocks_.on_beat(*from, steady_now());
  // Before the ports hear of this peer, so that a new leader has its time.
  if (clocks_.trust() < clock_trust::agreed) check_clock();
}

void liveness_actor::on_turn_end() {
  if (std::exchange(have_routes_changed_, false))
    for (const auto& [node, known] : core_.peers())
      core_.on_route(node, has_route_to(node));
  apply_effects(false);
  if (!std::exchange(is_beat_due_, false) || !is_open_) return;
  beat next = with_marks(core_.next_beat());
  clocks_.stamp(next, steady_now());
  bus_.publish(beat_subject_, write_beat(next));
}

void liveness_actor::on_tick() {
  if (bus_.is_stopped()) return;
  home().timers().arm(timer_, home().now() + liveness_core::tick);
  for (const auto& [node, gauges] : gauges_)
    if (gauges->is_heard.exchange(false, std::memory_order_relaxed))
      core_.on_message(node, home().now());
  core_.on_tick();
  clocks_.on_tick();
  check_clock();
  check_fitness();
  if (const auto& check = network_->setup.check_reluctance) core_.set_reluctance(check());
  apply_effects(true);
}

void liveness_actor::check_clock() {
  cluster_clock& clock = cluster_clock::of_process();
  const bool was_unverified = clocks_.trust() == clock_trust::unverified;
  clocks_.decide(read_system_epoch(clocks_.system_epoch()));
  const bool is_unverified = clocks_.trust() == clock_trust::unverified;
  const nanos error = clocks_.error();
  if (is_unverified && !was_unverified)
    log::warn("JetStream cluster: no majority has confirmed this server's clock. Until one does, "
              "no message expires here and no schedule fires");
  else if (was_unverified && !is_unverified)
    log::info("JetStream cluster: messages expire and schedules fire here again");
  if (error != nanos{} && clock.error() == nanos{})
    log::warn("JetStream cluster: this server's clock is {} {} the cluster's time, which JetStream "
              "goes by. Synchronize the clock",
              observe::format_span(std::chrono::abs(error)),
              error > nanos{} ? "ahead of" : "behind");
  else if (error == nanos{} && clock.error() != nanos{})
    log::info("JetStream cluster: this server's clock agrees with the cluster's time again");
  clock.set(clocks_.trust(), clocks_.epoch(), error);
}

void liveness_actor::check_fitness() {
  const network_setup& setup = network_->setup;
  const log_health health = setup.check_log ? setup.check_log() : log_health{};
  const auto [found, reason] = examine(health);
  const bool was_fit = core_.own().is_fit;
  core_.set_fitness(found);
  if (!was_fit && core_.own().is_fit) log::info("JetStream cluster: this node is fit again");
  if (was_fit && !core_.own().is_fit)
    log::warn("JetStream cluster: this node is unfit, and its peers count it as down: {}", reason);
  // A server that is alone has no use for its log.
  const bool is_in_cluster = core_.own().facts.domain != domain_id{} || !core_.peers().empty();
  if (health.needs_restart && is_in_cluster && setup.on_failure
      && !std::exchange(has_given_up_, true))
    setup.on_failure("JetStream needs a restart, since its log has failed: " + health.failure);
}

std::pair<fitness, std::string> liveness_actor::examine(const log_health& health) const {
  for (std::size_t port = 0; port < ports_.size(); ++port)
    if (is_stalled(port))
      return {fitness::stalled, "reactor " + std::to_string(port) + " has not turned for 5 s"};
  if (!health.failure.empty()) return {fitness::sick_disk, "its log has failed: " + health.failure};
  if (health.busy_for >= longest_standstill)
    return {fitness::sick_disk, "a write to its log has taken 5 s"};
  return {health.busy_for * 2 >= longest_standstill ? fitness::late_disk : fitness::fit, {}};
}

bool liveness_actor::is_stalled(std::size_t port) const {
  constexpr std::uint64_t ticks = longest_standstill / liveness_core::tick;
  return sent_ticks_[port] - ports_[port].direct->taken_ticks() >= ticks;
}

beat liveness_actor::with_marks(const beat& own) const {
  const auto& lineage = network_->setup.lineage;
  return lineage ? lineage->complete(own, home().now()) : own;
}

bool liveness_actor::has_route_to(node_id node) const {
  return bus_.shard().core().has_interest(presence_subject(node));
}

void liveness_actor::apply_effects(bool is_tick) {
  const liveness_effects effects = core_.take_effects();
  log_liveness(effects);
  for (const std::string& name : effects.duplicates)
    report_duplicate_node(name);
  if (is_tick || effects.has_changed) {
    // Routing first: the groups' next messages then avoid a silent server.
    silence_.update(core_.silent_peers(), network_->setup);
    tell_ports(is_tick, effects.has_changed);
  }
  if (effects.must_beat && !std::exchange(is_beat_due_, true)) bus_.wake();
}

void liveness_actor::tell_ports(bool is_tick, bool has_changed) {
  const auto view = std::make_shared<network_view>();
  view->domain = core_.own().facts.domain;
  view->is_fit = core_.own().is_fit;
  view->has_sick_disk = core_.own_fitness() == fitness::sick_disk;
  view->stands_aside = core_.stands_aside();
  network_->stands_aside = view->stands_aside;
  view->is_tick = is_tick;
  view->has_changed = has_changed;
  for (const auto& [node, known] : core_.peers()) {
    std::shared_ptr<peer_gauges>& gauges = gauges_[node];
    if (!gauges || gauges->start != known.state.start)
      gauges = std::make_shared<peer_gauges>(known.state.start, known.reactors);
    view->peers.push_back(known.state);
    view->gauges.push_back(gauges);
  }
  for (std::size_t port = 0; port < ports_.size(); ++port) {
    if (!has_changed && is_stalled(port)) continue; // its inbox would grow without bound
    if (is_tick) ++sent_ticks_[port];
    if (port == home().index()) ports_[port].direct->take_view(view);
    else caf::anon_send(ports_[port].handle, network_view_ptr(view));
  }
}

} // namespace troupe::raft
