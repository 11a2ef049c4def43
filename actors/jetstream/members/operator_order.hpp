// A command of `troupe cluster` to the meta actor.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "protocol/result.hpp"

namespace troupe::jetstream {

struct operator_order {
  enum class verb : std::uint8_t { rescue, raise_level, upgrade } what = verb::rescue;
  std::string stream; // to rescue; empty: all, and the meta group
  /// Gets the text for the operator, on reactor 0; not if the node stops first.
  std::function<void(result<std::string>)> done;
};

} // namespace troupe::jetstream
