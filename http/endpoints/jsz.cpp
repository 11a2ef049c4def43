#include "http/endpoints/jsz.hpp"

#include "http/render.hpp"
#include "http/status/cold_status.hpp"

#include <algorithm>
#include <format>
#include <span>

namespace troupe::http {
namespace {

using observe::jetstream_account_snapshot;
using observe::jetstream_snapshot;

constexpr int64_t jsz_accounts_per_page = 1024;

void write_consumer_details(json_writer& w, const jsz_options& options,
                            const std::vector<consumer_info>& consumers, const char* key) {
  if (consumers.empty()) return;
  w.key(key);
  w.begin_array();
  for (const consumer_info& consumer : consumers)
    options.config ? write_json(w, consumer) : write_json_without_config(w, consumer);
  w.end_array();
}

/// nats-server has a group for each stream and consumer, also with a single replica, and `nats
/// server stream-check` and `consumer-check` tell their rows apart by it. They split it at '/' and
/// '|', hence the hash.
std::string group_label(char kind, const std::string& of,
                        const std::optional<cluster_info>& where) {
  const size_t replicas = where ? where->replicas.size() + (where->leader.empty() ? 0 : 1) : 1;
  return std::format("{}-R{}-{:016x}", kind, std::max<size_t>(replicas, 1),
                     std::hash<std::string>{}(of));
}

void write_replica_groups(json_writer& w, const jsz_options& options,
                          const observe::stream_snapshot& stream, const cluster_info& group) {
  const std::string& name = stream.info.config.name;
  w.member("stream_raft_group",
           group.raft_group.empty() ? group_label('S', name, {}) : group.raft_group);
  if (!options.consumers || stream.consumers.empty()) return;
  w.key("consumer_raft_groups");
  w.begin_array();
  for (const consumer_info& consumer : stream.consumers) {
    w.begin_object();
    w.member("name", consumer.name);
    w.member("raft_group", group_label('C', name + '.' + consumer.name, consumer.cluster));
    w.end_object();
  }
  w.end_array();
}

void write_stream_detail(json_writer& w, const jsz_options& options,
                         const observe::stream_snapshot& stream) {
  const stream_info& info = stream.info;
  const auto object = [&](const char* name, const auto& value) {
    w.key(name);
    write_json(w, value);
  };
  w.begin_object();
  w.member("name", info.config.name);
  w.member("created", to_text(info.created));
  if (info.cluster) object("cluster", *info.cluster);
  if (options.config) object("config", info.config);
  object("state", info.state);
  if (options.consumers) write_consumer_details(w, options, stream.consumers, "consumer_detail");
  if (options.consumers && options.direct_consumers)
    write_consumer_details(w, options, stream.direct_consumers, "direct_consumer_detail");
  write_origins(w, info);
  if (options.raft && info.cluster && !info.cluster->name.empty())
    write_replica_groups(w, options, stream, *info.cluster);
  w.end_object();
}

void write_offline_streams(json_writer& w, const std::vector<observe::stream_status>& streams) {
  if (std::ranges::all_of(streams, [](const auto& s) { return s.offline.empty(); })) return;
  w.key("offline");
  w.begin_object();
  for (const observe::stream_status& stream : streams)
    w.member_if(stream.name, stream.offline);
  w.end_object();
}

void write_account_usage(json_writer& w, const jsz_options& options,
                         const jetstream_account_snapshot& account) {
  w.member("name", account.name_tag);
  w.member("id", account.name);
  const account_usage& usage = account.info.usage;
  jetstream_snapshot stats;
  stats.memory = usage.memory;
  stats.storage = usage.storage;
  // nats-server shows the limits here, and -1 as an unsigned number.
  stats.reserved_memory = static_cast<uint64_t>(usage.limits.max_memory);
  stats.reserved_storage = static_cast<uint64_t>(usage.limits.max_storage);
  stats.api.total = account.info.api.total;
  stats.api.errors = account.info.api.errors;
  write_jetstream_stats(w, stats);
  if (options.streams) write_offline_streams(w, account.statuses);
  const auto is_listed = [&](const observe::stream_snapshot& stream) {
    return !options.stream_leader_only || !stream.is_follower();
  };
  if (!options.streams || std::ranges::none_of(account.streams, is_listed)) return;
  w.key("stream_detail");
  w.begin_array();
  for (const observe::stream_snapshot& stream : account.streams)
    if (is_listed(stream)) write_stream_detail(w, options, stream);
  w.end_array();
}

std::span<const jetstream_account_snapshot>
detailed_accounts(const jsz_options& options, std::span<const jetstream_account_snapshot> all) {
  for (const jetstream_account_snapshot& account : all)
    if (account.name == options.account) return {&account, 1};
  if (!options.accounts) return {};
  if (options.limit < 0) return all;
  all =
      all.subspan(std::min(static_cast<size_t>(std::max<int64_t>(options.offset, 0)), all.size()));
  return all.first(std::min(static_cast<size_t>(options.limit), all.size()));
}

void write_stream_totals(json_writer& w, const jsz_options& options,
                         const jetstream_snapshot& all) {
  int64_t streams = 0, consumers = 0, followed_streams = 0, followed_consumers = 0;
  uint64_t messages = 0, bytes = 0;
  for (const jetstream_account_snapshot& account : all.accounts) {
    streams += account.info.usage.streams;
    for (const observe::stream_snapshot& stream : account.streams) {
      consumers += stream.info.state.consumer_count;
      messages += stream.info.state.messages;
      bytes += stream.info.state.bytes;
      if (!stream.is_follower()) continue;
      ++followed_streams;
      followed_consumers += stream.info.state.consumer_count;
    }
  }
  w.member("streams", streams);
  if (options.raft) w.member_if("streams_leader", streams - followed_streams);
  w.member("consumers", consumers);
  if (options.raft) w.member_if("consumers_leader", consumers - followed_consumers);
  w.member("messages", messages);
  w.member("bytes", bytes);
}

void write_cold_storage(json_writer& w, const jsz_options& options,
                        const observe::cold_snapshot& cold) {
  w.key("cold_storage");
  w.begin_object();
  write_cold_store(w, cold);
  if (options.streams) {
    w.key("streams");
    w.begin_array();
    for (const observe::cold_stream_snapshot& stream : cold.streams)
      if (options.account.empty() || stream.account == options.account)
        write_cold_stream(w, stream);
    w.end_array();
  }
  w.end_object();
}

void write_disabled_config(json_writer& w) {
  w.member("disabled", true);
  w.key("config");
  w.begin_object();
  w.member("max_memory", 0);
  w.member("max_storage", 0);
  w.end_object();
}

} // namespace

result<std::string> render_jsz(jsz_options options, const jetstream_snapshot* all,
                               const std::string& server_id, wall_time now) {
  const bool leads = all != nullptr && (!all->is_clustered() || all->meta->is_leader);
  if (options.leader_only && !leads)
    return troupe::error{errc::malformed, "filtered response: not leader"};
  if (options.limit == 0) options.limit = jsz_accounts_per_page;
  if (options.consumers) options.streams = true;
  if (options.streams && options.account.empty()) options.accounts = true;
  const jetstream_snapshot nothing;
  const jetstream_snapshot& shown = all != nullptr ? *all : nothing;
  return document([&](json_writer& w) {
    write_jetstream_stats(w, shown);
    w.member("server_id", server_id);
    w.member("now", format_time(now));
    if (all != nullptr) {
      write_jetstream_config(w, shown);
      write_jetstream_limits(w, shown);
    } else {
      write_disabled_config(w);
    }
    write_stream_totals(w, options, shown);
    write_meta_cluster(w, "meta_cluster", shown);
    if (shown.cold) write_cold_storage(w, options, *shown.cold);
    if (const auto accounts = detailed_accounts(options, shown.accounts); !accounts.empty()) {
      w.key("account_details");
      w.begin_array();
      for (const jetstream_account_snapshot& account : accounts) {
        w.begin_object();
        write_account_usage(w, options, account);
        w.end_object();
      }
      w.end_array();
    }
    w.member("total", shown.account_count);
  });
}

std::string render_account_jsz(const jsz_options& options,
                               const jetstream_account_snapshot& account) {
  return document([&](json_writer& w) { write_account_usage(w, options, account); });
}

} // namespace troupe::http
