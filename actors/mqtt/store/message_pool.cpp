#include "actors/mqtt/store/message_pool.hpp"

#include <algorithm>
#include <functional>

#include "protocol/invariant.hpp"
#include "protocol/mqtt/topic.hpp"

namespace troupe::mqtt {

message_pool::message_pool(record_log& log, uint64_t hash_seed)
    : log_(log), index_(0, {.cache = true, .has_peers = false, .hash_seed = hash_seed}) {}

filter_list& message_pool::join(const std::string& subject) {
  const auto [at, is_new] = lists_.try_emplace(subject);
  filter_list& list = at->second;
  if (is_new) {
    list.subject_ = at->first;
    list.indexed_ = index_.subscribe(&list, subject, {}, {});
    invariant(list.indexed_ != nullptr);
    if (const std::string_view parent = parent_of(subject); !parent.empty())
      list.indexed_parent_ = index_.subscribe(&list, parent, {}, {});
  }
  ++list.readers_;
  return list;
}

void message_pool::leave(filter_list& list, stream_seq from) {
  --list.readers_;
  ++list.leavers_;
  leavers_.push_back({&list, value(from), value(log_.last())});
}

std::span<filter_list* const> message_pool::match(std::string_view subject) {
  matched_.clear();
  if (lists_.empty()) return {};
  for (const routing::subscription* sub : index_.match(subject).plain) {
    auto& list = static_cast<filter_list&>(*sub->owner);
    if (list.readers_ > 0 && !(subject.starts_with('$') && hides_dollar_topics(list.subject_)))
      matched_.push_back(&list);
  }
  return matched_;
}

void message_pool::add(pooled_message message, std::span<filter_list* const> lists) {
  message.count += static_cast<uint32_t>(lists.size());
  invariant(message.count > 0);
  messages_.push(message);
  for (filter_list* list : lists) {
    list->entries.push({message.key, list->readers_});
    if (!std::exchange(list->has_grown_, true)) grown_.push_back(list);
  }
}

void message_pool::expire_at(stream_seq seq, int64_t unix_ms) {
  if (expiries_.size() > 2 * messages_.size() + 1024) {
    std::erase_if(expiries_, [this](const auto& one) { return find(one.second) == nullptr; });
    std::ranges::make_heap(expiries_, std::greater{});
  }
  expiries_.emplace_back(unix_ms, seq);
  std::ranges::push_heap(expiries_, std::greater{});
}

void message_pool::end(pooled_message& message) {
  due_.emplace_back(stream_seq{message.key},
                    message.is_own ? record_kind::own_message : record_kind::message);
  messages_.end(message);
}

void message_pool::release(stream_seq seq) {
  pooled_message* const message = find(seq);
  if (message && --message->count == 0) end(*message);
}

void message_pool::drop(pooled_message& message) {
  dropped_ += message.count;
  end(message);
}

void message_pool::pass(filter_list& list, listed_message& entry) {
  if (entry.count == 0 || --entry.count > 0) return;
  list.entries.end(entry);
  if (!std::exchange(list.is_untidy_, true)) untidy_.push_back(&list);
  release(stream_seq{entry.key});
}

bool message_pool::work(int64_t now_ms, step_budget& budget) {
  expire(now_ms, budget);
  if (dropped_ > 0 && dropped_ * 8 + 1024 > messages_.size() + lists_.size()) sweep_lists();
  for (filter_list* list : untidy_) {
    list->is_untidy_ = false;
    list->entries.tidy();
  }
  untidy_.clear();
  pass_for_leavers(budget);
  messages_.tidy();
  return !leavers_.empty() || next_expiry_ms() < now_ms;
}

void message_pool::pass_for_leavers(step_budget& budget) {
  for (; !leavers_.empty() && budget; leavers_.pop_front()) {
    leaver& next = leavers_.front();
    filter_list& list = *next.list;
    for (listed_message& entry : list.entries.from(next.from)) {
      if (entry.key > next.to) break;
      next.from = entry.key;
      if (!budget) return;
      budget.spend();
      pass(list, entry);
    }
    budget.spend();
    if (--list.leavers_ > 0 || list.readers_ > 0) continue;
    if (list.is_untidy_) std::erase(untidy_, &list);
    if (list.has_grown_) std::erase(grown_, &list);
    index_.unsubscribe(list.indexed_);
    if (list.indexed_parent_) index_.unsubscribe(list.indexed_parent_);
    lists_.erase(std::string(list.subject_));
  }
}

void message_pool::expire(int64_t now_ms, step_budget& budget) {
  for (; next_expiry_ms() < now_ms && budget; budget.spend()) {
    if (pooled_message* message = find(expiries_.front().second)) drop(*message);
    std::ranges::pop_heap(expiries_, std::greater{});
    expiries_.pop_back();
  }
}

/// An absent reader would keep the entries of expired messages for good.
void message_pool::sweep_lists() {
  dropped_ = 0;
  for (auto& [subject, list] : lists_) {
    for (listed_message& entry : list.entries.all())
      if (entry.count != 0 && !find(stream_seq{entry.key})) list.entries.end(entry);
    list.entries.compact();
  }
}

void message_pool::remove_records(size_t at_most) {
  for (; !due_.empty() && at_most > 0; due_.pop_front(), --at_most)
    log_.remove(due_.front().first, due_.front().second);
}

} // namespace troupe::mqtt
