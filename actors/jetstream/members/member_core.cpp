#include "actors/jetstream/members/member_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/members/peer_steps.hpp"
#include "actors/jetstream/members/server_names.hpp"

namespace troupe::jetstream {

namespace {

/// Room and tags change without an event.
constexpr std::chrono::seconds mend_again_after{5};

bool may_settle(const stream_assignment& stream, raft::node_id leader) {
  const std::vector<raft::node_id>& wanted = stream.moves.change.wanted;
  return has_node(wanted, leader) && std::ranges::all_of(wanted, [&](raft::node_id node) {
           return has_node(stream.peers, node);
         });
}

} // namespace

// Streams.

std::optional<api_error> member_core::order(const change_call& call) {
  if (call.what == api_call::server_remove || call.what == api_call::server_evacuate)
    return order_server(call);
  const assignment_ptr found = catalog_.find(call.account, call.stream);
  if (!found) return make_api_error(api_errc::stream_not_found);
  stream_assignment stream = *found;
  if (auto why = order_stream(call, stream)) return why;
  propose_mended(std::move(stream));
  return std::nullopt;
}

std::optional<api_error> member_core::order_stream(const change_call& call,
                                                   stream_assignment& stream) {
  using enum api_call;
  if (call.what == stream_cancel_move || call.what == account_stream_cancel_move)
    return planner_.cancel(stream);
  if (call.what == account_stream_move) {
    move_request asked;
    if (auto why = read_request(call.body, unknown_fields::ignored, asked)) return why;
    return planner_.move(stream, asked);
  }
  peer_request asked;
  if (auto why = read_request(call.body, unknown_fields::ignored, asked)) return why;
  const catalog_node* node = catalog_.find_node(asked.peer);
  if (node == nullptr || !has_node(stream.goal(), node->id))
    return make_api_error(api_errc::cluster_peer_not_member);
  if (call.what == consumer_peer_remove || call.what == consumer_peer_evacuate)
    return explained_error(api_errc::peer_remap, "a consumer is on all servers of its stream; "
                                                 "remove the peer from the stream");
  if (const auto why = planner_.replace(stream, node->id, change_kind::scaling))
    return explained_error(api_errc::peer_remap, why->description);
  return std::nullopt;
}

std::optional<stream_assignment> member_core::entry_at(const stream_version& which) const {
  const assignment_ptr stream = catalog_.find(which.account, which.name);
  if (!stream || stream->version != which.version) return std::nullopt;
  return *stream;
}

void member_core::on_report(raft::node_id from, const peers_report& report) {
  for (const stream_version& which : report.streams) {
    std::optional<stream_assignment> stream = entry_at(which);
    if (!stream) continue;
    if (stream->is_evacuated_from(from)) {
      std::erase(stream->moves.evacuated, from);
      propose_mended(std::move(*stream));
      continue;
    }
    if (has_node(stream->moves.leaving, from)) confirm_leaving(*stream, from);
    else if (may_settle(*stream, from)) settle_peers(*stream);
    else continue;
    forget_departed(*stream);
    propose_(*stream);
  }
}

std::vector<stream_assignment> member_core::rescue(const rescue_call& call) {
  std::vector<stream_assignment> done;
  for (const stream_rescue& one : call.streams) {
    std::optional<stream_assignment> stream = entry_at(one.stream);
    if (!stream || !has_node(stream->peers, one.survivor)) continue;
    rescue_on(*stream, one.survivor);
    done.emplace_back(*stream).config.clear();
    propose_mended(std::move(*stream));
  }
  for (const stream_pair& one : call.pairs) {
    std::optional<stream_assignment> stream = entry_at(one.stream);
    if (!stream) continue;
    keep_pair(*stream, one.survivor, one.absent);
    forget_departed(*stream);
    propose_mended(std::move(*stream));
  }
  return done;
}

void member_core::forget_departed(stream_assignment& stream) const {
  std::erase_if(stream.moves.leaving,
                [this](raft::node_id node) { return catalog_.is_gone(node); });
  std::erase_if(stream.moves.evacuated,
                [this](raft::node_id node) { return catalog_.is_gone(node); });
}

void member_core::propose_mended(stream_assignment stream) {
  if (const auto config = read_stream_config(stream.config)) {
    planner_.mend(stream, *config);
    if (planner_.needs_mending(stream, *config))
      mend_at_ = std::min(mend_at_, view_.now + mend_again_after);
  }
  propose_(stream);
}

void member_core::mend_all() {
  mend_at_ = std::chrono::nanoseconds::max();
  // A proposal replaces the entry and its configuration, but no node of these maps.
  for (const auto& [account, in] : catalog_.accounts())
    for (const auto& [name, entry] : in.streams) {
      const stream_config& config = *in.registry.find(name);
      if (!planner_.needs_mending(*entry, config) && entry->moves.leaving.empty()) continue;
      stream_assignment stream = *entry;
      forget_departed(stream);
      const bool is_mended = planner_.mend(stream, config);
      if (planner_.needs_mending(stream, config)) mend_at_ = view_.now + mend_again_after;
      if (is_mended || stream.moves.leaving != entry->moves.leaving
          || stream.moves.evacuated != entry->moves.evacuated)
        propose_(stream);
    }
}

// Servers.

void member_core::on_view() {
  planner_.on_view();
  std::vector<raft::node_id> up;
  for (const heard_node& node : view_.nodes)
    if (node.is_up) up.push_back(node.id);
  if (std::exchange(up_, up) != up || view_.now >= mend_at_) mend_all();
  for (const node_departure& one : std::vector(catalog_.domain().departures)) {
    const node_load load = catalog_.load_of(one.node);
    if (one.role == node_role::draining && load.streams == 0
        && (load.leaving == 0 || !has_node(up_, one.node)))
      set_role(one.node, node_role::removed);
  }
}

std::optional<catalog_node> member_core::remove_predecessor() {
  for (const auto& [id, former] : catalog_.nodes()) {
    const auto heir = catalog_.nodes().find(raft::node_id_of(former.name));
    if (heir == catalog_.nodes().end() || !is_successor_of(heir->second, former)
        || catalog_.role_of(heir->first) != node_role::member || !has_node(up_, heir->first)
        || catalog_.is_gone(id) || has_node(up_, id))
      continue;
    set_role(id, node_role::removed);
    return former;
  }
  return std::nullopt;
}

void member_core::set_role(raft::node_id node, node_role role) {
  if (catalog_.role_of(node) == role) return;
  domain_state next = catalog_.domain();
  std::erase_if(next.departures, [node](const node_departure& one) { return one.node == node; });
  if (role != node_role::member) next.departures.push_back({node, role});
  propose_(next);
  mend_all();
}

std::optional<api_error> member_core::order_server(const change_call& call) {
  server_request asked;
  if (auto why = read_request(call.body, unknown_fields::ignored, asked)) return why;
  const catalog_node* node = catalog_.find_node(asked.peer_id.empty() ? asked.peer : asked.peer_id);
  if (node == nullptr || catalog_.role_of(node->id) == node_role::removed)
    return make_api_error(api_errc::cluster_server_not_member);
  return call.what == api_call::server_remove ? remove_server(node->id) : evacuate(node->id);
}

std::optional<api_error> member_core::remove_server(raft::node_id node) {
  // With nats-server a rescue is followed by the removal of the lost servers.
  if (catalog_.role_of(node) == node_role::lost) return std::nullopt;
  const bool is_up = has_node(up_, node);
  std::size_t rest = 0, rest_up = 0;
  for (const auto& [id, other] : catalog_.nodes()) {
    if (id == node || catalog_.role_of(id) != node_role::member) continue;
    ++rest;
    if (has_node(up_, id)) ++rest_up;
  }
  if (rest == 0 || (is_up && rest_up <= rest / 2))
    return explained_error(api_errc::cluster_not_avail,
                           "the remaining servers would have no majority; remove those that are "
                           "down first, or add a server");
  set_role(node, is_up ? node_role::draining : node_role::removed);
  return std::nullopt;
}

std::optional<api_error> member_core::evacuate(raft::node_id node) {
  std::size_t staying = 0;
  std::string example;
  for (const auto& [account, in] : catalog_.accounts())
    for (const auto& [name, entry] : in.streams) {
      if (!has_node(entry->goal(), node)) continue;
      stream_assignment stream = *entry;
      const auto why = planner_.evacuate(stream, node);
      if (!why) propose_(stream);
      else if (staying++ == 0) example = stream.label() + ": " + why->description;
    }
  mend_at_ = std::min(mend_at_, view_.now + mend_again_after);
  if (staying == 0) return std::nullopt;
  return explained_error(api_errc::peer_remap, std::to_string(staying)
                                                   + " of its streams stay, and any others move; "
                                                   + example);
}

void member_core::on_seized(const std::vector<raft::node_id>& survivors) {
  domain_state next = catalog_.domain();
  ++next.rescues;
  std::erase_if(next.departures, [&](const node_departure& one) {
    return one.role == node_role::draining && !has_node(survivors, one.node);
  });
  for (const auto& [id, node] : catalog_.nodes())
    if (!has_node(survivors, id) && !catalog_.is_gone(id))
      next.departures.push_back({id, node_role::lost});
  propose_(next);
}

void member_core::on_return(raft::node_id node, bool is_empty) {
  if (!catalog_.is_gone(node)) return;
  if (is_empty) set_role(node, node_role::member);
  else if (catalog_.awaits_return(node)) set_role(node, node_role::draining);
}

} // namespace troupe::jetstream
