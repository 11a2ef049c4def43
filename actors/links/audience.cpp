#include "actors/links/audience.hpp"

#include <optional>

#include "protocol/peer/handover_group.hpp"

namespace troupe::links {
namespace {

using kind = source_kind;

uint32_t cap_of(const wanted_filter& filter) { return filter.queue().empty() ? 1 : 999'999'999; }

source_kinds sources_heard_by(const member& listener, const wanted_filter& filter) {
  if (listener.link == nullptr || listener.kind == link_kind::outbound_gateway) return 0;
  if (filter.queue() == local_gate_group) return 0;
  const source_kinds own = kinds(kind::reactor, kind::leaf);
  if (listener.kind == link_kind::route) return own;
  if (listener.kind == link_kind::inbound_gateway)
    return own | kinds(kind::peer, kind::peer_leaf, kind::standby);
  const bool detects_loops = filter.text.starts_with(loop_detection_prefix);
  if (detects_loops && listener.trial_ends) return kinds(kind::offer);
  const bool is_hub = listener.kind == link_kind::hub;
  // Rules for groups may shut out the group of the offers, and the hub would not say so.
  const bool takes_group = is_hub && !listener.link->role().limits_groups;
  source_kinds heard =
      own | kinds(kind::offer, takes_group ? kind::offer_to_hubs : kind::offer_to_leafs);
  // Each server of a spoke cluster has its own uplink, and speaks only for itself there.
  if (!is_hub || detects_loops)
    heard |= kinds(kind::peer, kind::peer_leaf, kind::hub, kind::gateway, kind::standby,
                   kind::far_standby);
  return listener.link->role().is_isolated ? heard & ~kinds(kind::leaf, kind::hub, kind::peer_leaf)
                                           : heard;
}

uint64_t sum_of(const source_weights& weights, source_kinds heard) {
  uint64_t sum = 0;
  for (size_t i = 0; i < weights.size(); ++i)
    sum += (heard >> i & 1) * weights[i];
  return sum;
}

/// Nothing: the peer counts the source among this server's clients.
std::optional<std::string_view> leaf_line_of(const interest_source& source, leaf_support peer_has) {
  if (source.kind != kind::leaf) return std::nullopt;
  const std::string& name = source.origin->name;
  if (peer_has < (name.empty() ? leaf_support::clusterless : leaf_support::withdrawn))
    return std::nullopt;
  return name;
}

/// The leaf cluster of `source` if the sources so far have the same one; otherwise empty.
std::string_view common_cluster(std::optional<std::string_view> so_far,
                                const interest_source& source) {
  if (source.kind != kind::leaf) return {};
  const std::string_view name = source.origin->name;
  return so_far.value_or(name) == name ? name : std::string_view();
}

} // namespace

filter_totals::filter_totals(const wanted_filter& filter) : filter_(filter) {
  for (const claim& c : filter.claims) {
    const auto i = static_cast<size_t>(c.by->kind);
    weights_[i] += c.weight;
    if (c.by->origin) c.by->origin->weights[i] += c.weight;
  }
}

filter_totals::~filter_totals() {
  for (const claim& c : filter_.claims)
    if (c.by->origin) c.by->origin->weights = {};
}

heard_weight filter_totals::of(source_kinds heard) const {
  return {sum_of(weights_, heard), cap_of(filter_)};
}

heard_weight filter_totals::heard_by(const member& listener) const {
  const source_kinds heard = sources_heard_by(listener, filter_);
  heard_weight weight = of(heard);
  if (listener.origin) weight.sum -= sum_of(listener.origin->weights, heard);
  if (listener.kind == link_kind::inbound_gateway) weight.cap = 1;
  return weight;
}

source_kinds near_sources(const wanted_filter& filter) {
  return filter.queue().empty()
             ? kinds(kind::peer, kind::peer_leaf, kind::leaf, kind::hub, kind::gateway)
             : kinds(kind::peer);
}

source_kinds distant_sources(const wanted_filter& filter) {
  return filter.queue().empty() ? kinds(kind::gateway_reply)
                                : kinds(kind::peer_leaf, kind::leaf, kind::hub, kind::gateway,
                                        kind::standby, kind::far_standby);
}

bool hears(const member& listener, const interest_source& source, const wanted_filter& filter) {
  return (sources_heard_by(listener, filter) & kinds(source.kind)) != 0
         && (!listener.origin || listener.origin != source.origin);
}

route_line line_for(const member& route, const interest_source& source, const wanted_filter& filter,
                    int64_t growth) {
  const leaf_support peer_has = route.link->role().understands;
  const auto own = leaf_line_of(source, peer_has);
  route_line line;
  line.weight.cap = cap_of(filter);
  int64_t own_weight = 0;
  std::optional<std::string_view> of_others;
  for (const claim& c : filter.claims) {
    if (!hears(route, *c.by, filter) || leaf_line_of(*c.by, peer_has) != own) continue;
    line.weight.sum += c.weight;
    if (line.first == nullptr) line.first = c.by;
    if (c.by == &source) own_weight = c.weight;
    else of_others = common_cluster(of_others, *c.by);
  }
  line.names.leaf = own.has_value();
  line.names.origin = own.value_or("");
  if (peer_has != leaf_support::announced) return line;
  // Such a peer has one entry for a filter. It names an origin only while all interest has that
  // one, or the peer would hide the rest from that leaf cluster.
  const std::string_view of_all = common_cluster(of_others, source);
  line.names.origin = own_weight != 0 ? of_all : of_others.value_or(of_all);
  line.names.leaf = !line.names.origin.empty();
  line.is_renamed = (own_weight == 0 || own_weight == growth) && of_others && *of_others != of_all;
  return line;
}

} // namespace troupe::links
