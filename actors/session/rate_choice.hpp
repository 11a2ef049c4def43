// Finds the buckets that a user's publishes draw from, for connections and for the console.
//
// Thread: any.
#pragma once

#include <functional>
#include <string>

#include "actors/auth/auth_core.hpp"
#include "actors/routing/account.hpp"
#include "actors/session/rate_limit_core.hpp"

namespace troupe {

struct rated_publisher {
  const routing::account& account;
  const user_rules* user; // nullptr before a login
  /// Returns the user's name as monitoring shows it. Only a callout's user needs it.
  std::function<std::string()> shown_name;
  bool had_limit = false; // a reload that lifts a limit then ends its debt too
};

/// Returns the buckets of the user and of the account. Each is null without a limit.
rate_gate::bucket_pair choose_rate_buckets(rate_buckets& all, const rated_publisher& who,
                                           rate_bucket::nanos now);

/// Returns "its user may publish 5 messages a second" for a gate that holds a message.
std::string describe_awaited_limit(const rate_gate& gate);

} // namespace troupe
