#include "actors/links/delivery_core.hpp"

#include <algorithm>
#include <compare>
#include <tuple>

#include "actors/routing/handover_order.hpp"
#include "actors/routing/live_marker.hpp"
#include "protocol/peer/handover_group.hpp"
#include "protocol/peer/hop_marker.hpp"
#include "protocol/text_scan.hpp"

namespace troupe::links {
namespace {

/// A queue group's message goes to the best rank that has members.
enum class queue_rank : uint8_t { cluster, leaf_node, gateway, passed_on, none };

queue_rank rank_of(source_kind of) {
  if (of == source_kind::reactor || of == source_kind::peer) return queue_rank::cluster;
  return of == source_kind::gateway ? queue_rank::gateway : queue_rank::leaf_node;
}

/// A member at a silent server comes after all others. If there are no others it gets the message
/// all the same, since the server may only have paused.
struct claim_standing {
  bool is_silent = true;
  queue_rank rank = queue_rank::none;
  auto operator<=>(const claim_standing&) const = default;
};

bool is_within(const reach& how, const interest_source& source) {
  return (how.receivers & kinds(source.kind)) != 0
         && (how.origin == nullptr || how.origin != source.origin.get());
}

claim_standing standing_of_claim(const reach& how, const interest_source& source) {
  const server_link* const link = source.owner != nullptr ? source.owner->link : nullptr;
  return {link != nullptr && link->is_silent(),
          is_within(how, source) ? rank_of(source.kind) : queue_rank::passed_on};
}

bool is_named(const reach& how, std::string_view group) {
  return how.all_queues || std::ranges::find(how.queues, group) != how.queues.end();
}

/// Whether this server alone answers for the group, and may pass the message on.
bool is_named_for_handover(const reach& how, std::string_view group) {
  return (how.all_queues && !how.all_handover_groups)
         || std::ranges::any_of(how.queues,
                                [&](std::string_view one) { return is_same_text(one, group); });
}

/// Whether the group that a forecast stands for has been announced.
bool has_real_handover_group(const routing::match_result& found) {
  return std::ranges::any_of(found.queues, [](const routing::queue_match& group) {
    return is_handover_group(group.name) && group.name != any_handover_group;
  });
}

constexpr size_t most_cached_groups = 63;

} // namespace

source_kinds receivers_behind(link_kind from, std::string_view subject) {
  switch (from) {
  case link_kind::route: // the peer has its own routes, gateways and uplinks
    return kinds(source_kind::reactor, source_kind::leaf)
           | (is_same_text({subject.data(), std::min<size_t>(subject.size(), 4)}, "_R_.")
                  ? kinds(source_kind::hub)
                  : 0);
  case link_kind::leaf:
    return everybody;
  case link_kind::hub: // each peer has its own uplink
    return everybody & ~kinds(source_kind::peer, source_kind::peer_leaf);
  default:
    return everybody & ~kinds(source_kind::gateway);
  }
}

inline bool delivery_core::is_usable(const interest_source& source, std::string_view subject,
                                     std::string_view queue, const reach& how) const {
  if (source.owner == nullptr) return source.kind == source_kind::reactor;
  server_link* const link = source.owner->link;
  if (link == nullptr || (how.from_leaf && link->role().is_isolated)) return false;
  return !link->is_restricted() || link->may_send(account_, subject, queue);
}

inline delivery_target& delivery_core::target_of(const interest_source& source, uint8_t hops) {
  uint32_t& hint =
      source.owner != nullptr ? source.owner->target : reactor_targets_[source.reactor];
  const auto is_same = [&](const delivery_target& t) {
    return t.server == source.owner && t.reactor == source.reactor;
  };
  if (hint >= used_ || !is_same(targets_[hint])) hint = used_;
  // What is passed on travels apart, as a second target behind the first.
  for (uint32_t i = hint; i < used_; ++i)
    if (is_same(targets_[i]) && targets_[i].hops == hops) return targets_[i];
  if (used_ == targets_.size()) targets_.emplace_back();
  delivery_target& added = targets_[used_++];
  added.server = source.owner;
  added.reactor = source.reactor;
  added.plain = false;
  added.hops = hops;
  added.queues.clear();
  return added;
}

/// A bit for each group that the message names, and the lowest for `all_handover_groups`.
uint64_t delivery_core::named_groups(const routing::match_result& found, const reach& how) {
  uint64_t named = how.all_handover_groups ? 1 : 0;
  for (size_t i = 0; i < std::min(found.queues.size(), most_cached_groups); ++i) {
    if (!is_handover_group(found.queues[i].name)) break; // such a plan is not kept
    if (is_named_for_handover(how, found.queues[i].name)) named |= uint64_t{2} << i;
  }
  return named;
}

/// Returns whether the same question will have the same answer.
bool delivery_core::make_plan(const routing::match_result& found, std::string_view subject,
                              const reach& how) {
  used_ = 0;
  ++plans_made_;
  bool holds = found.queues.size() <= most_cached_groups;
  if (how.plain && how.hops == 0)
    for (const routing::subscription* indexed : found.plain)
      for (const claim& c : interest_.filter_of(*indexed).claims) {
        if (!is_within(how, *c.by)) continue;
        const server_link* const link = c.by->owner != nullptr ? c.by->owner->link : nullptr;
        if (link != nullptr && link->is_restricted()) holds = false;
        if (is_usable(*c.by, subject, {}, how)) target_of(*c.by, 0).plain = true;
      }
  for (const routing::queue_match& group : found.queues) {
    if (is_handover_group(group.name)) {
      holds = pick_for_handover(group, found, subject, how) && holds;
      continue;
    }
    holds = false;
    if (!is_named(how, group.name)) continue;
    if (!routing::follows_markers(group.name, how.hops)
        || !pick_by_markers(group.name, found, subject, how))
      pick(group, found, subject, how, how.hops < max_queue_hops);
  }
  return holds;
}

/// nats-server knows no hop marker, and would give the message to its plain subscriptions again.
/// Between routes it does so itself.
bool delivery_core::takes_passed_on(const interest_source& source,
                                    const routing::match_result& found, const reach& how) const {
  const member* const server = source.owner;
  if (server == nullptr || server->link->role().is_troupe) return true;
  if (server->kind == link_kind::route
      && (how.sender == nullptr || how.sender->kind == link_kind::route))
    return source.kind == source_kind::peer || source.origin.get() != how.origin;
  return is_within(how, source)
         && std::ranges::none_of(found.plain, [&](const routing::subscription* indexed) {
              return std::ranges::any_of(interest_.filter_of(*indexed).claims,
                                         [&](const claim& c) { return c.by->owner == server; });
            });
}

/// Within the best rank the nearest reactor, else the server that announced the group last. Returns
/// whether the choice depends on the `question` alone.
bool delivery_core::pick_for_handover(const routing::queue_match& group,
                                      const routing::match_result& found, std::string_view subject,
                                      const reach& how) {
  const bool named = is_named_for_handover(how, group.name);
  const bool is_guess = group.name == any_handover_group;
  if (!named && (!how.all_handover_groups || how.hops > 0)) return how.hops == 0;
  if (is_guess && has_real_handover_group(found)) return true;
  const interest_source* chosen = nullptr;
  std::tuple<claim_standing, unsigned, uint64_t> best{claim_standing{}, 0, 0};
  bool holds = how.hops == 0;
  for (const routing::subscription* indexed : group.members)
    for (const claim& c : interest_.filter_of(*indexed).claims) {
      const claim_standing standing = standing_of_claim(how, *c.by);
      const queue_rank rank = standing.rank;
      const bool is_reactor = c.by->kind == source_kind::reactor;
      const decltype(best) order{
          standing, is_reactor ? routing::turn_of(c.by->reactor, home_) : max_reactors, ~c.grown};
      if (order >= best) continue;
      if (rank == queue_rank::passed_on && (!named || is_guess || how.hops >= max_queue_hops))
        continue;
      const server_link* const link = c.by->owner != nullptr ? c.by->owner->link : nullptr;
      if (link != nullptr && link->is_restricted()) holds = false;
      if (!is_usable(*c.by, subject, group.name, how)) continue;
      if ((rank == queue_rank::passed_on || how.hops > 0) && !takes_passed_on(*c.by, found, how)) {
        holds = false;
        continue;
      }
      best = order;
      chosen = c.by;
    }
  if (chosen == nullptr) return holds;
  const bool is_passed_on = std::get<claim_standing>(best).rank == queue_rank::passed_on;
  target_of(*chosen, static_cast<uint8_t>(how.hops + (is_passed_on ? 1 : 0)))
      .queues.push_back(group.name);
  return holds && !is_passed_on;
}

/// One pass: each claim of the best rank so far replaces the choice by its share of their weight.
/// Returns whether it found one.
bool delivery_core::pick(const routing::queue_match& group, const routing::match_result& found,
                         std::string_view subject, const reach& how, bool may_pass_on) {
  const interest_source* chosen = nullptr;
  claim_standing best;
  uint64_t weight = 0;
  for (const routing::subscription* indexed : group.members)
    for (const claim& c : interest_.filter_of(*indexed).claims) {
      const claim_standing standing = standing_of_claim(how, *c.by);
      const queue_rank rank = standing.rank;
      if (standing > best || !is_usable(*c.by, subject, group.name, how)) continue;
      if (rank == queue_rank::passed_on && !may_pass_on) continue;
      if ((rank == queue_rank::passed_on || how.hops > 0) && !takes_passed_on(*c.by, found, how))
        continue;
      if (chosen == nullptr || standing < best) {
        best = standing;
        weight = c.weight;
        chosen = c.by;
      } else if (rank == queue_rank::gateway) {
        if (c.by->owner->link->round_trip() < chosen->owner->link->round_trip()) chosen = c.by;
      } else {
        weight += c.weight;
        if (std::uniform_int_distribution<uint64_t>(1, weight)(random_) <= c.weight) chosen = c.by;
      }
    }
  if (chosen == nullptr) return false;
  const auto hops = static_cast<uint8_t>(how.hops + (best.rank == queue_rank::passed_on ? 1 : 0));
  target_of(*chosen, hops).queues.push_back(group.name);
  return true;
}

/// Only markers within reach count: another may belong to the member that has just declined.
bool delivery_core::pick_by_markers(std::string_view queue, const routing::match_result& found,
                                    std::string_view subject, const reach& how) {
  const routing::queue_members markers = routing::markers_of(interest_.index(), subject, queue);
  return pick({queue, markers.local, {}, 0, 0}, found, subject, how, false);
}

} // namespace troupe::links
