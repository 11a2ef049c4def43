#include "actors/cluster/peer_table.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"

namespace troupe::cluster {

remote_server* peer_table::find(std::string_view server_id) {
  const auto it = remotes_.find(server_id);
  return it == remotes_.end() ? nullptr : &it->second;
}

remote_server& peer_table::add(const peer_info& info) {
  const auto [it, added] = remotes_.try_emplace(info.server_id);
  if (added) it->second.info = info;
  return it->second;
}

void peer_table::remove(std::string_view server_id) {
  for (auto& [id, remote] : remotes_)
    std::erase_if(remote.untold, [&](const auto& word) { return word.first.first == server_id; });
  remotes_.erase(remotes_.find(server_id));
}

bool peer_table::has_pool(const peer_info& other) const {
  return settings_.self.route_pool_size > 0 && other.route_pool_size > 0;
}

int32_t peer_table::pool_size(const peer_info& other) const {
  // A peer must not make this server open any number of connections.
  constexpr int32_t largest = 1024;
  if (!has_pool(other)) return 1;
  return std::min(std::max(settings_.self.route_pool_size, other.route_pool_size), largest);
}

std::optional<route_slot> peer_table::vacant(const remote_server& remote) const {
  const auto pool = static_cast<size_t>(pool_size(remote.info));
  const size_t places = pool + (has_pool(remote.info) ? settings_.accounts.size() : 0);
  for (size_t i = 0; i < places; ++i) {
    // The pool first; where a place is refused again and again, the others have their turn too.
    const size_t at = (remote.turn + i) % places;
    route_slot slot;
    if (at < pool) slot.index = static_cast<int32_t>(at);
    else slot.account = settings_.accounts[at - pool];
    if (!remote.slots.contains(slot)) return slot;
  }
  return std::nullopt;
}

bool peer_table::has_vacancy() const {
  return std::ranges::any_of(remotes_,
                             [&](const auto& entry) { return vacant(entry.second).has_value(); });
}

std::string peer_table::refusal(const route_slot& slot, const peer_info& other) const {
  if (!slot.account.empty()) {
    if (!has_pool(other)) {
      return "Not possible to have a dedicated route for account " + go_quote(slot.account)
             + " between those servers";
    }
    const bool known =
        std::ranges::find(settings_.accounts, slot.account) != settings_.accounts.end();
    return known ? std::string{} : "No route for account " + go_quote(slot.account);
  }
  if (!has_pool(other)) {
    if (slot.index == 0) return {};
    return "Route pool index should not be set but is set to " + std::to_string(slot.index);
  }
  if (slot.index >= 0 && slot.index < pool_size(other)) return {};
  return "Invalid route pool index: " + std::to_string(slot.index) + " - pool size is "
         + std::to_string(other.route_pool_size);
}

} // namespace troupe::cluster
