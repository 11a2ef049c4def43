// The choice of a reactor for a new link, among the links of one kind.
//
// Pure. A member of their supervisor.
#pragma once

#include <cstddef>
#include <vector>

#include "protocol/ids.hpp"

namespace troupe::links {

class link_placement {
public:
  /// The reactor with the fewest links. Among equals it is `preferred`.
  reactor_index add(size_t reactors, reactor_index preferred) {
    links_.resize(reactors);
    size_t best = preferred;
    for (size_t r = 0; r < reactors; ++r)
      if (links_[r] < links_[best]) best = r;
    ++links_[best];
    return static_cast<reactor_index>(best);
  }
  void remove(reactor_index at) { --links_[at]; }

private:
  std::vector<size_t> links_; // by reactor
};

} // namespace troupe::links
