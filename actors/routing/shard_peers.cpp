#include "actors/routing/shard_peers.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <utility>

#include "protocol/jetstream/repeated_requests.hpp"
#include "protocol/peer/publish_group.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::routing {

shard_peers::shard_peers(unsigned reactors, uint64_t hash_seed)
    : shards_(reactors + 1), services_(reactors),
      shared_(reactors > max_copying_reactors ? std::make_shared<shared_interest>(hash_seed)
                                              : nullptr) {}

void shard_peers::add(reactor_index place, shard_handle shard) {
  if ((present() & place_bit(place)) != 0) return;
  shards_[place] = std::move(shard);
  present_.fetch_or(place_bit(place));
  if (has_ended_.load() && place != links_place())
    caf::anon_send_exit(at(place), caf::exit_reason::user_shutdown);
}

void shard_peers::end() {
  has_ended_.store(true);
  for_each(reactors(), [](const shard_handle& shard) {
    caf::anon_send_exit(shard, caf::exit_reason::user_shutdown);
  });
}

void shard_peers::announce(std::span<const interest_batch_ptr> batches) {
  const uint64_t concerned = shared_ ? commit(batches) : ~uint64_t{0};
  const uint64_t origin = place_bit(std::min(batches.front()->from, links_place()));
  for_each(concerned & present() & ~origin, [batches](const shard_handle& shard) {
    for (const interest_batch_ptr& batch : batches)
      caf::anon_send(shard, batch);
  });
}

/// Changes the table. Returns the set of places that need a message about it.
uint64_t shard_peers::commit(std::span<const interest_batch_ptr> batches) {
  bool has_stream = false;
  bool has_leader = false;
  bool has_private = false;
  for (const interest_batch_ptr& batch : batches)
    for (const interest_change& one : batch->changes) {
      has_stream |= is_publish_group(one.queue) && one.subject.starts_with(probe_prefix);
      has_leader |= is_repeat_group(one.queue);
      has_private |= batch->from >= links_place() && is_private_subject(one.subject);
    }
  if (has_stream) has_seen_streams_.store(true);
  const uint64_t watchers = shared_->commit(batches);
  if (has_stream || has_leader) return ~uint64_t{0};
  return watchers | place_bit(links_place()) | (has_private ? private_watchers_.load() : 0);
}

} // namespace troupe::routing
