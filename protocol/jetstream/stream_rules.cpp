#include "protocol/jetstream/stream_rules.hpp"

#include <algorithm>
#include <chrono>

#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/line_rules.hpp"
#include "protocol/jetstream/pinned_options.hpp"
#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/session_stream_rules.hpp"
#include "protocol/jetstream/source_rules.hpp"
#include "protocol/jetstream/subject_rules.hpp"
#include "protocol/release.hpp"
#include "protocol/subject/collision_search.hpp"
#include "protocol/subject/transform.hpp"
#include "protocol/time_text.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr int64_t max_replicas = 5;
constexpr std::chrono::nanoseconds default_duplicate_window = 2min;
constexpr std::chrono::nanoseconds shortest_span = 100ms;

refusal check_name_and_texts(const stream_config& config) {
  if (!is_asset_name(config.name)) {
    return invalid_config("stream name is required and can not contain '.', '*', '>', '\\', '/'");
  }
  if (config.name.size() > max_asset_name_bytes) {
    return invalid_config("stream name is too long, maximum allowed is "
                          + std::to_string(max_asset_name_bytes));
  }
  if (config.description.size() > max_asset_description_bytes) {
    return invalid_config("stream description is too long, maximum allowed is "
                          + std::to_string(max_asset_description_bytes));
  }
  size_t metadata_bytes = 0;
  for (const auto& [key, value] : config.metadata)
    metadata_bytes += key.size() + value.size();
  if (metadata_bytes > max_asset_metadata_bytes) {
    return invalid_config("stream metadata exceeds maximum size of "
                          + std::to_string(max_asset_metadata_bytes) + " bytes");
  }
  return std::nullopt;
}

/// A limit that is not set, or nonsense, becomes -1.
template <class T>
refusal open_limit(T& limit, std::string_view name, bool pedantic) {
  if (pedantic && limit < -1) return pedantic_refusal(std::string{name} + " must be set to -1");
  if (limit == 0 || limit < -1) limit = -1;
  return std::nullopt;
}

refusal check_limits(stream_config& config, bool pedantic) {
  if (config.storage == storage_type::unset) config.storage = storage_type::file;
  if (config.num_replicas == 0) config.num_replicas = 1;
  if (config.num_replicas > max_replicas)
    return invalid_config("maximum replicas is " + std::to_string(max_replicas));
  if (config.num_replicas < 0) return make_api_error(api_errc::replicas_count_cannot_be_negative);
  if (refusal e = open_limit(config.max_msgs, "max_msgs", pedantic)) return e;
  if (refusal e = open_limit(config.max_msgs_per_subject, "max_msgs_per_subject", pedantic))
    return e;
  if (refusal e = open_limit(config.max_bytes, "max_bytes", pedantic)) return e;
  if (refusal e = open_limit(config.max_msg_size, "max_msg_size", pedantic)) return e;
  if (refusal e = open_limit(config.max_consumers, "max_consumers", pedantic)) return e;
  if (config.max_age < 0ns) return invalid_config("max age can not be negative");
  if (config.max_age != 0ns && config.max_age < shortest_span)
    return invalid_config("max age needs to be >= 100ms");
  return std::nullopt;
}

refusal set_duplicate_window(stream_config& config, const stream_rules_context& context) {
  const std::chrono::nanoseconds limit = context.server.duplicate_window;
  std::chrono::nanoseconds window = default_duplicate_window;
  if (limit > 0ns && window > limit) {
    if (context.pedantic)
      return pedantic_refusal("duplicate window limits are higher than current limits");
    window = limit;
  }
  if (config.max_age != 0ns && config.max_age < window) {
    if (context.pedantic) return pedantic_refusal("duplicate window cannot be bigger than max age");
    window = config.max_age;
  }
  config.duplicate_window = window;
  return std::nullopt;
}

refusal check_duplicate_window(stream_config& config, const stream_rules_context& context) {
  if (config.duplicate_window == 0ns && !config.mirror && config.sources.empty()) {
    if (refusal e = set_duplicate_window(config, context)) return e;
  }
  const std::chrono::nanoseconds window = config.duplicate_window;
  const std::chrono::nanoseconds limit = context.server.duplicate_window;
  if (window < 0ns) return invalid_config("duplicates window can not be negative");
  if (config.max_age != 0ns && window > config.max_age) {
    return invalid_config("duplicates window can not be larger then max age");
  }
  if (limit > 0ns && window > limit) {
    return invalid_config("duplicates window can not be larger then server limit of "
                          + go_duration_text(limit.count()));
  }
  if (window > 0ns && window < shortest_span)
    return invalid_config("duplicates window needs to be >= 100ms");
  return std::nullopt;
}

