#include "actors/jetstream/manager/stream_catalog.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/jetstream/api/stream_link.hpp"
#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/manager/ask_streams.hpp"
#include "config/version.hpp"
#include "protocol/jetstream/cold_rules.hpp"

namespace troupe::jetstream {
namespace {

std::uint64_t as_bytes(std::int64_t n) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(n, 0));
}

observe::stream_status status_of(const stream_entry& stream) {
  observe::stream_status out;
  out.name = stream.meta.name;
  out.offline = stream.offline;
  out.awaits_release = stream.is_unsupported && stream.meta.id != 0;
  out.last_error = stream.last_error;
  out.restarts = stream.restarts.total();
  out.is_replicated = stream.meta.group != 0;
  if (out.is_replicated && (out.restarts > 0 || stream.was_offline)
      && (stream.state == slot_state::closed || stream.state == slot_state::opening)) {
    out.replica_trouble = "replica is restarting";
    return out;
  }
  if (!stream.actor) return out;
  out.write_error = stream.link->write_error();
  stream.link->describe_replica(out);
  out.uptime = std::chrono::steady_clock::now() - stream.started;
  return out;
}

} // namespace

std::vector<usage_row> account_entry::usage_rows() const {
  std::map<std::int64_t, std::int64_t> replicated_consumers;
  if (usage.size() > 1)
    for (const auto& [name, stream] : streams)
      if (stream.link && stream.replicas() > 1)
        replicated_consumers[stream.replicas()] += stream.link->consumers();
  std::vector<usage_row> rows;
  std::int64_t others = *consumers;
  for (const auto& [replicas, meter] : usage) {
    rows.push_back({replicas, as_bytes(meter->memory.used), as_bytes(meter->disk.used),
                    replicated_consumers[replicas]});
    others -= rows.back().consumers;
  }
  rows.front().consumers = others;
  return rows;
}

jetstream_account_info stream_catalog::limits_of(const account_entry& account) const {
  jetstream_account_info info;
  info.usage.limits = {0, 0, 0, 0, 0, 0, 0, false};
  for (const auto& [tier, limits] : account.share)
    (tier.empty() ? info.usage : info.tiers[tier]).limits = limits;
  info.domain = options.domain;
  info.api.level = config::jetstream_api_level;
  return info;
}

jetstream_account_info stream_catalog::info_of(const account_entry& account) const {
  jetstream_account_info info = limits_of(account);
  for (const usage_row& row : account.usage_rows())
    add_usage(info, row);
  for (const auto& [name, stream] : account.streams)
    add_stream(info, account.registry.find(name));
  info.api = {config::jetstream_api_level, account.api->total, account.api->errors, 0};
  return info;
}

routing::account_ptr stream_catalog::account_named(std::string_view name) const {
  const std::lock_guard lock(mutex);
  const auto at = accounts.find(name);
  return at == accounts.end() ? nullptr : at->second.it;
}

bool stream_catalog::has_streams_of(raft::domain_id domain) const {
  const std::lock_guard lock(mutex);
  for (const auto& [account, of] : accounts)
    for (const auto& [name, stream] : of.streams)
      if (domain == raft::domain_id{} || stream.meta.domain == value(domain)) return true;
  return false;
}

void add_usage(jetstream_account_info& info, const usage_row& row) {
  const auto tier = info.tiers.find(tier_of(row.replicas));
  for (account_usage* sum : {&info.usage, tier == info.tiers.end() ? nullptr : &tier->second}) {
    if (sum == nullptr) continue;
    sum->memory += row.memory;
    sum->storage += row.storage;
    sum->consumers += row.consumers;
  }
}

void add_stream(jetstream_account_info& info, const stream_config* config) {
  const auto add = [config, &info](account_usage& sum) {
    ++sum.streams;
    if (config == nullptr) return;
    // The limits of an account without tiers count each replica.
    const std::int64_t copies =
        info.tiers.empty() ? std::max<std::int64_t>(config->num_replicas, 1) : 1;
    (config->storage == storage_type::memory ? sum.reserved_memory : sum.reserved_storage) +=
        as_bytes(std::min(reserved_bytes_of(*config), INT64_MAX / copies)) * as_bytes(copies);
  };
  add(info.usage);
  const auto tier = info.tiers.find(tier_of(config != nullptr ? config->num_replicas : 1));
  if (tier != info.tiers.end()) add(tier->second);
}

