// The names of `slow_consumer_policy`, an option of the server and of an account.
#pragma once

#include <optional>
#include <string_view>

#include "config/security_options.hpp"

namespace troupe::config {

constexpr std::string_view name_of(slow_consumer_policy policy) {
  using enum slow_consumer_policy;
  if (policy == adaptive) return "adaptive";
  return policy == evict ? "evict" : "pace";
}

constexpr std::optional<slow_consumer_policy> slow_consumer_policy_named(std::string_view name) {
  using enum slow_consumer_policy;
  for (const slow_consumer_policy policy : {adaptive, evict, pace})
    if (name == name_of(policy)) return policy;
  return std::nullopt;
}

} // namespace troupe::config
