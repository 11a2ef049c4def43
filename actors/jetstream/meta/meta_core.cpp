#include "actors/jetstream/meta/meta_core.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <tuple>
#include <utility>

#include "actors/jetstream/members/level_core.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/invariant.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/jetstream/level_rules.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds wait_for_offer{30};
/// Nodes without replication created their copies of a stream on the same request.
constexpr std::uint64_t same_creation_ns = 60'000'000'000;

/// The latest creation wins; among copies of that one, the highest last sequence.
const offered_stream& best_copy(const std::vector<const offered_stream*>& copies) {
  const auto created = [](const offered_stream* one) { return one->stream.created; };
  const auto latest = static_cast<std::uint64_t>(created(std::ranges::max(copies, {}, created)));
  return *std::ranges::max(copies, {}, [&](const offered_stream* one) {
    return std::tuple{latest - static_cast<std::uint64_t>(created(one)) <= same_creation_ns,
                      one->last, created(one)};
  });
}

bool can_adopt(const stream_assignment& stream, raft::node_id from) {
  const auto config = read_stream_config(stream.config);
  return config && config->name == stream.name && stream.id > value(raft::calls_group)
         && (stream.moves.group == 0 || stream.moves.group > value(raft::calls_group))
         && std::ranges::count(stream.peers, from) == 1;
}

} // namespace

result<void> meta_core::try_propose(const catalog_command& command) {
  if (auto ok = catalog_.check(command); !ok) return ok;
  const result<void> applied = catalog_.apply(propose_(command, catalog_.domain().level), command);
  invariant(static_cast<bool>(applied));
  return {};
}

void meta_core::propose(const catalog_command& command) {
  const result<void> proposed = try_propose(command);
  invariant(static_cast<bool>(proposed));
}

std::optional<api_error> meta_core::propose_for_client(const catalog_command& command) {
  const result<void> proposed = try_propose(command);
  if (proposed) return std::nullopt;
  return make_api_error(api_errc::stream_invalid_config, proposed.error().context);
}

// Nodes.

void meta_core::on_view(domain_view view) {
  for (const raft::node_id node : awaited())
    waited_[node] += view.now - view_.now;
  view_ = std::move(view);
  set_level(view_.level); // a founder's store has it before the catalog
  for (heard_node& heard : view_.nodes)
    heard.is_up = heard.is_up && heard.level >= catalog_.domain().level;
  for (const heard_node& heard : view_.nodes) {
    if (!heard.is_up) continue;
    const auto known = catalog_.nodes().find(heard.id);
    const bool is_known = known != catalog_.nodes().end();
    const catalog_node node{heard.id, heard.name, heard.cluster, heard.tags,
                            is_known && known->second.has_offered};
    if (!is_known || known->second != node) propose(node);
    if (node.has_offered) waited_.erase(node.id);
  }
  adopt();
  end_waits();
  end_restores_of_absent_nodes();
  members_.on_view();
  if (const auto former = members_.remove_predecessor())
    warnings_.push_back(
        "The renamed server " + go_quote(former->name) + " has a new store. Its former peer id "
        + raft::to_text(former->id)
        + " is removed; streams with one replica there need `troupe cluster rescue`");
}

void meta_core::set_level(level_number level) {
  if (level <= catalog_.domain().level) return;
  domain_state next = catalog_.domain();
  next.level = level;
  propose(next);
}

std::string meta_core::raise_level() {
  set_level(common_level(catalog_, view_));
  const level_number level = catalog_.domain().level;
  return "The cluster has protocol level " + std::to_string(level)
         + ". A higher one needs all servers up, with a release that speaks it.\n"
           "Servers that speak at most protocol level "
         + std::to_string(level - 1) + " cannot join it.\n";
}

std::vector<raft::node_id> meta_core::voters() const {
  std::vector<raft::node_id> out;
  for (const auto& [id, node] : catalog_.nodes())
    if (!catalog_.is_gone(id)) out.push_back(id);
  return out;
}

void meta_core::on_removals_done(const removals_done& done) {
  const auto is_open = [&](std::uint64_t id) {
    const auto at = catalog_.tombstones().find(id);
    return at != catalog_.tombstones().end() && std::ranges::count(at->second.nodes, done.node) > 0;
  };
  if (std::ranges::any_of(done.ids, is_open)) propose(done);
}

// Adoption.

void meta_core::on_offer(raft::node_id from, offer_call offer) {
  // A removed node has missed the tombstones of its streams.
  if (!catalog_.nodes().contains(from) || catalog_.role_of(from) != node_role::member) return;
  note_waiting(from, offer);
  offers_[from] = std::move(offer);
  adopt();
  end_waits();
}