jetstream_server_limits stream_catalog::server_limits() const {
  jetstream_server_limits limits;
  limits.max_ack_pending = options.max_ack_pending;
  limits.max_request_batch = options.max_request_batch;
  limits.duplicate_window = options.duplicate_window;
  limits.size_factor = options.request_size_factor;
  return limits;
}

std::string_view cold_obstacle_for(const cold_tools* cold, const std::string& account) {
  if (cold == nullptr) return "a cold store: add the block jetstream.cold_storage on all servers";
  if (cold->share_of(account)) return {};
  return "a share of the cold store: add this account to cold_storage.accounts on all servers";
}

stream_registry::rules stream_catalog::rules_for(const account_entry& of,
                                                 const jetstream_limits& account) const {
  stream_registry::rules by;
  by.cold_obstacle = cold_obstacle_for(cold.lock().get(), of.it->name());
  by.account = account;
  by.server = server_limits();
  by.server_memory = options.max_memory;
  by.server_storage = options.max_storage;
  for (const auto& [name, one] : accounts) {
    by.server_reserved_memory += one.registry.reserved(storage_type::memory);
    by.server_reserved_storage += one.registry.reserved(storage_type::file);
  }
  return by;
}

result<observe::jetstream_snapshot>
stream_catalog::report(caf::actor_system& system, const observe::jetstream_query& query) const {
  using depth = observe::jetstream_depth;
  observe::jetstream_snapshot all;
  std::vector<stream_handle> asked;
  std::vector<std::size_t> owners; // of each asked stream, in all.accounts
  // A survey has to end within the 10 s of a scrape, and comes here twice.
  // The thread sanitizer knows timed locks only by the system clock.
  std::unique_lock lock(mutex, std::chrono::system_clock::now() + std::chrono::seconds(4));
  if (!lock) return error{errc::unavailable, "the JetStream manager did not answer in time"};
  all.options = options;
  all.options.key = all.options.prev_key = "";
  if (const auto tools = cold.lock())
    all.cold = std::make_shared<observe::cold_snapshot>(tools->snapshot());
  all.memory = as_bytes(usage->memory.used);
  all.storage = as_bytes(usage->disk.used);
  if (usage->disk.volume) all.headroom = as_bytes(usage->disk.volume->headroom());
  constexpr std::size_t streams_of_a_large_node = 200;
  std::size_t streams = 0;
  for (const auto& [name, account] : accounts)
    streams += account.streams.size();
  const bool spares_followers = query.is_survey && streams >= streams_of_a_large_node;
  for (const auto& [name, account] : accounts) {
    if (account.share.empty() && !account.streams.empty())
      all.closed_streams[name] = account.streams.size();
    if (account.share.empty()) continue;
    ++all.account_count;
    all.reserved_memory += as_bytes(account.registry.reserved(storage_type::memory));
    all.reserved_storage += as_bytes(account.registry.reserved(storage_type::file));
    if (account.usage.size() > 1)
      for (const auto& [stream_name, stream] : account.streams)
        if (stream.meta.group != 0) ++all.replicated_streams;
    if (query.depth == depth::totals || (!query.account.empty() && query.account != name)) continue;
    all.accounts.push_back({name, account.it->name_tag(), info_of(account), {}, {}});
    for (const auto& [stream_name, stream] : account.streams) {
      if (stream.is_tentative() || (!query.stream.empty() && query.stream != stream_name)) continue;
      all.accounts.back().statuses.push_back(status_of(stream));
      if (query.depth == depth::statuses || !stream.actor) continue;
      observe::stream_status& status = all.accounts.back().statuses.back();
      const bool may_spare = query.only_led || (spares_followers && status.replica_trouble.empty());
      status.is_left_out = may_spare && status.is_replicated && !stream.link->is_attached();
      if (status.is_left_out) continue;
      asked.push_back(stream.actor);
      owners.push_back(all.accounts.size() - 1);
    }
  }
  lock.unlock();
  const bool complete = ask_streams<stream_snapshot_ptr>(
      system, asked,
      report_stream{query.depth == depth::consumers, query.is_survey, query.consumer},
      caf::duration{std::chrono::seconds(query.is_survey ? 5 : 10)},
      [&](std::size_t i, const stream_snapshot_ptr& stream) {
        all.accounts[owners[i]].streams.push_back(*stream);
      });
  if (!complete) return error{errc::unavailable, "a stream did not answer in time"};
  return all;
}

} // namespace troupe::jetstream
