#include "actors/cluster/cluster_actor.hpp"

#include <unistd.h>

#include <algorithm>
#include <random>
#include <utility>

#include "actors/auth/certificate_map.hpp"
#include "actors/cluster/route_role.hpp"
#include "actors/links/route_identity.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/mailbox_depth.hpp"
#include "actors/reactor/tls_transport.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/host_port.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

constexpr nanos sweep_interval = 100ms;
constexpr nanos accounts_interval = 1s;
constexpr size_t most_routes = 1024;
constexpr size_t most_unread_when_repeating = size_t{8} * 1024 * 1024;

} // namespace

cluster_actor::cluster_actor(caf::actor_config& cfg, cluster_parts parts)
    : pinned(cfg), parts_(std::move(parts)), listener_(parts_.listener, "Route",
                                                       [this](int fd, const std::string& ip) {
                                                         if (links_.size() < most_routes)
                                                           add_link(topology_.accept(), fd, ip);
                                                         else ::close(fd);
                                                       }),
      topology_(*this, parts_.rules.topology), timer_(timer_fired, this), started_(steady_now()) {}

cluster_actor::behavior_type cluster_actor::make_behavior() {
  listener_.open(home(), this);
  topology_.start(home().now());
  arm();
  return {
      [this](const links::dialed_route_ptr& route) { on_dialed(*route); },
      [this](const links::handshake_stepped& done) {
        if (route_link* const link = link_of(done.link)) link->step_done();
      },
      [this](const links::login_checked& done) {
        if (route_link* const link = link_of(done.link)) link->authorized(done.accepted);
      },
      [this](const cluster_rules_ptr& rules) { apply(*rules); },
      [this](const links::accounts_changed&) {
        refresh_at_ = home().now(); // by the timer: once for all that come in one turn
        arm();
      },
      [this](const links::lame_duck_begins&) { topology_.leave(); },
      [this](const connected_gateways& now) { topology_.set_gateways(now.clusters); },
      [this](const stop_cluster&) { stop(); },
      [this](const cluster_query&) {
        return std::make_shared<observe::cluster_snapshot>(
            report_cluster(topology_, history_, links_, home().now()));
      },
      [this](const interest_slice& q) {
        return std::make_shared<interest_report>(report_interest(q, *parts_.directory, links_));
      },
      [this](const describe_query&) { return describe(); },
  };
}

void cluster_actor::on_exit() {
  timer_.cancel();
  listener_.close();
  links_.clear();
  over_.clear();
  parts_.directory = nullptr;
}

/// Routes keep the certificates that they began with, unless those are no longer welcome.
void cluster_actor::apply(const cluster_rules& rules) {
  const bool same_compression = parts_.rules.route.compression == rules.route.compression;
  parts_.rules = rules;
  if (!same_compression) renew_compression();
  for (const auto& [id, link] : links_) {
    const tls_session* const session = link->tls();
    if (session != nullptr && rules.tls && !session->peers.empty()
        && !rules.tls->accepts_key(session->peers[0].spki_sha256))
      link->end(closed_reason::tls_handshake_failure, {});
  }
  topology_.configure(rules.topology, home().now());
  for (const auto& [id, link] : links_)
    link->apply(rules.permissions);
  arm();
}

// -- connections ----------------------------------------------------------------------------------

route_link* cluster_actor::link_of(link_id id) {
  const auto it = links_.find(id);
  return it == links_.end() ? nullptr : it->second.get();
}

void cluster_actor::add_link(link_id id, int fd, const std::string& host,
                             std::vector<std::string> names) {
  auto socket = links::make_link_transport(fd, parts_.rules.tls, std::move(names));
  auto& link = links_[id];
  link = std::make_unique<route_link>(*this, *parts_.directory, id, std::move(socket), host,
                                      parts_.rules.route);
  link->apply(parts_.rules.permissions);
  link->open(this);
}

void cluster_actor::dial(link_id link, const route_address& to) {
  dialing_[link] = to;
  history_.dialed(link, to.address);
  parts_.workers->dial(ctrl(), link, to.address);
}