refusal check_counter(const stream_config& config) {
  if (!config.allow_msg_counter) return std::nullopt;
  if (config.discard == discard_policy::new_messages)
    return invalid_config("counter stream cannot use discard new");
  if (config.allow_msg_ttl) return invalid_config("counter stream cannot use message TTLs");
  if (config.allow_msg_schedules)
    return invalid_config("counter stream cannot use message schedules");
  if (config.retention != retention_policy::limits)
    return invalid_config("counter stream can only use limits retention");
  return std::nullopt;
}

refusal check_discard(const stream_config& config) {
  if (!config.discard_new_per_subject) return std::nullopt;
  if (config.discard != discard_policy::new_messages) {
    return invalid_config("discard new per subject requires discard new policy to be set");
  }
  if (config.max_msgs_per_subject <= 0) {
    return invalid_config("discard new per subject requires max msgs per subject > 0");
  }
  return std::nullopt;
}

void allow_rollups(stream_config& config) {
  config.allow_rollup_hdrs = true;
  config.deny_purge = false;
}

refusal check_delete_markers(stream_config& config, bool pedantic) {
  if (config.subject_delete_marker_ttl == 0ns) return std::nullopt;
  if (config.subject_delete_marker_ttl < 0ns)
    return invalid_config("subject delete marker TTL must not be negative");
  if (config.subject_delete_marker_ttl < 1s)
    return invalid_config("subject delete marker TTL must be at least 1 second");
  if (!config.allow_msg_ttl) {
    if (pedantic)
      return invalid_config("subject delete marker cannot be set if message TTLs are disabled");
    config.allow_msg_ttl = true;
  }
  if (!config.allow_rollup_hdrs) {
    if (pedantic)
      return invalid_config("subject delete marker cannot be set if roll-ups are disabled");
    allow_rollups(config);
  }
  return std::nullopt;
}

refusal check_schedules(stream_config& config, bool pedantic) {
  if (!config.allow_msg_schedules) return std::nullopt;
  if (config.discard == discard_policy::new_messages)
    return invalid_config("message scheduling cannot use discard new");
  if (!config.allow_rollup_hdrs) {
    if (pedantic)
      return invalid_config("message scheduling cannot be set if roll-ups are disabled");
    allow_rollups(config);
  }
  return std::nullopt;
}

refusal check_persist_mode(const stream_config& config) {
  if (config.persist != persist_mode::async) return std::nullopt;
  if (config.storage != storage_type::file)
    return invalid_config("async persist mode is only supported on file storage");
  if (config.num_replicas > 1)
    return invalid_config("async persist mode is not supported on replicated streams");
  if (config.allow_atomic)
    return invalid_config("async persist mode is not supported with atomic batch publish");
  return std::nullopt;
}

refusal check_features(stream_config& config, bool pedantic) {
  if (config.deny_purge && config.allow_rollup_hdrs)
    return invalid_config("roll-ups require the purge permission");
  if (refusal e = check_counter(config)) return e;
  if (refusal e = check_discard(config)) return e;
  if (refusal e = check_delete_markers(config, pedantic)) return e;
  if (refusal e = check_schedules(config, pedantic)) return e;
  return check_persist_mode(config);
}

refusal check_max_bytes(const stream_config& config, const jetstream_limits& limits) {
  const int64_t most = config.storage == storage_type::memory ? limits.memory_max_stream_bytes
                                                              : limits.storage_max_stream_bytes;
  if (limits.max_bytes_required && config.max_bytes <= 0)
    return make_api_error(api_errc::stream_max_bytes_required);
  if (most > 0 && config.max_bytes > most)
    return make_api_error(api_errc::stream_max_stream_bytes_exceeded);
  return std::nullopt;
}

refusal check_republish(stream_config& config, bool pedantic, size_t size_factor) {
  if (!config.republish) return std::nullopt;
  republish_config& republish = *config.republish;
  if (republish.src.empty()) {
    if (pedantic) return pedantic_refusal("republish source can not be empty");
    republish.src = any_tail;
  }
  // From ">" to ">" is a cycle, unless a transform gives every message another subject.
  if (republish.dest == any_tail && republish.src == any_tail && config.subject_transform
      && config.subjects.size() == 1 && config.subject_transform->src == config.subjects[0]) {
    if (pedantic) return pedantic_refusal("implicit republish based on subject transform");
    republish.src = republish.dest = config.subject_transform->dest;
  }
  if (subject_weight(republish.dest) * config.subjects.size()
      > max_subject_comparisons * size_factor)
    return beyond_bound_error("republish destination is too long for so many subjects");
  const bool cycle =
      std::any_of(config.subjects.begin(), config.subjects.end(), [&](const std::string& subject) {
        return subjects_collide(republish.dest, subject);
      });
  if (cycle) return invalid_config("stream configuration for republish destination forms a cycle");
  if (!republish.dest.empty() && !subject_transform::make(republish.src, republish.dest)) {
    return invalid_config("stream configuration for republish with transform from '" + republish.src
                          + "' to '" + republish.dest + "' not valid");
  }
  return std::nullopt;
}

