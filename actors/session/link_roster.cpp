#include "actors/session/link_roster.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/peer/route_url.hpp"
#include "protocol/raft/names.hpp"

namespace troupe {
namespace {

constexpr size_t most_announced = 8192;

void await_urls(link_tally& tally, const std::vector<std::string>& urls) {
  for (const std::string& text : urls) {
    const auto url = read_route_url(text);
    if (!url) continue;
    tally.has_addresses = true;
    tally.awaited.push_back("nats://" + url->address);
  }
}

void log_other_jetstream(const observe::jetstream_peer& peer, api_border border) {
  using enum observe::jetstream_peer::relation;
  if (peer.is == replicates) return;
  if (border == api_border::migrating)
    return log::info("Migration: nats-server {} serves the streams that have not moved here",
                     go_quote(peer.name));
  const std::string text = "JetStream is enabled both here and on server " + go_quote(peer.name)
                           + ": " + observe::describe_separation(peer);
  if (peer.is == nats_server) log::warn("{}", text);
  else log::error("{}", text);
}

} // namespace

link_census_ptr link_roster::census() const {
  const std::lock_guard lock(mutex_);
  return census_;
}

void link_roster::configure(const config::server_options& options) {
  std::unique_lock lock(mutex_);
  known_.jetstream = options.jetstream;
  known_.can_replicate = can_replicate(options);
  known_.migrates = known_.can_replicate && options.js.migrate;
  known_.domain = options.js.domain;
  known_.may_extend = may_extend(options);
  known_.will_extend = options.js.extension == config::extension_wish::will_extend;
  if (!std::exchange(is_configured_, true)) {
    if (options.cluster.port != 0) await_urls(known_.routes, options.cluster.routes);
    for (const config::remote_gateway_options& remote : options.gateway.gateways)
      if (options.gateway.port != 0 && remote.name != options.gateway.name)
        await_urls(known_.gateways, remote.urls);
  }
  recount(std::move(lock));
}

void link_roster::set_routes(link_tally tally) {
  std::unique_lock lock(mutex_);
  if (known_.routes == tally) return;
  known_.routes = std::move(tally);
  recount(std::move(lock));
}

void link_roster::set_gateways(link_tally tally) {
  std::unique_lock lock(mutex_);
  if (known_.gateways == tally) return;
  known_.gateways = std::move(tally);
  recount(std::move(lock));
}

void link_roster::set_members(const raft::membership& members) {
  std::unique_lock lock(mutex_);
  if (known_.members == members) return;
  known_.members = members;
  recount(std::move(lock));
}

bool link_roster::has_member(const std::string& server_name) const {
  const raft::node_id id = raft::node_id_of(server_name);
  const std::lock_guard lock(mutex_);
  return known_.members.contains(id);
}

void link_roster::set_uplink(bool is_extended) {
  std::unique_lock lock(mutex_);
  known_.is_extended = is_extended || known_.is_extended.value_or(false);
  recount(std::move(lock));
}

void link_roster::set_announced(const std::string& server_id,
                                std::optional<announced_jetstream> word) {
  std::unique_lock lock(mutex_);
  const auto it = known_.announced.find(server_id);
  if (it == known_.announced.end() ? !word : it->second == word) return;
  const auto is_linked = [this](const std::string& id) {
    return known_.routes.servers.contains(id) || known_.gateways.servers.contains(id);
  };
  // A server says goodbye before its links close, and its border has to stand until then.
  if (!word && is_linked(server_id)) return;
  if (known_.announced.size() >= most_announced)
    std::erase_if(known_.announced, [&](const auto& one) { return !is_linked(one.first); });
  if (word) known_.announced[server_id] = std::move(*word);
  else known_.announced.erase(server_id);
  recount(std::move(lock));
}

void link_roster::recount(std::unique_lock<std::mutex> lock) {
  const link_census_ptr now = std::make_shared<const link_census>(take_census(known_));
  const link_census_ptr before = std::exchange(census_, now);
  const bool has_jetstream = known_.jetstream;
  lock.unlock();
  for (const observe::jetstream_peer& peer : now->jetstream_peers)
    if (has_jetstream && std::ranges::count(before->jetstream_peers, peer) == 0)
      log_other_jetstream(peer, now->border_to(peer.server_id));
  if (on_borders_
      && (before->borders != now->borders || before->foreign_clusters != now->foreign_clusters))
    on_borders_();
}

} // namespace troupe
