#include "actors/jetstream/stream/message_expiry.hpp"

#include "protocol/invariant.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

using search_outcome = storage::search_result::outcome;

/// One step of a search in order. All messages before the result's sequence are old.
storage::search_result walk_old(const storage::stream_store& store, std::int64_t young_from) {
  stream_seq from = store.old_segments_end(young_from);
  for (step_budget budget; budget;) {
    const storage::search_result next = store.next(any_tail, from, 1);
    if (next.what != search_outcome::found) return {};
    const auto m = store.read(next.sequence);
    if (would_wait(m)) return {search_outcome::needs_read, next.sequence};
    if (!m || m->time >= young_from) return next;
    budget.spend(m);
    from = next.sequence + 1;
  }
  return {search_outcome::more, from};
}

} // namespace

void message_expiry::add_ttl(const storage::stream_store& store, const storage::message_view& m,
                             std::int64_t seconds) {
  if (seconds > never / second_ns) return;
  // Messages that were removed before their time stay in the heap until they are the majority.
  if (ttls_.size() > 2 * store.totals().messages + items_per_step) {
    std::erase_if(ttls_, [&](const auto& one) { return !store.contains(one.second); });
    std::ranges::make_heap(ttls_, std::greater{});
  }
  ttls_.emplace_back(later_by(m.time, std::chrono::seconds(seconds)), m.sequence);
  std::ranges::push_heap(ttls_, std::greater{});
}

std::optional<stream_seq> message_expiry::expire(const stream_config& config,
                                                 storage::stream_store& store, std::int64_t now,
                                                 const remover& remove) {
  const std::chrono::nanoseconds max_age = config.max_age;
  if (max_age.count() <= 0) age_due_ = never;
  if (age_due_ <= now && store.totals().first < store.cold_end())
    if (const auto missing = expire_cold(max_age, store, now)) return missing;
  if (age_due_ <= now) {
    const bool may_hold_ttls = config.allow_msg_ttl || config.mirror || !config.sources.empty();
    if (!may_hold_ttls)
      if (const auto missing = cut_off_old(max_age, store, now)) return missing;
    if (const auto missing = expire_old(max_age, store, now, remove)) return missing;
  }
  return expire_ttls(store, now, remove);
}

/// Removes whole segments, which needs no object. Local messages wait until all are gone.
std::optional<stream_seq> message_expiry::expire_cold(std::chrono::nanoseconds max_age,
                                                      storage::stream_store& store,
                                                      std::int64_t now) {
  const auto all = store.cold_segments();
  const auto young = std::ranges::find_if(all, [&](const auto& in) {
    return in->messages > 0 && later_by(in->last_time, max_age) > now;
  });
  const bool is_any_young = young != all.end();
  const std::int64_t due = is_any_young ? later_by((*young)->last_time, max_age) : now;
  const auto missing =
      store.remove_before(is_any_young ? (*young)->first() : store.cold_end()).needs_read;
  if (!missing) age_due_ = due;
  return missing;
}

/// Where times are known to rise, it reads only the messages of a binary search.
std::optional<stream_seq> message_expiry::cut_off_old(std::chrono::nanoseconds max_age,
                                                      storage::stream_store& store,
                                                      std::int64_t now) const {
  const storage::store_state all = store.totals();
  const std::int64_t young_from = now - max_age.count() + 1;
  const storage::search_result young =
      all.first >= ordered_from_ ? store.first_at(young_from) : walk_old(store, young_from);
  const bool needs_read = young.what == search_outcome::needs_read;
  if (needs_read && all.first >= ordered_from_) return young.sequence;
  const stream_seq stays = young.what == search_outcome::none ? all.last + 1 : young.sequence;
  if (stays > all.first)
    if (const auto missing = store.remove_before(stays).needs_read) return missing;
  return needs_read ? std::optional{young.sequence} : std::nullopt;
}

std::optional<stream_seq> message_expiry::expire_old(std::chrono::nanoseconds max_age,
                                                     storage::stream_store& store, std::int64_t now,
                                                     const remover& remove) {
  for (step_budget budget; budget;) {
    const storage::search_result oldest = store.next(any_tail, mortal_from_, 1);
    if (oldest.what != storage::search_result::outcome::found) {
      age_due_ = never;
      break;
    }
    const auto m = store.read(oldest.sequence);
    if (would_wait(m)) return oldest.sequence;
    budget.spend(m);
    if (m && later_by(m->time, max_age) > now) {
      age_due_ = later_by(m->time, max_age);
      break;
    }
    if (!m) {
      const auto gone = store.remove(oldest.sequence);
      if (!gone && gone.error().code == errc::unavailable) return oldest.sequence;
      if (!gone) {
        age_due_ = now + second_ns; // not damaged, but the disk does not give it now
        break;
      }
    } else if (read_publish_headers(m->headers).ttl.what != message_ttl::kind::never) {
      if (const auto missing = remove(*m)) return missing;
    }
    mortal_from_ = oldest.sequence + 1;
  }
  return std::nullopt;
}

std::optional<stream_seq> message_expiry::expire_ttls(storage::stream_store& store,
                                                      std::int64_t now, const remover& remove) {
  for (step_budget budget; budget && ttl_due() <= now;) {
    const stream_seq seq = ttls_.front().second;
    const auto m = store.read(seq);
    if (would_wait(m)) return seq;
    budget.spend(m);
    std::ranges::pop_heap(ttls_, std::greater{});
    ttls_.pop_back();
    if (m) invariant(!remove(*m)); // a stream with TTLs is not paged
    else if (store.contains(seq) && !store.remove(seq)) add_ttl(store, {seq, now, {}, {}, {}}, 1);
  }
  if (ttls_.empty()) ttls_.shrink_to_fit();
  return std::nullopt;
}

} // namespace troupe::jetstream
