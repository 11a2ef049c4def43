#include "actors/gateway/mesh_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/peer/route_url.hpp"

namespace troupe::gateway {
namespace {

using namespace std::chrono_literals;
using phase = remote_cluster::phase;

constexpr nanos first_retry = 1s, longest_retry = 30s, retry_jitter = 100ms;
/// An inbound connection shortens the wait for the next attempt, but not below this.
constexpr nanos shortest_retry = 100ms;
/// Two clusters that know each other only by gossip reconnect after a partition of this length.
constexpr nanos remembered_for = 1h;
constexpr size_t longest_gossip_word = 300;

/// Names and addresses from other servers go to logs and into this server's own gossip.
bool is_gossip_word(std::string_view text) {
  return !text.empty() && text.size() <= longest_gossip_word
         && std::ranges::all_of(text, [](unsigned char c) { return c > ' '; });
}

void add_urls(std::set<std::string>& to, const std::vector<std::string>& urls) {
  for (const std::string& text : urls)
    if (to.size() < most_cluster_urls && is_gossip_word(text))
      if (const auto url = read_route_url(text)) to.insert(url->address);
}

/// A server of the cluster knows best which addresses are current.
void replace_urls(remote_cluster& remote, const peer_info& info) {
  std::set<std::string> current;
  add_urls(current, info.gateway_urls);
  if (!current.empty()) remote.discovered = std::move(current);
}

} // namespace

std::vector<std::string> remote_cluster::urls() const {
  std::set<std::string> all = discovered;
  for (const route_address& one : listed)
    all.insert(one.address);
  return {all.begin(), all.end()};
}

// -- this server ----------------------------------------------------------------------------------

void mesh_core::configure(mesh_settings next, nanos now) {
  const bool newly_strict = next.reject_unknown && !settings_.reject_unknown;
  settings_ = std::move(next);
  for (const auto& [name, addresses] : settings_.clusters) {
    if (name == settings_.self.gateway) continue;
    remote_cluster& remote = remotes_[name];
    remote.name = name;
    remote.configured = true;
    if (std::exchange(remote.listed, addresses) == addresses) continue;
    remote.untried.clear();
    remote.due = now;
  }
  for (auto it = remotes_.begin(); it != remotes_.end();) {
    remote_cluster& remote = it->second;
    bool stays = settings_.clusters.contains(remote.name);
    if (!stays) {
      // A removed cluster that still dials this one would be discovered again at once.
      stays = std::exchange(remote.configured, false)
                  ? !settings_.reject_unknown && has_inbound(remote.name)
                  : !newly_strict;
      remote.listed.clear();
    }
    if (!stays && remote.state != phase::waiting)
      port_.close(remote.link, closed_reason::client_closed, {});
    it = stays ? std::next(it) : remotes_.erase(it);
  }
  std::erase_if(inbound_, [&](const auto& link) {
    if (accepts(link.second)) return false;
    port_.close(link.first, closed_reason::wrong_gateway, {});
    return true;
  });
  update_self();
  update_route_gossip();
}

void mesh_core::set_peers(std::vector<peer_info> peers) {
  peers_ = std::move(peers);
  update_self();
}

void mesh_core::leave() {
  leaving_ = true;
  update_self();
}

void mesh_core::update_self() {
  std::set<std::string> urls;
  for (const peer_info& peer : peers_)
    if (!peer.lame_duck) add_urls(urls, {peer.gateway_url});
  const std::string& own = settings_.self.gateway_url;
  if (!own.empty() && (!leaving_ || urls.empty())) urls.insert(own);
  peer_info next = settings_.self;
  next.gateway_urls.assign(urls.begin(), urls.end());
  if (std::exchange(self_, next).gateway_urls == next.gateway_urls) return;
  for (const auto& [link, cluster] : inbound_)
    port_.send_info(link, self_);
}

// -- admission ------------------------------------------------------------------------------------

remote_cluster* mesh_core::dialed_by(link_id link) {
  for (auto& [name, remote] : remotes_)
    if (remote.state != phase::waiting && remote.link == link) return &remote;
  return nullptr;
}

bool mesh_core::has_inbound(const std::string& cluster) const {
  return std::ranges::any_of(inbound_, [&](const auto& link) { return link.second == cluster; });
}

bool mesh_core::accepts(const std::string& cluster) const {
  return remotes_.contains(cluster) || may_join(settings_, cluster);
}

bool may_join(const mesh_settings& settings, const std::string& cluster) {
  return cluster != settings.self.gateway
         && (settings.clusters.contains(cluster)
             || (!settings.reject_unknown && is_gossip_word(cluster)));
}

bool mesh_core::is_name_taken(const std::string& server_name) const {
  const auto has_it = [&](const peer_info& server) { return server.server_name == server_name; };
  return !server_name.empty() && (has_it(self_) || std::ranges::any_of(peers_, has_it));
}

void mesh_core::on_introduction(link_id link, const peer_info& info, nanos now) {
  if (is_name_taken(info.server_name)) {
    const std::string text = "Remote server has a duplicate name: " + go_quote(info.server_name);
    port_.close(link, closed_reason::duplicate_server_name, text);
    return on_closed(link, text, now);
  }
  remote_cluster* const remote = dialed_by(link);
  if (remote == nullptr) return admit_inbound(link, info, now);
  remote->state = phase::admitted;
  replace_urls(*remote, info);
  port_.admit(link);
}

void mesh_core::admit_inbound(link_id link, const peer_info& info, nanos now) {
  // A reload may have come between CONNECT and INFO.
  if (!accepts(info.gateway)) return port_.close(link, closed_reason::wrong_gateway, {});
  inbound_[link] = info.gateway;
  port_.admit(link);
  discover(info, now);
  for (auto& [name, remote] : remotes_) {
    if (name == info.gateway) remote.due = std::min(remote.due, remote.last_dial + shortest_retry);
    // Gossip about a discovered cluster that has gone would keep it alive for ever.
    else if (remote.configured || remote.state == phase::confirmed || remote.losses == 0)
      port_.send_info(link, gossip_about(remote));
  }
}

void mesh_core::on_pong(link_id link) {
  remote_cluster* const remote = dialed_by(link);
  if (remote == nullptr || remote->state != phase::admitted) return;
  remote->state = phase::confirmed;
  remote->attempts = 0;
  remote->untried.clear();
  remote->avoided.clear();
  // Clusters that connected before this one was reachable may never have heard of it.
  for (const auto& [inbound, cluster] : inbound_)
    if (cluster != remote->name) port_.send_info(inbound, gossip_about(*remote));
  update_route_gossip();
}

// -- gossip ---------------------------------------------------------------------------------------

void mesh_core::on_news(link_id link, const peer_info& info, nanos now) {
  remote_cluster* const remote = dialed_by(link);
  if (remote == nullptr) return;
  if (info.gateway == remote->name) {
    replace_urls(*remote, info);
    update_route_gossip();
  } else if (accepts(info.gateway)) {
    discover(info, now);
  }
}

void mesh_core::discover(const peer_info& info, nanos now) {
  if (const auto known = remotes_.find(info.gateway); known != remotes_.end()) {
    // The outbound connection brings the current list; hearsay may be older.
    if (known->second.state < phase::admitted)
      add_urls(known->second.discovered, info.gateway_urls);
    return;
  }
  remote_cluster remote;
  remote.name = info.gateway;
  remote.due = now;
  add_urls(remote.discovered, info.gateway_urls);
  if (remote.name != self_.gateway && is_gossip_word(remote.name) && !remote.discovered.empty()
      && remotes_.size() < most_clusters)
    remotes_.emplace(info.gateway, std::move(remote));
}

peer_info mesh_core::gossip_about(const remote_cluster& remote) const {
  peer_info info;
  info.server_id = self_.server_id;
  info.gateway = remote.name;
  info.gateway_urls = remote.urls();
  info.gateway_command = gateway_gossip;
  return info;
}

void mesh_core::update_route_gossip() {
  std::vector<peer_info> next;
  for (const auto& [name, remote] : remotes_)
    // With the server's own id, a route would take it for news of the server.
    if (remote.state == phase::confirmed)
      next.emplace_back(gossip_about(remote)).server_id = "GW" + self_.server_id;
  if (std::exchange(route_gossip_, next) != next) port_.gossip_to_routes(std::move(next));
}

// -- dialing --------------------------------------------------------------------------------------

void mesh_core::avoid_server(link_id link, const peer_info& server) {
  remote_cluster* const remote = dialed_by(link);
  if (remote == nullptr) return;
  remote->avoided = {remote->dialed};
  add_urls(remote->avoided, {server.gateway_url});
}

void mesh_core::on_closed(link_id link, std::string_view why, nanos now) {
  inbound_.erase(link);
  remote_cluster* const remote = dialed_by(link);
  if (remote == nullptr) return;
  remote->last_error = why;
  if (std::exchange(remote->state, phase::waiting) == phase::confirmed) {
    ++remote->losses;
    remote->lost_at = now;
    // At once to another server of the cluster, unless this connection was short-lived.
    remote->due = std::max(now, remote->last_dial + retry_delay(*remote));
    update_route_gossip();
  } else if (!remote->untried.empty()) {
    remote->due = now;
  } else if (is_given_up(*remote, now)) {
    remotes_.erase(remotes_.find(remote->name));
  } else {
    remote->due = now + retry_delay(*remote);
  }
}

bool mesh_core::is_given_up(const remote_cluster& remote, nanos now) const {
  if (remote.configured || has_inbound(remote.name)) return false;
  if (settings_.connect_retries > 0) return remote.attempts > settings_.connect_retries;
  return remote.losses == 0 || now - remote.lost_at > remembered_for;
}

nanos mesh_core::retry_delay(const remote_cluster& remote) {
  // A discovered cluster may have left for good.
  const bool grows =
      settings_.connect_backoff || (!remote.configured && settings_.connect_retries <= 0);
  const int64_t doublings = grows ? std::clamp<int64_t>(remote.attempts - 1, 0, 5) : 0;
  const uint64_t jitter = port_.random(static_cast<uint64_t>(retry_jitter.count()));
  return std::min(first_retry * (int64_t{1} << doublings), longest_retry)
         + nanos(static_cast<int64_t>(jitter));
}

void mesh_core::dial_next(remote_cluster& remote, nanos now) {
  if (remote.untried.empty()) {
    ++remote.attempts;
    remote.untried = remote.listed;
    for (const std::string& url : remote.discovered)
      if (std::ranges::find(remote.listed, url, &route_address::address) == remote.listed.end())
        remote.untried.push_back({url, {}, {}});
  }
  remote.due = nanos::max();
  if (remote.untried.empty()) return;
  const auto avoided = std::stable_partition(
      remote.untried.begin(), remote.untried.end(),
      [&](const route_address& one) { return !remote.avoided.contains(one.address); });
  const auto wanted = static_cast<size_t>(avoided - remote.untried.begin());
  std::swap(remote.untried[port_.random(wanted > 0 ? wanted : remote.untried.size())],
            remote.untried.back());
  route_address to = std::move(remote.untried.back());
  remote.untried.pop_back();
  if (to.user.empty() && to.pass.empty()) {
    to.user = settings_.user;
    to.pass = settings_.pass;
  }
  remote.state = phase::dialing;
  remote.dialed = to.address;
  remote.last_dial = now;
  remote.link = port_.dial(remote, to);
}

nanos mesh_core::deadline() const {
  nanos first = nanos::max();
  for (const auto& [name, remote] : remotes_)
    if (remote.state == phase::waiting) first = std::min(first, remote.due);
  return first;
}

void mesh_core::on_deadline(nanos now) {
  for (auto& [name, remote] : remotes_)
    if (remote.state == phase::waiting && remote.due <= now) dial_next(remote, now);
}

} // namespace troupe::gateway