refusal check_placement(stream_config& config) {
  if (config.placement == stream_placement{}) config.placement.reset();
  if (config.placement && !config.placement->preferred.empty()) {
    return invalid_config("preferred server not permitted in placement");
  }
  return std::nullopt;
}

/// What the account and the server have left. `old`: the configuration of a stream that exists, and
/// has reserved what it says.
refusal check_storage(const stream_config& config, const stream_rules_context& context,
                      const stream_config* old) {
  const jetstream_limits& limits = context.account;
  if (config.max_consumers > 0 && limits.max_consumers > 0
      && config.max_consumers > limits.max_consumers) {
    return make_api_error(api_errc::maximum_consumers_limit);
  }
  if (config.storage == storage_type::unset) return std::nullopt;
  const bool memory = config.storage == storage_type::memory;
  const int64_t limit = memory ? limits.max_memory : limits.max_storage;
  const storage_room& room = memory ? context.memory : context.file;
  // A new stream without a bound needs some room at least.
  const int64_t wanted = reserved_bytes_of(config);
  const int64_t bytes = std::max<int64_t>(wanted, wanted < 0 && old == nullptr ? 1 : 0);
  const int64_t reserved = old == nullptr ? 0 : std::max<int64_t>(reserved_bytes_of(*old), 0);
  const int64_t added = std::max<int64_t>(bytes - reserved, 0);
  const bool over_account = limit >= 0 && bytes > limit - room.account_reserved;
  const bool over_server = added > room.server_limit - room.server_reserved;
  if (!over_account && !over_server) return std::nullopt;
  return make_api_error(memory ? api_errc::memory_resources_exceeded
                               : api_errc::storage_resources_exceeded);
}

refusal check_fixed_fields(const stream_config& old, const stream_config& config) {
  const std::string_view start = "stream configuration update can not ";
  const auto fixed = [&](std::string_view what) {
    return invalid_config(std::string{start} + std::string{what});
  };
  const bool workqueue = old.retention == retention_policy::workqueue
                         || config.retention == retention_policy::workqueue;
  if (config.storage != old.storage) return fixed("change storage type");
  if (config.retention != old.retention && workqueue)
    return fixed("change retention policy to/from workqueue");
  if (old.sealed && !config.sealed) return fixed("unseal a sealed stream");
  if (old.deny_delete && !config.deny_delete) return fixed("cancel deny message deletes");
  if (old.deny_purge && !config.deny_purge) return fixed("cancel deny purge");
  if (config.mirror && config.mirror != old.mirror)
    return make_api_error(api_errc::stream_mirror_not_updatable);
  if (old.allow_msg_ttl && !config.allow_msg_ttl)
    return invalid_config("message TTL status can not be disabled");
  if (config.allow_msg_counter != old.allow_msg_counter)
    return fixed("change message counter setting");
  if (old.allow_msg_schedules && !config.allow_msg_schedules)
    return invalid_config("message schedules can not be disabled");
  if (config.persist != old.persist) return fixed("change persist mode");
  return std::nullopt;
}

void apply_seal(stream_config& config) {
  config.max_age = 0ns;
  config.discard = discard_policy::new_messages;
  config.deny_delete = true;
  config.deny_purge = true;
  config.allow_rollup_hdrs = false;
}

refusal check_stream_fields(stream_config& config, const stream_rules_context& context,
                            bool is_repeated) {
  if (refusal e = check_name_and_texts(config)) return e;
  if (refusal e = check_session_stream(config)) return e;
  if (refusal e = check_limits(config, context.pedantic)) return e;
  if (refusal e = check_duplicate_window(config, context)) return e;
  if (refusal e = check_features(config, context.pedantic)) return e;
  const stream_config* existing = context.find_stream ? context.find_stream(config.name) : nullptr;
  // Of the long lists, a first check changes nothing but a missing subject.
  if (!is_repeated)
    if (refusal e = check_sources(config, context)) return e;
  if (!is_repeated || config.subjects.size() == 1)
    if (refusal e = check_stream_subjects(config, existing, context.server.size_factor)) return e;
  if (refusal e = check_max_bytes(config, context.account)) return e;
  if (refusal e = check_subject_transform(config)) return e;
  if (refusal e = check_republish(config, context.pedantic, context.server.size_factor)) return e;
  if (refusal e = check_options(config)) return e;
  if (refusal e = check_stream_lines(config)) return e;
  return check_placement(config);
}

