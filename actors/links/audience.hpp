// Which part of a filter's interest each listener hears, and with which weight.
//
// Pure.
#pragma once

#include "actors/links/interest_core.hpp"

namespace troupe::links {

inline constexpr source_kinds leaf_connections = kinds(source_kind::leaf, source_kind::hub);

/// A sum of claims as a listener knows it: of a plain filter only whether there is any.
struct heard_weight {
  uint64_t sum = 0;
  uint32_t cap = 1;

  uint32_t now() const { return static_cast<uint32_t>(std::min<uint64_t>(sum, cap)); }
  bool changed_by(int64_t growth) const {
    return now() != std::min<uint64_t>(sum - static_cast<uint64_t>(growth), cap);
  }
};

/// The claims on one filter, added up once for all listeners. One exists at a time.
class filter_totals {
public:
  explicit filter_totals(const wanted_filter& filter);
  ~filter_totals();
  filter_totals(const filter_totals&) = delete;
  filter_totals& operator=(const filter_totals&) = delete;

  heard_weight of(source_kinds heard) const;
  /// For a leaf connection or a gateway.
  heard_weight heard_by(const member& listener) const;

private:
  const wanted_filter& filter_;
  source_weights weights_{};
};

source_kinds near_sources(const wanted_filter& filter);
source_kinds distant_sources(const wanted_filter& filter);
bool hears(const member& listener, const interest_source& source, const wanted_filter& filter);

/// A route has a line for this server's clients and one for each leaf cluster, as far as the peer
/// tells them apart.
struct route_line {
  peer_interest names; // `leaf` and `origin`
  heard_weight weight;
  const interest_source* first = nullptr; // of those that count in it
  bool is_renamed = false;                // the peer has this entry under another origin
};
/// The line in which `source` counts, after its weight has grown by `growth`.
route_line line_for(const member& route, const interest_source& source, const wanted_filter& filter,
                    int64_t growth);

} // namespace troupe::links
