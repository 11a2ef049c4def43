#include "actors/cluster/topology_core.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "actors/links/jetstream_border.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/host_port.hpp"
#include "protocol/peer/parser.hpp"
#include "protocol/peer/route_url.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

/// A new route's PONG stands behind the peer's whole interest.
constexpr nanos confirmed_within = 10s;
constexpr nanos answered_within = 5s;
constexpr nanos longest_jitter = 100ms;
/// A seed does not gossip a route that it has redialed itself, so a peer may never dial that kind.
constexpr nanos complete_within = 3s;
constexpr int64_t most_tries_to_complete = 8;

/// The pool's slots sort before those of accounts.
bool has_pool_route(const remote_server& remote) {
  return !remote.slots.empty() && remote.slots.begin()->first.account.empty();
}

bool is_known_to_pin(const remote_server& remote, const std::string& account) {
  const auto place = remote.slots.find({account, 0});
  return place != remote.slots.end() && place->second.confirmed;
}

/// Gossip names a pinned account, or none for the pool. A nats-server that has dialed one kind of
/// route does not go on to dial the others.
bool lacks_route(const peer_table& peers, const remote_server& remote, const std::string& account) {
  if (account.empty()) return !has_pool_route(remote);
  const route_slot slot{account, 0};
  return !remote.slots.contains(slot) && peers.refusal(slot, remote.info).empty();
}

/// `turn` counts the peer's refusals, also those of an earlier target.
bool is_futile(const dial_target& target, const remote_server* remote) {
  return target.only_completes
         && (remote == nullptr || target.failures >= most_tries_to_complete
             || std::cmp_greater_equal(remote->turn, most_tries_to_complete));
}

} // namespace

topology_core::topology_core(topology_port& port, topology_settings settings)
    : port_(port), settings_(std::move(settings)), peers_(settings_), dials_(settings_) {}

void topology_core::configure(topology_settings next, nanos now) {
  if (next.self.cluster_dynamic) {
    next.self.cluster = settings_.self.cluster;
    next.self.cluster_dynamic = settings_.self.cluster_dynamic;
  }
  if (next.self.cluster != settings_.self.cluster) port_.rename_cluster(next.self.cluster);
  const bool other_pool = next.self.route_pool_size != settings_.self.route_pool_size
                          || next.accounts != settings_.accounts;
  const bool other_login = next.user != settings_.user || next.pass != settings_.pass;
  const bool other_subjects = next.self.import_subjects != settings_.self.import_subjects
                              || next.self.export_subjects != settings_.self.export_subjects;
  const bool other_jetstream = !links::has_same_jetstream(next.self, settings_.self);
  settings_ = std::move(next);
  // Each route answers for the accounts on it.
  for (auto& [id, link] : links_) {
    if (!link.routed) link.is_outdated = link.is_outdated || other_jetstream;
    else if (other_subjects || (other_jetstream && !link.info.troupe_jetstream.empty()))
      port_.tell(id, settings_.self);
  }
  std::vector<link_id> ending;
  const auto end_later = [&](link_id id) {
    if (std::ranges::find(ending, id) == ending.end()) ending.push_back(id);
  };
  for (const dial_target& gone : dials_.configure(now)) {
    if (gone.link) end_later(*gone.link);
    if (const remote_server* const remote = peers_.find(gone.server_id))
      for (const auto& [slot, holder] : remote->slots)
        end_later(holder.route);
  }
  // Servers that are still welcome connect again, and show the new login.
  for (const auto& [id, link] : links_)
    if (other_pool || (other_login && !link.dialed)) end_later(id);
  for (const link_id id : ending)
    end(id, closed_reason::route_removed, {}, now);
  port_.peers_changed();
}

link_id topology_core::accept() {
  const link_id id{++last_link_};
  links_.try_emplace(id);
  return id;
}

nanos topology_core::jitter() {
  return nanos(static_cast<int64_t>(port_.random(static_cast<uint64_t>(longest_jitter.count()))));
}

// -- introductions --------------------------------------------------------------------------------

