#include "actors/mqtt/client_directory.hpp"

namespace troupe::mqtt {

client_directory::answer client_directory::claim(const key& id, const request& by, nanos pause) {
  const nanos asked_at = by.first_asked_at.value_or(by.now);
  const std::lock_guard lock(mutex_);
  const auto [found, is_new] = entries_.try_emplace(id, entry{by.holder, asked_at});
  if (is_new) return {};
  if (by.first_asked_at && found->second.asked_at > asked_at) return {claim_outcome::outdated};
  const bool is_closed = found->second.is_closed;
  if (!by.first_asked_at && !is_closed && found->second.taken_over_at > by.now - pause)
    return {claim_outcome::too_soon};
  auto taken = entries_.extract(found);
  caf::strong_actor_ptr previous = taken.mapped().holder.lock();
  taken.key() = id;
  taken.mapped() = {by.holder, asked_at, is_closed ? nanos::min() : by.now};
  entries_.insert(std::move(taken));
  return {previous ? claim_outcome::awaited : claim_outcome::granted, std::move(previous)};
}

void client_directory::note_closed(const key& id) {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(id);
  if (found != entries_.end() && found->first.second.data() == id.second.data())
    found->second.is_closed = true;
}

void client_directory::release(const key& id) {
  end_draining(id);
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(id);
  if (found != entries_.end() && found->first.second.data() == id.second.data())
    entries_.erase(found);
}

void client_directory::begin_draining(const key& id) {
  const std::lock_guard lock(mutex_);
  draining_.insert(id);
}

void client_directory::end_draining(const key& id) {
  const std::lock_guard lock(mutex_);
  const auto found = draining_.find(id);
  if (found != draining_.end() && found->second.data() == id.second.data()) draining_.erase(found);
}

bool client_directory::is_draining(const key& id) {
  const std::lock_guard lock(mutex_);
  return draining_.contains(id);
}

} // namespace troupe::mqtt
