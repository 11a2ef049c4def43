#include "actors/jetstream/imported/copy_choice.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "storage/stream_metadata.hpp"

namespace troupe::jetstream {
namespace {

/// A later first sequence has seen a purge or acks that the other copy has missed. Beyond that
/// nothing tells a removal from a loss, so the copy with more messages wins.
auto rank_of_copy(const held_copy& copy) {
  const storage::copy_extent& extent = copy.extent;
  return std::tuple{extent.last, !extent.is_damaged, extent.first, extent.messages, copy.id};
}

/// The replicas of a consumer have applied the same deliveries and acks, some more and some fewer.
auto progress_of(const storage::consumer_state& state) {
  return std::tuple{state.delivered.stream, state.delivered.consumer, -std::ssize(state.pending),
                    state.ack_floor.stream};
}

/// A copy that lags may still have a deleted namesake. Replicas note their creation a little apart.
bool supersedes(const storage::stored_consumer& one, const storage::stored_consumer& other) {
  constexpr std::uint64_t minute_ns = 60'000'000'000;
  const auto apart = static_cast<std::uint64_t>(std::max(one.created, other.created))
                     - static_cast<std::uint64_t>(std::min(one.created, other.created));
  return apart > minute_ns ? one.created > other.created
                           : progress_of(one.state) > progress_of(other.state);
}

} // namespace

bool is_same_stream(const storage::copy_extent& one, const storage::copy_extent& other) {
  return one.created == other.created || one.created == 0 || other.created == 0;
}

copy_choice choose_copy(const held_copy& own, std::span<const remote_copy> others) {
  copy_choice out;
  std::set<std::string_view> servers(own.servers.begin(), own.servers.end());
  bool is_best = true, is_rescued = own.is_rescued, is_superseded = false;
  storage::copy_extent dated = own.extent; // a copy without a date is of the latest stream
  if (dated.created == 0)
    for (const auto& [node, other] : others)
      dated.created = std::max(dated.created, other.extent.created);
  for (const auto& [node, other] : others) {
    if (!is_same_stream(dated, other.extent)) {
      is_superseded = is_superseded || other.extent.created > dated.created;
      continue;
    }
    out.holders.push_back(node);
    servers.insert(other.servers.begin(), other.servers.end());
    is_best = is_best && rank_of_copy(other) < rank_of_copy(own);
    is_rescued = is_rescued || other.is_rescued;
    out.do_copies_differ = out.do_copies_differ || other.extent.last != own.extent.last
                           || other.extent.messages != own.extent.messages;
  }
  using enum copy_choice::outcome;
  out.servers = std::ssize(servers);
  if (is_superseded || own.has_heir) out.what = yields;
  else if (out.servers >= own.replicas || is_rescued) out.what = is_best ? goes_on : yields;
  return out;
}

bool merge_consumer(consumers_by_name& into, storage::stored_consumer consumer) {
  const auto [at, is_new] = into.try_emplace(consumer.name);
  // Such an entry refers to the messages of its own copy.
  if (!is_new && (storage::is_metadata(consumer.name) || !supersedes(consumer, at->second)))
    return false;
  consumer.number = at->second.number;
  at->second = std::move(consumer);
  return true;
}

} // namespace troupe::jetstream