bool topology_core::settle_cluster(link_id id, std::string_view name, bool dynamic,
                                   std::string_view server_id, bool told, nanos now) {
  peer_info& self = settings_.self;
  if (name == self.cluster) return true;
  if (!self.cluster_dynamic || (dynamic && name < self.cluster)) {
    const std::string text = "Rejecting connection, cluster name " + go_quote(name)
                             + " does not match " + go_quote(self.cluster);
    end(id, closed_reason::cluster_name_conflict, told ? text : std::string{}, now);
    return false;
  }
  self.cluster = name;
  self.cluster_dynamic = dynamic;
  port_.rename_cluster(name);
  // The others have to agree to the new name first.
  std::vector<link_id> others;
  for (const auto& [other, link] : links_)
    if (!link.info.server_id.empty() && link.info.server_id != server_id) others.push_back(other);
  for (const link_id other : others)
    end(other, closed_reason::cluster_name_conflict, {}, now);
  return true;
}

void topology_core::on_introduction(link_id id, const peer_info& info, std::string_view host,
                                    nanos now) {
  const auto it = links_.find(id);
  if (it == links_.end()) return;
  link_state& link = it->second;
  if (info.server_id == settings_.self.server_id) return on_own_introduction(id, now);
  if (info.server_id.empty() || info.cluster == no_leaf_origin) {
    return end(id, closed_reason::protocol_violation, {}, now);
  }
  // An INFO without a name agrees to any.
  if (!info.cluster.empty()
      && !settle_cluster(id, info.cluster, info.cluster_dynamic, info.server_id, false, now)) {
    return;
  }
  if (!link.dialed && info.server_name == settings_.self.server_name) {
    port_.log_error("Remote server has a duplicate name: " + go_quote(info.server_name));
    return end(id, closed_reason::duplicate_server_name, {}, now);
  }
  link.info = info;
  link.info.nonce.clear();
  if (link.info.ip.empty()) link.info.ip = "nats-route://" + join_host_port(host, info.port) + "/";
  if (link.dialed) {
    admit_dialed(id, link, now);
  } else {
    admit_accepted(id, link, now);
  }
}

void topology_core::on_connected(link_id link, const links::dialed_name& name) {
  dial_target* const target = dials_.dialed_by(link);
  if (target == nullptr) return;
  target->hosts = name.hosts;
  target->has_silent_host = name.hosts > 1 && (target->has_silent_host || name.has_silent_host);
}

/// A list of routes usually names this server too. Only a searched address is worth more tries, and
/// a lone one that is not plainly its own.
void topology_core::on_own_introduction(link_id id, nanos now) {
  const peer_info& self = settings_.self;
  if (dial_target* const target = dials_.dialed_by(id)) {
    dials_.note_answer(*target, self.server_id, is_answered_by_another(*target, self));
    const std::array<std::string_view, 4> own_hosts{self.host, "127.0.0.1", "::1", "localhost"};
    const bool is_own = std::ranges::any_of(own_hosts, [&](std::string_view host) {
      return target->to.address == join_host_port(host, self.port);
    });
    const bool is_lone = target->configured && settings_.routes.size() == 1;
    if (target->is_searched() || (is_lone && !is_own))
      dials_.reached_self(*target, search(), jitter(), now);
    else dials_.drop(*target);
    if (is_alone() && !std::exchange(has_logged_alone_, true))
      port_.log_warning(
          "This server has no peer: its routes lead only to itself. Start the others, "
          "or correct `routes`");
  }
  end(id, closed_reason::duplicate_route, {}, now);
}

/// Routes to a server that has restarted may linger, so an equal name does not count.
bool topology_core::is_answered_by_another(const dial_target& target,
                                           const peer_info& newcomer) const {
  if (target.server_id == settings_.self.server_id) return true;
  const auto known = peers_.all().find(target.server_id);
  return known != peers_.all().end() && known->second.info.server_name != newcomer.server_name;
}

void topology_core::settle(dial_target& target, bool again, nanos now) {
  if (target.is_searched() && !again) dials_.search_on(target, search(), jitter(), now);
  else dials_.settle(target, again, now);
}

void topology_core::admit_dialed(link_id id, link_state& link, nanos now) {
  dial_target* const target = dials_.dialed_by(id);
  if (target != nullptr) {
    if (is_futile(*target, peers_.find(target->server_id)))
      return end(id, closed_reason::route_removed, {}, now);
    dials_.note_answer(*target, link.info.server_id, is_answered_by_another(*target, link.info));
    link.gossip = target->gossip;
  }
  if (const int32_t index = link.info.route_pool_index; index != 0) {
    return end(id, closed_reason::protocol_violation,
               "Route pool index should not be set but is set to " + std::to_string(index), now);
  }
  remote_server& remote = peers_.add(link.info);
  const std::optional<route_slot> slot = peers_.vacant(remote);
  if (!slot) {
    if (target != nullptr) settle(*target, false, now);
    return end(id, closed_reason::duplicate_route, {}, now);
  }
  link.slot = *slot;
  link.info.route_account = slot->account;
  occupy(id, link, remote, false, now);
  if (target != nullptr && target->reached && remote.slots.size() == 1) remind(remote);
}

