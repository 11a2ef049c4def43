#include "protocol/jetstream/consumer_rules.hpp"

#include <algorithm>
#include <chrono>

#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/consumer_checks.hpp"
#include "protocol/jetstream/overlap_finder.hpp"
#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/stream_rules.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr int64_t default_max_waiting = 512;
constexpr int64_t default_max_ack_pending = 1000;
constexpr std::chrono::nanoseconds default_ack_wait = 30s;
constexpr std::chrono::nanoseconds default_inactive_threshold = 5s;
constexpr std::chrono::nanoseconds default_pinned_ttl = 2min;

/// A value below `least` becomes it.
template <class T>
refusal raise(T& value, T least, std::string_view complaint, bool pedantic) {
  if (value >= least) return std::nullopt;
  if (pedantic) return pedantic_refusal(complaint);
  value = least;
  return std::nullopt;
}

refusal mend_negative_values(consumer_config& c, bool pedantic) {
  if (refusal e = raise(c.max_deliver, int64_t{-1}, "max_deliver must be set to -1", pedantic))
    return e;
  if (c.max_deliver == 0) c.max_deliver = -1;
  if (refusal e = raise(c.max_waiting, int64_t{0}, "max_waiting must not be negative", pedantic))
    return e;
  if (refusal e =
          raise(c.max_ack_pending, int64_t{-1}, "max_ack_pending must be set to -1", pedantic))
    return e;
  if (refusal e = raise(c.max_batch, int64_t{0}, "max_batch must not be negative", pedantic))
    return e;
  if (refusal e = raise(c.max_expires, 0ns, "max_expires must not be negative", pedantic)) return e;
  if (refusal e = raise(c.max_bytes, int64_t{0}, "max_bytes must not be negative", pedantic))
    return e;
  if (refusal e = raise(c.idle_heartbeat, 0ns, "idle_heartbeat must not be negative", pedantic))
    return e;
  if (refusal e =
          raise(c.inactive_threshold, 0ns, "inactive_threshold must not be negative", pedantic))
    return e;
  return raise(c.priority_timeout, 0ns, "priority_timeout must not be negative", pedantic);
}

refusal take_stream_defaults(consumer_config& c, const consumer_defaults& defaults, bool pedantic) {
  if (c.max_ack_pending == 0) {
    if (pedantic && defaults.max_ack_pending > 0) {
      return pedantic_refusal("max_ack_pending must be set if it's configured in stream limits");
    }
    c.max_ack_pending = defaults.max_ack_pending;
  }
  if (c.inactive_threshold == 0ns) {
    if (pedantic && defaults.inactive_threshold > 0ns) {
      return pedantic_refusal("inactive_threshold must be set if it's configured in stream limits");
    }
    c.inactive_threshold = defaults.inactive_threshold;
  }
  return std::nullopt;
}

refusal set_defaults(consumer_config& c, const stream_config& stream,
                     const consumer_rules_context& context) {
  const bool pedantic = context.pedantic;
  if (refusal e = mend_negative_values(c, pedantic)) return e;
  if (!c.is_push() && c.max_waiting == 0) c.max_waiting = default_max_waiting;
  const bool waits = c.ack == ack_policy::explicit_acks || c.ack == ack_policy::all;
  if (c.ack_wait == 0ns && waits) c.ack_wait = default_ack_wait;
  if (!c.backoff.empty()) {
    if (pedantic && c.ack_wait != c.backoff[0]) {
      return pedantic_refusal("first backoff value has to equal batch AckWait");
    }
    c.ack_wait = c.backoff[0];
  }
  if (refusal e = take_stream_defaults(c, stream.consumer_limits, pedantic)) return e;
  if (c.max_ack_pending == 0 && c.ack != ack_policy::none) {
    c.max_ack_pending = default_max_ack_pending;
    for (const int64_t limit : {context.server.max_ack_pending, context.account.max_ack_pending}) {
      if (limit > 0) c.max_ack_pending = std::min(c.max_ack_pending, limit);
    }
  }
  if (!c.is_push() && c.max_batch == 0 && context.server.max_request_batch > 0) {
    if (pedantic)
      return pedantic_refusal("max_request_batch must be set if it's JetStream limits are set");
    c.max_batch = context.server.max_request_batch;
  }
  if (c.priority == priority_policy::pinned_client && c.priority_timeout == 0ns) {
    c.priority_timeout = default_pinned_ttl;
  }
  if (c.ack == ack_policy::flow_control && !pedantic) {
    c.flow_control = true;
    if (c.idle_heartbeat == 0ns) c.idle_heartbeat = flow_control_heartbeat;
  }
  return std::nullopt;
}

