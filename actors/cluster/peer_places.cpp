#include "actors/cluster/peer_places.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <utility>

#include "protocol/subject/transform.hpp"

namespace troupe::cluster {

peer_places::peer_places(reactor& home, std::shared_ptr<routing::account_directory> accounts)
    : home_(home), accounts_(std::move(accounts)), peers_(max_reactors - home.pool().size()) {
  refresh();
}

size_t peer_places::place_of(const peer_link& link) const {
  const auto it = std::ranges::find_if(peers_, [&](const peer& p) {
    return std::ranges::any_of(p.routes, [&](const auto& r) { return r->what.link == &link; });
  });
  return static_cast<size_t>(it - peers_.begin());
}

/// As the Go server spreads accounts over a pool. The newest route of a place counts: one that it
/// replaces may still have last words to send.
peer_places::open_route* peer_places::route_for(const peer& p, std::string_view account) {
  for (auto one = p.routes.rbegin(); one != p.routes.rend(); ++one) {
    const route& r = (*one)->what;
    const bool dedicated = std::ranges::find(r.dedicated, account) != r.dedicated.end();
    const auto index = static_cast<int32_t>(fnv1a_32(account) % static_cast<uint32_t>(r.pool));
    if (dedicated ? r.slot.account == account : r.slot.account.empty() && r.slot.index == index)
      return one->get();
  }
  return nullptr;
}

const peer_link* peer_places::link_at(size_t index, std::string_view account) const {
  const size_t reactors = home_.pool().size();
  if (index < reactors || index - reactors >= peers_.size()) return nullptr;
  const open_route* const route = route_for(peers_[index - reactors], account);
  return route == nullptr ? nullptr : route->what.link;
}

bool peer_places::add(route what) {
  auto at = std::ranges::find(peers_, what.server_id, &peer::server_id);
  const bool is_new = at == peers_.end();
  if (is_new) at = std::ranges::find(peers_, std::string(), &peer::server_id);
  if (at == peers_.end()) return false;
  refresh();
  at->server_id = what.server_id;
  open_route& added = *at->routes.emplace_back(std::make_unique<open_route>());
  added.what = std::move(what);
  added.unsynced = 1; // until all accounts have been looked at
  const auto place_at = static_cast<size_t>(at - peers_.begin());
  for (auto& [name, in] : entries_) {
    if (is_new) place(in, place_at);
    else if (route_for(*at, name) == &added) attach(in, place_at, added);
  }
  if (--added.unsynced == 0) std::exchange(added.what.on_synced, nullptr)();
  return true;
}

void peer_places::remove(const peer_link& link) {
  const size_t at = place_of(link);
  if (at == peers_.size()) return;
  peer& p = peers_[at];
  std::erase_if(p.routes, [&](const auto& r) { return r->what.link == &link; });
  const bool was_last = p.routes.empty();
  if (was_last) p.server_id.clear();
  for (auto& [name, in] : entries_) {
    if (!was_last) {
      in.peers[at].direct->detach(link);
      continue;
    }
    dismiss(in.peers[at]);
    tell_shards(in);
  }
}

void peer_places::apply(const route_permissions_ptr& rules) {
  const bool same = rules && rules_ ? *rules == *rules_ : rules == rules_;
  if (same) return;
  rules_ = rules;
  for (const auto& [name, in] : entries_)
    for (const placed& one : in.peers)
      if (one.direct != nullptr) one.direct->apply(rules);
}

void peer_places::repeat(const peer_link& link) {
  const size_t at = place_of(link);
  if (at == peers_.size()) return;
  for (const auto& [name, in] : entries_)
    if (peer_shard* const shard = in.peers[at].direct) shard->repeat();
}

/// One pass over two lists that are both sorted by name.
void peer_places::refresh() {
  auto known = entries_.begin();
  const auto drop = [&] {
    for (placed& one : known->second.peers)
      dismiss(one);
    known = entries_.erase(known);
  };
  for (const routing::account_ptr& account : accounts_->all()) {
    while (known != entries_.end() && known->second.account != account
           && known->first <= account->name())
      drop();
    if (known != entries_.end() && known->second.account == account) ++known;
    else add_account(account);
  }
  while (known != entries_.end())
    drop();
}

peer_places::entry& peer_places::add_account(const routing::account_ptr& account) {
  entry& added = entries_[account->name()];
  added.account = account;
  added.peers.resize(peers_.size());
  for (size_t at = 0; at < peers_.size(); ++at)
    if (!peers_[at].server_id.empty()) place(added, at);
  return added;
}

void peer_places::place(entry& in, size_t at) {
  in.account->shard(home_.index()); // makes its shards if there are none yet
  placed& one = in.peers[at];
  const routing::exchange* const exchange = accounts_->exchange_of(home_.index());
  one.handle = spawn_pinned<peer_shard, caf::lazy_init>(
      home_, in.account, static_cast<reactor_index>(home_.pool().size() + at), rules_,
      exchange != nullptr ? exchange->latency_with_peers() : nullptr);
  one.direct = static_cast<peer_shard*>(caf::actor_cast<caf::abstract_actor*>(one.handle));
  tell_shards(in);
  one.direct->open();
  if (open_route* const to = route_for(peers_[at], in.account->name())) attach(in, at, *to);
}

void peer_places::attach(entry& in, size_t at, open_route& to) {
  ++to.unsynced;
  in.peers[at].direct->attach(*to.what.link, !to.what.slot.account.empty(), [&to] {
    if (--to.unsynced == 0 && to.what.on_synced) std::exchange(to.what.on_synced, nullptr)();
  });
}

void peer_places::tell_shards(const entry& of) {
  auto peers = std::make_shared<routing::shard_peers>();
  const std::vector<routing::shard_handle> shards = of.account->shard_handles();
  peers->shards = shards;
  for (const placed& one : of.peers)
    peers->shards.push_back(one.handle);
  while (!peers->shards.empty() && !peers->shards.back())
    peers->shards.pop_back();
  for (const routing::shard_handle& shard : shards)
    caf::anon_send(shard, routing::shard_peers_ptr(peers));
}

void peer_places::dismiss(placed& one) {
  if (one.direct == nullptr) return;
  one.direct->close();
  caf::anon_send_exit(one.handle, caf::exit_reason::user_shutdown);
  one = {};
}

peer_shard* peer_places::find(const peer_link& link, std::string_view account) {
  const size_t at = place_of(link);
  if (at == peers_.size()) return nullptr;
  if (account.empty()) {
    for (const auto& r : peers_[at].routes)
      if (r->what.link == &link) account = r->what.slot.account;
  }
  if (const auto it = entries_.find(account); it != entries_.end())
    return it->second.peers[at].direct;
  const routing::account_ptr fresh = accounts_->find(std::string(account));
  return fresh ? add_account(fresh).peers[at].direct : nullptr;
}

} // namespace troupe::cluster
