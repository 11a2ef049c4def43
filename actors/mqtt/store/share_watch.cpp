#include "actors/mqtt/store/share_watch.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::mqtt {
namespace {

constexpr int64_t share_round_ms = 5000;

struct queue_part {
  std::span<listed_message> entries;
  uint64_t bytes = 0;
};

/// A shared subscription counts from when all its members are away.
std::vector<queue_part> queue_of(const stored_session& session) {
  std::vector<queue_part> parts;
  const auto add = [&](filter_list* list, std::span<listed_message> entries) {
    if (!entries.empty()) parts.push_back({entries, list->bytes_of(entries)});
  };
  for (const auto& [key, filter] : session.filters)
    add(filter.list, filter.queued(session.progress.cursor));
  for (const shared_group* group : session.groups)
    if (group->online.empty())
      add(group->list,
          group->list->entries.from(value(std::max(group->record.cursor, group->left_at)) + 1));
  return parts;
}

/// Its longest shared queue. That is a reason to warn, also where it is none to end a member.
uint64_t shared_bytes_of(const stored_session& session) {
  uint64_t most = 0;
  for (const shared_group* group : session.groups)
    if (const auto entries = group->list->entries.from(value(group->record.cursor) + 1);
        !entries.empty())
      most = std::max(most, group->list->bytes_of(entries));
  return most;
}

/// Filters may overlap. Samples tell how much of the sum is counted more than once.
uint64_t without_overlaps(const std::vector<queue_part>& parts, uint64_t sum) {
  constexpr uint64_t samples = 61;
  const uint64_t step = sum / samples + 1;
  uint64_t bytes = 0, at = step / 2;
  for (const queue_part& part : parts) {
    for (; at < part.bytes; at += step) {
      const uint64_t key = filter_list::entry_at(part.entries, at).key;
      bytes += step / static_cast<uint64_t>(std::ranges::count_if(parts, [key](const auto& one) {
                 return std::ranges::binary_search(one.entries, key, {}, &listed_message::key);
               }));
    }
    at -= part.bytes;
  }
  return bytes;
}

/// A login rewrites records even in a full store, which is no growth.
uint64_t growth_before_end(const store_room& room) {
  constexpr int64_t min_growth_bytes = 4096;
  return static_cast<uint64_t>(std::max(room.reserve() / 4, min_growth_bytes));
}

uint64_t weight_of(const stored_session& session, uint64_t bytes) {
  return session.peer ? bytes / 2 : bytes;
}

} // namespace

bool share_watch::is_round_due() const {
  return s_.messages.added_bytes() - added_bytes_ > s_.share_bytes / 16 || s_.now_ms >= again_ms_
         || again_ms_ > s_.now_ms + share_round_ms;
}

bool share_watch::advance(step_budget& budget) {
  const bool has_room = s_.room.has_value();
  const bool is_new_share = std::exchange(had_room_, has_room) != has_room;
  if (std::exchange(share_bytes_, s_.share_bytes) > s_.share_bytes || is_new_share) {
    is_first_round_ = true;
    unseen_.clear();
    candidates_.clear();
    again_ms_ = 0;
  }
  awaits_freeing_ &= s_.messages.is_freeing();
  if (unseen_.empty()) {
    if (may_end_largest()) end_largest(budget);
    if (!is_round_due()) return false;
    begin_round();
  }
  for (; !unseen_.empty(); unseen_.pop_back(), budget.spend()) {
    if (!budget) return true;
    if (stored_session* session = s_.find(unseen_.back())) judge(*session, budget);
  }
  end_round();
  return false;
}

void share_watch::begin_round() {
  added_bytes_ = s_.messages.added_bytes();
  again_ms_ = s_.now_ms + share_round_ms;
  large_ = largest_bytes_ = 0;
  candidates_.clear();
  if (is_large(2 * store_bytes()) || s_.withheld > 0)
    for (const auto& [number, session] : s_.sessions)
      unseen_.push_back(number);
}

void share_watch::end_round() {
  is_first_round_ = false;
  std::ranges::sort(candidates_);
  if (candidates_.empty() || !s_.room) grace_.reset();
  else if (!grace_) grace_ = {s_.now_ms + warning_ms, store_bytes() + growth_before_end(*s_.room)};
  if (large_ == 0) return;
  const std::string largest = largest_ + ", with " + std::to_string(largest_bytes_);
  const std::string rank = " bytes the largest of " + std::to_string(large_);
  if (!s_.room)
    return s_.port.report("share", "a session holds over half of mqtt.max_session_bytes: let its "
                                   "client catch up, or raise that limit; last "
                                       + largest + " of " + std::to_string(s_.share_bytes) + rank);
  s_.port.report("share", "a session holds many messages, and is ended if the store runs short of "
                          "room: let its client catch up, or make room; last "
                              + largest + rank + ", while " + std::string(s_.room->name())
                              + " leaves " + std::to_string(s_.room->free()) + " bytes");
}

