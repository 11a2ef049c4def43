#include "actors/jetstream/meta/founding_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/text_list.hpp"

namespace troupe::jetstream {
namespace {

/// Others dial a node without routes, so it cannot know when all are there.
constexpr std::chrono::seconds wait_without_routes{10};
/// The ready node with the lowest id founds; each other one gives those before it this much time.
/// It is more than six beats: a node that has founded unheard, or is paused and will found when it
/// wakes, counts as down by then and is awaited.
constexpr std::chrono::milliseconds settle_time{50}, time_per_rank{2000};
/// After a longer pause this node has not read yet whether the others have founded meanwhile.
constexpr std::chrono::milliseconds longest_step_delay{500};

std::string comma_list(const std::vector<std::string>& names) { return joined(names, ", "); }

bool has_streams_in(const founding_input& in, raft::domain_id domain) {
  return (domain == in.domain && in.has_streams)
         || std::ranges::any_of(in.peers, [domain](const beating_node& peer) {
              return peer.domain == domain && peer.has_streams;
            });
}

/// Of two domains the one with streams stays, else the one with the lower id.
founding_step choose_domain(const founding_input& in) {
  const auto rank = [&in](raft::domain_id domain) {
    return std::pair{!has_streams_in(in, domain), domain};
  };
  const bool has_own = in.domain != raft::domain_id{};
  const bool must_stay = has_own && has_streams_in(in, in.domain);
  founding_step out;
  out.domain = in.domain;
  std::vector<std::string> rivals;
  for (const beating_node& peer : in.peers) {
    if (peer.domain == raft::domain_id{} || peer.domain == in.domain) continue;
    if (must_stay && has_streams_in(in, peer.domain)) rivals.push_back(peer.name);
    if (!must_stay && (out.domain == raft::domain_id{} || rank(peer.domain) < rank(out.domain)))
      out.domain = peer.domain;
  }
  if (out.domain != in.domain) out.what = founding_step::action::join;
  out.conflict = comma_list(rivals);
  return out;
}

/// Whether this node or one beside it has streams that are not of `domain`.
bool has_other_streams(const founding_input& in, raft::domain_id domain) {
  const auto is_other = [domain](raft::domain_id its) {
    return its != domain || its == raft::domain_id{};
  };
  return (in.has_streams && is_other(in.domain))
         || std::ranges::any_of(in.peers, [&](const beating_node& peer) {
              return peer.has_streams && is_other(peer.domain);
            });
}

/// Without the hint only a new leaf cluster joins its hub: applications that know their own streams
/// must not meet the hub's under the same names. Each of its nodes needs a way to the hub.
bool may_join(const founding_input& in, raft::domain_id hub) {
  if (!std::ranges::all_of(in.peers, &beating_node::is_outpost)) return false;
  if (in.links.must_extend) return in.domain == raft::domain_id{} || !has_other_streams(in, hub);
  const auto is_other = [hub](raft::domain_id its) {
    return its != raft::domain_id{} && its != hub;
  };
  return !has_other_streams(in, hub) && !is_other(in.domain)
         && std::ranges::none_of(in.peers, is_other, &beating_node::domain);
}

std::string awaited_of_hub(const founding_input& in, raft::domain_id hub) {
  if (in.links.uplink == uplink_state::none || !may_join(in, hub)) return {};
  return in.links.uplink == uplink_state::shared
             ? "the JetStream cluster of its hub"
             : "the system account's leaf connection (or set `extension_hint: no_extend`)";
}

raft::domain_id domain_of_hub(const founding_input& in) {
  raft::domain_id out{};
  for (const beating_node& node : in.hub)
    if (node.domain != raft::domain_id{} && (out == raft::domain_id{} || node.domain == in.domain))
      out = node.domain;
  return out;
}

/// Returns 0 if this release serves the domain. The highest level counts, since it only rises.
level_number unserved_level_of(const founding_input& in, raft::domain_id domain) {
  level_number level = domain == in.domain ? floor_level : 0;
  for (const std::vector<beating_node>* nodes : {&in.peers, &in.hub})
    for (const beating_node& node : *nodes)
      if (node.domain == domain) level = std::max(level, node.domain_level);
  return level >= floor_level && speaks_level(level) ? 0 : level;
}

} // namespace

founding_step founding_core::step(const founding_input& in, nanos now) {
  founding_step out = choose_domain(in);
  if (const raft::domain_id hub = domain_of_hub(in); hub != raft::domain_id{}) {
    // The hub has given up a second, empty domain.
    const bool follows =
        in.domain != raft::domain_id{} && in.domain == of_hub_ && !has_other_streams(in, hub);
    if (hub == in.domain) {
      out.domain = of_hub_ = hub;
      out.what = founding_step::action::none;
    } else if (!follows && !may_join(in, hub)) {
      out.stays_apart = true;
      if (in.links.must_extend && has_other_streams(in, hub)) out.conflict = in.hub.front().name;
    } else if (follows || in.links.must_extend || awaited_peers(in, now).empty()) {
      out.domain = of_hub_ = hub;
      out.what = founding_step::action::join;
    }
  }
  if (out.domain == raft::domain_id{}) return form(in, std::move(out), now);
  out.unserved_level = unserved_level_of(in, out.domain);
  if (out.unserved_level != 0) out.what = founding_step::action::none;
  return out;
}

founding_step founding_core::form(const founding_input& in, founding_step out, nanos now) {
  const link_census& links = in.links;
  const bool is_alone = in.peers.empty() && links.raft_peers.empty();
  out.is_single = !links.unfit_peers.empty()
                  || (is_alone && !links.must_extend
                      && (in.has_streams || !links.has_routes_to_dial || links.peers_up > 0));
  const bool stays_alone = is_alone && !in.is_hub_wanted && !out.stays_apart;
  if (!(stays_alone && out.is_single)) {
    out.awaited = awaited_peers(in, now);
    if (out.awaited.empty()) out.awaited = awaited_of_hub(in, domain_of_hub(in));
  }
  if (in.is_forced) {
    out = {};
    out.what = founding_step::action::found;
    return out;
  }
  if (stays_alone || !out.awaited.empty()) {
    ready_since_.reset();
    return out;
  }
  if (!ready_since_ || ready_peers_ != in.peers.size() || in.delay > longest_step_delay)
    ready_since_ = now;
  ready_peers_ = in.peers.size();
  const auto rank =
      std::ranges::count_if(in.peers, [this](const beating_node& peer) { return peer.id < self_; });
  if (now >= *ready_since_ + settle_time + rank * time_per_rank)
    out.what = founding_step::action::found;
  return out;
}

std::string founding_core::awaited_peers(const founding_input& in, nanos now) const {
  const link_census& links = in.links;
  if (!links.unfit_peers.empty())
    return "these servers to be able to replicate: " + comma_list(links.unfit_peers);
  if (!links.awaited.empty()) return "a connection to " + comma_list(links.awaited);
  std::vector<std::string> silent;
  for (const std::string& name : links.raft_peers)
    if (std::ranges::count(in.peers, name, &beating_node::name) == 0) silent.push_back(name);
  if (!silent.empty()) return "a beat of " + comma_list(silent);
  if (!links.has_routes_to_dial && now < started_ + wait_without_routes)
    return "other servers to connect, for 10 s after the start";
  return {};
}

} // namespace troupe::jetstream
