#include "actors/jetstream/stream/held_publishers.hpp"

#include <algorithm>
#include <utility>

#include "actors/session/client_hub.hpp"

namespace troupe::jetstream {

void held_publishers::hold(const routing::producer_ref& who) {
  if (std::find(held_.rbegin(), held_.rend(), who) != held_.rend()) return;
  held_.push_back(who);
  hub_.hold_producer_of(who);
}

void held_publishers::release() {
  for (const routing::producer_ref& who : std::exchange(held_, {}))
    hub_.release_producer_of(who);
}

} // namespace troupe::jetstream