refusal check_cold_access(const stream_config& config, const stream_rules_context& context) {
  if (context.cold_obstacle.empty() || !is_tiered_stream(config)) return std::nullopt;
  return invalid_config("metadata troupe.cold_after and troupe.local_bytes need "
                        + std::string(context.cold_obstacle));
}

refusal add_pinned(stream_config& config, const asset_metadata& kept) {
  config.metadata.insert(kept.begin(), kept.end());
  return kept.empty() ? std::nullopt : check_name_and_texts(config);
}

} // namespace

bool is_asset_name(std::string_view name) {
  return !name.empty() && name.find_first_of(" \t\r\n\f.*>\\/") == std::string_view::npos;
}

refusal check_stream_config(stream_config& config, const stream_rules_context& context) {
  return check_stream_fields(config, context, false);
}

refusal check_stream_create(std::string_view name, stream_config& config,
                            const stream_rules_context& context) {
  set_required_api_level(config);
  if (name != config.name) return make_api_error(api_errc::stream_mismatch);
  if (name.find_first_of("\\/") != std::string_view::npos) {
    return make_api_error(api_errc::stream_name_contains_path_separators);
  }
  if (config.sealed) return invalid_config("stream configuration for create can not be sealed");
  // Stored, it would refuse the updates of tools that send the metadata back.
  if (has_kept_subjects(config))
    return invalid_config("the metadata _nats.troupe.kept_subjects is reserved; remove it");
  if (config.mirror_direct && !config.mirror)
    return invalid_config("stream has no mirror but does have mirror direct");
  if (context.account.max_streams > 0 && context.other_streams >= context.account.max_streams) {
    return make_api_error(api_errc::maximum_streams_limit);
  }
  const stream_config* const existing = context.find_stream ? context.find_stream(name) : nullptr;
  // A pinned `troupe.local_bytes` is not in the request yet.
  if (existing == nullptr || !is_tiered_stream(*existing))
    if (refusal e = check_storage(config, context, nullptr)) return e;
  if (existing != nullptr) copy_confinement(config, *existing);
  const asset_metadata kept =
      resolve_pinned(config.metadata, existing != nullptr ? &existing->metadata : nullptr);
  if (refusal e = check_stream_config(config, context)) return e;
  if (refusal e = add_pinned(config, kept)) return e;
  if (!context.clustered && config.num_replicas > 1)
    return make_api_error(api_errc::stream_replicas_not_supported);
  if (refusal e = check_cold_access(config, context)) return e;
  if (existing == nullptr) return check_storage(config, context, nullptr);
  if (!is_tiered_stream(*existing)) keep_cold_history(config, *existing);
  if (is_same_stream(config, *existing)) return std::nullopt;
  return make_api_error(api_errc::stream_name_exist);
}

refusal check_stream_update(std::string_view name, stream_config& config,
                            const stream_config* existing, const stream_rules_context& context) {
  if (existing != nullptr) {
    if (refusal e = check_kept_subjects(config, *existing)) return e;
    keep_confinement(config, *existing);
  }
  const asset_metadata kept =
      resolve_pinned(config.metadata, existing != nullptr ? &existing->metadata : nullptr);
  if (refusal e = check_stream_config(config, context)) return e;
  if (name != config.name) return make_api_error(api_errc::stream_mismatch);
  if (existing == nullptr) return make_api_error(api_errc::stream_not_found);
  // The Go server checks what it has filled in as well, but only here.
  if (refusal e = check_stream_fields(config, context, true)) return e;
  if (refusal e = add_pinned(config, kept)) return e;
  set_required_api_level(config);
  if (!context.clustered && config.num_replicas > 1)
    return make_api_error(api_errc::stream_replicas_not_supported);
  if (is_session_stream(*existing) != is_session_stream(config))
    return invalid_config("the subject of the MQTT session store can not be changed");
  if (refusal e = check_fixed_fields(*existing, config)) return e;
  if (config.sealed) apply_seal(config);
  // Only its leader knows whether the stream has cold messages, or is about to get some.
  if (uses_cold_storage(*existing))
    if (refusal e = check_cold_compatible(config)) return e;
  keep_cold_history(config, *existing);
  if (refusal e = check_cold_access(config, context)) return e;
  return check_storage(config, context, existing);
}

bool is_same_stream(const stream_config& asked, const stream_config& existing) {
  stream_config same = asked;
  copy_required_level(same.metadata, existing.metadata);
  return same == existing;
}

void set_required_api_level(stream_config& config) {
  int level = 0;
  if (config.allow_msg_ttl || config.subject_delete_marker_ttl > 0ns) level = 1;
  if (config.allow_msg_counter || config.allow_atomic || config.allow_msg_schedules
      || config.persist == persist_mode::async) {
    level = 2;
  }
  if (config.allow_batched) level = 4;
  set_required_level(config.metadata, level);
}

} // namespace troupe
