// A waiting pull request on its way to the stream's next leader or role.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/jetstream/pull_request.hpp"

namespace troupe::jetstream {

/// From a consumer's replicated state. It has delivered nothing between two equal marks.
struct delivery_mark {
  std::int64_t created = 0;
  std::uint64_t resets = 0, deliveries = 0;
  bool operator==(const delivery_mark&) const = default;
};

struct pull_rest {
  pull_request left; // `batch`, `max_bytes` and `expires` are what remains
  bool was_served = false;
};

struct carried_pull {
  std::string consumer, reply;
  delivery_mark mark;
  pull_rest rest;
};

/// A consumer has taken a request, or has ended one with a status.
struct pull_event {
  std::string_view reply, consumer{};
  delivery_mark mark{};
  const pull_request* request = nullptr; // nullptr: it has ended
};

} // namespace troupe::jetstream
