#include "protocol/jetstream/consumer_checks.hpp"

#include <algorithm>
#include <charconv>
#include <vector>

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/line_rules.hpp"
#include "protocol/jetstream/overlap_finder.hpp"
#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/reserved_subject.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/json/syntax.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"
#include "protocol/time_text.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

refusal refuse(api_errc code) { return make_api_error(code); }

refusal check_names_and_replicas(const consumer_config& c, const stream_config& stream) {
  if (!c.name.empty() && !is_asset_name(c.name)) {
    return invalid_config("consumer name can not contain '.', '*', '>', '\\', '/'");
  }
  if (c.is_durable() && !is_asset_name(c.durable_name)) {
    return invalid_config("consumer durable name can not contain '.', '*', '>', '\\', '/'");
  }
  if (c.num_replicas > 0 && c.num_replicas > stream.num_replicas) {
    return refuse(api_errc::consumer_replicas_exceeds_stream);
  }
  if (c.num_replicas < 0) return refuse(api_errc::replicas_count_cannot_be_negative);
  if (stream.retention != retention_policy::limits && c.num_replicas != 0
      && c.num_replicas != stream.num_replicas) {
    return refuse(api_errc::consumer_replicas_should_match_stream);
  }
  return std::nullopt;
}

/// Acks that come with the answers to flow control leave no room for the ones that clients send.
refusal check_flow_control_acks(const consumer_config& c) {
  if (c.ack != ack_policy::flow_control) return std::nullopt;
  if (!c.is_push()) return refuse(api_errc::consumer_ack_fc_requires_push);
  if (!c.flow_control) return refuse(api_errc::consumer_ack_fc_requires_fc);
  if (c.idle_heartbeat < flow_control_heartbeat || c.idle_heartbeat > std::chrono::minutes{1}) {
    return invalid_config("flow control ack policy heartbeat needs to be between 1s and 1m0s");
  }
  if (c.max_ack_pending <= 0) return refuse(api_errc::consumer_ack_fc_requires_max_ack_pending);
  if (c.ack_wait != 0ns || !c.backoff.empty())
    return refuse(api_errc::consumer_ack_fc_requires_no_ack_wait);
  if (c.max_deliver > 0) return refuse(api_errc::consumer_ack_fc_requires_no_max_deliver);
  return std::nullopt;
}

refusal check_redelivery(const consumer_config& c) {
  if (std::any_of(c.backoff.begin(), c.backoff.end(), [](auto wait) { return wait < 0ns; })) {
    return refuse(api_errc::consumer_backoff_negative);
  }
  if (c.ack_wait < 0ns) return refuse(api_errc::consumer_ack_wait_negative);
  if (refusal e = check_flow_control_acks(c)) return e;
  if (!c.backoff.empty() && c.max_deliver != -1
      && std::cmp_greater(c.backoff.size(), c.max_deliver)) {
    return refuse(api_errc::consumer_max_deliver_backoff);
  }
  if (c.description.size() > max_asset_description_bytes) {
    return make_api_error(api_errc::consumer_description_too_long,
                          std::to_string(max_asset_description_bytes));
  }
  return std::nullopt;
}

refusal check_push(const consumer_config& c, const stream_config& stream) {
  if (has_wildcard(c.deliver_subject)) return refuse(api_errc::consumer_deliver_to_wildcards);
  if (c.deliver_subject.size() > max_configured_subject_bytes
      || !is_valid_subject(c.deliver_subject) || is_forbidden_destination(c.deliver_subject))
    return refuse(api_errc::consumer_invalid_deliver_subject);
  const bool cycle =
      std::any_of(stream.subjects.begin(), stream.subjects.end(), [&](const std::string& subject) {
        return is_subset_match(c.deliver_subject, subject);
      });
  if (cycle) return refuse(api_errc::consumer_deliver_cycle);
  if (c.max_waiting != 0) return refuse(api_errc::consumer_push_max_waiting);
  if (c.max_ack_pending > 0 && c.ack == ack_policy::none) {
    return refuse(api_errc::consumer_max_pending_ack_policy_required);
  }
  if (c.idle_heartbeat > 0ns && c.idle_heartbeat < 100ms)
    return refuse(api_errc::consumer_small_heartbeat);
  return std::nullopt;
}

