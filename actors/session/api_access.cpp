#include "actors/session/api_access.hpp"

#include <algorithm>
#include <string>

#include "actors/routing/account.hpp"
#include "actors/routing/exchange.hpp"

namespace troupe {

namespace {

bool overlaps_jetstream_api(std::string_view filter) {
  return is_below_jetstream(filter)
         && (subjects_collide(filter, "$JS.API.>") || subjects_collide(filter, "$JS.*.API.>")
             || subjects_collide(filter, "$JS.ACK.>"));
}

/// Whether `test` holds for the subject, here or in an account to which service imports carry it.
/// Follows `exchange::serve`, with every destination of a weighted mapping.
bool holds_along_imports(routing::shard_actor& shard, std::string_view subject,
                         bool (*test)(std::string_view),
                         const routing::request_chain* before = nullptr) {
  if (test(subject)) return true;
  const routing::account_links* const rules = shard.links().get();
  if (!rules || !rules->imports.may_serve(subject)) return false;
  bool holds = false;
  rules->imports.for_each_service(subject, [&](const routing::service_import& service) {
    const routing::request_chain chain{&service, before, false};
    if (holds || chain.length() > routing::exchange::chain_max) return;
    for (const routing::request_chain* step = before; step; step = step->before)
      if (step->import == &service) return;
    const routing::account_ptr exporter = rules->exporter(service.exporter);
    const auto there = service.subject_there(subject);
    if (!exporter || !there) return;
    routing::shard_actor& next = exporter->shard(shard.home().index());
    const auto holds_for = [&](std::string_view to) {
      return holds_along_imports(next, to, test, &chain);
    };
    holds = next.links() && !next.links()->mappings.empty()
                ? std::ranges::any_of(next.links()->mappings.destinations_of(*there), holds_for)
                : holds_for(*there);
  });
  return holds;
}

} // namespace

bool passes_api_publish_rule(routing::shard_actor& shard, const permission_set* rules,
                             std::string_view subject) {
  if (!subject.starts_with('$') && !(shard.links() && shard.links()->imports.may_serve(subject)))
    return true;
  if (!holds_along_imports(shard, subject, overlaps_jetstream_api)) return true;
  return rules && rules->publishes(subject)
         && std::ranges::any_of(rules->publish_entries(), [&](const std::string& entry) {
              return matches_filter(subject, entry)
                     && holds_along_imports(shard, entry, is_below_jetstream);
            });
}

bool passes_api_subscribe_rule(const permission_set* rules, std::string_view filter) {
  // `$JS.EVENT.>` asks for advisories, not for the API of a domain of that name.
  if (!overlaps_jetstream_api(filter) || filter.starts_with("$JS.EVENT.")) return true;
  return rules && std::ranges::any_of(rules->jetstream_subscribe_entries(), [&](const auto& entry) {
           return is_subset_match(filter, entry);
         });
}

} // namespace troupe