void meta_core::note_waiting(raft::node_id from, offer_call& offer) {
  std::vector<stream_assignment> waiting;
  for (const held_stream& held : offer.held) {
    if (catalog_.find(held.account, held.name)) continue;
    stream_assignment& one = waiting.emplace_back();
    one.account = held.account;
    one.name = held.name;
    one.config = held.config;
    one.unsupported = awaits_copies_text;
  }
  for (offered_stream& one : std::exchange(offer.streams, {})) {
    one.stream.unsupported = obstacle_to_adoption(catalog_, one.stream);
    if (one.stream.unsupported.empty()) offer.streams.push_back(std::move(one));
    else if (!catalog_.find(one.stream.account, one.stream.name))
      waiting.push_back(std::move(one.stream));
  }
  if (!waiting_.set(from, waiting)) return;
  for (const stream_assignment& one : waiting)
    if (one.id != 0)
      warnings_.push_back("Stream " + one.label()
                          + " cannot join the cluster yet: " + go_quote(one.unsupported));
}

/// An imported copy, which has no id here, keeps its name also while its node is down.
void meta_core::end_waits() {
  waiting_.erase_if([this](raft::node_id node, const stream_assignment& one) {
    return catalog_.find(one.account, one.name) || catalog_.is_gone(node)
           || (one.id != 0 && !view_.is_up(node));
  });
}

std::vector<raft::node_id> meta_core::awaited() const {
  std::vector<raft::node_id> out = view_.joining;
  for (const heard_node& heard : view_.nodes)
    if (heard.is_up && !catalog_.nodes().at(heard.id).has_offered
        && catalog_.role_of(heard.id) == node_role::member)
      out.push_back(heard.id);
  std::erase_if(out, [this](raft::node_id node) {
    const auto at = waited_.find(node);
    return at != waited_.end() && at->second >= wait_for_offer;
  });
  return out;
}

bool meta_core::is_complete() const { return awaited().empty(); }

void meta_core::adopt() {
  for (const raft::node_id node : awaited())
    if (!offers_.contains(node)) return;
  const std::map<raft::node_id, offer_call> offers = std::exchange(offers_, {});
  std::map<std::pair<std::string, std::string>, std::vector<const offered_stream*>> copies;
  for (const auto& [from, offer] : offers)
    for (const offered_stream& one : offer.streams)
      if (!catalog_.find(one.stream.account, one.stream.name)
          && !catalog_.tombstones().contains(one.stream.id) && can_adopt(one.stream, from))
        copies[{one.stream.account, one.stream.name}].push_back(&one);
  for (const auto& [name, of_name] : copies) {
    stream_assignment stream = best_copy(of_name).stream;
    // Its peers may have had it at any time. Sound and empty, they would outvote this copy.
    stream.assigned = assigned_long_ago;
    // Only its owner can tell which of the two is to stop taking those messages.
    if (has_taken_subject(catalog_, stream))
      warnings_.push_back("Stream " + stream.label()
                          + " joins the cluster with subjects that overlap those of another "
                            "stream. Both store and confirm such messages until you edit one");
    // Its replicas need the room that its restore has reserved. On the other nodes the stream's
    // entry ends that reservation, so that no change of the leader can come between the two.
    catalog_.end_restore(stream.account, stream.name);
    members_.propose_mended(std::move(stream));
  }
  for (const auto& [from, offer] : offers) {
    catalog_node node = catalog_.nodes().at(from);
    if (offer.held.empty() && !std::exchange(node.has_offered, true)) propose(node);
  }
}

// Streams.

std::optional<api_error> meta_core::check_unsupported(const change_call& call) const {
  const assignment_ptr stream = catalog_.find(call.account, call.stream);
  if (!stream || stream->unsupported.empty() || call.what == api_call::stream_delete)
    return std::nullopt;
  return make_api_error(api_errc::stream_offline_reason, stream->unsupported);
}

call_reply meta_core::change(const change_call& call, std::int64_t now, std::uint64_t new_id) {
  if (const auto why = check_unsupported(call)) return refusal_of(call, *why);
  if (call.what == api_call::stream_create) return create(call, now, new_id);
  if (call.what == api_call::stream_restore) return restore(call);
  if (changes_members(call.what)) {
    if (const auto why = check_cancel(call)) return refusal_of(call, *why);
    if (const auto why = members_.order(call)) return refusal_of(call, *why);
    return catalog_.find(call.account, call.stream) ? confirm(call, true) : call_reply{};
  }
  return call.what == api_call::stream_update ? update(call) : remove(call);
}

