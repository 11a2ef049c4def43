#include "actors/jetstream/manager/stream_catalog.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/jetstream/api/stream_link.hpp"
#include "actors/jetstream/manager/ask_streams.hpp"
#include "config/version.hpp"

namespace troupe::jetstream {
namespace {

std::uint64_t as_bytes(std::int64_t n) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(n, 0));
}

observe::stream_status status_of(const stream_entry& stream) {
  observe::stream_status out;
  out.name = stream.meta.name;
  out.offline = stream.offline;
  out.last_error = stream.last_error;
  out.restarts = stream.restarts.total();
  if (!stream.actor) return out;
  out.write_error = stream.link->write_error();
  out.uptime = std::chrono::steady_clock::now() - stream.started;
  return out;
}

} // namespace

jetstream_account_info stream_catalog::info_of(const account_entry& account) const {
  jetstream_account_info info;
  account_usage& used = info.usage;
  used.memory = as_bytes(account.usage->memory.used);
  used.storage = as_bytes(account.usage->disk.used);
  used.reserved_memory = as_bytes(account.registry.reserved(storage_type::memory));
  used.reserved_storage = as_bytes(account.registry.reserved(storage_type::file));
  used.streams = static_cast<std::int64_t>(account.streams.size());
  used.consumers = *account.consumers;
  used.limits = {0, 0, 0, 0, 0, 0, 0, false};
  for (const auto& [tier, limits] : account.share) {
    if (tier == "R1") info.tiers[tier] = used; // every stream has one replica
    (tier.empty() ? used : info.tiers[tier]).limits = limits;
  }
  info.domain = options.domain;
  info.api = {config::jetstream_api_level, account.api->total, account.api->errors, 0};
  return info;
}

jetstream_server_limits stream_catalog::server_limits() const {
  jetstream_server_limits limits;
  limits.max_ack_pending = options.max_ack_pending;
  limits.max_request_batch = options.max_request_batch;
  limits.duplicate_window = options.duplicate_window;
  return limits;
}

stream_registry::rules stream_catalog::rules_for(const jetstream_limits& account) const {
  stream_registry::rules by;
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
  std::unique_lock lock(mutex);
  all.options = options;
  all.options.key = all.options.prev_key = "";
  all.memory = as_bytes(usage->memory.used);
  all.storage = as_bytes(usage->disk.used);
  for (const auto& [name, account] : accounts) {
    if (account.share.empty()) continue;
    ++all.account_count;
    all.reserved_memory += as_bytes(account.registry.reserved(storage_type::memory));
    all.reserved_storage += as_bytes(account.registry.reserved(storage_type::file));
    if (query.depth == depth::totals || (!query.account.empty() && query.account != name)) continue;
    all.accounts.push_back({name, account.it->name_tag(), info_of(account), {}, {}});
    for (const auto& [stream_name, stream] : account.streams) {
      if (stream.restoring || (!query.stream.empty() && query.stream != stream_name)) continue;
      all.accounts.back().statuses.push_back(status_of(stream));
      if (query.depth == depth::statuses || !stream.actor) continue;
      asked.push_back(stream.actor);
      owners.push_back(all.accounts.size() - 1);
    }
  }
  lock.unlock();
  const bool complete = report_streams(system, asked, query.depth == depth::consumers,
                                       [&](std::size_t i, const observe::stream_snapshot& stream) {
                                         all.accounts[owners[i]].streams.push_back(stream);
                                       });
  if (!complete) return error{errc::unavailable, "a stream did not answer in time"};
  return all;
}

} // namespace troupe::jetstream
