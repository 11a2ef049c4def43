#include "actors/jetstream/operator/restore_comparison.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/config_difference.hpp"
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

bool may_have_removed(const compared_stream& stream, const storage::message_view& message) {
  constexpr std::chrono::nanoseconds clock_difference = std::chrono::minutes(1);
  const stream_config& config = stream.config;
  if (config.max_age.count() > 0
      && message.time <= stream.now + clock_difference.count() - config.max_age.count())
    return true;
  if (config.allow_msg_ttl && find_header(message.headers, "Nats-TTL")) return true;
  // An empty work queue of that name is not the saved one.
  if (stream.existed) return false;
  return config.retention != retention_policy::limits || config.allow_rollup_hdrs
         || config.max_msgs > 0 || config.max_bytes > 0 || config.max_msgs_per_subject > 0;
}

} // namespace troupe::jetstream
