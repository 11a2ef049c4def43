// Service imports are no subscriptions, so the interest of a shard does not show them.
#pragma once

#include <string_view>

#include "actors/routing/account.hpp"
#include "actors/routing/shard_actor.hpp"

namespace troupe::jetstream {

inline bool is_imported_service(const routing::shard_actor& shard, std::string_view subject) {
  const routing::account_links_ptr& links = shard.links();
  bool found = false;
  if (links && links->imports.may_serve(subject))
    links->imports.for_each_service(subject, [&](const routing::service_import&) { found = true; });
  return found;
}

} // namespace troupe::jetstream
