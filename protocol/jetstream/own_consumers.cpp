#include "protocol/jetstream/own_consumers.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/pull_request.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {
namespace {

// Keys with this prefix are the server's, and count in no comparison of configurations.
const std::string consumer_owner_key = "_nats.troupe.owner";
const std::string consumer_user_key = "_nats.troupe.user";
const std::string implied_filters_key = "_nats.troupe.implied_filters";

std::string_view metadata_text(const consumer_config& config, const std::string& key) {
  const auto found = config.metadata.find(key);
  return found != config.metadata.end() ? std::string_view(found->second) : std::string_view();
}

bool reads_all_of(const request_scope& scope, const consumer_config& config) {
  if (!config.filter_subject.empty()) return scope.reads(config.filter_subject);
  if (config.filter_subjects.empty()) return scope.reads(any_tail);
  return std::ranges::all_of(config.filter_subjects,
                             [&](const std::string& filter) { return scope.reads(filter); });
}

/// Returns no filters if one subject lies beyond `reads`. No filter includes another.
std::vector<std::string> filters_covering(const std::vector<std::string>& subjects,
                                          const std::vector<std::string>& reads) {
  std::vector<std::string> chosen;
  for (const std::string& subject : subjects) {
    const auto covers = [&](const std::string& filter) { return is_subset_match(subject, filter); };
    if (std::ranges::any_of(chosen, covers)) continue;
    const auto found = std::ranges::find_if(reads, covers);
    if (found == reads.end()) return {};
    std::erase_if(chosen, [&](const std::string& one) { return is_subset_match(one, *found); });
    chosen.push_back(*found);
  }
  return chosen;
}

} // namespace

std::string_view consumer_owner(const consumer_config& config) {
  return metadata_text(config, consumer_owner_key);
}

bool is_owned_consumer(const consumer_config& config) { return !consumer_owner(config).empty(); }

bool is_pager_name(std::string_view consumer) { return consumer.starts_with("stream_pager_"); }

bool is_unfiltered(const consumer_config& config) {
  const std::vector<std::string> filters = config.filters();
  return filters.empty() || (filters.size() == 1 && filters.front() == any_tail);
}

api_error foreign_consumer_error() {
  return forbidden_error(std::string(pull_statuses::foreign_consumer.text));
}

bool admits(const request_scope& scope, const consumer_config& config) {
  const std::string_view owner = consumer_owner(config);
  if (owner.empty()) return false;
  const bool has_owner = scope.has_owner(owner), selects_lost = scope.selects_lost();
  // The guard has checked the filters against the `read` that this owner stands for.
  if (has_owner && !selects_lost) return true;
  const bool is_own = has_owner || scope.has_user(metadata_text(config, consumer_user_key));
  return is_own && reads_all_of(scope, config) != selects_lost;
}

bool shows_state(const request_scope& scope, std::string_view consumer) {
  return !scope.selects_lost() && !is_pager_name(consumer) && scope.reads(any_tail);
}

void hide_addresses(consumer_info& info) {
  // No wildcard of a role covers it, so a client that binds to the consumer gets an error.
  if (info.config.is_push()) info.config.deliver_subject = "$JS.HIDDEN";
  info.config.metadata.erase(consumer_owner_key);
  info.config.metadata.erase(consumer_user_key);
  for (priority_group_state& group : info.priority_groups)
    if (!group.pinned_client_id.empty()) group.pinned_client_id = "hidden";
}

std::optional<api_error> imply_filters(create_consumer_request& asked, const consumer_config* old,
                                       const std::optional<request_scope>& scope,
                                       const stream_config& stream) {
  consumer_config& config = asked.config;
  config.metadata.erase(implied_filters_key);
  // The guard lets a client's own scope pass if the request has filters that it may read.
  if (!is_unfiltered(config)) return std::nullopt;
  std::vector<std::string> filters;
  if (scope && scope->implies_filters()) {
    // A transform stores other subjects than those that the stream takes.
    if (!stream.subject_transform)
      filters = filters_covering(stream.subjects, scope->read_filters());
    if (filters.empty())
      return forbidden_error("the role lacks read \">\" on stream \"" + stream.name
                             + "\": give the consumer a filter within its `read`");
  }
  // A repeated create finds its consumer unchanged, also after the role has gained rights.
  if (old != nullptr && asked.action == consumer_action::create
      && old->metadata.contains(implied_filters_key)
      && (filters.empty() || reads_all_of(*scope, *old)))
    filters = old->filters();
  if (filters.empty()) return std::nullopt;
  // Some clients bind to a durable only if its `filter_subject` is empty or is their own.
  config.filter_subject.clear();
  config.filter_subjects = std::move(filters);
  config.metadata.emplace(implied_filters_key, "true");
  return std::nullopt;
}

std::optional<api_error> assign_owner(consumer_config& asked, const consumer_config* old,
                                      const std::optional<request_scope>& scope,
                                      const stream_config& stream) {
  const bool is_own = scope && !scope->is_ownerless();
  if (is_own && is_pager_name(asked.durable_name)) asked.durable_name.clear();
  const bool is_ephemeral = !asked.is_durable() && !asked.direct && !asked.sourcing;
  std::string_view owner, user;
  if (is_own) {
    owner = scope->owner();
    user = scope->user();
    if (!is_ephemeral)
      return forbidden_error("`read` allows only ephemeral consumers; a durable one needs its name "
                             "in `consumers`");
    if (stream.retention == retention_policy::workqueue)
      return forbidden_error("a consumer of a work queue needs its name in `consumers`");
    // Letters would go on after the loss of `read`, and no connection knows them as deliveries.
    if (asked.metadata.contains(std::string(dead_letter_key)))
      return forbidden_error("a consumer with dead letters needs its name in `consumers`");
    if (owner.empty() || (old != nullptr && !admits(*scope, *old))) return foreign_consumer_error();
  } else if (old != nullptr && is_ephemeral && consumer_owner(asked) == consumer_owner(*old)
             && old->filters() == asked.filters()) {
    // Only an edit names the owner. A reader must not get a consumer by taking its name first.
    owner = consumer_owner(*old);
  }
  asked.metadata.erase(consumer_owner_key);
  asked.metadata.erase(consumer_user_key);
  if (owner.empty()) return std::nullopt;
  asked.metadata.emplace(consumer_owner_key, owner);
  if (user.empty() && old != nullptr) user = metadata_text(*old, consumer_user_key);
  if (!user.empty()) asked.metadata.emplace(consumer_user_key, user);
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