/// Only a durable consumer may stay without clients for ever.
void set_inactive_threshold(consumer_config& c, bool durable) {
  if (!durable && c.inactive_threshold == 0ns) c.inactive_threshold = default_inactive_threshold;
}

/// No other consumer of a work queue may get a message that passes the filters of `c`.
refusal check_partition(const consumer_config& c, std::span<const consumer_beside> others,
                        size_t comparisons) {
  if (others.empty()) return std::nullopt;
  comparison_budget budget(comparisons);
  const std::vector<std::string> filters = c.filters();
  const overlap_finder finder{filters};
  for (const consumer_beside& other : others) {
    if (other.name == c.name || !is_limitable(*other.config)) continue;
    if (filters.empty()) return make_api_error(api_errc::consumer_wq_multiple_unfiltered);
    const std::vector<std::string> theirs = other.config->filters();
    if (theirs.empty() || finder.overlaps(theirs, budget))
      return make_api_error(api_errc::consumer_wq_consumer_not_unique);
    if (budget.is_spent()) return too_many_comparisons_error("filters");
  }
  return std::nullopt;
}

refusal check_work_queue(const consumer_config& c, std::span<const consumer_beside> others,
                         size_t comparisons) {
  if (c.ack != ack_policy::explicit_acks && c.ack != ack_policy::flow_control) {
    return make_api_error(api_errc::consumer_wq_requires_explicit_ack);
  }
  if (c.deliver != deliver_policy::all)
    return make_api_error(api_errc::consumer_wq_consumer_not_deliver_all);
  return check_partition(c, others, comparisons);
}

bool same_instant(const std::optional<api_time>& a, const std::optional<api_time>& b) {
  if (!a || !b) return a.has_value() == b.has_value();
  return compare_instants(*a, *b) == 0;
}

/// The first field that differs and must not; empty if there is none.
std::string_view changed_field(const consumer_config& old, const consumer_config& c) {
  if (old.deliver != c.deliver) return "deliver policy";
  if (old.mem_storage != c.mem_storage) return "storage type";
  if (old.direct != c.direct) return "direct";
  if (old.sourcing != c.sourcing) return "sourcing";
  if (old.opt_start_seq != c.opt_start_seq) return "start sequence";
  if (!same_instant(old.opt_start_time, c.opt_start_time)) return "start time";
  if (old.ack != c.ack) return "ack policy";
  if (old.replay != c.replay) return "replay policy";
  if (old.idle_heartbeat != c.idle_heartbeat) return "heart beats";
  return old.flow_control != c.flow_control ? "flow control" : "";
}

refusal check_changes(const consumer_config& old, const consumer_config& c, bool has_interest) {
  const auto refuse = [](std::string_view why) {
    return make_api_error(api_errc::consumer_create, why);
  };
  const std::string_view changed = changed_field(old, c);
  if (!changed.empty()) return refuse(std::string{changed} + " can not be updated");
  if (old.deliver_subject != c.deliver_subject) {
    if (!old.is_push()) return refuse("can not update pull consumer to push based");
    if (!c.is_push()) return refuse("can not update push consumer to pull based");
    if (has_interest) return make_api_error(api_errc::consumer_name_exist);
  }
  if (old.max_waiting != c.max_waiting) return refuse("max waiting can not be updated");
  return std::nullopt;
}

bool is_same_consumer(consumer_config asked, const consumer_config& existing) {
  copy_required_level(asked.metadata, existing.metadata);
  return asked == existing;
}

} // namespace

refusal check_consumer_request(const api_subject& subject, create_consumer_request& request,
                               bool clustered) {
  consumer_config& config = request.config;
  const bool old_ephemeral = subject.call == api_call::consumer_create && subject.consumer.empty();
  const std::string_view name = old_ephemeral ? std::string_view{config.name} : subject.consumer;
  if (subject.stream != request.stream_name) return make_api_error(api_errc::stream_mismatch);
  if (name.find_first_of("\\/") != std::string_view::npos) {
    return make_api_error(api_errc::consumer_name_contains_path_separators);
  }
  if (subject.call == api_call::consumer_durable_create && !config.is_durable()) {
    return make_api_error(api_errc::consumer_durable_name_not_set);
  }
  if (old_ephemeral && config.is_durable())
    return make_api_error(api_errc::consumer_ephemeral_with_durable_name);
  if (!old_ephemeral) {
    if (config.is_durable() && name != config.durable_name) {
      return make_api_error(api_errc::consumer_durable_name_not_match_subject);
    }
    config.name = name;
  }
  if (!subject.rest.empty() && !config.filter_subjects.empty()) {
    return make_api_error(api_errc::consumer_multiple_filters_not_allowed);
  }
  if (!subject.rest.empty() && config.filter_subject != subject.rest) {
    return make_api_error(api_errc::consumer_create_filter_subject_mismatch);
  }
  if (!clustered && config.num_replicas > 1)
    return make_api_error(api_errc::stream_replicas_not_supported);
  set_required_api_level(config);
  return std::nullopt;
}

