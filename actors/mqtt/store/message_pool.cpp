#include "actors/mqtt/store/message_pool.hpp"

#include <algorithm>
#include <functional>

#include "protocol/invariant.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/topic.hpp"

namespace troupe::mqtt {

namespace {

constexpr uint64_t offset_unit_bytes = 32;

/// With the head of its record.
uint32_t offset_units_of(const pooled_message& message) {
  return static_cast<uint32_t>(message.bytes / offset_unit_bytes + 2);
}

} // namespace

void filter_list::add(const pooled_message& message, uint32_t readers) {
  entries.push({message.key, readers, end_offset_});
  end_offset_ += offset_units_of(message);
}

uint64_t filter_list::bytes_of(std::span<listed_message> run) {
  const std::span<listed_message> behind = entries.from(run.back().key + 1);
  return offset_unit_bytes * ((behind.empty() ? end_offset_ : behind[0].offset) - run[0].offset);
}

const listed_message& filter_list::entry_at(std::span<listed_message> run, uint64_t bytes) {
  return *std::prev(std::ranges::upper_bound(run, bytes, {}, [&](const listed_message& one) {
    return offset_unit_bytes * (one.offset - run[0].offset);
  }));
}

message_pool::message_pool(record_log& log, uint64_t hash_seed)
    : log_(log), index_(0, {.cache = true, .has_peers = false, .hash_seed = hash_seed}) {}

filter_list& message_pool::join(const std::string& subject, std::string_view queue) {
  const auto [at, is_new] =
      lists_.try_emplace(queue.empty() ? subject : subject + ' ' + live_mark_of(queue));
  filter_list& list = at->second;
  if (is_new) {
    list.name_ = at->first;
    list.is_shared_ = !queue.empty();
    list.indexed_ = index_.subscribe(&list, subject, {}, {});
    invariant(list.indexed_ != nullptr);
    if (const std::string_view parent = parent_of(subject); !parent.empty())
      list.indexed_parent_ = index_.subscribe(&list, parent, {}, {});
  }
  ++list.readers_;
  return list;
}

void message_pool::stop(filter_list& list) {
  --list.readers_;
  ++list.leavers_;
}

void message_pool::leave(filter_list& list, stream_seq from, stream_seq last) {
  if (last == stream_seq{}) stop(list);
  leavers_.push_back({&list, value(from), value(last == stream_seq{} ? log_.last() : last)});
}

std::span<filter_list* const> message_pool::match(std::string_view subject,
                                                  std::string_view live_groups) {
  matched_.clear();
  if (lists_.empty()) return {};
  for (const routing::subscription* sub : index_.match(subject).plain) {
    auto& list = static_cast<filter_list&>(*sub->owner);
    const size_t blank = list.is_shared_ ? list.name_.rfind(' ') : list.name_.size();
    const bool is_named =
        list.is_shared_ && live_groups.find(list.name_.substr(blank + 1)) != std::string_view::npos;
    if (is_named != live_groups.starts_with(only_for_groups)) continue;
    if (list.readers_ > 0
        && !(subject.starts_with('$') && hides_dollar_topics(list.name_.substr(0, blank))))
      matched_.push_back(&list);
  }
  return matched_;
}

void message_pool::add(pooled_message message, std::span<filter_list* const> lists) {
  message.count += static_cast<uint32_t>(lists.size());
  invariant(message.count > 0);
  messages_.push(message);
  added_bytes_ += offset_unit_bytes * offset_units_of(message);
  for (filter_list* list : lists) {
    list->add(message, list->readers_);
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
    lists_.erase(std::string(list.name_));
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
bool message_pool::sweep_lists() {
  if (std::exchange(dropped_, 0) == 0) return false;
  for (auto& [subject, list] : lists_) {
    for (listed_message& entry : list.entries.all()) {
      if (entry.count == 0) continue;
      entry.offset = list.end_offset_;
      if (const pooled_message* message = find(stream_seq{entry.key}))
        list.end_offset_ += offset_units_of(*message);
      else list.entries.end(entry);
    }
    list.entries.compact();
  }
  return true;
}

void message_pool::remove_records(size_t at_most) {
  for (; !due_.empty() && at_most > 0; due_.pop_front(), --at_most)
    log_.remove(due_.front().first, due_.front().second);
}

} // namespace troupe::mqtt
