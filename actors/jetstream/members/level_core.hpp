// When the meta leader raises the domain's protocol level: once all members have offered a higher
// one for a day. Until then a server can go back to its earlier release.
//
// Pure. Lives as long as one leadership, so a new leader begins the day anew.
#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/jetstream/meta/placement.hpp"

namespace troupe::jetstream {

class level_core {
public:
  static constexpr std::chrono::hours probation{24};

  /// The highest level that all members speak. One that is down may come back with any release.
  static std::uint32_t offered(const meta_catalog& catalog, const domain_view& view) {
    const std::uint32_t present = catalog.domain().level;
    std::uint32_t least = UINT32_MAX;
    for (const auto& [id, node] : catalog.nodes()) {
      if (catalog.is_gone(id)) continue;
      const auto heard = std::ranges::find(view.nodes, id, &heard_node::id);
      least = std::min(least, heard != view.nodes.end() && heard->is_up ? heard->level : present);
    }
    return least == UINT32_MAX ? present : std::max(least, present);
  }

  /// The level that the domain is to have now.
  std::uint32_t step(const meta_catalog& catalog, const domain_view& view) {
    const std::uint32_t now = offered(catalog, view);
    if (std::exchange(offered_, now) != now) since_ = view.now;
    return view.now - since_ >= probation ? now : catalog.domain().level;
  }

private:
  std::uint32_t offered_ = 0;
  std::chrono::nanoseconds since_{};
};

} // namespace troupe::jetstream