void topology_core::admit_accepted(link_id id, link_state& link, nanos now) {
  link.slot = {link.info.route_account, link.info.route_pool_index};
  const std::string refusal = peers_.refusal(link.slot, link.info);
  if (!refusal.empty()) return end(id, closed_reason::protocol_violation, refusal, now);
  remote_server& remote = peers_.add(link.info);
  const auto taken = remote.slots.find(link.slot);
  if (taken == remote.slots.end()) return occupy(id, link, remote, true, now);

  slot_holder& holder = taken->second;
  if (holder.waiting)
    end(*std::exchange(holder.waiting, std::nullopt), closed_reason::duplicate_route, {}, now);
  holder.waiting = id;
  spread_word(link); // the older one may be there only because a peer told of this server
  const link_id older = holder.route;
  if (!holder.confirmed && settings_.self.server_id > link.info.server_id) {
    if (dial_target* const target = dials_.dialed_by(older)) settle(*target, false, now);
    return end(older, closed_reason::duplicate_route, {}, now);
  }
  nanos& due = links_.at(older).answer_due;
  due = std::min(due, now + answered_within);
  port_.probe(older);
}

void topology_core::occupy(link_id id, link_state& link, remote_server& remote, bool confirmed,
                           nanos now) {
  const bool first = remote.slots.empty();
  const bool had_pool_route = has_pool_route(remote);
  if (first) remote.info = link.info;
  remote.slots[link.slot] = {id, confirmed, std::nullopt};
  link.routed = true;
  port_.admit(id, link.slot);
  if (link.is_outdated && !link.info.troupe_jetstream.empty()) port_.tell(id, settings_.self);
  if (!confirmed) {
    link.answer_due = now + confirmed_within;
    port_.probe(id);
  }
  // nats-server dials only the kind of route that it is told of: the pool, or one account's.
  if (!had_pool_route || !link.slot.account.empty()) spread_word(link);
  if (!link.slot.account.empty()) tell_of_pinned_routes();
  if (!first) return;
  has_logged_alone_ = false;
  if (!link.dialed && peers_.vacant(remote)) remote.routes_due = now + complete_within;
  port_.peers_changed();
  for (const peer_info& cluster : gateways_)
    port_.tell(id, cluster);
  if (is_leaving_) announce_leave(id);
}

peer_info topology_core::introduction(link_id id, const route_slot& slot) const {
  peer_info info = settings_.self;
  info.route_pool_index = slot.index;
  info.route_account = slot.account;
  const auto it = links_.find(id);
  if (it != links_.end()) info.gossip = it->second.gossip;
  return info;
}

bool topology_core::has_dialed(link_id link) const {
  const auto it = links_.find(link);
  return it != links_.end() && it->second.dialed;
}

std::string topology_core::name_of(link_id link) const {
  const auto it = links_.find(link);
  return it == links_.end() ? std::string{} : it->second.info.server_name;
}

std::vector<std::string>
topology_core::missing_routes(const std::function<bool(link_id)>& is_open) const {
  const auto has_route = [&](const auto& peer) {
    return std::ranges::any_of(peer.second.slots,
                               [&](const auto& slot) { return is_open(slot.second.route); });
  };
  if (is_alone()) return {settings_.routes.front().address};
  std::vector<std::string> out;
  for (const dial_target& target : dials_.targets()) {
    const auto remote = peers_.all().find(target.server_id);
    const bool there = (remote != peers_.all().end() && has_route(*remote))
                       || (target.server_id == settings_.self.server_id && target.failures == 0)
                       || (target.shared && std::ranges::any_of(peers_.all(), has_route));
    if (target.configured && !there) out.push_back(target.to.address);
  }
  return out;
}

bool topology_core::is_alone() const {
  return !settings_.routes.empty() && peers_.all().empty()
         && std::ranges::all_of(dials_.targets(), [](const dial_target& target) {
              return !target.configured || (target.finds_only_self && target.failures == 0);
            });
}

// -- gossip ---------------------------------------------------------------------------------------