stream_admission meta_core::admission(const change_call& call) const {
  return {catalog_, view_, waiting_.account(call.account), call};
}

std::optional<api_error> meta_core::check_cancel(const change_call& call) const {
  const assignment_ptr stream = catalog_.find(call.account, call.stream);
  if (call.what != api_call::stream_cancel_move || !stream || !stream->is_changing())
    return std::nullopt;
  stream_config config = *catalog_.account(call.account).registry.find(call.stream);
  config.num_replicas = stream->origin_replicas();
  return admission(call).check_scaling(config);
}

call_reply meta_core::refusal_of(const change_call& call, const api_error& why) const {
  call_reply out;
  out.response = error_response(call.what, why);
  for (const auto& [name, stream] : account_in(catalog_.restores(), call.account).streams)
    if (!has_node(out.restoring, stream->peers.front()))
      out.restoring.push_back(stream->peers.front());
  return out;
}

call_reply meta_core::confirm(const change_call& call, bool has_changed) const {
  call_reply out;
  out.has_changed = has_changed;
  out.streams.push_back(*catalog_.find(call.account, call.stream));
  out.streams.back().config.clear();
  return out;
}

call_reply meta_core::create(const change_call& call, std::int64_t now, std::uint64_t new_id) {
  stream_config_request asked;
  if (auto why = read_request(call.body, unknown_fields::ignored, asked))
    return refusal_of(call, *why);
  stream_config& config = asked.config;
  if (auto why = check_level(config, catalog_.domain().level)) return refusal_of(call, *why);
  bool exists = false;
  if (auto why = catalog_.account(call.account)
                     .registry.check_create(call.stream, config, asked.pedantic,
                                            admission(call).rules_for(config), exists))
    return refusal_of(call, *why);
  if (exists) return confirm(call, false);
  if (auto why = admission(call).check_reserved(config)) return refusal_of(call, *why);
  stream_assignment stream;
  if (auto why = place_stream(
          catalog_, {config, call.cluster, view_.unique_tag, view_.nodes, view_.max_ha_assets},
          stream.peers))
    return refusal_of(call, *why);
  stream.id = std::max(new_id, value(raft::calls_group) + 1);
  stream.account = call.account;
  stream.name = call.stream;
  stream.config = to_json(config);
  stream.created = now;
  if (auto why = admission(call).check_share(config, stream.config.size()))
    return refusal_of(call, *why);
  if (auto why = propose_for_client(stream)) return refusal_of(call, *why);
  return confirm(call, true);
}

/// The reply's stream has the peers that can take it.
call_reply meta_core::restore(const change_call& call) {
  call_reply out;
  if (const assignment_ptr open = catalog_.find_restore(call.account, call.stream);
      open && open->id == call.restore) {
    out.streams.emplace_back().peers = open->peers; // the call is repeated
    return out;
  }
  restore_request asked;
  if (auto why = read_request(call.body, unknown_fields::ignored, asked))
    return refusal_of(call, *why);
  stream_config& config = asked.config;
  if (auto why = check_level(config, catalog_.domain().level)) return refusal_of(call, *why);
  if (auto why =
          catalog_.account(call.account)
              .registry.check_restore(call.stream, config, admission(call).rules_for(config)))
    return refusal_of(call, *why);
  if (auto why = admission(call).check_reserved(config)) return refusal_of(call, *why);
  stream_assignment stream{call.restore, call.account, call.stream, to_json(config), 0, {}, {}, {}};
  if (auto why = admission(call).check_share(config, stream.config.size()))
    return refusal_of(call, *why);
  const placement_request request{config,      call.cluster,        view_.unique_tag,
                                  view_.nodes, view_.max_ha_assets, {call.favorite}};
  if (auto why = place_stream(catalog_, request, stream.peers)) return refusal_of(call, *why);
  out.streams.emplace_back().peers = stream.peers;
  const auto own = std::ranges::find(stream.peers, call.favorite);
  if (call.restore == 0 || own == stream.peers.end()) return out;
  std::iter_swap(stream.peers.begin(), own);
  if (auto why = propose_for_client(restore_begin{std::move(stream)}))
    return refusal_of(call, *why);
  return out;
}

void meta_core::on_ended(const ended_restores& ended) {
  for (const restore_end& one : ended.restores)
    if (const assignment_ptr open = catalog_.find_restore(one.account, one.name);
        open && open->id == one.id)
      propose(one);
}

