#include "actors/gateway/gateway_actor.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "actors/links/route_identity.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/mailbox_depth.hpp"
#include "actors/reactor/tls_transport.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/host_port.hpp"

namespace troupe::gateway {
namespace {

constexpr nanos sweep_interval = std::chrono::milliseconds(10);
constexpr nanos refresh_interval = std::chrono::seconds(1);
constexpr size_t most_gateway_links = 4096;

} // namespace

gateway_actor::gateway_actor(caf::actor_config& cfg, gateway_parts parts)
    : pinned(cfg), parts_(std::move(parts)),
      listener_(parts_.listener, "Gateway",
                [this](int fd, const std::string& host) { on_accepted(fd, host); }),
      mesh_(*this),
      timer_([](void* self, nanos now) { static_cast<gateway_actor*>(self)->on_timer(now); }, this),
      started_(steady_now()) {}

gateway_actor::behavior_type gateway_actor::make_behavior() {
  listener_.open(home(), this);
  apply(parts_.rules);
  return {
      [this](const links::dialed_route_ptr& outcome) { on_dialed(*outcome); },
      [this](const links::handshake_stepped& step) {
        if (gateway_link* const link = link_of(step.link)) link->step_done();
      },
      [this](const links::login_checked& verdict) {
        if (gateway_link* const link = link_of(verdict.link)) link->authorized(verdict.accepted);
      },
      [this](const cluster_peers& peers) { mesh_.set_peers(peers.all); },
      [this](const route_gossip& gossip) {
        mesh_.on_route_gossip(gossip.about, home().now());
        arm();
      },
      [this](const gateway_rules_ptr& rules) { apply(rules); },
      [this](const links::accounts_changed&) {
        refresh_at_ = home().now();
        arm();
      },
      [this](const links::lame_duck_begins&) { mesh_.leave(); },
      [this](const stop_gateways&) { stop(); },
      [this](const gateway_query& query) { return report(query); },
      [this](const filter_slice& wanted) {
        const gateway_link* const link = link_of(wanted.link);
        return std::make_shared<filter_report>(
            link != nullptr ? report_filters(*link, *parts_.directory, wanted) : filter_report{});
      },
      [this](const describe_query&) { return describe(); },
  };
}

void gateway_actor::on_exit() {
  timer_.cancel();
  listener_.close();
  links_.clear();
  closed_.clear();
  parts_ = {};
}

void gateway_actor::apply(gateway_rules_ptr rules) {
  const mesh_settings &before = parts_.rules->mesh, &after = rules->mesh;
  const bool new_login = before.user != after.user || before.pass != after.pass;
  parts_.rules = std::move(rules);
  for (const auto& [id, link] : links_) {
    gateway_core& core = link->core();
    // Also in the middle of its handshake: the login may have been checked already.
    if (new_login && !core.is_outbound()) core.end(closed_reason::authentication_failure, {});
    const tls_context_ptr& tls =
        core.is_outbound() ? tls_towards(core.remote().gateway) : parts_.rules->tls;
    const tls_session* const session = link->tls();
    if (tls
        && (session == nullptr || session->peers.empty()
            || !tls->accepts_key(session->peers[0].spki_sha256)))
      core.end(closed_reason::tls_handshake_failure, {});
  }
  mesh_.configure(after, home().now());
  arm();
}

// -- connections ----------------------------------------------------------------------------------

gateway_link* gateway_actor::link_of(link_id id) {
  const auto it = links_.find(id);
  return it != links_.end() ? it->second.get() : nullptr;
}

const tls_context_ptr& gateway_actor::tls_towards(const std::string& cluster) const {
  const auto own = parts_.rules->remote_tls.find(cluster);
  return own != parts_.rules->remote_tls.end() ? own->second : parts_.rules->tls;
}

void gateway_actor::open_link(gateway_link_parts link, const tls_context_ptr& tls) {
  auto settings = std::make_shared<links::link_settings>(parts_.rules->link);
  if (tls) settings->tls_timeout = tls->options().timeout;
  link.settings = std::move(settings);
  gateway_owner& owner = *this;
  auto made = std::make_unique<gateway_link>(owner, *parts_.directory, std::move(link));
  const link_id id = made->id();
  (links_[id] = std::move(made))->open(this);
}

void gateway_actor::on_accepted(int fd, const std::string& host) {
  if (links_.size() >= most_gateway_links) return void(::close(fd));
  const tls_context_ptr& tls = parts_.rules->tls;
  open_link({parts_.next_id(), links::make_link_transport(fd, tls, {}), host, {}, {}}, tls);
}

link_id gateway_actor::dial(const remote_cluster& remote, const route_address& to) {
  const link_id id = parts_.next_id();
  dialing_[id] = {remote.name, to};
  parts_.workers->dial(ctrl(), id, to.address);
  return id;
}

void gateway_actor::on_dialed(const links::dialed_route& outcome) {
  auto wanted = dialing_.extract(outcome.link);
  if (wanted.empty()) {
    if (outcome.fd >= 0) ::close(outcome.fd);
    return;
  }
  dial_target& target = wanted.mapped();
  const remote_cluster& remote = mesh_.remotes().at(target.cluster);
  if (outcome.fd < 0) {
    log_failure(remote, outcome);
    mesh_.on_closed(outcome.link, outcome.failure, home().now());
    return arm();
  }
  log::info("Creating outbound gateway connection to {} ({})", go_quote(remote.name),
            outcome.address);
  const tls_context_ptr& tls = tls_towards(remote.name);
  target.with_tls = tls != nullptr;
  auto socket = links::make_link_transport(outcome.fd, tls,
                                           links::names_of_server(remote.listed, outcome.address));
  open_link({outcome.link, std::move(socket), host_of(outcome.address), {}, std::move(target)},
            tls);
}

void gateway_actor::log_failure(const remote_cluster& remote,
                                const links::dialed_route& outcome) const {
  const std::string text =
      fmt::format("Error connecting to {} gateway {} ({}) (attempt {}): {}",
                  remote.configured ? "explicit" : "implicit", go_quote(remote.name),
                  outcome.address, remote.attempts, outcome.failure);
  const int64_t every =
      remote.losses > 0 ? parts_.rules->redial_reports : parts_.rules->dial_reports;
  if (remote.attempts == 1 || remote.attempts % std::max<int64_t>(every, 1) == 0)
    log::error("{}", text);
  else log::debug("{}", text);
}

void gateway_actor::run_elsewhere(link_id link, std::function<void()> step) {
  parts_.workers->run_step(ctrl(), link, std::move(step));
}

/// By the rules of routes, with the addresses of all configured clusters as the known ones.
login_verdict gateway_actor::authorize(const gateway_link& link, const peer_connect& who) {
  const gateway_rules& rules = *parts_.rules;
  links::login_rules login{rules.mesh.user, rules.mesh.pass, {}};
  for (const auto& [name, addresses] : rules.mesh.clusters)
    login.routes.insert(login.routes.end(), addresses.begin(), addresses.end());
  const config::tls_options* const tls = rules.tls ? &rules.tls->options() : nullptr;
  if (checks_hash(login, tls)) return parts_.workers->check_hash(ctrl(), link.id(), login, who);
  return may_be_route(login, tls, who, link.tls() ? link.tls()->identity.get() : nullptr)
             ? login_verdict::accepted
             : login_verdict::refused;
}

void gateway_actor::admit(link_id id) {
  if (gateway_link* const link = link_of(id)) link->admit();
}

void gateway_actor::close(link_id id, closed_reason why, std::string_view text) {
  dialing_.erase(id);
  gateway_link* const link = link_of(id);
  if (link == nullptr) return;
  if (!text.empty()) link->log_error(text);
  link->core().end(why, {});
}

void gateway_actor::send_info(link_id id, const peer_info& info) {
  if (gateway_link* const link = link_of(id)) link->core().send_info(info);
}

void gateway_actor::gossip_to_routes(std::vector<peer_info> clusters) {
  if (!stopping_) parts_.gossip_to_routes(std::move(clusters));
}

void gateway_actor::on_end(link_id id) {
  if (auto entry = links_.extract(id)) closed_.push_back(std::move(entry.mapped()));
  arm();
}

// -- reports, time and end ------------------------------------------------------------------------

gateway_report_ptr gateway_actor::report(gateway_query query) const {
  auto out = std::make_shared<observe::gateway_snapshot>(
      report_gateways(mesh_, links_, *parts_.directory, query));
  if (parts_.rules->tls) out->cert_not_after = parts_.rules->tls->not_after();
  return out;
}

actor_report_ptr gateway_actor::describe() {
  auto row = std::make_shared<observe::actor_snapshot>();
  row->kind = name();
  row->name = mesh_.self().gateway;
  row->state = stopping_ ? "stopping" : "running";
  row->mailbox_depth = mailbox_depth(*this);
  row->uptime = steady_now() - started_;
  row->children = as_actors(*report({}));
  return row;
}

void gateway_actor::arm() {
  const nanos now = home().now();
  nanos next = stopping_ || !closed_.empty() ? now + sweep_interval : nanos::max();
  if (!stopping_) next = std::min({next, mesh_.deadline(), refresh_at_});
  home().timers().arm(timer_, std::max(next, now));
}

void gateway_actor::on_timer(nanos now) {
  std::erase_if(closed_, [](const auto& link) { return !link->queued && !link->queued_early; });
  if (!stopping_) {
    if (now >= refresh_at_) {
      refresh_at_ = now + refresh_interval;
      parts_.directory->refresh();
      listener_.retry();
    }
    mesh_.on_deadline(now);
  } else if (links_.empty() && closed_.empty()) {
    return end_with(caf::exit_reason::user_shutdown);
  }
  arm();
}

void gateway_actor::stop() {
  stopping_ = true;
  listener_.close();
  dialing_.clear();
  for (const auto& [id, link] : links_)
    link->core().end(closed_reason::server_shutdown, {});
  arm();
}

} // namespace troupe::gateway
