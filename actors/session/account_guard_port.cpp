#include "actors/session/account_guard_port.hpp"

#include <algorithm>

#include "actors/session/api_access.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {

size_t account_guard_port::size_factor() const {
  const node_policy_ptr policy = node_.policy();
  return policy->options ? policy->options->js.request_size_factor : 1;
}

std::vector<std::string> account_guard_port::destinations_of(std::string_view subject) const {
  if (!shard_.links()) return {std::string(subject)};
  return shard_.links()->mappings.destinations_of(subject);
}

bool account_guard_port::is_imported_api(std::string_view subject) const {
  return imports_jetstream_api(shard_, subject);
}

bool account_guard_port::is_imported(std::string_view subject) const {
  bool found = false;
  if (const auto& links = shard_.links(); links && links->imports.may_serve(subject))
    links->imports.for_each_service(subject, [&](const routing::service_import&) { found = true; });
  if (found) return true;
  // Any stream export counts: in operator mode, only another server may have loaded its importer.
  const routing::account::rules_ptr rules = account_.rules();
  return std::ranges::any_of(rules->exports, [subject](const config::export_options& one) {
    return !one.service && matches_filter(subject, one.subject);
  });
}

} // namespace troupe