peer_connect cluster_actor::login(const route_address& to) const {
  const peer_info& self = topology_.self();
  peer_connect who;
  who.user = to.user;
  who.pass = to.pass;
  who.tls_required = self.tls_required;
  who.headers = self.headers;
  who.name = self.server_id;
  who.cluster = self.cluster;
  who.cluster_dynamic = self.cluster_dynamic;
  who.lnoc = self.lnoc;
  who.lnocu = self.lnocu;
  who.ln = self.ln;
  return who;
}

void cluster_actor::report_failure(const links::dialed_route& route) {
  const auto [attempt, reached] = topology_.dials().attempt_of(route.link);
  const int64_t every = reached ? parts_.rules.redial_reports : parts_.rules.dial_reports;
  const bool is_due = attempt == 1 || attempt % std::max<int64_t>(every, 1) == 0;
  if (is_due)
    log::error("Error trying to connect to route (attempt {}): {}", attempt, route.failure);
  else log::debug("Error trying to connect to route (attempt {}): {}", attempt, route.failure);
}

void cluster_actor::on_dialed(const links::dialed_route& route) {
  if (stopping_ || !dialing_.contains(route.link)) {
    if (route.fd >= 0) ::close(route.fd);
    return;
  }
  if (route.fd < 0) {
    report_failure(route);
    history_.complained(route.link, route.failure);
    history_.ended(route.link, closed_reason::client_closed);
    dialing_.erase(route.link);
    topology_.on_closed(route.link, home().now());
    return arm();
  }
  log::info("Route connection created ({})", route.address);
  add_link(route.link, route.fd, host_of(route.address),
           links::names_of_server(parts_.rules.topology.routes, route.address));
}

void cluster_actor::run_elsewhere(route_link& link, std::function<void()> step) {
  parts_.workers->run_step(ctrl(), link.id(), std::move(step));
}

void cluster_actor::on_open(route_link& link) {
  const auto to = dialing_.extract(link.id());
  if (to.empty()) link.core().greet(topology_.self(), home().now());
  else link.core().greet(login(to.mapped()), topology_.self(), home().now());
}

// -- what the topology wants ----------------------------------------------------------------------

void cluster_actor::admit(link_id id, const route_slot& slot) {
  route_link* const link = link_of(id);
  if (link == nullptr) return;
  history_.admitted(id, topology_.name_of(id));
  link->admit(slot, topology_.introduction(id, slot),
              role_of(id, slot, link->core(), topology_, parts_.rules.topology.accounts));
}

void cluster_actor::close(link_id id, closed_reason why, std::string_view err) {
  if (dialing_.erase(id) != 0) history_.ended(id, why);
  if (route_link* const link = link_of(id)) {
    if (!err.empty()) link->log_error(err);
    link->end(why, err);
  }
}

void cluster_actor::renew_compression() {
  for (const auto& [id, link] : links_)
    link->core().renew_compression();
}

void cluster_actor::probe(link_id id) {
  if (route_link* const link = link_of(id)) link->core().probe(home().now());
}

void cluster_actor::tell(link_id id, const peer_info& other) {
  if (route_link* const link = link_of(id)) link->core().tell(other);
}

void cluster_actor::rename_cluster(std::string_view name) {
  log::info("Cluster name updated to {}", name);
  changed_ = true;
}

