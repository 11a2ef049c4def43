#include "actors/jetstream/meta/founding_core.hpp"

#include <algorithm>
#include <utility>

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

std::string comma_list(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names)
    out.append(out.empty() ? "" : ", ").append(name);
  return out;
}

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

} // namespace

founding_step founding_core::step(const founding_input& in, nanos now) {
  founding_step out = choose_domain(in);
  if (out.domain != raft::domain_id{}) return out;
  const link_census& links = in.links;
  const bool is_alone = in.peers.empty() && links.raft_peers.empty();
  out.is_single =
      !links.old_troupe_peers.empty()
      || (is_alone && (in.has_streams || !links.has_routes_to_dial || links.peers_up > 0));
  if (!(is_alone && out.is_single)) out.awaited = awaited_by(in, now);
  if (in.is_forced) {
    out = {};
    out.what = founding_step::action::found;
    return out;
  }
  if (is_alone || !out.awaited.empty()) {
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

std::string founding_core::awaited_by(const founding_input& in, nanos now) const {
  const link_census& links = in.links;
  if (!links.old_troupe_peers.empty())
    return "these servers to be able to replicate: " + comma_list(links.old_troupe_peers);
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
