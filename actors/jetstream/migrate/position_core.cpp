#include "actors/jetstream/migrate/position_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/migrate/span_set.hpp"

namespace troupe::jetstream {

std::uint64_t deliveries_above_floor(const consumer_summary& of) {
  return of.delivered.consumer - std::min(of.delivered.consumer, of.floor.consumer);
}

std::vector<std::uint64_t> without_seen_acks(const moved_consumer& consumer, ack_policy policy,
                                             std::vector<std::uint64_t> sequences,
                                             std::uint64_t most) {
  if (sequences.size() > most)
    sequences.erase(sequences.begin(), sequences.end() - static_cast<std::ptrdiff_t>(most));
  span_set acked;
  for (const sequence_span span : consumer.acked)
    acked.add(span);
  if (policy != ack_policy::explicit_acks) acked.add({0, acked.highest()});
  std::erase_if(sequences, [&](std::uint64_t sequence) { return acked.contains(sequence); });
  return sequences;
}

found_position find_position(const moved_consumer& consumer, ack_policy policy,
                             std::vector<std::uint64_t> kept, std::int64_t now) {
  const consumer_summary& summary = consumer.summary;
  if (policy == ack_policy::none || summary.pending == 0) kept.clear();
  // Before the first ack the floor may lie below the consumer's start.
  const std::uint64_t most = std::max(deliveries_above_floor(summary), summary.pending);
  kept = without_seen_acks(consumer, policy, std::move(kept), most);

  found_position out;
  if (policy == ack_policy::explicit_acks)
    out.surplus = kept.size() - std::min<std::uint64_t>(kept.size(), summary.pending);
  const std::uint64_t deliveries = std::max<std::uint64_t>(summary.delivered.consumer, kept.size());
  std::uint64_t number = std::min(summary.floor.consumer, deliveries - kept.size());
  storage::consumer_state& state = out.state;
  state.delivered = {storage::consumer_seq{deliveries}, stream_seq{summary.delivered.stream}};
  state.ack_floor = state.delivered;
  if (!kept.empty())
    state.ack_floor = {storage::consumer_seq{number}, stream_seq{kept.front() - 1}};
  for (const std::uint64_t sequence : kept)
    state.pending.push_back({stream_seq{sequence}, storage::consumer_seq{++number}, now, 1});
  return out;
}

void add_failed_jobs(storage::consumer_state& state, std::span<const std::uint64_t> failed,
                     std::int64_t max_deliver) {
  if (failed.empty()) return;
  const auto deliveries =
      static_cast<std::uint32_t>(std::clamp<std::int64_t>(max_deliver, 1, INT32_MAX));
  state.pending.insert(state.pending.begin(), failed.size(), {{}, {}, 0, deliveries});
  for (std::size_t n = 0; n < failed.size(); ++n)
    state.pending[n].stream = stream_seq{failed[n]};
  std::uint64_t number =
      std::max<std::uint64_t>(value(state.ack_floor.consumer), failed.size()) - failed.size();
  state.ack_floor = {storage::consumer_seq{number}, stream_seq{failed.front() - 1}};
  for (storage::pending_message& m : state.pending)
    m.consumer = storage::consumer_seq{++number};
}

bool knows_all_acks(ack_policy policy, const consumer_summary& watched,
                    const consumer_summary& now) {
  const auto has_no_gap = [](const consumer_summary& of) {
    return of.pending == 0 || of.pending >= deliveries_above_floor(of);
  };
  return policy != ack_policy::explicit_acks || has_no_gap(watched) || has_no_gap(now)
         || now.floor.stream >= watched.delivered.stream;
}

} // namespace troupe::jetstream