void cluster_actor::tell_change() {
  changed_ = false;
  if (!parts_.on_change) return;
  const peer_info& self = topology_.self();
  auto view = std::make_shared<cluster_view>();
  view->name = self.cluster;
  view->clients.own = self.connect_urls;
  view->websocket.own = self.ws_connect_urls;
  // A server that advertises nothing keeps the others' addresses from its clients too.
  const bool advertises = !self.connect_urls.empty();
  for (const auto& [id, peer] : topology_.peers().all()) {
    if (!advertises || peer.slots.empty() || peer.info.lame_duck) continue;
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
  for (const auto& [id, peer] : topology_.peers().all())
    if (!peer.slots.empty()) peers.push_back(peer.info);
  parts_.listeners.on_peers(self.cluster, std::move(peers));
}

void cluster_actor::on_gateway_gossip(const peer_info& about) {
  if (parts_.listeners.on_gateway) return parts_.listeners.on_gateway(about);
  log::error("Received information about gateway {} from {}, but gateway is not configured",
             go_quote(about.gateway), go_quote(about.server_id));
}

void cluster_actor::log_error(std::string_view text) { log::error("{}", text); }

uint64_t cluster_actor::random(uint64_t bound) {
  return bound == 0 ? 0 : std::random_device{}() % bound;
}

// -- what connections tell ------------------------------------------------------------------------

login_verdict cluster_actor::authorize(route_link& link, const peer_connect& who) {
  const tls_context_ptr& context = parts_.rules.tls;
  const config::tls_options* const tls = context ? &context->options() : nullptr;
  const topology_settings& cluster = parts_.rules.topology;
  const links::login_rules rules{cluster.user, cluster.pass, cluster.routes};
  if (checks_hash(rules, tls)) return parts_.workers->check_hash(ctrl(), link.id(), rules, who);
  const certificate_identity* const shown = link.tls() ? link.tls()->identity.get() : nullptr;
  if (may_be_route(rules, tls, who, shown)) return login_verdict::accepted;
  if (tls != nullptr && tls->verify_and_map && shown != nullptr)
    link.log_error("The certificate is of " + certificate_map::names_in(*shown)
                   + ", and none of them is the user of cluster { authorization }");
  return login_verdict::refused;
}

void cluster_actor::on_connect(route_link& link, const peer_connect& who) {
  topology_.settle_cluster(link.id(), who.cluster, who.cluster_dynamic, who.name, true,
                           home().now());
  arm();
}

void cluster_actor::on_introduction(route_link& link, const peer_info& who) {
  topology_.on_introduction(link.id(), who, link.host(), home().now());
  arm();
}

void cluster_actor::on_news(route_link& link, const peer_info& info) {
  if (topology_.on_news(link.id(), info, home().now())) {
    // Each time costs this server all that it has to say: only a peer that reads it may ask again.
    if (link.pending() <= most_unread_when_repeating) parts_.directory->repeat(link);
    else link.end(closed_reason::slow_consumer_pending_bytes, {});
  }
  arm();
}

void cluster_actor::on_pong(route_link& link) {
  topology_.on_pong(link.id(), home().now());
  arm();
}

void cluster_actor::on_error(route_link& link, std::string_view text) {
  history_.complained(link.id(), text);
}

void cluster_actor::on_end(route_link& link, closed_reason why) {
  log::info("{} - rid:{} - Router connection closed: {}", link.host(),
            static_cast<uint64_t>(link.id()), to_text(why));
  if (why == closed_reason::stale_connection)
    parts_.directory->context().counters->stale_connections.routes.add(1);
  const link_id id = link.id();
  history_.ended(id, why);
  dialing_.erase(id);
  auto node = links_.extract(id);
  if (!node.empty()) over_.push_back(std::move(node.mapped()));
  topology_.on_closed(id, home().now());
  arm();
}

// -- time and end ---------------------------------------------------------------------------------

void cluster_actor::arm() {
  if (changed_ && !stopping_) tell_change();
  nanos next = stopping_ ? nanos::max() : std::min(topology_.deadline(), refresh_at_);
  if (!over_.empty() || stopping_) next = std::min(next, home().now() + sweep_interval);
  home().timers().arm(timer_, std::max(next, home().now()));
}

void cluster_actor::on_timer(nanos now) {
  // A reactor may still have a closed one in its lists for the end of a turn.
  std::erase_if(over_, [](const auto& link) { return !link->queued && !link->queued_early; });
  if (stopping_) {
    if (links_.empty() && over_.empty()) return end_with(caf::exit_reason::user_shutdown);
    return arm();
  }
  if (now >= refresh_at_) {
    refresh_at_ = now + accounts_interval;
    parts_.directory->refresh();
    listener_.retry();
  }
  topology_.on_deadline(now);
  arm();
}

void cluster_actor::timer_fired(void* self, nanos now) {
  static_cast<cluster_actor*>(self)->on_timer(now);
}

actor_report_ptr cluster_actor::describe() {
  auto answer = std::make_shared<observe::actor_snapshot>(
      as_actors(report_cluster(topology_, history_, links_, home().now()), observe::wall_now()));
  answer->state = stopping_ ? "stopping" : "running";
  answer->mailbox_depth = mailbox_depth(*this);
  answer->uptime = steady_now() - started_;
  return answer;
}

void cluster_actor::stop() {
  if (std::exchange(stopping_, true)) return;
  listener_.close();
  for (const auto& [id, link] : links_)
    link->end(closed_reason::server_shutdown, {});
  arm();
}

} // namespace troupe::cluster
