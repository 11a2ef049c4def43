#include "actors/cluster/cluster_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/cluster/route_role.hpp"
#include "actors/cluster/route_tally.hpp"
#include "actors/links/jetstream_border.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/mailbox_depth.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/host_port.hpp"

namespace troupe::cluster {
namespace {

constexpr size_t most_routes = 1024;

} // namespace

cluster_actor::cluster_actor(caf::actor_config& cfg, cluster_parts parts)
    : pinned(cfg), parts_(std::move(parts)),
      listener_(parts_.listener, "Route", std::bind_front(&cluster_actor::on_accepted, this)),
      topology_(*this, parts_.rules->topology), beats_(*this, home(), std::move(parts_.beats)),
      timer_(timer_fired, this) {
  set_down_handler([this](caf::down_msg& down) { on_down(down); });
}

cluster_actor::behavior_type cluster_actor::make_behavior() {
  started_ = home().now();
  listener_.open(home(), this);
  topology_.start(home().now());
  arm();
  return {
      [this](const links::link_ended& ended) { links_.on_ended(ended); },
      [this](const links::link_waits& who) { links_.on_waits(who); },
      [this](const route_login& login) { on_login(login); },
      [this](const route_introduced& route) { on_introduced(route); },
      [this](const route_info& route) { on_info(route); },
      [this](const route_pong& route) {
        if (const route_entry* const link = links_.find(route.link)) {
          if (!link->server_id.empty() && topology_.has_dialed(route.link))
            history_.admitted(route.link, topology_.name_of(route.link), link->server_id);
          topology_.on_pong(route.link, home().now());
        }
        arm();
      },
      [this](const links::open_socket_ptr& socket) { on_accepted(std::move(*socket)); },
      [this](const links::dialed_route_ptr& route) { on_dialed(*route); },
      [this](const cluster_rules_ptr& rules) { apply(rules); },
      [this](const links::lame_duck_begins&) { topology_.leave(); },
      [this](const links::borders_changed&) { send_borders(); },
      [this](const connected_gateways& now) { topology_.set_gateways(now.clusters); },
      [this](const links::stop_links&) { stop(); },
      [this](const cluster_query&) { return report(); },
      [this](const describe_query&) { return describe(); },
  };
}

void cluster_actor::on_exit() {
  timer_.cancel();
  listener_.close();
  beats_.stop();
  links_.abandon();
  parts_.links = nullptr;
  parts_.roster = nullptr;
}

/// The routes first: a peer answers the INFO about new permissions with more interest.
void cluster_actor::apply(const cluster_rules_ptr& rules) {
  changed_ = changed_ || rules->migrates != parts_.rules->migrates;
  parts_.rules = rules;
  for (const auto& [id, link] : links_.all())
    links_.tell(link, rules);
  topology_.configure(rules->topology, home().now());
  arm();
}

void cluster_actor::send_borders() {
  const link_census_ptr census = parts_.roster->census();
  for (const auto& [id, link] : links_.all())
    if (!link.server_id.empty())
      links_.tell(id,
                  links::set_border{census->border_to(link.server_id), parts_.roster->migration()});
}

// -- connections ----------------------------------------------------------------------------------

void cluster_actor::on_accepted(links::open_socket socket) {
  if (!stopping_ && links_.all().size() < most_routes)
    add_link(topology_.accept(), std::move(socket), std::nullopt);
}

void cluster_actor::add_link(link_id id, links::open_socket socket,
                             std::optional<route_address> dialed) {
  std::vector<std::string> names;
  if (dialed) names = links::names_of_server(parts_.rules->topology.routes, dialed->address);
  links::add_link_tls(socket, parts_.rules->tls, std::move(names));
  std::string host = dialed ? host_of(dialed->address) : socket.address.ip;
  links_
      .spawn(*this, parts_.links, id, std::move(socket),
             {caf::actor_cast<route_events>(this), parts_.rules,
              std::make_shared<const peer_info>(topology_.self()), std::move(dialed)},
             routing::global_account)
      .host = std::move(host);
}

void cluster_actor::dial(link_id link, const route_address& to) {
  dialing_[link] = to;
  history_.dialed(link, to.address);
  log::debug("Trying to connect to route on {}", to.address);
  parts_.links->workers().dial(caf::actor_cast<caf::actor>(this), link, to.address);
}

void cluster_actor::report_failure(const links::dialed_route& route) {
  const auto [attempt, reached] = topology_.dials().attempt_of(route.link);
  const int64_t every = reached ? parts_.rules->redial_reports : parts_.rules->dial_reports;
  const bool is_due = attempt == 1 || attempt % std::max<int64_t>(every, 1) == 0;
  if (is_due)
    log::error("Error trying to connect to route (attempt {}): {}", attempt, route.failure);
  else log::debug("Error trying to connect to route (attempt {}): {}", attempt, route.failure);
}

void cluster_actor::on_dialed(links::dialed_route& route) {
  auto wanted = dialing_.extract(route.link);
  if (stopping_ || !wanted) return;
  if (!route.opened.socket) {
    report_failure(route);
    history_.complained(route.link, route.failure);
    history_.ended(route.link, closed_reason::client_closed);
    topology_.on_closed(route.link, home().now());
    return arm();
  }
  topology_.on_connected(route.link, route.opened.name);
  add_link(route.link, std::move(route.opened), std::move(wanted.mapped()));
}

// -- what the topology wants ----------------------------------------------------------------------

void cluster_actor::admit(link_id id, const route_slot& slot) {
  route_entry* const link = links_.find(id);
  if (link == nullptr) return;
  // The peer may still close a dialed route as a duplicate, and sends no reason. Such a route
  // counts as established only after its first PONG.
  if (!topology_.has_dialed(id))
    history_.admitted(id, topology_.name_of(id), topology_.server_at(id));
  // The border stands before the first line of interest passes.
  link->server_id = topology_.server_at(id);
  link->server_name = topology_.name_of(id);
  parts_.roster->set_routes(tally_routes(topology_));
  links_.tell(id, links::set_border{parts_.roster->census()->border_to(link->server_id),
                                    parts_.roster->migration()});
  links_.tell(id, std::make_shared<const route_admission>(route_admission{
                      slot, topology_.introduction(id, slot),
                      role_of(id, slot, topology_, parts_.rules->topology.accounts)}));
}

void cluster_actor::close(link_id id, closed_reason why, std::string_view err) {
  // If the peer closes at the same time, the link exits with another reason than this one.
  const bool is_planned =
      why == closed_reason::duplicate_route || why == closed_reason::route_removed;
  if (dialing_.erase(id) != 0 || is_planned) history_.ended(id, why);
  route_entry* const link = links_.find(id);
  if (link == nullptr) return;
  if (!err.empty()) link->complain(std::string(err));
  link->close(*parts_.links, why, err);
}

void cluster_actor::probe(link_id id) { links_.tell(id, probe_route{}); }

void cluster_actor::tell(link_id id, const peer_info& other) {
  links_.tell(id, send_route_info{std::make_shared<const peer_info>(other)});
}

void cluster_actor::rename_cluster(std::string_view name) {
  log::info("Cluster name updated to {}", name);
  changed_ = true;
}

/// A server with JetStream has the verdict of its own liveness actor.
void cluster_actor::listen_for_beats() {
  if (topology_.self().troupe_jetstream == "on") return beats_.stop();
  const auto sends_beats = [](const observe::jetstream_peer& peer) {
    return peer.is != observe::jetstream_peer::relation::nats_server;
  };
  if (std::ranges::any_of(parts_.roster->census()->jetstream_peers, sends_beats))
    beats_.start(topology_.self().server_id, topology_.self().cluster);
}

/// A client at nats-server would read the old state of moved streams. That outlasts the option, so
/// such a server stays hidden until one of the two restarts.
void cluster_actor::hide_migration_origins() {
  if (!parts_.rules->migrates) return;
  unadvertised_.clear();
  for (const auto& [id, peer] : topology_.peers().all())
    if (links::linked_server_of(peer.info).runs == linked_server::software::nats_server)
      unadvertised_.insert(id);
}

void cluster_actor::tell_change() {
  changed_ = false;
  hide_migration_origins();
  if (!parts_.on_change) return;
  const peer_info& self = topology_.self();
  auto view = std::make_shared<cluster_view>();
  view->name = self.cluster;
  view->clients.own = self.connect_urls;
  view->websocket.own = self.ws_connect_urls;
  // A server that advertises nothing keeps the others' addresses from its clients too.
  const bool advertises = !self.connect_urls.empty();
  for (const auto& [id, peer] : topology_.peers().all()) {
    if (!advertises || peer.slots.empty() || peer.info.lame_duck || unadvertised_.contains(id))
      continue;
    const auto add = [](std::vector<std::string>& to, const std::vector<std::string>& more) {
      for (const std::string& url : more)
        if (std::ranges::find(to, url) == to.end()) to.push_back(url);
    };
    add(view->clients.others, peer.info.connect_urls);
    add(view->websocket.others, peer.info.ws_connect_urls);
  }
  met_clients_ = met_clients_ || !view->clients.others.empty();
  met_websocket_ = met_websocket_ || !view->websocket.others.empty();
  view->clients.met_others = met_clients_ && advertises;
  view->websocket.met_others = met_websocket_ && advertises;
  parts_.on_change(view);
  if (!parts_.listeners.on_peers) return;
  std::vector<peer_info> peers;
  for (const auto& [id, peer] : topology_.peers().all()) {
    if (peer.slots.empty()) continue;
    peers.push_back(peer.info);
    if (unadvertised_.contains(id)) peers.back().leafnode_urls.clear();
  }
  parts_.listeners.on_peers(self.cluster, std::move(peers));
}

void cluster_actor::on_gateway_gossip(const peer_info& about) {
  if (parts_.listeners.on_gateway) return parts_.listeners.on_gateway(about);
  log::error("Received information about gateway {} from {}, but gateway is not configured",
             go_quote(about.gateway), go_quote(about.server_id));
}

void cluster_actor::log_error(std::string_view text) { log::error("{}", text); }

void cluster_actor::log_warning(std::string_view text) { log::warn("{}", text); }

uint64_t cluster_actor::random(uint64_t bound) {
  return parts_.links->workers().random_below(bound);
}

// -- what routes tell -----------------------------------------------------------------------------

void cluster_actor::on_login(const route_login& login) {
  if (links_.find(login.link) == nullptr) return;
  const peer_connect& who = *login.who;
  topology_.settle_cluster(login.link, who.cluster, who.cluster_dynamic, who.name, login.is_told,
                           home().now());
  arm();
}

void cluster_actor::on_introduced(const route_introduced& route) {
  if (const route_entry* const link = links_.find(route.link)) {
    if (route.who->server_id != topology_.self().server_id)
      history_.answered(route.link, route.who->server_name);
    topology_.on_introduction(route.link, *route.who, link->host, home().now());
  }
  arm();
}

void cluster_actor::on_info(const route_info& route) {
  const route_entry* const link = links_.find(route.link);
  if (link != nullptr && route.info->lame_duck && route.info->server_id == link->server_id)
    history_.leaves(route.link, link->server_id);
  if (link != nullptr && topology_.on_news(route.link, *route.info, home().now()))
    links_.tell(route.link, repeat_interest{});
  arm();
}

void cluster_actor::on_down(const caf::down_msg& down) {
  const std::optional<route_entry> gone = links_.on_down(down);
  if (!gone) return;
  links_.note_end(*gone, gone->server_name);
  history_.complained(gone->id, gone->last->last_error);
  const closed_reason why = links::closed_reason_of(down.reason);
  // A route that times out before its first PONG was not refused, and may have carried messages.
  if (const auto* known = history_.of_link(gone->id);
      known != nullptr && !gone->server_id.empty() && why == closed_reason::stale_connection)
    history_.admitted(gone->id, std::string(known->server), gone->server_id);
  history_.ended(gone->id, why);
  topology_.on_closed(gone->id, home().now());
  arm();
}

// -- reports, time and end ------------------------------------------------------------------------

caf::result<cluster_report_ptr> cluster_actor::report() {
  auto answer = make_response_promise<cluster_report_ptr>();
  links_.gather(*this, [this, answer](const links::open_links& open) mutable {
    const auto out = std::make_shared<cluster_report>(report_cluster(topology_, history_, open));
    out->cluster.ended = links_.recently_ended();
    answer.deliver(out);
    arm();
  });
  return answer;
}

caf::result<actor_report_ptr> cluster_actor::describe() {
  auto answer = make_response_promise<actor_report_ptr>();
  links_.gather(*this, [this, answer](const links::open_links& open) mutable {
    const auto tree = std::make_shared<observe::actor_snapshot>(
        as_actors(report_cluster(topology_, history_, open).cluster, observe::wall_now()));
    tree->state = stopping_ ? "stopping" : "running";
    tree->reactor = home().index();
    tree->mailbox_depth = mailbox_depth(*this);
    tree->uptime = home().now() - started_;
    answer.deliver(tree);
    arm();
  });
  return answer;
}

void cluster_actor::arm() {
  if (stopping_) {
    if (links_.is_idle()) end_with(caf::exit_reason::user_shutdown);
    return timer_.cancel();
  }
  parts_.roster->set_routes(tally_routes(topology_));
  if (changed_) tell_change();
  listen_for_beats();
  home().timers().arm(timer_,
                      std::max(std::min(topology_.deadline(), retry_listener_at_), home().now()));
}

void cluster_actor::on_timer(nanos now) {
  if (now >= retry_listener_at_) {
    retry_listener_at_ = now + links::link_listener::retry_interval;
    listener_.retry();
  }
  topology_.on_deadline(now);
  arm();
}

void cluster_actor::timer_fired(void* self, nanos now) {
  static_cast<cluster_actor*>(self)->on_timer(now);
}

void cluster_actor::stop() {
  stopping_ = true;
  listener_.close();
  for (auto& [id, link] : links_.all())
    link.close(*parts_.links, closed_reason::server_shutdown, {});
  arm();
}

} // namespace troupe::cluster
