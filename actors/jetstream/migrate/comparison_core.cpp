#include "actors/jetstream/migrate/comparison_core.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <string_view>

#include "actors/jetstream/migrate/moved_config.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/config_difference.hpp"

namespace troupe::jetstream {
namespace {

bool stores_by_itself(const stream_config& config) {
  return config.mirror || !config.sources.empty() || config.allow_msg_schedules
         || config.subject_delete_marker_ttl.count() > 0;
}

/// The copy has compared its messages before it was served. This finds a loss since.
std::string moved_messages_difference(const foreign_stream& theirs, const copy_report& copy,
                                      const served_stream& ours) {
  const stream_config& config = theirs.config;
  const foreign_state &here = ours.info.state, &there = theirs.state;
  if (here.last < copy.last)
    return std::format("Troupe serves it only up to sequence {}", here.last);
  if (here.last > copy.last || stores_by_itself(config) || config.max_age.count() > 0
      || config.allow_msg_ttl)
    return {};
  if (config.retention == retention_policy::limits)
    return here.messages == there.messages && here.bytes == there.bytes
               ? ""
               : std::format("Troupe has {} messages with {} bytes, and nats-server {} with {}",
                             here.messages, here.bytes, there.messages, there.bytes);
  for (const failed_jobs& jobs : copy.failed) {
    if (here.messages >= jobs.kept) continue;
    const auto of = std::ranges::find(ours.consumers, jobs.consumer, &foreign_consumer::name);
    if (of != ours.consumers.end() && !of->config.metadata.contains(std::string(dead_letter_key)))
      return "Troupe lacks failed jobs of consumer " + go_quote(jobs.consumer);
  }
  return {};
}

std::string moved_consumer_difference(const moved_consumer& theirs, const foreign_consumer* ours,
                                      std::uint64_t last) {
  auto config = read_consumer_config(theirs.config);
  if (!config) return "is unreadable: " + config.error().context;
  // Its mirror or source sets it up anew with each connection.
  if (config->sourcing) return {};
  if (ours == nullptr) return config->inactive_threshold.count() > 0 ? "" : "is missing at Troupe";
  config->name = ours->config.name;
  if (config->max_batch == 0) config->max_batch = ours->config.max_batch; // a limit of the server
  if (const std::string fields = differing_fields(*config, ours->config); !fields.empty())
    return "differs in " + fields;
  if (config->ack == ack_policy::flow_control) return {};
  const consumer_summary &here = ours->summary, &there = theirs.summary;
  if (here.delivered.stream >= std::min(there.delivered.stream, last)
      && here.floor.stream >= std::min(there.floor.stream, last)
      && (config->is_push() || here.delivered.consumer == there.delivered.consumer))
    return {};
  return std::format("has {} deliveries up to sequence {} and the ack floor {}; at nats-server {}, "
                     "{} and {}",
                     here.delivered.consumer, here.delivered.stream, here.floor.stream,
                     there.delivered.consumer, there.delivered.stream, there.floor.stream);
}

} // namespace

std::string late_messages(const foreign_stream& theirs, std::uint64_t last) {
  if (stores_by_itself(theirs.config) || theirs.state.last <= last) return {};
  return std::format("nats-server has stored the sequences {} to {} after the copy. Troupe "
                     "LACKS them; read them there with `nats stream get`",
                     last + 1, theirs.state.last);
}

std::string moved_difference(const foreign_stream& theirs,
                             std::span<const moved_consumer> their_consumers,
                             const copy_report& copy, const served_stream& ours) {
  if (std::string late = late_messages(theirs, copy.last); !late.empty()) return late;
  if (std::string why = moved_messages_difference(theirs, copy, ours); !why.empty()) return why;
  const std::string fields = differing_fields(unmoved_config(theirs.config), ours.info.config);
  if (!fields.empty()) return "its configuration differs from nats-server's in " + fields;
  std::map<std::string_view, const foreign_consumer*> by_name;
  for (const foreign_consumer& one : ours.consumers)
    by_name[one.name] = &one;
  for (const moved_consumer& one : their_consumers)
    if (const std::string why = moved_consumer_difference(one, by_name[one.name], copy.last);
        !why.empty())
      return "consumer " + go_quote(one.name) + ' ' + why;
  return {};
}

std::string later_difference(const foreign_stream& theirs,
                             std::span<const moved_consumer> their_consumers, served_stream ours) {
  const std::string late = late_messages(theirs, ours.info.state.last);
  if (!late.empty() && theirs.config.storage == storage_type::memory)
    return "a restart has emptied this memory stream, or " + late;
  std::map<std::string_view, foreign_consumer*> by_name;
  for (foreign_consumer& one : ours.consumers)
    by_name[one.name] = &one;
  for (const moved_consumer& then : their_consumers) {
    foreign_consumer* const now = by_name[then.name];
    if (now == nullptr) continue;
    auto& deliveries = now->summary.delivered.consumer;
    deliveries = std::min(deliveries, then.summary.delivered.consumer);
    // nats-server's mark has only the pauses that were in force.
    const auto config = read_consumer_config(then.config);
    if (config && !config->pause_until && !now->is_paused) now->config.pause_until.reset();
  }
  copy_report copy;
  copy.last = std::min(theirs.state.last, ours.info.state.last);
  return moved_difference(theirs, their_consumers, copy, ours);
}

} // namespace troupe::jetstream
