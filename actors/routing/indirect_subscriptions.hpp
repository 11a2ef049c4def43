// The subscriptions that monitoring counts for an account although no shard has them: the interest
// of routes and leaf connections, and the services that it imports. Thread: any.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/routing/account.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe::routing {

inline int64_t count_indirect_subscriptions(const account& of) {
  const account::rules_ptr rules = of.rules();
  return of.traffic().remote_subscriptions
         + std::ranges::count(rules->imports, true, &config::import_options::service);
}

/// The filters under which the account's clients ask these services.
inline std::vector<std::string> imported_services(const account& of) {
  const account::rules_ptr rules = of.rules();
  std::vector<std::string> filters;
  for (const config::import_options& one : rules->imports)
    if (one.service) filters.push_back(without_placeholders(one.to.empty() ? one.subject : one.to));
  return filters;
}

} // namespace troupe::routing