refusal check_pull(const consumer_config& c, const stream_config& stream,
                   const jetstream_server_limits& server) {
  if (c.ack == ack_policy::none && stream.retention == retention_policy::workqueue) {
    return refuse(api_errc::consumer_pull_requires_ack);
  }
  if (c.rate_limit_bps > 0) return refuse(api_errc::consumer_pull_with_rate_limit);
  if (c.idle_heartbeat > 0ns) return refuse(api_errc::consumer_hb_requires_push);
  if (c.flow_control) return refuse(api_errc::consumer_fc_requires_push);
  if (c.max_expires != 0ns && c.max_expires < 1ms)
    return refuse(api_errc::consumer_max_request_expires_too_small);
  if (server.max_request_batch > 0 && c.max_batch > server.max_request_batch) {
    return make_api_error(api_errc::consumer_max_request_batch_exceeded,
                          std::to_string(server.max_request_batch));
  }
  return std::nullopt;
}

refusal check_against_limits(const consumer_config& c, const stream_config& stream,
                             const consumer_rules_context& context) {
  for (const int64_t limit : {context.server.max_ack_pending, context.account.max_ack_pending,
                              stream.consumer_limits.max_ack_pending}) {
    if (limit > 0 && c.max_ack_pending > limit) {
      return make_api_error(api_errc::consumer_max_pending_ack_excess, std::to_string(limit));
    }
  }
  const std::chrono::nanoseconds threshold = stream.consumer_limits.inactive_threshold;
  if (threshold > 0ns && c.inactive_threshold > threshold) {
    return make_api_error(api_errc::consumer_inactive_threshold_excess,
                          go_duration_text(threshold.count()));
  }
  if (!c.direct) return std::nullopt;
  if (!c.is_push()) return refuse(api_errc::consumer_direct_requires_push);
  if (c.is_durable()) return refuse(api_errc::consumer_direct_requires_ephemeral);
  return std::nullopt;
}

refusal check_filters(const consumer_config& c, const consumer_rules_context& context) {
  if (!c.filter_subject.empty() && !c.filter_subjects.empty()) {
    return refuse(api_errc::consumer_duplicate_filter_subjects);
  }
  const auto is_invalid = [](const std::string& filter) { return !is_valid_subject(filter); };
  const std::vector<std::string>& filters = c.filter_subjects;
  if (!c.filter_subject.empty() && is_invalid(c.filter_subject))
    return invalid_config("invalid subject");
  if (std::find(filters.begin(), filters.end(), std::string{}) != filters.end()) {
    return refuse(api_errc::consumer_empty_filter);
  }
  if (std::any_of(filters.begin(), filters.end(), is_invalid))
    return invalid_config("invalid subject");
  if (context.keeps_filters) return std::nullopt;
  comparison_budget budget(std::max(context.comparisons, comparisons_for(filters.size()))
                           * context.server.size_factor);
  if (has_subset(filters, budget)) return refuse(api_errc::consumer_overlapping_subject_filters);
  if (budget.is_spent()) return too_many_comparisons_error("filters");
  return std::nullopt;
}

/// What a deliver policy is called in errors, and which start it needs.
struct start_row {
  deliver_policy policy;
  std::string_view name;
  bool by_sequence;
  bool by_time;
};
constexpr start_row start_rows[] = {
    {deliver_policy::all, "all", false, false},
    {deliver_policy::last, "last", false, false},
    {deliver_policy::last_per_subject, "last per subject", false, false},
    {deliver_policy::new_messages, "new", false, false},
    {deliver_policy::by_start_sequence, "by start sequence", true, false},
    {deliver_policy::by_start_time, "by start time", false, true},
};

refusal check_start(const consumer_config& c) {
  const start_row& row = *std::find_if(std::begin(start_rows), std::end(start_rows),
                                       [&](const start_row& r) { return r.policy == c.deliver; });
  const auto refuse_start = [&](std::string_view what, std::string_view how) {
    std::string why = "consumer delivery policy is deliver ";
    why += row.name;
    why += ", but optional ";
    why += what;
    why += how;
    return make_api_error(api_errc::consumer_invalid_policy, why);
  };
  const bool has_sequence = c.opt_start_seq > 0;
  const bool has_time = c.opt_start_time.has_value();
  if (row.by_sequence && !has_sequence) return refuse_start("start sequence", " is not set");
  if (row.by_time && !has_time) return refuse_start("start time", " is not set");
  // The doubled word is the Go server's.
  if (has_sequence && !row.by_sequence) {
    return refuse_start(row.by_time ? "start start sequence" : "start sequence", " is also set");
  }
  if (has_time && !row.by_time) return refuse_start("start time", " is also set");
  if (c.deliver == deliver_policy::last_per_subject && c.filter_subject.empty()
      && c.filter_subjects.empty()) {
    return refuse_start("filter subject", " is not set");
  }
  return std::nullopt;
}

