#include "actors/jetstream/migrate/space_plan_core.hpp"

#include <algorithm>
#include <format>
#include <functional>
#include <limits>
#include <utility>

#include "actors/observe/units.hpp"

namespace troupe::jetstream {
namespace {

constexpr double endless_room = std::numeric_limits<double>::infinity();
constexpr std::int64_t highest_room_tier = 5;

double room_limit(json_value limit) { return limit.is_number() ? limit.amount() : endless_room; }

std::size_t room_kind(const stream_config& of) {
  return of.storage == storage_type::memory ? 1 : 0;
}

double room_copies(const stream_config& of) {
  return static_cast<double>(std::max<std::int64_t>(of.num_replicas, 1));
}

error lack_of_room(const std::string& why) {
  return {errc::unavailable, "Troupe has no room for it: " + why};
}

} // namespace

void space_plan_core::add_server(json_value statusz) {
  const double disk = room_limit(statusz["max_storage"]);
  const double memory = room_limit(statusz["max_memory"]);
  servers_.push_back(
      {space{std::min(disk - statusz["storage"].amount(), room_limit(statusz["disk_free"])), disk},
       space{memory - statusz["memory"].amount(), memory}});
}

void space_plan_core::add_account(const std::string& name, const json_value& info) {
  if (!info["tiers"].exists()) return add_share({name, 0}, info);
  for (std::int64_t replicas = 1; replicas <= highest_room_tier; ++replicas)
    if (const json_value tier = info["tiers"][std::format("R{}", replicas)]; tier.exists())
      add_share({name, replicas}, tier);
}

/// The limit of a tier is for one replica, a plain limit for all.
void space_plan_core::add_share(share_key key, json_value usage) {
  const auto factor = static_cast<double>(std::max<std::int64_t>(key.second, 1));
  const auto left = [&](const std::string& kind) {
    const double limit = room_limit(usage["limits"]["max_" + kind]);
    return space{limit * factor - usage[kind].amount(), limit - usage["reserved_" + kind].amount()};
  };
  const double streams = usage.at("/limits/max_streams").amount();
  shares_[std::move(key)] = {{left("storage"), left("memory")},
                             streams > 0 ? streams - usage["streams"].amount() : endless_room};
}

space_plan_core::share_key space_plan_core::key_of(const std::string& account,
                                                   const stream_config& stream) const {
  return {account, shares_.contains({account, 0}) ? 0 : stream.num_replicas};
}

bool space_plan_core::account_has_room(const std::string& account, const stream_config& stream,
                                       std::uint64_t bytes) const {
  const auto at = shares_.find(key_of(account, stream));
  return at == shares_.end()
         || static_cast<double>(bytes) * room_copies(stream)
                <= at->second.room[room_kind(stream)].unused;
}

result<void> space_plan_core::take(const std::string& account, const stream_config& stream,
                                   std::uint64_t bytes) {
  const std::size_t kind = room_kind(stream);
  const double copies = room_copies(stream);
  const space need{static_cast<double>(bytes),
                   static_cast<double>(std::max<std::int64_t>(stream.max_bytes, 0))};
  const auto own = shares_.find(key_of(account, stream));
  const double reserved = need.unreserved * (shares_.contains({account, 0}) ? copies : 1);
  if (own != shares_.end()) {
    const space left = own->second.room[kind];
    if (own->second.streams < 1) return lack_of_room("raise `max_streams` of its account");
    if (!account_has_room(account, stream, bytes))
      return lack_of_room(std::format("it takes {} of its account, which has {} left. Raise that",
                                      observe::format_bytes(need.unused * copies),
                                      observe::format_bytes(std::max(left.unused, 0.0))));
    if (reserved > std::max(left.unreserved, 0.0))
      return lack_of_room("its account cannot reserve its `max_bytes`. Raise the account's limit");
  }
  std::ranges::sort(servers_, std::greater{}, [&](const spaces& one) { return one[kind].unused; });
  // The meta leader refuses more replicas than servers.
  const auto wanted = std::min(static_cast<std::size_t>(copies), servers_.size());
  std::vector<space*> chosen;
  for (spaces& one : servers_)
    if (chosen.size() < wanted && need.unused <= one[kind].unused
        && need.unreserved <= one[kind].unreserved)
      chosen.push_back(&one[kind]);
  if (chosen.size() < wanted)
    return lack_of_room(
        std::format("it needs {} on {}, and finds that on {}. Raise {}",
                    observe::format_bytes(std::max(need.unused, need.unreserved)),
                    observe::format_count(wanted, "server"), chosen.size(),
                    kind == 1 ? "`max_memory_store`" : "`max_file_store`, or free the disks"));
  for (space* const one : chosen)
    *one = {one->unused - need.unused, one->unreserved - need.unreserved};
  if (own == shares_.end()) return {};
  own->second.room[kind].unused -= need.unused * copies;
  own->second.room[kind].unreserved -= reserved;
  own->second.streams -= 1;
  return {};
}

} // namespace troupe::jetstream
