#include "actors/links/audience.hpp"

#include <optional>

namespace troupe::links {
namespace {

using kind = source_kind;

uint32_t cap_of(const wanted_filter& filter) { return filter.queue().empty() ? 1 : 999'999'999; }

source_kinds sources_heard_by(const member& listener, const wanted_filter& filter) {
  if (listener.link == nullptr || listener.kind == link_kind::outbound_gateway) return 0;
  const source_kinds own = kinds(kind::reactor, kind::leaf);
  if (listener.kind == link_kind::route) return own;
  if (listener.kind == link_kind::inbound_gateway) return own | kinds(kind::peer, kind::peer_leaf);
  source_kinds heard = own | kinds(kind::offer);
  // Each server of a spoke cluster has its own uplink, and speaks only for itself there.
  if (listener.kind == link_kind::leaf || filter.text.starts_with(loop_detection_prefix))
    heard |= kinds(kind::peer, kind::peer_leaf, kind::hub, kind::gateway);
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
                                : kinds(kind::peer_leaf, kind::leaf, kind::hub, kind::gateway);
}

bool hears(const member& listener, const interest_source& source, const wanted_filter& filter) {
  return (sources_heard_by(listener, filter) & kinds(source.kind)) != 0
         && (!listener.origin || listener.origin != source.origin);
}

route_line line_for(const member& route, const interest_source& source,
                    const wanted_filter& filter) {
  const leaf_support peer_has = route.link->role().understands;
  const auto own = leaf_line_of(source, peer_has);
  route_line line;
  line.weight.cap = cap_of(filter);
  bool is_of_one_origin = source.kind == kind::leaf;
  for (const claim& c : filter.claims) {
    if (!hears(route, *c.by, filter) || leaf_line_of(*c.by, peer_has) != own) continue;
    line.weight.sum += c.weight;
    if (line.first == nullptr) line.first = c.by;
    is_of_one_origin = is_of_one_origin && c.by->origin == source.origin;
  }
  // An old peer keeps one entry for a filter, with the first origin that it heard. That would hide
  // later plain subscriptions from the leaf cluster, so only groups and loop detection name one.
  const bool needs_origin =
      !filter.queue().empty() || filter.text.starts_with(loop_detection_prefix);
  line.names.leaf = own.has_value() || (is_of_one_origin && needs_origin);
  if (line.names.leaf) line.names.origin = source.origin->name;
  return line;
}

} // namespace troupe::links