/// Tells the other servers of a new one, as nats-server does: the marks keep a large cluster from
/// telling everybody of everybody.
void topology_core::spread_word(const link_state& link) {
  const bool configured = dials_.is_configured(link.info.server_id);
  const bool learned = link.dialed && !configured;
  if (learned && link.gossip != gossip_forced) return;
  if (link.info.gossip == gossip_disabled) return;
  peer_info word = link.info;
  for (auto& [id, other] : peers_.all()) {
    if (id == link.info.server_id || other.slots.empty()) continue;
    const bool forced = link.dialed ? configured : dials_.is_configured(id);
    word.gossip = forced ? gossip_forced : link.dialed ? gossip_usual : gossip_disabled;
    gossip_to(other, word);
  }
}

/// A lost route may have lost gossip with it, so `remote` hears of the other servers again. It may
/// also know servers that are new to the others, and passes the word on to them.
void topology_core::remind(remote_server& remote) {
  for (const auto& [id, other] : peers_.all()) {
    if (&other == &remote || other.slots.empty()) continue;
    peer_info word = other.info;
    word.gossip = gossip_forced;
    word.route_account.clear();
    gossip_to(remote, word);
    for (const auto& [slot, holder] : other.slots) {
      word.route_account = slot.account;
      if (!slot.account.empty()) gossip_to(remote, word);
    }
  }
}

/// A nats-server redials a refused pinned route without a pause, even one that it refuses itself.
/// So word of such a route waits until both of its ends have shown that they pin the account.
void topology_core::gossip_to(remote_server& remote, const peer_info& word) {
  if (word.route_account.empty() || do_both_pin(remote, word.server_id, word.route_account))
    return port_.tell(remote.slots.begin()->second.route, word);
  if (!peers_.has_pool(remote.info)) return;
  uint8_t& mark = remote.untold[{word.server_id, word.route_account}];
  if (mark != gossip_forced) mark = word.gossip;
}

bool topology_core::do_both_pin(const remote_server& remote, std::string_view other_id,
                                const std::string& account) {
  const remote_server* const other = peers_.find(other_id);
  return other != nullptr && is_known_to_pin(*other, account) && is_known_to_pin(remote, account);
}

void topology_core::tell_of_pinned_routes() {
  for (auto& entry : peers_.all()) {
    remote_server& remote = entry.second;
    std::erase_if(remote.untold, [&](const auto& untold) {
      const auto& [other_id, account] = untold.first;
      if (!do_both_pin(remote, other_id, account)) return false;
      peer_info word = links_.at(peers_.find(other_id)->slots.at({account, 0}).route).info;
      word.gossip = untold.second;
      port_.tell(remote.slots.begin()->second.route, word);
      return true;
    });
  }
}

/// Dials to a connected server keep their pace: it may refuse a pinned route each time, and each
/// try causes gossip.
void topology_core::seek(const peer_info& server, nanos now) {
  const std::optional<route_url> where = read_route_url(server.ip);
  if (!where) return;
  const remote_server* const known = peers_.find(server.server_id);
  if (known != nullptr && (known->info.lame_duck || dials_.is_dialing(server.server_id))) return;
  dials_.suspect(
      where->address,
      [&](const dial_target& target) { return is_answered_by_another(target, server); }, now);
  dials_.learn(where->address, server, known != nullptr, now);
}

bool topology_core::on_news(link_id id, const peer_info& info, nanos now) {
  const auto it = links_.find(id);
  if (it == links_.end() || !it->second.routed || info.server_id == settings_.self.server_id)
    return false;
  if (!info.gateway.empty()) {
    if (info.gateway_command == gateway_gossip) port_.on_gateway_gossip(info);
    return false;
  }
  if (info.server_id != it->second.info.server_id) {
    const remote_server* const known = peers_.find(info.server_id);
    if (known == nullptr || lacks_route(peers_, *known, info.route_account)) seek(info, now);
    return false;
  }
  remote_server* const remote = peers_.find(info.server_id);
  if (remote == nullptr) return false;
  if (info.lame_duck && !std::exchange(remote->info.lame_duck, true)) {
    dials_.drop_learned(info.server_id);
    port_.peers_changed();
  }
  links::update_jetstream(remote->info, info);
  remote->info.import_subjects = info.import_subjects;
  return std::exchange(remote->info.export_subjects, info.export_subjects) != info.export_subjects;
}

