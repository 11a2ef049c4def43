#include "actors/gateway/gateway_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/links/route_identity.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/mailbox_depth.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::gateway {
namespace {

constexpr size_t most_gateway_links = 4096;

} // namespace

gateway_actor::gateway_actor(caf::actor_config& cfg, gateway_parts parts)
    : pinned(cfg), parts_(std::move(parts)),
      listener_(parts_.listener, "Gateway", std::bind_front(&gateway_actor::on_accepted, this)),
      mesh_(*this),
      timer_([](void* self, nanos now) { static_cast<gateway_actor*>(self)->on_timer(now); },
             this) {
  set_down_handler([this](caf::down_msg& down) { on_down(down); });
}

gateway_actor::behavior_type gateway_actor::make_behavior() {
  started_ = home().now();
  listener_.open(home(), this);
  apply(parts_.rules);
  return {
      [this](const links::link_ended& ended) { links_.on_ended(ended); },
      [this](const links::link_waits& who) { links_.on_waits(who); },
      [this](const gateway_introduced& link) { on_introduced(link); },
      [this](const gateway_info& link) { on_info(link); },
      [this](const gateway_pong& link) {
        if (links_.find(link.link) != nullptr) mesh_.on_pong(link.link);
        arm();
      },
      [this](const links::open_socket_ptr& socket) { on_accepted(std::move(*socket)); },
      [this](const links::dialed_route_ptr& outcome) { on_dialed(*outcome); },
      [this](const cluster_peers& peers) { mesh_.set_peers(peers.all); },
      [this](const route_gossip& gossip) {
        mesh_.on_route_gossip(gossip.about, home().now());
        arm();
      },
      [this](const gateway_rules_ptr& rules) { apply(rules); },
      [this](const links::lame_duck_begins&) { mesh_.leave(); },
      [this](const links::borders_changed&) { send_borders(); },
      [this](const links::stop_links&) { stop(); },
      [this](const routing::silent_servers_ptr& all) {
        silent_ = *all;
        suspect_links();
      },
      [this](const gateway_query&) { return report(); },
      [this](const describe_query&) { return describe(); },
  };
}

void gateway_actor::on_exit() {
  timer_.cancel();
  listener_.close();
  links_.abandon();
  parts_ = {};
}

void gateway_actor::apply(gateway_rules_ptr rules) {
  const bool other_jetstream =
      !links::has_same_jetstream(parts_.rules->mesh.self, rules->mesh.self);
  parts_.rules = std::move(rules);
  for (const auto& [id, link] : links_.all())
    links_.tell(link, parts_.rules);
  mesh_.configure(parts_.rules->mesh, home().now());
  for (const auto& [id, link] : links_.all())
    if (other_jetstream && link.is_admitted && !link.remote->troupe_jetstream.empty())
      send_info(id, mesh_.self());
  send_borders();
  arm();
}

// -- connections ----------------------------------------------------------------------------------

void gateway_actor::add_link(link_id id, links::open_socket socket,
                             std::optional<dial_target> target) {
  const bool is_outbound = target.has_value();
  links_
      .spawn(*this, parts_.links, id, std::move(socket),
             {caf::actor_cast<gateway_events>(this), parts_.rules,
              std::make_shared<const peer_info>(mesh_.self()), std::move(target)},
             routing::global_account, !is_outbound)
      .is_outbound = is_outbound;
}

void gateway_actor::on_accepted(links::open_socket socket) {
  if (stopping_ || links_.all().size() >= most_gateway_links) return;
  links::add_link_tls(socket, parts_.rules->tls, {});
  add_link(parts_.next_id(), std::move(socket), std::nullopt);
}

link_id gateway_actor::dial(const remote_cluster& remote, const route_address& to) {
  const link_id id = parts_.next_id();
  dialing_[id] = {remote.name, to};
  parts_.links->workers().dial(caf::actor_cast<caf::actor>(this), id, to.address);
  return id;
}

void gateway_actor::on_dialed(links::dialed_route& outcome) {
  auto wanted = dialing_.extract(outcome.link);
  if (stopping_ || !wanted) return;
  dial_target& target = wanted.mapped();
  const remote_cluster& remote = mesh_.remotes().at(target.cluster);
  if (!outcome.opened.socket) {
    log_failure(remote, outcome);
    mesh_.on_closed(outcome.link, outcome.failure, home().now());
    return arm();
  }
  const tls_context_ptr& tls = parts_.rules->tls_towards(remote.name);
  target.with_tls = tls != nullptr;
  links::add_link_tls(outcome.opened, tls, links::names_of_server(remote.listed, outcome.address));
  add_link(outcome.link, std::move(outcome.opened), std::move(target));
}

void gateway_actor::log_failure(const remote_cluster& remote,
                                const links::dialed_route& outcome) const {
  const std::string text =
      std::format("Error connecting to {} gateway {} ({}) (attempt {}): {}",
                  remote.configured ? "explicit" : "implicit", go_quote(remote.name),
                  outcome.address, remote.attempts, outcome.failure);
  const int64_t every =
      remote.losses > 0 ? parts_.rules->redial_reports : parts_.rules->dial_reports;
  if (remote.attempts == 1 || remote.attempts % std::max<int64_t>(every, 1) == 0)
    log::error("{}", text);
  else log::debug("{}", text);
}

void gateway_actor::on_introduced(const gateway_introduced& link) {
  gateway_entry* const entry = links_.find(link.link);
  if (entry == nullptr) return;
  entry->remote = link.who;
  mesh_.on_introduction(link.link, *link.who, home().now());
  arm();
}

