#include "actors/raft/port_actor.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/raft/names.hpp"

namespace troupe::raft {
namespace {

/// Of about a second.
constexpr std::size_t busy_flow_bytes = route_budget::least_bytes / 2;
/// From the last sign of a backlog. The ticks of an overloaded node come late.
constexpr std::chrono::seconds congestion_lasts{2};

} // namespace

port_actor::peer_flow::peer_flow(node_id node, std::shared_ptr<peer_gauges> shared, reactor& home)
    : id(node), gauges(std::move(shared)),
      window(gauges->route, home.pool().size(), gauges->reactors),
      queue(home.buffers(), home.pool().size()) {}

const std::string& port_actor::peer_flow::subject(lane_number lane) {
  subjects.resize(window.channels());
  const std::size_t its_reactor = value(lane) % subjects.size();
  std::string& known = subjects[its_reactor];
  if (known.empty()) known = lane_subject(id, static_cast<lane_number>(its_reactor));
  return known;
}

port_actor::port_actor(caf::actor_config& cfg, std::shared_ptr<network_state> network)
    : pinned(cfg), network_(std::move(network)), bus_(*this, *this, pinned::home(), *network_) {
  auto first = std::make_shared<network_view>();
  first->domain = network_->setup.facts.domain;
  first->is_fit = true;
  view_ = std::move(first);
}

port_actor::behavior_type port_actor::make_behavior() {
  return {
      [this](open_port) { bus_.contained([this] { open(); }); },
      [this](const network_view_ptr& view) { bus_.contained([&] { take_view(view); }); },
      [this](stop_network) { close(); },
  };
}

void port_actor::open() {
  if (bus_.is_stopped()) return;
  bus_.subscribe(lane_subject(self(), static_cast<lane_number>(home().index())));
  bus_.shard().send_interest();
}

void port_actor::close() {
  bus_.close();
  flows_.clear();
  quit();
}

// -- peers ----------------------------------------------------------------------------------------

void port_actor::take_view(network_view_ptr view) {
  if (bus_.is_stopped()) return;
  old_views_.push_back(std::exchange(view_, std::move(view)));
  for (std::size_t i = 0; i < view_->peers.size(); ++i) {
    const peer_state& state = view_->peers[i];
    if (const auto old = flows_.find(state.id);
        old != flows_.end() && old->second.gauges != view_->gauges[i])
      flows_.erase(old);
    peer_flow& flow =
        flows_.try_emplace(state.id, state.id, view_->gauges[i], home()).first->second;
    flow.is_too_old = state.is_too_old;
    if (std::exchange(flow.is_reachable, state.is_reachable()) == state.is_reachable()) continue;
    flow.is_back = flow.is_reachable;
    if (!flow.is_reachable) flow.queue.clear();
  }
  if (view_->is_tick) taken_ticks_.fetch_add(1, std::memory_order_relaxed);
  is_tick_due_ = is_tick_due_ || view_->is_tick;
  has_peers_changed_ = has_peers_changed_ || view_->has_changed;
  bus_.wake();
}

const peer_state* port_actor::peer(node_id node) const {
  const auto at = std::ranges::lower_bound(view_->peers, node, {}, &peer_state::id);
  const bool is_member = at != view_->peers.end() && at->id == node
                         && at->facts.domain == view_->domain && view_->domain != domain_id{};
  return is_member ? &*at : nullptr;
}

void port_actor::on_turn_end() {
  const bool is_tick = std::exchange(is_tick_due_, false);
  for (auto& [node, flow] : flows_) {
    if (std::exchange(flow.is_back, false)) send_probes(flow, flow.window.on_peer_back());
    for (const group_id group : flow.queue.take_admitted())
      if (const auto at = receivers_.find(group); at != receivers_.end()) at->second->on_admitted();
    if (!is_tick) continue;
    if (flow.is_reachable) send_probes(flow, flow.window.on_tick());
    if (!std::exchange(flow.has_drained, flow.queue.empty()) && !flow.queue.empty())
      report_backlog(flow);
    flow.recent_bytes = std::min(flow.recent_bytes, 8 * busy_flow_bytes) / 4 * 3;
    flow.queue.release_buffers();
    for (auto& [its_reactor, channel] : flow.inbound)
      channel.on_tick();
  }
  if (std::exchange(has_peers_changed_, false)) tell_receivers();
  old_views_.clear();
}

void port_actor::tell_receivers() {
  std::vector<group_id> groups; // a receiver may attach and detach
  groups.reserve(receivers_.size());
  for (const auto& [group, receiver] : receivers_)
    groups.push_back(group);
  std::ranges::sort(groups); // the meta group first
  for (const group_id group : groups)
    if (const auto at = receivers_.find(group); at != receivers_.end() && !bus_.is_stopped())
      bus_.contained([&] { at->second->on_peers(); });
}

// -- sending --------------------------------------------------------------------------------------

bool port_actor::send(node_id to, lane_number lane, group_id group,
                      std::span<const std::string_view> parts) {
  const auto at = flows_.find(to);
  if (at == flows_.end() || view_->domain == domain_id{} || bus_.is_stopped()) return false;
  peer_flow& flow = at->second;
  if (!flow.is_reachable
      && !(flow.window.has_room() && bus_.shard().core().has_interest(flow.subject(lane))))
    return false;
  return flow.queue.push(lane, group, parts, flow.gauges->route.piece_bytes())
         && send_waiting(flow);
}

bool port_actor::admits(node_id to, group_id group, std::uint64_t bytes) {
  const auto at = flows_.find(to);
  return at == flows_.end() || at->second.queue.admits(group, bytes);
}

route_load port_actor::load(node_id with) const {
  const auto at = flows_.find(with);
  if (at == flows_.end()) return route_load::quiet;
  if (home().now() < at->second.gauges->congested_until.load(std::memory_order_relaxed))
    return route_load::congested;
  return at->second.recent_bytes >= busy_flow_bytes ? route_load::busy : route_load::quiet;
}

/// A probe passes the queue.
void port_actor::report_backlog(peer_flow& to) {
  note_congestion(to);
  const piece_queue::piece& next = to.queue.front();
  const std::size_t channel = value(next.lane) % to.window.channels();
  send_control(to, envelope_kind::probe, channel, to.window.position(channel), next.group);
}

void port_actor::note_congestion(peer_flow& with) {
  with.gauges->congested_until.store(home().now() + congestion_lasts, std::memory_order_relaxed);
}

/// False: the queue was dropped.
bool port_actor::send_waiting(peer_flow& to) {
  for (; !to.queue.empty() && to.window.has_room(); to.queue.pop()) {
    const piece_queue::piece& next = to.queue.front();
    const std::size_t channel = value(next.lane) % to.window.channels();
    envelope head = envelope_for(to);
    head.position = to.window.position(channel) + next.bytes.size();
    head.group = next.group;
    head.total = next.total;
    head.offset = next.offset;
    write_envelope(next.bytes.data(), head);
    if (!bus_.publish(to.subject(next.lane), {next.bytes.data(), next.bytes.size()},
                      next.block.get())) {
      to.queue.clear();
      return false;
    }
    to.recent_bytes += next.bytes.size();
    if (to.window.on_sent(channel, next.bytes.size(), home().now()))
      send_control(to, envelope_kind::probe, channel, head.position);
  }
  to.has_drained = to.has_drained || to.queue.empty();
  if (to.queue.empty()) return true;
  send_probes(to, to.window.on_blocked());
  if (!to.is_reachable) to.queue.clear();
  return to.is_reachable;
}

void port_actor::send_probes(peer_flow& to, const std::vector<std::size_t>& channels) {
  for (const std::size_t channel : channels)
    send_control(to, envelope_kind::probe, channel, to.window.position(channel));
}

/// The lane with a reactor's number leads to that reactor.
void port_actor::send_control(peer_flow& to, envelope_kind kind, std::size_t channel,
                              std::uint64_t position, group_id waiting) {
  envelope head = envelope_for(to);
  head.group = waiting;
  head.kind = kind;
  head.position = position;
  std::array<char, envelope_bytes> bytes{};
  write_envelope(bytes.data(), head);
  bus_.publish(to.subject(static_cast<lane_number>(channel)), {bytes.data(), bytes.size()});
}

envelope port_actor::envelope_for(const peer_flow& to) const {
  // Without a domain this node has its highest level, which the peer may not speak.
  return {.reactor = home().index(),
          .domain = view_->domain,
          .sender = self(),
          .sender_start = network_->start,
          .receiver_start = to.gauges->start,
          .level = view_->domain == domain_id{} ? floor_level : level()};
}

// -- receiving ------------------------------------------------------------------------------------

void port_actor::on_payload(std::string_view payload) {
  const std::optional<envelope> head = read_envelope(payload);
  if (!head) return bus_.refuse("a message with a malformed envelope, or of a later level");
  // A restart leaves messages from and for the former process, and a first beat may be overtaken.
  const auto at = flows_.find(head->sender);
  if (at == flows_.end() || at->second.gauges->start != head->sender_start
      || head->receiver_start != network_->start)
    return;
  peer_flow& from = at->second;
  if (!from.gauges->is_heard.load(std::memory_order_relaxed))
    from.gauges->is_heard.store(true, std::memory_order_relaxed);
  if (head->reactor >= from.gauges->reactors)
    return bus_.refuse("a message from a reactor that node " + to_text(from.id) + " does not have");
  switch (head->kind) {
  case envelope_kind::piece:
    return take_piece(from, *head, payload.substr(envelope_bytes));
  case envelope_kind::probe:
    if (head->group != group_id{}) note_congestion(from);
    channel_of(from, *head).on_probe(head->position);
    return acknowledge(from, head->reactor, channel_of(from, *head));
  case envelope_kind::ack:
    if (from.window.on_ack(head->reactor, head->position, home().now())) send_waiting(from);
    else bus_.refuse("an ack of node " + to_text(from.id) + " for bytes that were never sent");
  }
}

reassembly& port_actor::channel_of(peer_flow& from, const envelope& head) {
  return from.inbound.try_emplace(head.reactor, network_->reassembled_bytes).first->second;
}

void port_actor::take_piece(peer_flow& from, const envelope& head, std::string_view piece) {
  if (head.domain != view_->domain || head.domain == domain_id{} || from.is_too_old) return;
  from.recent_bytes += envelope_bytes + piece.size();
  reassembly& channel = channel_of(from, head);
  const reassembly::outcome outcome = channel.on_piece(head, piece);
  acknowledge(from, head.reactor, channel);
  const auto to = receivers_.find(head.group);
  if (outcome == reassembly::outcome::nothing) {
    if (to != receivers_.end()) to->second->on_piece(head.sender);
    return;
  }
  if (outcome == reassembly::outcome::too_much)
    return bus_.refuse("a large message of node " + to_text(from.id)
                       + ", since 1 GiB of others is under way");
  const bool is_whole = outcome == reassembly::outcome::whole;
  const std::string joined = is_whole ? std::string() : channel.take_message();
  if (to != receivers_.end() && !to->second->on_message(head.sender, is_whole ? piece : joined))
    bus_.refuse("a malformed message of node " + to_text(head.sender) + " for group "
                + std::to_string(value(head.group)));
}

void port_actor::acknowledge(peer_flow& from, reactor_index its_reactor, reassembly& channel) {
  if (const std::optional<std::uint64_t> position = channel.take_ack())
    send_control(from, envelope_kind::ack, its_reactor, *position);
}

} // namespace troupe::raft
