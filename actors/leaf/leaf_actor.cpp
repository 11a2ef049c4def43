#include "actors/leaf/leaf_actor.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <utility>

#include "actors/leaf/leaf_report.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/mailbox_depth.hpp"

namespace troupe::leaf {
namespace {

using namespace std::chrono_literals;

constexpr nanos sweep_delay = 10ms, renewal_slice = 300us;
constexpr size_t most_handshakes = 4096; // further connections are closed at once

} // namespace

job_poster poster_for(leaf_handle actor) {
  return [actor = std::move(actor)](std::function<void()> job) {
    caf::anon_send(actor, std::make_shared<std::function<void()>>(std::move(job)));
  };
}

leaf_actor::leaf_actor(caf::actor_config& cfg, leaf_parts parts)
    : pinned(cfg), parts_(std::move(parts)),
      listener_(parts_.listener, "Leafnode",
                [this](int fd, const std::string&) {
                  adopt(make_tcp_transport(fd), peer_address_of(fd));
                }),
      registry_(*parts_.node, parts_.rules),
      remotes_(parts_.threads->dials, poster(), std::bind_front(&leaf_actor::start_dialed, this)),
      cluster_(parts_.node->cluster()->name),
      timer_([](void* self, nanos now) { static_cast<leaf_actor*>(self)->on_timer(now); }, this),
      started_(steady_now()) {}

job_poster leaf_actor::poster() { return poster_for(caf::actor_cast<leaf_handle>(ctrl())); }

leaf_actor::behavior_type leaf_actor::make_behavior() {
  listener_.open(home(), this);
  if (parts_.listener >= 0) retry_listener_at_ = home().now();
  apply(parts_.rules);
  arm();
  return {
      [this](const work_ptr& job) {
        (*job)();
        arm();
      },
      [this](const describe_query&) { return describe(); },
  };
}

void leaf_actor::on_exit() {
  stop_connecting();
  timer_.cancel();
  links_.clear();
  over_.clear();
  parts_.directory = nullptr;
  parts_.hub = nullptr;
}

// -- rules ----------------------------------------------------------------------------------------

void leaf_actor::apply(leaf_rules_ptr rules) {
  parts_.rules = std::move(rules);
  const leaf_rules& now = *parts_.rules;
  update_info();
  remotes_.configure(parts_.rules);
  for (const auto& [id, link] : links_)
    if (!link->is_dialed())
      link->renew(now, now.settings, link->is_websocket() ? nullptr : now.tls);
  renew_members();
}

void leaf_actor::on_cluster_change(const std::string& cluster, std::vector<std::string> peer_urls) {
  cluster_ = cluster;
  peer_urls_ = std::move(peer_urls);
  update_info();
}

void leaf_actor::update_info() {
  const leaf_rules& rules = *parts_.rules;
  const leaf_info before = std::exchange(info_, rules.self);
  // A hub tells its leaf nodes apart by their clusters: a server without one uses its name.
  if (cluster_.empty() && rules.server->cluster.port == 0 && !rules.options.remotes.empty())
    cluster_ = rules.server->server_name;
  info_.cluster = cluster_;
  if (info_.port != 0 && !rules.options.no_advertise) {
    info_.leafnode_urls = peer_urls_;
    if (std::ranges::count(peer_urls_, info_.ip) == 0) info_.leafnode_urls.push_back(info_.ip);
    info_.ws_connect_urls = parts_.node->cluster()->websocket.all();
  }
  if (info_ == before) return;
  const std::string line = leaf_info_line(info_);
  for (const auto& [id, link] : links_) {
    if (link->is_dialed()) {
      if (info_.cluster != before.cluster)
        link->core().end(closed_reason::cluster_name_conflict, {});
    } else if (link->core().is_open() && link->core().check_peer()) {
      link->send(line);
    }
  }
}

/// The newest first: those go when an account's limit has become lower.
void leaf_actor::renew_some() {
  const nanos until = steady_now() + renewal_slice;
  for (auto it = links_.lower_bound(renew_below_); it != links_.begin();) {
    --it;
    registry_.renew(*it->second);
    renew_below_ = it->first;
    if (steady_now() >= until) return;
  }
  renew_below_ = 0;
  parts_.directory->refresh();
}

// -- connections ----------------------------------------------------------------------------------

leaf_link* leaf_actor::link_of(uint64_t id) {
  const auto it = links_.find(id);
  return it == links_.end() ? nullptr : it->second.get();
}

leaf_link& leaf_actor::add_link(std::unique_ptr<transport> socket, leaf_origin origin,
                                const leaf_settings& settings) {
  const uint64_t id = origin.id = parts_.node->next_client_id.fetch_add(1);
  auto opening = std::make_unique<leaf_opening>(std::move(socket));
  leaf_opening& stages = *opening;
  leaf_owner& owner = *this;
  auto link = std::make_unique<leaf_link>(owner, *parts_.directory, stages, std::move(opening),
                                          std::move(origin), settings);
  return *(links_[id] = std::move(link));
}

void leaf_actor::adopt(std::unique_ptr<transport> socket, peer_address from) {
  if (retry_listener_at_ == nanos::max() || links_.size() - registry_.size() >= most_handshakes)
    return socket->close();
  leaf_origin origin;
  origin.address = std::move(from);
  leaf_link& link = add_link(std::move(socket), std::move(origin), parts_.rules->settings);
  log::info("{} - Leafnode connection created", link.label());
  link.contained([&] { link.start_accepted(*parts_.rules, this); });
}

void leaf_actor::start_dialed(leaf_remotes::remote& to, std::unique_ptr<transport> socket,
                              leaf_origin origin) {
  leaf_link& link = add_link(std::move(socket), std::move(origin), to.rules->settings);
  to.link = &link;
  const leaf_url& url = to.dials.current();
  log::info("{} - Leafnode connection created for account: {} ({})", link.label(),
            to.rules->options.account, url.address);
  link.contained([&] {
    link.start_dialed(*parts_.rules, *to.rules, url, to.dials.certificate_names(), this);
  });
}

void leaf_actor::run_step(leaf_link& link, handshake_step step) {
  const auto job = [this, run = std::move(step.run), id = link.id(), post = poster()] {
    run();
    post([this, id] {
      if (leaf_link* const waiting = link_of(id)) waiting->step_done();
    });
  };
  if (step.waits_for) step.waits_for->run(job);
  else if (!parts_.threads->handshakes.run(job)) job();
}

void leaf_actor::on_peer_judged(const peer_verdict& verdict) {
  if (parts_.node->events) parts_.node->events->peer_judged(verdict);
}

void leaf_actor::on_welcome(leaf_link& link) {
  registry_.join(link, link.origin().local_account);
  if (link.core().is_open()) remotes_.on_admitted(link);
}

bool leaf_actor::kick(uint64_t id) {
  leaf_link* const link = link_of(id);
  if (link != nullptr) link->core().end(closed_reason::kicked, {});
  return link != nullptr;
}

void leaf_actor::on_end(leaf_link& link, closed_reason why) {
  std::string peer = link.core().peer().name;
  std::ranges::replace_if(
      peer, [](unsigned char c) { return c < ' '; }, '?');
  const bool is_known = link.membership.account && !peer.empty();
  log::info("{} - Leafnode connection closed: {}{}", link.label(), to_text(why),
            is_known ? " - Remote: " + peer : "");
  if (why == closed_reason::stale_connection)
    parts_.directory->context().counters->stale_connections.leafs.add(1);
  over_.push_back(std::move(links_.extract(link.id()).mapped()));
  sweep_at_ = std::min(sweep_at_, home().now() + sweep_delay);
  remotes_.on_end(link, why);
  registry_.on_end(link, why);
  arm();
}

// -- logins ---------------------------------------------------------------------------------------

void leaf_actor::on_login(leaf_link& link, const leaf_connect& who) {
  const login_request request = login_request_of(*parts_.rules, who, link.place());
  link.membership.proxy_key = request.proxy_key;
  pursue_login(link, check_login(*parts_.rules, request));
}

void leaf_actor::pursue_login(leaf_link& link, const auth_decision& decision) {
  using outcome = auth_decision::outcome;
  // A URL's token comes as the user's name too: only a name that the rules know is shown.
  if (decision.what == outcome::accepted) link.membership.shown_user = decision.user->name;
  else if (!decision.known.empty()) link.membership.shown_user = decision.known;
  const uint64_t id = link.id();
  const auto tell = [this, id, post = poster()](auth_decision next) {
    post([this, id, next = std::move(next)] { on_verdict(id, next); });
  };
  const authenticator& accounts = *parts_.rules->client_auth;
  if (decision.what == outcome::asks) {
    // `tell` keeps this actor.
    static_cast<client_hub*>(caf::actor_cast<caf::abstract_actor*>(parts_.hub))
        ->ask_service(decision.question,
                      login_waiter{tell, [this, id] { return link_of(id) == nullptr; }});
  } else if (decision.what == outcome::deferred && decision.begin) {
    decision.begin(tell);
  } else if (decision.what == outcome::deferred) {
    const auto check = [tell, work = decision.work, until = link.core().deadline()] {
      if (steady_now() < until) tell(work());
    };
    if (!parts_.threads->logins.run(check)) tell(auth_decision::refuse("too many logins wait"));
  } else if (decision.what == outcome::accepted && !accounts.has_account(decision.user->account)) {
    accounts.load_account(decision.user->account, [tell, decision](const std::string& why) {
      tell(why.empty() ? decision : auth_decision::refuse(why));
    });
  } else {
    registry_.conclude_login(link, decision);
  }
}

void leaf_actor::on_verdict(uint64_t id, const auth_decision& decision) {
  leaf_link* const link = link_of(id);
  if (link == nullptr || !link->core().is_waiting()) return;
  link->contained([&] {
    pursue_login(*link, decision);
    registry_.renew(*link); // a reload may have come meanwhile
    link->resume();
  });
}

// -- reports --------------------------------------------------------------------------------------

observe::leaf_snapshot leaf_actor::report() const {
  observe::leaf_snapshot out;
  for (const auto& [id, link] : links_)
    if (link->core().is_open()) out.links.push_back(snapshot_of(*link));
  remotes_.complete(out);
  if (parts_.rules->tls) out.cert_not_after = parts_.rules->tls->not_after();
  return out;
}

bool leaf_actor::list_subscriptions(observe::leaf_link_snapshot& row) {
  const size_t before = row.subs.size();
  if (const leaf_link* const link = link_of(row.rid))
    parts_.directory->list_interest(*link, row.account, before, report_slice,
                                    [&](const links::listed_interest& one) {
                                      observe::sub_snapshot& sub = row.subs.emplace_back();
                                      sub.subject = one.subject;
                                      sub.queue = one.queue;
                                    });
  return row.subs.size() == before + report_slice;
}

actor_report_ptr leaf_actor::describe() {
  auto rows = std::make_shared<observe::actor_snapshot>(as_actors(report()));
  rows->state = stopping_ ? "stopping" : "running";
  rows->uptime = steady_now() - started_;
  rows->mailbox_depth = mailbox_depth(*this);
  return rows;
}

// -- time and end ---------------------------------------------------------------------------------

void leaf_actor::arm() {
  const nanos next =
      renew_below_ != 0 ? nanos{} : std::min({remotes_.deadline(), retry_listener_at_, sweep_at_});
  if (next != nanos::max()) home().timers().arm(timer_, std::max(next, home().now()));
}

void leaf_actor::on_timer(nanos now) {
  if (now >= sweep_at_) {
    std::erase_if(over_, [](const auto& link) { return !link->queued && !link->queued_early; });
    sweep_at_ = over_.empty() ? nanos::max() : now + sweep_delay;
    if (stopping_ && links_.empty() && over_.empty())
      return end_with(caf::exit_reason::user_shutdown);
  }
  if (now >= retry_listener_at_) {
    retry_listener_at_ = now + 1s;
    listener_.retry();
  }
  if (renew_below_ != 0) renew_some();
  remotes_.on_deadline(now);
  arm();
}

void leaf_actor::stop_connecting() {
  remotes_.stop();
  listener_.close();
  retry_listener_at_ = nanos::max();
}

void leaf_actor::stop() {
  stopping_ = true;
  stop_connecting();
  sweep_at_ = home().now();
  for (const auto& [id, link] : links_)
    link->core().end(closed_reason::server_shutdown, {});
}

} // namespace troupe::leaf
