#include "actors/auth/answer_registry.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace troupe {
namespace {

constexpr uint64_t hash_for_use(uint64_t hash, reply_use use) {
  return use == reply_use::request_received ? hash : ~hash;
}

} // namespace

answer_registry::share_ptr answer_registry::open(reactor_index reactor, std::string_view account,
                                                 std::string_view identity) {
  share_ptr made = std::make_shared<share>();
  made->key_.append(std::to_string(account.size())).append(":").append(account).append(identity);
  made->reactor_ = reactor;
  used_reactors_ |= uint64_t{1} << reactor;
  reactor_tables& here = reactors_[reactor];
  const std::lock_guard lock(here.mutex);
  if (const auto known = here.by_key.find(made->key_); known != here.by_key.end())
    return known->second;
  const std::lock_guard loads_lock(loads_mutex_);
  made->load_ = loads_.try_emplace(std::string(account)).first;
  here.by_key.emplace(made->key_, made);
  ++made->load_->second.shares;
  return made;
}

void answer_registry::add(share& to, reply_use use, std::string_view reply, nanos now) {
  reactor_tables& here = reactors_[to.reactor_];
  const std::tuple<const share*, reply_use, nanos> entry{&to, use, now};
  if (here.last_reply != reply) {
    here.last_reply = reply;
    here.last_hash = hash_of_(reply);
  } else if (here.last_entry == entry) {
    return;
  }
  here.last_entry = entry;
  const std::lock_guard lock(here.mutex);
  to.table_.add(hash_for_use(here.last_hash, use), now, recent_limit_of(to));
}

bool answer_registry::answer(share& from, reply_use use, std::string_view reply, nanos now) {
  const uint64_t hash = hash_for_use(hash_of_(reply), use);
  {
    const std::lock_guard lock(reactors_[from.reactor_].mutex);
    if (answer_in(from, use, hash, now)) return true;
  }
  for (uint64_t rest = used_reactors_ & ~(uint64_t{1} << from.reactor_); rest != 0;
       rest &= rest - 1) {
    reactor_tables& there = reactors_[static_cast<size_t>(std::countr_zero(rest))];
    const std::lock_guard lock(there.mutex);
    const auto found = there.by_key.find(from.key_);
    if (found != there.by_key.end() && answer_in(*found->second, use, hash, now)) return true;
  }
  return false;
}

bool answer_registry::answer_in(share& one, reply_use use, uint64_t hash, nanos now) {
  if (!one.table_.answer(hash, now, recent_limit_of(one))) return false;
  if (use == reply_use::request_received && !std::exchange(one.has_answered_, true)) limit_of(one);
  return true;
}

bool answer_registry::has_overflowed(const share& of, nanos now) {
  const std::lock_guard lock(reactors_[of.reactor_].mutex);
  return of.table_.has_overflowed(now);
}

bool answer_registry::sweep(reactor_index reactor, nanos now) {
  reactor_tables& here = reactors_[reactor];
  const std::lock_guard lock(here.mutex);
  std::erase_if(here.by_key, [this, now](const auto& entry) {
    share& one = *entry.second;
    one.table_.trim(now, limit_of(one));
    limit_of(one);
    if (one.table_.size() > 0 || entry.second.use_count() > 1) return false;
    release_load(one);
    return true;
  });
  return !here.by_key.empty();
}

size_t answer_registry::bytes() {
  size_t sum = 0;
  for (reactor_tables& there : reactors_) {
    const std::lock_guard lock(there.mutex);
    for (const auto& [key, one] : there.by_key)
      sum += one->table_.bytes();
  }
  return sum;
}

size_t answer_registry::accounts() {
  const std::lock_guard lock(loads_mutex_);
  return loads_.size();
}

void answer_registry::release_load(const share& one) {
  const std::lock_guard lock(loads_mutex_);
  if (--one.load_->second.shares == 0) loads_.erase(one.load_);
}

size_t answer_registry::limit_of(share& one) {
  account_load& load = one.load_->second;
  std::atomic<size_t>& peers = one.has_answered_ ? load.responders : load.listeners;
  std::atomic<size_t>* const counts_in = one.table_.size() >= min_open ? &peers : nullptr;
  if (counts_in != one.counted_in_) {
    if (one.counted_in_ != nullptr) --*one.counted_in_;
    if (counts_in != nullptr) ++*counts_in;
    one.counted_in_ = counts_in;
  }
  const size_t budget = one.has_answered_ ? responders_budget : listeners_budget;
  const size_t count = std::max<size_t>(peers.load(std::memory_order_relaxed), 1);
  one.limit_ = static_cast<uint32_t>(std::clamp(budget / count, min_open, max_open));
  return one.limit_;
}

} // namespace troupe
