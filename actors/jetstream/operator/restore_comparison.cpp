#include "actors/jetstream/operator/restore_comparison.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/config_difference.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "protocol/subject/subject.hpp"
#include "storage/backup/archive_documents.hpp"
#include "storage/backup/part_chain.hpp"

namespace troupe::jetstream {
namespace {

/// It would deliver a message that the saved one had finished.
bool is_behind_backup(const storage::consumer_state& found, const storage::consumer_state& saved,
                      stream_seq last) {
  const auto was_finished = [&](const storage::pending_message& m) {
    return m.stream <= saved.delivered.stream
           && !std::ranges::binary_search(saved.pending, m.stream, {},
                                          &storage::pending_message::stream);
  };
  return found.delivered.stream < std::min(saved.delivered.stream, last)
         || std::ranges::any_of(found.pending, was_finished);
}

std::string difference_to_backup(const archived_consumer& saved, const archived_consumer& found,
                                 const compared_stream& of) {
  // Its mirror or source sets it up anew with each connection.
  if (saved.config.sourcing && found.config.sourcing) return {};
  consumer_config wanted = saved.config;
  wanted.name = found.config.name;
  if (wanted.num_replicas > of.config.num_replicas) wanted.num_replicas = found.config.num_replicas;
  if (wanted.max_batch == 0) wanted.max_batch = found.config.max_batch; // a limit of the server
  if (const std::string fields = differing_fields(wanted, found.config); !fields.empty())
    return "differs in " + fields;
  if (wanted.ack != ack_policy::flow_control
      && is_behind_backup(found.state, saved.state, stream_seq{of.last_seq}))
    return "is behind the saved one";
  return {};
}

bool may_have_ended(const consumer_config& consumer, const compared_stream& of) {
  return !consumer.is_durable()
         || (!of.existed && consumer.inactive_threshold.count() > 0
             && consumer.inactive_threshold <= of.age);
}

bool may_have_expired_since_backup(const compared_stream& stream, const storage::message_view& m) {
  constexpr std::chrono::minutes clock_difference{1};
  const auto age =
      std::chrono::nanoseconds(stream.now - std::max<std::int64_t>(m.time, 0)) + clock_difference;
  if (stream.config.max_age.count() > 0 && age >= stream.config.max_age) return true;
  const message_ttl ttl = parse_message_ttl(find_header(m.headers, "Nats-TTL").value_or(""));
  return stream.config.allow_msg_ttl && ttl.what == message_ttl::kind::seconds
         && age / std::chrono::seconds(1) >= ttl.seconds;
}

/// The saved messages were within the limits, so only newer ones push them out.
bool may_be_displaced_since_backup(const compared_stream& stream, const storage::message_view& m) {
  const stream_config& config = stream.config;
  if (!stream.has_grown) return false;
  if (config.allow_rollup_hdrs || config.max_msgs_per_subject > 0) return true;
  return (config.max_msgs > 0 || config.max_bytes > 0) && value(m.sequence) < stream.found_first;
}

bool may_be_consumed_since_backup(retention_policy retention, const archived_consumers& found,
                                  const storage::message_view& m) {
  if (retention == retention_policy::limits) return false;
  const auto matches = [&](const std::string& filter) { return matches_filter(m.subject, filter); };
  bool is_wanted = false;
  for (const auto& [name, one] : found) {
    // With order per key, an archive has the position of the oldest message that waits.
    const bool has_reached = one.state.delivered.stream >= m.sequence
                             || (one.state.delivered.consumer > storage::consumer_seq{}
                                 && options_of(one.config).order_by);
    if (is_wanted && !has_reached) continue;
    const std::vector<std::string> filters = one.config.filters();
    if (!filters.empty() && std::ranges::none_of(filters, matches)) continue;
    if (has_reached) return true;
    is_wanted = true;
  }
  return retention == retention_policy::interest && !is_wanted;
}

} // namespace

result<archived_consumers> read_archived_consumers(std::string_view documents) {
  archived_consumers all;
  const auto walked =
      storage::walk_documents(documents, [&](const storage::archive_entry& entry) -> result<void> {
        if (!entry.subject.starts_with(storage::archive_consumer_prefix)) return {};
        const std::string name(entry.subject.substr(storage::archive_consumer_prefix.size()));
        auto stored = storage::read_archived_consumer(entry.body);
        auto config = stored ? read_consumer_config(stored->config) : stored.error();
        if (!config)
          return error{errc::malformed,
                       "consumer " + go_quote(name) + ": " + config.error().context};
        all[name] = {std::move(*config), std::move(stored->state)};
        return {};
      });
  if (!walked) return walked.error();
  return all;
}

result<std::string> compare_consumers(const archived_consumers& saved,
                                      const archived_consumers& found, const compared_stream& of) {
  std::string first;
  std::uint64_t differing = 0, ended = 0, ahead = 0;
  for (const auto& [name, one] : saved) {
    const auto there = found.find(name);
    if (there == found.end() && may_have_ended(one.config, of)) {
      ++ended;
      continue;
    }
    const std::string why =
        there == found.end() ? "is missing" : difference_to_backup(one, there->second, of);
    if (!why.empty()) {
      if (++differing == 1) first = "consumer " + go_quote(name) + " " + why;
    } else if (there->second.state.delivered.consumer > one.state.delivered.consumer
               || there->second.state.pending.size() < one.state.pending.size()) {
      ++ahead;
    }
  }
  if (differing > 1) first += " (" + std::to_string(differing) + " consumers differ)";
  if (differing > 0) return error{errc::unavailable, first};
  std::string remarks;
  if (found.size() != saved.size())
    remarks += "; it has " + observe::format_count(found.size(), "consumer") + " now";
  if (ended > 0) remarks += "; " + observe::format_count(ended, "temporary consumer") + " ended";
  if (ahead > 0) remarks += "; " + observe::format_count(ahead, "consumer") + " went on";
  return remarks;
}

bool may_have_removed(const compared_stream& stream, const archived_consumers& found,
                      const storage::message_view& message) {
  if (may_have_expired_since_backup(stream, message)) return true;
  // An empty work queue of that name is not the saved one.
  if (stream.existed) return false;
  const stream_config& config = stream.config;
  // The server ends sessions, retained messages and schedules by itself.
  if (config.name.starts_with("$MQTT_")
      || (config.allow_msg_schedules && find_header(message.headers, "Nats-Schedule")))
    return true;
  return may_be_displaced_since_backup(stream, message)
         || may_be_consumed_since_backup(config.retention, found, message);
}

} // namespace troupe::jetstream