void topology_core::set_gateways(std::vector<peer_info> clusters) {
  for (const peer_info& cluster : clusters) {
    if (std::ranges::find(gateways_, cluster) != gateways_.end()) continue;
    for (const auto& [id, other] : peers_.all())
      if (!other.slots.empty()) port_.tell(other.slots.begin()->second.route, cluster);
  }
  gateways_ = std::move(clusters);
}

void topology_core::leave() {
  is_leaving_ = true;
  for (const auto& [id, other] : peers_.all())
    if (!other.slots.empty()) announce_leave(other.slots.begin()->second.route);
}

void topology_core::announce_leave(link_id id) {
  peer_info word = settings_.self;
  word.lame_duck = true;
  port_.tell(id, word);
}

// -- life and end of a route ----------------------------------------------------------------------

void topology_core::on_pong(link_id id, nanos now) {
  const auto it = links_.find(id);
  if (it == links_.end() || !it->second.routed) return;
  it->second.answer_due = nanos::max();
  remote_server& remote = *peers_.find(it->second.info.server_id);
  slot_holder& holder = remote.slots.at(it->second.slot);
  if (holder.waiting)
    end(*std::exchange(holder.waiting, std::nullopt), closed_reason::duplicate_route, {}, now);
  if (std::exchange(holder.confirmed, true)) return;
  if (!it->second.slot.account.empty()) tell_of_pinned_routes();
  if (dial_target* const target = dials_.dialed_by(id)) {
    target->reached = true;
    target->fruitless = 0;
    settle(*target, peers_.vacant(remote).has_value(), now);
  }
}

void topology_core::end(link_id id, closed_reason why, std::string_view err, nanos now) {
  port_.close(id, why, err);
  forget(id, now);
}

void topology_core::on_closed(link_id id, nanos now) { forget(id, now); }

void topology_core::forget(link_id id, nanos now) {
  const auto node = links_.extract(id);
  if (node.empty()) return;
  const link_state& link = node.mapped();
  remote_server* const remote = peers_.find(link.info.server_id);
  if (dial_target* const target = dials_.dialed_by(id)) {
    if (remote != nullptr) ++remote->turn;
    dials_.fail(*target, jitter(), now);
  }
  if (remote == nullptr) return;
  const auto place = remote->slots.find(link.slot);
  if (place == remote->slots.end()) return;
  if (place->second.waiting == id) place->second.waiting.reset();
  if (place->second.route == id) vacate(link, *remote, now);
}

void topology_core::vacate(const link_state& link, remote_server& remote, nanos now) {
  const auto place = remote.slots.find(link.slot);
  const std::optional<link_id> next = place->second.waiting;
  // A peer that does not pin this account refuses its route again and again.
  const bool was_refused =
      !link.slot.account.empty() && !place->second.confirmed && place != remote.slots.begin();
  remote.slots.erase(place);
  if (next) occupy(*next, links_.at(*next), remote, true, now);
  if (!remote.slots.empty()) {
    if (!was_refused) remind(remote);
  } else {
    peers_.remove(link.info.server_id);
    port_.peers_changed();
  }
  dials_.lost(link.info.server_id, jitter(), now);
}

// -- time -----------------------------------------------------------------------------------------

nanos topology_core::deadline() const {
  nanos first = dials_.deadline();
  for (const auto& [id, link] : links_)
    first = std::min(first, link.answer_due);
  for (const auto& [id, remote] : peers_.all())
    first = std::min(first, remote.routes_due);
  return first;
}

void topology_core::on_deadline(nanos now) {
  for (auto& [id, remote] : peers_.all()) {
    if (remote.routes_due > now) continue;
    remote.routes_due = nanos::max();
    if (peers_.vacant(remote)) seek(remote.info, now);
  }
  while (dial_target* const target = dials_.due(now)) {
    const remote_server* const remote = peers_.find(target->server_id);
    if (is_futile(*target, remote)) {
      dials_.drop(*target);
      continue;
    }
    if (!target->is_searched() && remote != nullptr && !peers_.vacant(*remote)) {
      dials_.settle(*target, false, now);
      continue;
    }
    const link_id id = accept();
    links_.at(id).dialed = true;
    target->link = id;
    port_.dial(id, target->to);
  }
  std::vector<link_id> silent;
  for (const auto& [id, link] : links_)
    if (link.answer_due <= now) silent.push_back(id);
  for (const link_id id : silent)
    end(id, closed_reason::stale_connection, err_text::stale_connection, now);
}

} // namespace troupe::cluster
