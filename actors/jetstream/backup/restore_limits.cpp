#include "actors/jetstream/backup/restore_limits.hpp"

#include "actors/jetstream/cold/cold_upload.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/level_rules.hpp"
#include "protocol/jetstream/own_consumers.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "storage/backup/packed_archive.hpp"

namespace troupe::jetstream {
namespace {

bool is_restore_under_role(const restore_job& job) {
  return job.of.request && request_scope::of(job.of.request->headers);
}

/// No guard sees the messages of an archive. A schedule is harmless: it acts within its stream.
std::string_view header_beyond_stream(std::string_view block) {
  constexpr std::string_view trace_key = "Nats-Trace-Dest", response_key = "Nmqtt-Response";
  if (!is_header_block(block)) return "a malformed header block";
  if (find_header(block, dead_subject_header)) return dead_subject_header;
  if (find_header(block, response_key)) return response_key;
  const auto destination = find_header(block, trace_key);
  return destination && *destination != "trace disabled" ? trace_key : std::string_view();
}

} // namespace

storage::restore_rules restore_limits::rules() {
  storage::restore_rules out{
      static_cast<std::uint64_t>(job_.max_payload), job_.of.start,
      [this](std::uint64_t bytes) { return reserve(bytes); },
      [this](storage::stored_consumer& consumer) { return admit(consumer); }};
  if (job_.cold && job_.place.store.cache && is_tiered_stream(job_.config))
    out.offload = [this](storage::stream_store& store) {
      return offload_here(*job_.cold, {job_.meta.id, job_.meta.account, job_.config}, store,
                          job_.of.start);
    };
  if (!is_restore_under_role(job_)) return out;
  out.admit_headers = [this](std::string_view block) -> result<void> {
    const std::string found(header_beyond_stream(block));
    if (found.empty()) return {};
    job_.failure = forbidden_error("only a user without roles can restore a message with " + found);
    return error{errc::unauthorized, job_.failure->description};
  };
  return out;
}

result<void> restore_limits::reserve(std::uint64_t bytes) {
  const auto wanted = static_cast<std::int64_t>(bytes);
  if (job_.usage->server_has_room() && job_.usage->account_has_room(wanted - reserved_)) {
    reserved_ = wanted;
    job_.usage->set(reserved_);
    return {};
  }
  job_.failure = make_api_error(job_.config.storage == storage_type::memory
                                    ? api_errc::memory_resources_exceeded
                                    : api_errc::storage_resources_exceeded);
  return error{errc::limit_exceeded, job_.failure->description};
}

result<void> restore_limits::admit(storage::stored_consumer& consumer) {
  auto config = read_consumer_config(consumer.config);
  if (!config) return config.error();
  if (is_restore_under_role(job_))
    if (const auto why = check_scoped_restore(*config)) {
      job_.failure = why;
      return error{errc::unauthorized, why->description};
    }
  if (const auto why = check_level(*config, job_.limits.level.get()))
    return error{errc::malformed, to_text(*why)};
  config->name = consumer.name;
  if (!config->durable_name.empty()) config->durable_name = consumer.name;
  // The stream of a cluster is restored with fewer replicas; its consumers follow.
  if (config->num_replicas > job_.config.num_replicas) config->num_replicas = 0;
  consumer_rules_context context;
  context.account = job_.limits.account;
  context.server = job_.limits.server;
  context.comparisons *= 1000; // on its own thread, and beside all other consumers
  if (context.account.max_consumers <= 0 && job_.config.max_consumers <= 0)
    context.account.max_consumers = job_.limits.default_max_consumers;
  // A stream keeps its consumers when it lowers their limit, and they keep options without effect.
  stream_config stream = job_.config;
  stream.max_consumers = -1;
  const auto metadata = config->metadata;
  std::erase_if(config->metadata,
                [](const auto& one) { return one.first.starts_with(option_prefix); });
  auto why = check_consumer_config(*config, stream, context);
  if (!why) why = check_new_consumer(*config, consumer_action::create, stream, others_, context);
  if (why) return error{errc::malformed, to_text(*why)};
  for (const auto& one : metadata)
    if (one.first.starts_with(option_prefix)) config->metadata.insert(one);
  consumer.config = to_json(*config);
  const consumer_config& kept = configs_.emplace_back(std::move(*config));
  others_.push_back({kept.name, &kept});
  return {};
}

result<void> packed_restore::add(std::string_view packed) {
  while (true) {
    const auto plain = storage::unpack_some(s2_, packed);
    if (!plain) return plain.error();
    if (*job_.of.stopping) return error{errc::unavailable, "JetStream is stopping"};
    if (plain->empty()) return {};
    if (auto ok = restore_.add(*plain); !ok) return ok;
  }
}

} // namespace troupe::jetstream