call_reply meta_core::edit_consumers(raft::node_id from, const consumer_edit& edit) {
  call_reply out;
  const assignment_ptr stream = catalog_.find(edit.account, edit.stream);
  if (!stream || stream->id != edit.id || !has_node(stream->peers, from))
    out.response = "the catalog does not have the stream on this server";
  else out.response = catalog_.consumers().objection_to(edit);
  out.has_changed = out.response.empty() && !edit.is_empty();
  if (out.has_changed) propose(edit);
  return out;
}

call_reply meta_core::edit_claims(claim_edit edit) {
  std::set<std::uint64_t> streams;
  auto* const joined = std::get_if<claim_state>(&edit);
  const auto* const prefix = std::get_if<left_prefix>(&edit);
  if (joined != nullptr || prefix != nullptr)
    for (const auto& [account, in] : catalog_.accounts())
      for (const auto& [name, stream] : in.streams)
        streams.insert(stream->id);
  if (joined != nullptr)
    std::erase_if(joined->left, [&](const auto& one) { return streams.contains(one.stream_id); });
  call_reply out;
  if (prefix != nullptr && streams.contains(prefix->stream_id))
    out.response = "a stream has this prefix";
  else if (prefix != nullptr && prefix->stage == prefix_stage::kept
           && catalog_.tombstones().contains(prefix->stream_id))
    out.response = "a server has yet to delete its replica of that stream; start or remove it";
  else if (const auto ok = catalog_.claims()->check(edit); !ok) out.response = ok.error().context;
  out.has_changed = out.response.empty();
  if (out.has_changed) propose(edit);
  return out;
}

/// A client repeats such a restore elsewhere. If the node goes on after all, the adoption checks
/// name and subjects.
void meta_core::end_restores_of_absent_nodes() {
  ended_restores ended;
  for (const auto& [account, in] : catalog_.restores())
    for (const auto& [name, stream] : in.streams)
      if (const raft::node_id node = stream->peers.front();
          !view_.is_up(node) || catalog_.is_gone(node))
        ended.restores.push_back({stream->id, account, name});
  on_ended(ended);
}

call_reply meta_core::update(const change_call& call) {
  stream_config_request asked;
  if (auto why = read_request(call.body, unknown_fields::ignored, asked))
    return refusal_of(call, *why);
  stream_config& config = asked.config;
  if (auto why = check_level(config, catalog_.domain().level)) return refusal_of(call, *why);
  const stream_registry& registry = catalog_.account(call.account).registry;
  if (auto why = registry.check_update(call.stream, config, asked.pedantic,
                                       admission(call).rules_for(config)))
    return refusal_of(call, *why);
  if (auto why = admission(call).check_reserved(config)) return refusal_of(call, *why);
  if (auto why = admission(call).check_scaling(config)) return refusal_of(call, *why);
  const stream_config& old = *registry.find(call.stream);
  stream_assignment stream = *catalog_.find(call.account, call.stream);
  if (call.expected_version != raft::log_index{} && call.expected_version != stream.version)
    return refusal_of(call, lack_of_room(config.storage));
  const std::int64_t growth = std::max<std::int64_t>(reserved_bytes_of(config), 0)
                              - std::max<std::int64_t>(reserved_bytes_of(old), 0);
  for (const raft::node_id peer : stream.peers) {
    if (!has_room(catalog_, view_.nodes, peer, config.storage, growth))
      return refusal_of(call, lack_of_room(config.storage));
  }
  if (auto why = members_.planner().update(stream, config, call.favorite))
    return refusal_of(call, *why);
  stream.config = to_json(config);
  if (auto why = admission(call).check_share(config, stream.config.size()))
    return refusal_of(call, *why);
  if (auto why = propose_for_client(stream)) return refusal_of(call, *why);
  return confirm(call, true);
}

call_reply meta_core::remove(const change_call& call) {
  call_reply out;
  out.has_changed = true;
  if (call.what == api_call::account_purge) {
    for (const auto& [name, stream] : catalog_.account(call.account).streams)
      out.streams.emplace_back(*stream).config.clear();
  } else if (catalog_.find(call.account, call.stream)) {
    out = confirm(call, true);
  } else {
    return refusal_of(call, make_api_error(api_errc::stream_not_found));
  }
  for (const stream_assignment& stream : out.streams)
    propose(stream_removal{stream.account, stream.name});
  return out;
}

} // namespace troupe::jetstream
