#include "protocol/jetstream/own_consumers.hpp"

#include <string>

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/pull_request.hpp"
#include "protocol/release.hpp"

namespace troupe {
namespace {

// Keys with this prefix are the server's, and count in no comparison of configurations.
const std::string consumer_owner_key = "_nats.troupe.owner";

} // namespace

std::string_view consumer_owner(const consumer_config& config) {
  const auto found = config.metadata.find(consumer_owner_key);
  return found != config.metadata.end() ? std::string_view(found->second) : std::string_view();
}

bool is_owned_consumer(const consumer_config& config) { return !consumer_owner(config).empty(); }

api_error foreign_consumer_error() {
  return forbidden_error(std::string(pull_statuses::foreign_consumer.text));
}

std::optional<api_error> assign_owner(consumer_config& asked, const consumer_config* old,
                                      const std::optional<request_scope>& scope,
                                      const stream_config& stream) {
  const bool is_ephemeral = !asked.is_durable() && !asked.direct && !asked.sourcing;
  std::string_view owner;
  if (scope && !scope->is_ownerless()) {
    owner = scope->owner();
    if (!is_ephemeral)
      return forbidden_error("`read` allows only ephemeral consumers; a durable one needs its name "
                             "in `consumers`");
    if (stream.retention == retention_policy::workqueue)
      return forbidden_error("a consumer of a work queue needs its name in `consumers`");
    // Letters would go on after the loss of `read`, and no connection knows them as deliveries.
    if (asked.metadata.contains(std::string(dead_letter_key)))
      return forbidden_error("a consumer with dead letters needs its name in `consumers`");
    if (owner.empty() || (old != nullptr && consumer_owner(*old) != owner))
      return foreign_consumer_error();
  } else if (old != nullptr && is_ephemeral && consumer_owner(asked) == consumer_owner(*old)
             && old->filters() == asked.filters()) {
    // Only an edit names the owner. A reader must not get a consumer by taking its name first.
    owner = consumer_owner(*old);
  }
  asked.metadata.erase(consumer_owner_key);
  if (owner.empty()) return std::nullopt;
  asked.metadata.emplace(consumer_owner_key, owner);
  const std::chrono::nanoseconds wanted = asked.inactive_threshold.count() > 0
                                              ? asked.inactive_threshold
                                              : stream.consumer_limits.inactive_threshold;
  if (wanted > longest_own_inactivity) asked.inactive_threshold = longest_own_inactivity;
  return std::nullopt;
}

std::optional<api_error> check_scoped_restore(const consumer_config& config) {
  if ((!config.is_push() || config.deliver_subject.starts_with("_INBOX."))
      && !config.metadata.contains(std::string(dead_letter_key)))
    return std::nullopt;
  return forbidden_error("under a role, the restore of a consumer that publishes needs "
                         "`troupe restore`");
}

} // namespace troupe
