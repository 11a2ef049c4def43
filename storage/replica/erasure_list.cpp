#include "storage/replica/erasure_list.hpp"

#include <string_view>
#include <utility>

namespace troupe::storage {
namespace {

constexpr std::string_view erasure_list_name = ">erased";

/// The consumer sequence counts the erasures, and the time is the index of the entry.
std::vector<pending_message> pending_erasures(const consumer_replay& consumers) {
  for (stored_consumer& one : consumers.copy())
    if (one.name == erasure_list_name) return std::move(one.state.pending);
  return {};
}

} // namespace

void list_erasures(consumer_log& log, std::span<const stream_seq> erased, raft::log_index entry) {
  consumer_number list{};
  std::uint64_t count = 0;
  log.replayed().visit([&](const stored_consumer& one) {
    if (one.name != erasure_list_name) return;
    list = one.number;
    count = value(one.state.delivered.consumer);
  });
  if (list == consumer_number{}) list = log.create(erasure_list_name, {}, 0);

  const std::uint64_t total = count + erased.size();
  if (total / least_listed_erasures != count / least_listed_erasures)
    for (const pending_message& old : pending_erasures(log.replayed()))
      if (total - value(old.consumer) >= least_listed_erasures) log.acked(list, old.stream);
  for (const stream_seq sequence : erased)
    log.delivered(list, sequence, consumer_seq{++count}, static_cast<std::int64_t>(value(entry)),
                  1);
}

std::vector<listed_erasure> listed_erasures(const consumer_replay& consumers) {
  const std::vector<pending_message> pending = pending_erasures(consumers);
  std::vector<listed_erasure> all;
  all.reserve(pending.size());
  for (const pending_message& one : pending)
    all.push_back({one.stream, raft::log_index{static_cast<std::uint64_t>(one.time)}});
  return all;
}

} // namespace troupe::storage