refusal check_filter_count(const consumer_config& config, const consumer_config* old,
                           size_t size_factor) {
  const size_t had = old != nullptr ? total_weight(old->filters()) : 0;
  if (total_weight(config.filters()) <= std::max(max_listed_subjects * size_factor, had))
    return std::nullopt;
  return too_many_subjects_error("filters", size_factor);
}

refusal check_consumer_config(consumer_config& config, const stream_config& stream,
                              const consumer_rules_context& context) {
  if (refusal e = set_defaults(config, stream, context)) return e;
  return check_consumer_fields(config, stream, context);
}

refusal check_new_consumer(consumer_config& config, consumer_action action,
                           const stream_config& stream, std::span<const consumer_beside> others,
                           const consumer_rules_context& context) {
  if (action == consumer_action::update) return make_api_error(api_errc::consumer_does_not_exist);
  size_t limitable = context.unlisted_consumers;
  for (const consumer_beside& other : others)
    limitable += is_limitable(*other.config) ? 1 : 0;
  int64_t limit = stream.max_consumers;
  const int64_t of_account = context.account.max_consumers;
  if (limit <= 0 || (of_account > 0 && of_account < limit)) limit = of_account;
  if (limit > 0 && limitable >= static_cast<size_t>(limit))
    return make_api_error(api_errc::maximum_consumers_limit);
  if (limit > 0 && context.of_same_owner > 0) {
    constexpr size_t reserve_divisor = 10;
    const auto places = static_cast<size_t>(limit);
    if (places - limitable - 1 < std::max(context.of_same_owner, places / reserve_divisor)) {
      api_error full = make_api_error(api_errc::maximum_consumers_limit);
      full.description += ": a user's own consumers leave a part of max_consumers to others";
      return full;
    }
  }
  if (stream.retention == retention_policy::workqueue && is_limitable(config)) {
    if (refusal e =
            check_work_queue(config, others, context.comparisons * context.server.size_factor))
      return e;
  }
  if (std::max(config.name.size(), config.durable_name.size()) > max_asset_name_bytes) {
    return make_api_error(api_errc::consumer_name_too_long, std::to_string(max_asset_name_bytes));
  }
  set_inactive_threshold(config, config.is_durable());
  return std::nullopt;
}

refusal check_consumer_update(const consumer_config& old, consumer_config& config,
                              consumer_action action, const stream_config& stream,
                              std::span<const consumer_beside> others, bool has_interest,
                              size_t size_factor) {
  // A consumer is paused by a request of its own.
  config.pause_until = old.pause_until;
  set_required_api_level(config);
  // What was durable counts, not what is going to be.
  set_inactive_threshold(config, old.is_durable());
  if (action == consumer_action::create && !is_same_consumer(config, old)) {
    return make_api_error(api_errc::consumer_already_exists);
  }
  if (stream.retention == retention_policy::workqueue && is_limitable(config)
      && config.filters() != old.filters()) {
    if (refusal e = check_partition(config, others, max_subject_comparisons * size_factor))
      return e;
  }
  return check_changes(old, config, has_interest);
}

void set_required_api_level(consumer_config& config) {
  int level = 0;
  const bool paused = config.pause_until && !config.pause_until->is_zero();
  const bool groups = config.priority != priority_policy::none || config.priority_timeout != 0ns
                      || !config.priority_groups.empty();
  if (paused || groups) level = 1;
  if (config.ack == ack_policy::flow_control) level = 4;
  set_required_level(config.metadata, level);
}

int64_t replicas_of(const consumer_config& config, const stream_config& stream) {
  if (config.num_replicas > 0) return config.num_replicas;
  if (config.durable_name.empty() && stream.retention == retention_policy::limits) return 1;
  return stream.num_replicas;
}

int64_t fitting_replicas(const consumer_config& config, const stream_config& stream) {
  if (config.num_replicas == 0) return 0;
  if (stream.retention != retention_policy::limits) return stream.num_replicas;
  return std::min(config.num_replicas, stream.num_replicas);
}

} // namespace troupe
