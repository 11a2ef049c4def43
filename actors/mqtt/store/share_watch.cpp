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

} // namespace

bool share_watch::is_due() const {
  return s_.messages.added_bytes() - added_bytes_ > s_.share_bytes / 16 || s_.now_ms >= again_ms_
         || again_ms_ > s_.now_ms + share_round_ms;
}

bool share_watch::advance(step_budget& budget) {
  if (std::exchange(share_bytes_, s_.share_bytes) > s_.share_bytes) {
    is_first_round_ = true;
    unseen_.clear();
    again_ms_ = 0;
  }
  if (unseen_.empty()) {
    if (!is_due()) return false;
    added_bytes_ = s_.messages.added_bytes();
    again_ms_ = s_.now_ms + share_round_ms;
    large_ = largest_bytes_ = 0;
    if (s_.log.store().totals().bytes > s_.share_bytes / 4 || s_.withheld > 0)
      for (const auto& [number, session] : s_.sessions)
        unseen_.push_back(number);
  }
  for (; !unseen_.empty(); unseen_.pop_back(), budget.spend()) {
    if (!budget) return true;
    if (stored_session* session = s_.find(unseen_.back())) judge(*session, budget);
  }
  is_first_round_ = false;
  if (large_ > 0)
    s_.port.report("share",
                   "a session holds over half of mqtt.max_session_bytes: let its client catch "
                   "up, or raise that limit; last "
                       + largest_ + ", with " + std::to_string(largest_bytes_) + " of "
                       + std::to_string(s_.share_bytes) + " bytes the largest of "
                       + std::to_string(large_));
  return false;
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

void share_watch::judge(stored_session& session, step_budget& budget) {
  forget_expired(session, budget);
  for (shared_group* group : session.groups)
    forget_expired(*group, budget);
  const std::vector<queue_part> parts = queue_of(session);
  budget.spend(session.filters.size() / 4);
  uint64_t bytes = 0;
  for (const queue_part& part : parts)
    bytes += part.bytes;
  if (bytes > s_.share_bytes / 2 && parts.size() > 1) {
    budget.spend(8 * parts.size());
    bytes = without_overlaps(parts, bytes);
  }
  if (exceeds_share(session, bytes)) {
    if (s_.messages.sweep_lists()) return judge(session, budget);
    s_.port.report("ended",
                   "a session exceeds mqtt.max_session_bytes, and is ended with its messages; last "
                       + session.name() + ", with " + std::to_string(bytes) + " bytes");
    allowed_.erase(session.number);
    return table_.remove(session);
  }
  bytes = std::max(bytes, shared_bytes_of(session));
  if (bytes <= s_.share_bytes / 2) return;
  ++large_;
  if (bytes <= largest_bytes_) return;
  largest_bytes_ = bytes;
  largest_ = session.name();
}

} // namespace troupe::mqtt