void gateway_actor::on_info(const gateway_info& link) {
  gateway_entry* const entry = links_.find(link.link);
  if (entry == nullptr) return;
  if (entry->remote && link.info->gateway_command == 0) {
    const auto known = std::make_shared<peer_info>(*entry->remote);
    links::update_jetstream(*known, *link.info);
    entry->remote = known;
  }
  mesh_.on_news(link.link, *link.info, home().now());
  arm();
}

/// An outbound connection brings the interest of its whole cluster. It has to reconnect to open its
/// border, so that stays closed as long as this server has JetStream.
void gateway_actor::send_borders() {
  const link_census_ptr census = parts_.roster->census();
  for (auto& [id, link] : links_.all()) {
    if (!link.is_admitted) continue;
    api_border border = census->border_to(link.remote->server_id);
    if (link.is_outbound) {
      const bool stays = link.border == api_border::closed && mesh_.self().troupe_jetstream == "on";
      if (stays || census->foreign_clusters.contains(link.remote->gateway))
        border = api_border::closed;
      else if (border != api_border::own_gates) border = api_border::open;
    }
    if (std::exchange(link.border, border) != border) links_.tell(id, links::set_border{border});
  }
}

/// All messages for a cluster take one connection, so one to a silent server has to be replaced.
/// The verdict alone is no proof: beats come by other connections, and either side's may be stuck.
/// If no server of the cluster is heard, the connection stays and keeps its backlog.
void gateway_actor::suspect_links() {
  for (auto& [id, link] : links_.all()) {
    if (!link.is_admitted || !link.is_outbound) continue;
    const raft::silent_server* const server = raft::find_silent(silent_, link.remote->server_name);
    const bool is_suspected = server != nullptr && server->has_heard_neighbour
                              && (link.is_suspected || !server->has_lost_route);
    if (std::exchange(link.is_suspected, is_suspected) != is_suspected)
      links_.tell(id, suspect_gateway{is_suspected});
  }
}

void gateway_actor::admit(link_id id) {
  gateway_entry* const link = links_.find(id);
  if (link == nullptr) return;
  // The border stands before the first line of interest passes.
  link->is_admitted = true;
  parts_.roster->set_gateways(tally_gateways(mesh_, links_.all()));
  send_borders();
  links_.tell(id, gateway_admission{std::make_shared<const peer_info>(mesh_.self())});
  suspect_links();
}

void gateway_actor::close(link_id id, closed_reason why, std::string_view text) {
  dialing_.erase(id);
  gateway_entry* const link = links_.find(id);
  if (link == nullptr) return;
  if (!text.empty()) link->complain(std::string(text));
  link->close(*parts_.links, why, {});
}

void gateway_actor::send_info(link_id id, const peer_info& info) {
  links_.tell(id, send_gateway_info{std::make_shared<const peer_info>(info)});
}

void gateway_actor::gossip_to_routes(std::vector<peer_info> clusters) {
  if (!stopping_) parts_.gossip_to_routes(std::move(clusters));
}

void gateway_actor::on_down(const caf::down_msg& down) {
  const std::optional<gateway_entry> gone = links_.on_down(down);
  if (!gone) return;
  if (gone->remote) links_.note_end(*gone, gone->remote->gateway);
  if (gone->is_suspected) mesh_.avoid_server(gone->id, *gone->remote);
  const std::string& error = gone->last->last_error;
  mesh_.on_closed(
      gone->id, error.empty() ? std::string(to_text(links::closed_reason_of(down.reason))) : error,
      home().now());
  arm();
}

// -- reports, time and end ------------------------------------------------------------------------

caf::result<gateway_report_ptr> gateway_actor::report() {
  auto answer = make_response_promise<gateway_report_ptr>();
  links_.gather(*this, [this, answer](const links::open_links& open) mutable {
    const auto out = std::make_shared<gateway_report>(report_gateways(mesh_, links_.all(), open));
    if (parts_.rules->tls) out->gateways.cert_not_after = parts_.rules->tls->not_after();
    out->gateways.ended = links_.recently_ended();
    answer.deliver(out);
    arm();
  });
  return answer;
}

caf::result<actor_report_ptr> gateway_actor::describe() {
  auto answer = make_response_promise<actor_report_ptr>();
  links_.gather(*this, [this, answer](const links::open_links& open) mutable {
    const auto row = std::make_shared<observe::actor_snapshot>();
    row->kind = name();
    row->name = mesh_.self().gateway;
    row->state = stopping_ ? "stopping" : "running";
    row->reactor = home().index();
    row->mailbox_depth = mailbox_depth(*this);
    row->uptime = home().now() - started_;
    row->children = as_actors(report_gateways(mesh_, links_.all(), open).gateways);
    answer.deliver(row);
    arm();
  });
  return answer;
}

void gateway_actor::arm() {
  if (stopping_) {
    if (links_.is_idle()) end_with(caf::exit_reason::user_shutdown);
    return timer_.cancel();
  }
  parts_.roster->set_gateways(tally_gateways(mesh_, links_.all()));
  home().timers().arm(timer_,
                      std::max(std::min(mesh_.deadline(), retry_listener_at_), home().now()));
}

void gateway_actor::on_timer(nanos now) {
  if (now >= retry_listener_at_) {
    retry_listener_at_ = now + links::link_listener::retry_interval;
    listener_.retry();
  }
  mesh_.on_deadline(now);
  arm();
}

void gateway_actor::stop() {
  stopping_ = true;
  listener_.close();
  for (auto& [id, link] : links_.all())
    link.close(*parts_.links, closed_reason::server_shutdown, {});
  arm();
}

} // namespace troupe::gateway
