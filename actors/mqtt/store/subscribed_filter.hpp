// The subscriptions of a stored session, as the store has them in memory. Pure.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "actors/mqtt/store/message_pool.hpp"

namespace troupe::mqtt {

struct shared_group;

struct filter_key {
  std::string subject, queue;
  stream_seq last{}; // see `filter_record`
  auto operator<=>(const filter_key&) const = default;
};

struct subscribed_filter {
  const filter_key* key = nullptr;
  subscription_options options{};
  stream_seq first{};     // older messages are not for it
  stream_seq record_at{}; // 0: it is in the record of its session
  // Neither is set for QoS 0.
  filter_list* list = nullptr;
  shared_group* group = nullptr;
  bool is_in_heap = false;

  bool is_draining() const { return key->last != stream_seq{}; }
  stored_filter stored() const { return {key->subject, key->queue, options}; }
  stream_seq next(stream_seq cursor) const { return std::max(first, cursor + 1); }
  /// The entries of its list that the session has yet to pass.
  std::span<listed_message> queued(stream_seq cursor) const {
    if (!list) return {};
    const std::span<listed_message> rest = list->entries.from(value(next(cursor)));
    if (!is_draining()) return rest;
    return {rest.begin(),
            std::ranges::upper_bound(rest, value(key->last), {}, &listed_message::key)};
  }
};

using filter_map = std::map<filter_key, subscribed_filter>;

/// The filters that may have messages for a session, so that a delivery costs by these alone.
class filter_heap {
public:
  /// None of its filters has an earlier message. UINT64_MAX if it is empty.
  uint64_t first() const { return all_.empty() ? UINT64_MAX : all_.front().key; }
  bool empty() const { return all_.empty(); }
  void push(subscribed_filter& filter, uint64_t key) {
    if (std::exchange(filter.is_in_heap, true)) return;
    all_.push_back({key, &filter});
    std::ranges::push_heap(all_, std::greater{}, &item::key);
  }
  subscribed_filter& pop() {
    std::ranges::pop_heap(all_, std::greater{}, &item::key);
    subscribed_filter& filter = *all_.back().filter;
    all_.pop_back();
    filter.is_in_heap = false;
    return filter;
  }
  void erase(subscribed_filter& filter) {
    if (!std::exchange(filter.is_in_heap, false)) return;
    const auto at = std::ranges::find(all_, &filter, &item::filter);
    at->key = 0;
    std::ranges::push_heap(all_.begin(), at + 1, std::greater{}, &item::key);
    pop();
  }
  void clear() {
    for (const item& one : std::exchange(all_, {}))
      one.filter->is_in_heap = false;
  }

private:
  struct item {
    uint64_t key = 0; // never 0
    subscribed_filter* filter = nullptr;
  };
  std::vector<item> all_;
};

} // namespace troupe::mqtt
