#include "actors/jetstream/meta/admission.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/cold_rules.hpp"

namespace troupe::jetstream {
namespace {

std::int64_t saturated_sum(std::int64_t sum, std::int64_t bytes, std::int64_t times) {
  for (; times > 0; --times)
    sum +=
        std::min(std::max<std::int64_t>(bytes, 0), std::numeric_limits<std::int64_t>::max() - sum);
  return sum;
}

std::int64_t counted_replicas(const stream_config& config) {
  return std::clamp<std::int64_t>(config.num_replicas, 1, 5);
}

} // namespace

api_error lack_of_room(storage_type kind) {
  return make_api_error(kind == storage_type::memory ? api_errc::memory_resources_exceeded
                                                     : api_errc::storage_resources_exceeded);
}

std::int64_t stream_admission::copies_of(const stream_config& config) const {
  return call_.tier.empty() ? counted_replicas(config) : 1;
}

std::vector<stream_admission::counted_stream>
stream_admission::others(const stream_config& config) const {
  std::vector<counted_stream> out;
  const auto add = [&](const catalog_account& in) {
    for (const auto& [name, stream] : in.streams) {
      const stream_config* other = in.registry.find(name);
      if (name != call_.stream
          && (call_.tier.empty() || counted_replicas(*other) == counted_replicas(config)))
        out.push_back({stream.get(), other});
    }
  };
  add(catalog_.account(call_.account));
  add(waiting_);
  add(restores_);
  return out;
}

stream_registry::rules stream_admission::rules_for(const stream_config& config) const {
  stream_registry::rules by;
  by.account = call_.limits;
  by.server = call_.server;
  by.server.size_factor = view_.request_size_factor;
  if (view_.cold_obstacle) by.cold_obstacle = view_.cold_obstacle(call_.account);
  stream_registry::rules::others sums;
  const auto reserve = [&sums](const stream_config& of, std::int64_t times) {
    std::int64_t& sum =
        of.storage == storage_type::memory ? sums.reserved_memory : sums.reserved_storage;
    sum = saturated_sum(sum, reserved_bytes_of(of), times);
  };
  if (by.account.max_streams > 0 || by.account.max_memory >= 0 || by.account.max_storage >= 0) {
    for (const counted_stream& other : others(config)) {
      ++sums.streams;
      reserve(*other.config, copies_of(*other.config));
    }
    reserve(config, copies_of(config) - 1);
  }
  by.in_cluster = sums;
  return by;
}

std::optional<api_error> stream_admission::check_reserved(const stream_config& config) const {
  if (const auto at = waiting_.streams.find(call_.stream); at != waiting_.streams.end())
    return explained_error(api_errc::cluster_not_avail,
                           "a stream of this name exists: " + at->second->unsupported);
  if (restores_.streams.contains(call_.stream))
    return explained_error(
        call_.what == api_call::stream_restore ? api_errc::stream_name_exist_restore_failed
                                               : api_errc::stream_name_exist,
        "an unfinished restore holds the name. Retry if that fails or times out");
  const stream_config* old = catalog_.account(call_.account).registry.find(call_.stream);
  if (old != nullptr && old->subjects == config.subjects) return std::nullopt;
  if (auto why = restores_.registry.check_others(config, view_.request_size_factor)) return why;
  return waiting_.registry.check_others(config, view_.request_size_factor);
}

std::optional<api_error> stream_admission::check_scaling(const stream_config& next) const {
  const catalog_account& in = catalog_.account(call_.account);
  const std::int64_t added =
      counted_replicas(next) - counted_replicas(*in.registry.find(call_.stream));
  if (added == 0 || (added < 0 && call_.tier.empty())) return std::nullopt;
  const jetstream_limits& limits = call_.limits;
  const std::vector<counted_stream> rest = others(next);
  if (!call_.tier.empty() && limits.max_streams > 0 && std::ssize(rest) >= limits.max_streams)
    return make_api_error(api_errc::maximum_streams_limit);
  const auto size_of = [this](const stream_assignment& stream, const stream_config& config) {
    const auto bytes = static_cast<std::int64_t>(view_.size_of(stream.id));
    return config.max_bytes > 0 ? std::min(bytes, config.max_bytes) : bytes;
  };
  std::int64_t used =
      saturated_sum(0, size_of(*in.streams.at(call_.stream), next), copies_of(next));
  std::int64_t reserved = saturated_sum(0, reserved_bytes_of(next), copies_of(next));
  for (const auto& [entry, config] : rest) {
    if (config->storage != next.storage) continue;
    used = saturated_sum(used, size_of(*entry, *config), copies_of(*config));
    reserved = saturated_sum(reserved, reserved_bytes_of(*config), copies_of(*config));
  }
  const std::int64_t limit =
      next.storage == storage_type::memory ? limits.max_memory : limits.max_storage;
  if (limit < 0 || std::max(used, reserved) <= limit) return std::nullopt;
  return lack_of_room(next.storage);
}

std::optional<api_error> stream_admission::check_share(const stream_config& config,
                                                       std::size_t bytes) const {
  const assignment_ptr old = catalog_.find(call_.account, call_.stream);
  if (old && bytes <= old->config.size()) return std::nullopt;
  const auto exceeded = [](std::int64_t share) {
    return explained_error(api_errc::account_resources_exceeded,
                           "the configurations of its streams may have "
                               + std::to_string(share >> 20) + " MiB in all");
  };
  std::uint64_t all =
      catalog_weight(bytes) + restores_.weight + catalog_.weight_of_deleted(call_.account);
  all += catalog_.account(call_.account).weight - (old ? catalog_weight(old->config.size()) : 0);
  if (std::cmp_greater(all, most_share)) return exceeded(most_share);
  const jetstream_limits& limits = call_.limits;
  if (limits.max_memory < 0 || limits.max_storage < 0) return std::nullopt;
  const std::int64_t share =
      std::max(saturated_sum(limits.max_memory, limits.max_storage, 1), least_share);
  std::uint64_t used = catalog_weight(bytes);
  for (const counted_stream& other : others(config))
    used += catalog_weight(other.entry->config.size());
  if (std::cmp_greater(used, share)) return exceeded(share);
  return std::nullopt;
}

} // namespace troupe::jetstream
