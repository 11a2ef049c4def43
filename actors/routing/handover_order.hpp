// The order in which reactors are offered the message of a handover group. Pure.
#pragma once

#include <algorithm>
#include <climits>
#include <optional>

#include "actors/routing/subscription.hpp"

namespace troupe::routing {

/// The place of `reactor` in the circle that begins at `start`; below `max_reactors`.
constexpr unsigned turn_of(reactor_index reactor, reactor_index start) {
  return static_cast<unsigned>((reactor + max_reactors - start) % max_reactors);
}

/// Where the message of a handover group goes when no member here takes it. It visits the reactors
/// with members once each, in a circle that begins at the publisher's, and then the links.
/// `visited`: so many places of that circle lie behind it.
inline std::optional<reactor_index> next_handover_place(const queue_match& q, reactor_index start,
                                                        unsigned visited,
                                                        reactor_index links_place) {
  std::optional<reactor_index> next;
  unsigned nearest = UINT_MAX;
  for (const remote_weight& w : q.remote) {
    const unsigned distance = w.reactor < links_place ? turn_of(w.reactor, start) : max_reactors;
    if (distance < visited || distance >= nearest) continue;
    nearest = distance;
    next = std::min(w.reactor, links_place);
  }
  return next;
}

} // namespace troupe::routing
