#include "actors/links/reply_core.hpp"

#include "protocol/peer/gateway_reply.hpp"

namespace troupe::links {
namespace {

std::string_view inbox_of(std::string_view prefixed) {
  return read_routed_reply(prefixed).value_or(routed_reply{}).inbox;
}

} // namespace

void reply_core::expect(std::string_view prefixed, nanos now) {
  const std::string_view inbox = inbox_of(prefixed);
  if (!routing::shape_of(inbox).literal) return;
  if (const auto it = by_inbox_.find(inbox); it != by_inbox_.end()) {
    prefixed.copy(it->second->prefixed.data(), prefixed.size()); // in place: the key views it
    it->second->until = now + routed_reply_time;
    return oldest_first_.splice(oldest_first_.end(), oldest_first_, it->second);
  }
  while (bytes_ > max_bytes)
    forget_oldest(now);
  const auto added =
      oldest_first_.insert(oldest_first_.end(), {std::string(prefixed), now + routed_reply_time});
  bytes_ += prefixed.size();
  by_inbox_.emplace(inbox_of(added->prefixed), added);
  interest_.set(source_, inbox, {}, 1, now);
}

std::string_view reply_core::find(std::string_view inbox) const {
  const auto it = by_inbox_.find(inbox);
  return it == by_inbox_.end() ? std::string_view() : it->second->prefixed;
}

void reply_core::on_deadline(nanos now) {
  while (deadline() <= now)
    forget_oldest(now);
}

void reply_core::forget_oldest(nanos now) {
  const std::string& prefixed = oldest_first_.front().prefixed;
  interest_.set(source_, inbox_of(prefixed), {}, 0, now);
  by_inbox_.erase(inbox_of(prefixed));
  bytes_ -= prefixed.size();
  oldest_first_.pop_front();
}

} // namespace troupe::links