/// "50%" or "50"
refusal check_sampling(std::string_view text) {
  if (text.empty()) return std::nullopt;
  const std::string_view number = text.substr(0, text.size() - (text.ends_with('%') ? 1 : 0));
  const bool sign = number.size() > 1 && number[0] == '+' && is_digit(number[1]);
  int64_t n = 0;
  const char* const end = number.data() + number.size();
  const auto [stop, failure] = std::from_chars(number.data() + (sign ? 1 : 0), end, n);
  if (failure == std::errc() && stop == end && n >= 0) return std::nullopt;
  // As Go prints an error that is none.
  std::string why = "<nil>";
  if (failure != std::errc() || stop != end) {
    const bool large = failure == std::errc::result_out_of_range && stop == end;
    why = "strconv.Atoi: parsing " + quoted_excerpt(number)
          + (large ? ": value out of range" : ": invalid syntax");
  }
  return make_api_error(api_errc::consumer_invalid_sampling, why);
}

refusal check_metadata(const consumer_config& c) {
  size_t bytes = 0;
  for (const auto& [key, value] : c.metadata)
    bytes += key.size() + value.size();
  if (bytes <= max_asset_metadata_bytes) return std::nullopt;
  return make_api_error(api_errc::consumer_metadata_length,
                        std::to_string(max_asset_metadata_bytes / 1024) + "KB");
}

refusal check_priority(const consumer_config& c) {
  if (c.priority == priority_policy::none) {
    if (!c.priority_groups.empty())
      return refuse(api_errc::consumer_priority_group_with_policy_none);
    if (c.priority_timeout > 0ns)
      return refuse(api_errc::consumer_pinned_ttl_without_priority_policy_none);
    return std::nullopt;
  }
  if (c.is_push()) return refuse(api_errc::consumer_push_with_priority_group);
  if (c.priority_groups.empty()) return refuse(api_errc::consumer_priority_policy_without_group);
  for (const std::string& group : c.priority_groups) {
    if (group.empty()) return refuse(api_errc::consumer_empty_group_name);
    if (!is_priority_group_name(group)) return refuse(api_errc::consumer_invalid_group_name);
  }
  return std::nullopt;
}

} // namespace

bool is_priority_group_name(std::string_view name) {
  constexpr size_t max_bytes = 16;
  return !name.empty() && name.size() <= max_bytes
         && std::all_of(name.begin(), name.end(), [](char c) {
              return is_letter(c) || is_digit(c)
                     || std::string_view{"/_=-"}.find(c) != std::string_view::npos;
            });
}

refusal check_consumer_fields(const consumer_config& config, const stream_config& stream,
                              const consumer_rules_context& context) {
  if (refusal e = check_names_and_replicas(config, stream)) return e;
  if (refusal e = check_redelivery(config)) return e;
  if (refusal e = config.is_push() ? check_push(config, stream)
                                   : check_pull(config, stream, context.server))
    return e;
  if (refusal e = check_against_limits(config, stream, context)) return e;
  if (refusal e = check_filters(config, context)) return e;
  if (refusal e = check_start(config)) return e;
  if (refusal e = check_sampling(config.sample_freq)) return e;
  if (config.flow_control && config.idle_heartbeat == 0ns) {
    return refuse(api_errc::consumer_with_flow_control_needs_heartbeats);
  }
  if (config.is_durable() && !config.name.empty() && config.name != config.durable_name) {
    return refuse(api_errc::consumer_create_durable_and_name_mismatch);
  }
  if (refusal e = check_metadata(config)) return e;
  if (refusal e = check_options(config, stream)) return e;
  if (refusal e = check_consumer_lines(config)) return e;
  return check_priority(config);
}

refusal add_pinned(consumer_config& config, const asset_metadata& kept) {
  config.metadata.insert(kept.begin(), kept.end());
  return kept.empty() ? std::nullopt : check_metadata(config);
}

} // namespace troupe
