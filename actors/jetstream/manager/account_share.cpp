#include "actors/jetstream/manager/account_share.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "protocol/auth/claims.hpp"

namespace troupe::jetstream {
namespace {

bool is_system_account(const std::string& name, const config::server_options& options) {
  return name == config::system_account_of(options);
}

bool grants_storage(const claim_jetstream_limits& claimed) {
  return claimed.memory_storage != 0 || claimed.disk_storage != 0;
}

jetstream_limits claimed_limits(const claim_jetstream_limits& claimed) {
  const auto or_unlimited = [](std::int64_t n) { return n > 0 ? n : -1; };
  return {.max_memory = claimed.memory_storage,
          .max_storage = claimed.disk_storage,
          .max_streams = claimed.streams,
          .max_consumers = claimed.consumers,
          .max_ack_pending = or_unlimited(claimed.max_ack_pending),
          .memory_max_stream_bytes = or_unlimited(claimed.memory_max_stream_bytes),
          .storage_max_stream_bytes = or_unlimited(claimed.disk_max_stream_bytes),
          .max_bytes_required = claimed.max_bytes_required};
}

account_share claimed_share(const account_claims& claims) {
  if (grants_storage(claims.limits.jetstream))
    return {{"", claimed_limits(claims.limits.jetstream)}};
  account_share share;
  bool granted = false;
  for (const auto& [tier, limits] : claims.limits.jetstream_tiers) {
    share[tier] = claimed_limits(limits);
    granted = granted || grants_storage(limits);
  }
  return granted ? share : account_share{};
}

jetstream_limits configured_limits(const config::account_jetstream_options& own) {
  return {.max_memory = own.max_memory,
          .max_storage = own.max_storage,
          .max_streams = own.max_streams,
          .max_consumers = own.max_consumers,
          .max_ack_pending = own.max_ack_pending,
          .memory_max_stream_bytes = own.memory_max_stream_bytes,
          .storage_max_stream_bytes = own.storage_max_stream_bytes,
          .max_bytes_required = own.max_bytes_required};
}

enum class domain_direction : std::uint8_t { from_domain, to_domain };

void map_domain(config::account_options& account, const std::string& domain, domain_direction way) {
  if (domain.empty()) return;
  for (const std::string tail : {"INFO", "STREAM.>", "CONSUMER.>", "DIRECT.>", "META.>", "SERVER.>",
                                 "ACCOUNT.>", "$KV.>", "$OBJ.>"}) {
    std::string from = std::string("$JS.").append(domain).append(".API.").append(tail);
    std::string to = tail.starts_with('$') ? tail : "$JS.API." + tail;
    if (way == domain_direction::to_domain) from.swap(to);
    if (std::ranges::none_of(account.mappings, [&](const auto& own) { return own.source == from; }))
      account.mappings.push_back({from, {{to, 100, {}}}});
  }
}

} // namespace

account_share share_of(const config::account_options& account,
                       const config::server_options& options) {
  if (!options.jetstream || is_system_account(account.name, options)) return {};
  if (account.claims) return claimed_share(*account.claims);
  if (account.jetstream) return {{"", configured_limits(*account.jetstream)}};
  if (account.name != config::global_account || options.operators.enabled()) return {};
  const bool alone = std::ranges::all_of(options.accounts, [&](const auto& other) {
    return other.name == account.name || is_system_account(other.name, options);
  });
  return alone ? account_share{{"", jetstream_limits{}}} : account_share{};
}

std::string tier_of(std::int64_t replicas) {
  return 'R' + std::to_string(std::max<std::int64_t>(replicas, 1));
}

const jetstream_limits* limits_for(const account_share& share, std::int64_t replicas) {
  auto at = share.find("");
  if (at == share.end()) at = share.find(tier_of(replicas));
  return at == share.end() ? nullptr : &at->second;
}

void add_domain_mappings(config::account_options& account, const config::server_options& options) {
  map_domain(account, options.js.domain, domain_direction::from_domain);
  const auto fallback = options.default_js_domain.find(account.name);
  if (fallback != options.default_js_domain.end() && share_of(account, options).empty())
    map_domain(account, fallback->second, domain_direction::to_domain);
}

config::server_options with_domain_mappings(config::server_options options) {
  for (config::account_options& account : options.accounts)
    add_domain_mappings(account, options);
  config::account_options global;
  global.name = config::global_account;
  global.mappings = std::move(options.mappings);
  add_domain_mappings(global, options);
  options.mappings = std::move(global.mappings);
  return options;
}

} // namespace troupe::jetstream
