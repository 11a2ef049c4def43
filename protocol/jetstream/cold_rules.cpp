#include "protocol/jetstream/cold_rules.hpp"

#include <algorithm>
#include <string>

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

const std::string was_tiered_key = "_nats.troupe.was_tiered";

/// Cuts the digits off the front of `text`, and returns their number.
std::optional<uint64_t> take_leading_number(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return parse_exact_number(digits);
}

/// Reads Go's durations, and whole days, weeks or years as the `nats` tool does: "7d", "1d12h".
std::optional<std::chrono::nanoseconds> parse_cold_after(std::string_view text) {
  constexpr int64_t day = 86'400'000'000'000, max_days = 100 * 365, days_in[] = {1, 7, 365};
  std::string_view rest = text;
  const auto count = take_leading_number(rest);
  const size_t unit = rest.empty() ? rest.npos : std::string_view("dwy").find(rest.front());
  int64_t days = 0;
  if (count && *count <= max_days && unit != rest.npos) {
    days = static_cast<int64_t>(*count) * days_in[unit];
    text = rest.size() == 1 ? "0" : rest.substr(1);
  }
  const auto span = text.starts_with('-') ? std::nullopt : parse_duration_text(text);
  if (!span || days + *span / day > max_days) return std::nullopt;
  return std::chrono::nanoseconds(days * day + *span);
}

/// Reads a size with the units of the configuration file: G is 10^9, and GB or GiB is 2^30.
std::optional<uint64_t> parse_local_bytes(std::string_view text) {
  auto size = take_leading_number(text);
  const std::string unit = lower_case(text);
  const size_t power = unit.empty() ? 0 : std::string_view("kmgtp").find(unit.front()) + 1;
  const std::string_view suffix = std::string_view(unit).substr(power == 0 ? 0 : 1);
  if (!size || *size > INT64_MAX
      || (!suffix.empty() && suffix != "b" && (suffix != "ib" || !power)))
    return std::nullopt;
  for (size_t i = 0; i < power; ++i) {
    if (*size > INT64_MAX / 1024) return std::nullopt;
    *size *= suffix.empty() ? 1000 : 1024;
  }
  return size;
}

/// Each of these removes or reads single old messages during a publish or an ack.
std::string_view cold_incompatibility(const stream_config& config) {
  if (config.name.starts_with("$MQTT_")) return "is not for the streams of MQTT";
  if (config.storage == storage_type::memory) return "is not for a stream in memory";
  if (config.retention == retention_policy::workqueue) return "is not for a work queue";
  if (config.retention == retention_policy::interest) return "is not for interest retention";
  if (config.max_msgs_per_subject > 0)
    return "does not go with max_msgs_per_subject, which each key-value bucket has";
  if (config.subject_delete_marker_ttl.count() > 0)
    return "does not go with subject_delete_marker_ttl";
  if (config.allow_msg_ttl) return "does not go with allow_msg_ttl";
  if (config.allow_msg_schedules) return "does not go with allow_msg_schedules";
  if (config.allow_msg_counter) return "does not go with allow_msg_counter";
  if (config.allow_rollup_hdrs && !is_object_store(config))
    return "does not go with allow_rollup_hdrs, except in an object store";
  return {};
}

} // namespace

cold_rules cold_rules_of(const stream_config& config) {
  static const std::string after_key{cold_after_key}, bytes_key{local_bytes_key};
  const auto after = config.metadata.find(after_key), bytes = config.metadata.find(bytes_key);
  const auto none = config.metadata.end();
  if ((after == none && bytes == none) || !cold_incompatibility(config).empty()) return {};
  return {after == none ? std::nullopt : parse_cold_after(after->second),
          bytes == none ? std::nullopt : parse_local_bytes(bytes->second)};
}

std::string_view check_cold_option(std::string_view key, std::string_view value,
                                   const stream_config& config) {
  if (key == cold_after_key && !parse_cold_after(value))
    return "must be a duration such as 24h or 7d, of at most 100 years";
  if (key == local_bytes_key && !parse_local_bytes(value)) return "must be a size such as 10GB";
  return cold_incompatibility(config);
}

bool is_tiered_stream(const stream_config& config) {
  const cold_rules rules = cold_rules_of(config);
  return rules.cold_after || rules.local_bytes;
}

bool uses_cold_storage(const stream_config& config) {
  return is_tiered_stream(config)
         || (config.metadata.contains(was_tiered_key) && cold_incompatibility(config).empty());
}

void keep_cold_history(stream_config& asked, const stream_config& existing) {
  asked.metadata.erase(was_tiered_key);
  if (uses_cold_storage(existing) && !is_tiered_stream(asked))
    asked.metadata[was_tiered_key] = "true";
}

bool is_object_store(const stream_config& config) {
  if (!config.name.starts_with("OBJ_") || config.subjects.size() != 2) return false;
  const std::string stem = "$O." + config.name.substr(4);
  return std::ranges::contains(config.subjects, stem + ".C.>")
         && std::ranges::contains(config.subjects, stem + ".M.>");
}

refusal check_cold_compatible(const stream_config& config) {
  const std::string_view why = cold_incompatibility(config);
  return why.empty() ? std::nullopt : invalid_config("cold storage " + std::string(why));
}

int64_t reserved_bytes_of(const stream_config& config) {
  const std::optional<uint64_t> local = cold_rules_of(config).local_bytes;
  if (!local) return config.max_bytes;
  return std::min(static_cast<int64_t>(*local),
                  config.max_bytes > 0 ? config.max_bytes : INT64_MAX);
}

} // namespace troupe