void share_watch::forget_expired(list_reader& reader, step_budget& budget) {
  if (!reader.withheld) return;
  auto& all = reader.withheld->all;
  for (auto at = all.begin(); at != all.end() && budget; budget.spend()) {
    if (s_.messages.find(at->second.begin()->first)) ++at;
    else s_.release_withheld(reader, at->second.size() == 1 ? at++ : at);
  }
}

bool share_watch::exceeds_share(const stored_session& session, uint64_t bytes) {
  const uint64_t share = s_.share_bytes;
  if (bytes <= share) {
    allowed_.erase(session.number);
    return false;
  }
  uint64_t& allowed = allowed_.try_emplace(session.number, share).first->second;
  if (is_first_round_) allowed = bytes + share / 4;
  if (!session.peer) return bytes > allowed;
  allowed = std::max(allowed, std::min(bytes + share / 4, 2 * share));
  return bytes > (allowed > 2 * share ? allowed + share : 2 * share);
}

bool share_watch::is_large(uint64_t bytes) const {
  return s_.room ? s_.room->is_large(static_cast<int64_t>(bytes)) : bytes > s_.share_bytes / 2;
}

uint64_t share_watch::queued_bytes(const stored_session& session, step_budget& budget) const {
  const std::vector<queue_part> parts = queue_of(session);
  budget.spend(session.filters.size() / 4);
  uint64_t bytes = 0;
  for (const queue_part& part : parts)
    bytes += part.bytes;
  if (parts.size() <= 1 || !is_large(bytes)) return bytes;
  budget.spend(8 * parts.size());
  return without_overlaps(parts, bytes);
}

void share_watch::judge(stored_session& session, step_budget& budget) {
  forget_expired(session, budget);
  for (shared_group* group : session.groups)
    forget_expired(*group, budget);
  uint64_t bytes = queued_bytes(session, budget);
  if (s_.room) {
    if (is_large(bytes)) candidates_.emplace_back(weight_of(session, bytes), session.number);
  } else if (exceeds_share(session, bytes)) {
    if (s_.messages.sweep_lists()) return judge(session, budget);
    return end(session, bytes, "a session exceeds mqtt.max_session_bytes, and");
  }
  bytes = std::max(bytes, shared_bytes_of(session));
  if (!is_large(bytes)) return;
  ++large_;
  if (bytes <= largest_bytes_) return;
  largest_bytes_ = bytes;
  largest_ = session.name();
}

bool share_watch::may_end_largest() const {
  return s_.room && s_.room->is_short() && unseen_.empty() && !candidates_.empty() && grace_
         && !awaits_freeing_
         && (s_.now_ms >= grace_->until_ms || store_bytes() >= grace_->store_bytes);
}

/// A disk shows freed room late. So the next session goes at once only if this one has shared most
/// of its messages with others.
void share_watch::end_largest(step_budget& budget) {
  s_.messages.sweep_lists();
  const auto [weight, number] = candidates_.back();
  candidates_.pop_back();
  stored_session* const session = s_.find(number);
  const uint64_t bytes = session ? queued_bytes(*session, budget) : 0;
  if (!session || !is_large(bytes)) return;
  if (const std::pair now{weight_of(*session, bytes), number}; now.first < weight) {
    const auto place = std::ranges::lower_bound(candidates_, now);
    if (place != candidates_.end()) return void(candidates_.insert(place, now)); // it has shrunk
  }
  grace_ = {s_.now_ms + warning_ms, store_bytes() - std::min(store_bytes(), bytes / 2)};
  awaits_freeing_ = true;
  end(*session, bytes,
      "the store is short of room under " + std::string(s_.room->name()) + ", so a large session");
}

void share_watch::end(stored_session& session, uint64_t bytes, const std::string& why) {
  s_.port.report("ended", why + " is ended with its messages; last " + session.name() + ", with "
                              + std::to_string(bytes) + " bytes");
  allowed_.erase(session.number);
  table_.remove(session);
}

} // namespace troupe::mqtt
