#include "actors/leaf/leaf_actor.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/leaf/leaf_report.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/mailbox_depth.hpp"
#include "protocol/client/redact.hpp"

namespace troupe::leaf {
namespace {

constexpr nanos renewal_slice = std::chrono::microseconds(300);
constexpr size_t most_handshakes = 4096; // further connections are closed at once
constexpr link_id above_all_links{UINT64_MAX};

} // namespace

leaf_actor::leaf_actor(caf::actor_config& cfg, leaf_parts parts)
    : pinned(cfg), parts_(std::move(parts)),
      listener_(parts_.listener, "Leafnode", std::bind_front(&leaf_actor::on_accepted, this)),
      registry_(*parts_.node, parts_.links, parts_.rules, info_), remotes_(parts_.links, links_),
      cluster_{parts_.node->cluster()->name, {}},
      timer_([](void* self, nanos now) { static_cast<leaf_actor*>(self)->on_timer(now); }, this) {
  set_down_handler([this](caf::down_msg& down) { on_down(down); });
}

leaf_actor::behavior_type leaf_actor::make_behavior() {
  started_ = home().now();
  listener_.open(home(), this);
  accepts_ = parts_.rules->self.port != 0;
  if (accepts_) retry_listener_at_ = home().now();
  apply(parts_.rules);
  return {
      [this](const links::link_ended& ended) { links_.on_ended(ended); },
      [this](const links::link_waits& who) { links_.on_waits(who); },
      [this](const leaf_login& login) { on_login(login); },
      [this](const leaf_welcomed& welcome) { on_welcomed(welcome); },
      [this](const leaf_urls& told) {
        if (const leaf_member* const link = links_.find(told.link))
          remotes_.on_urls(*link, told.urls);
      },
      [this](const leaf_peer_judged& judged) {
        if (parts_.node->events) parts_.node->events->peer_judged(*judged.verdict);
      },
      [this](const links::open_socket_ptr& socket) { on_accepted(std::move(*socket)); },
      [this](const remote_dial_ptr& dial) { on_dialed(*dial); },
      [this](const leaf_verdict& verdict) { on_verdict(verdict); },
      [this](const leaf_rules_ptr& rules) { apply(rules); },
      [this](const renew_leafs&) {
        renew_below_ = above_all_links;
        arm();
      },
      [this](const leaf_cluster& now) {
        cluster_ = now;
        update_info();
      },
      [this](const links::lame_duck_begins&) { stop_connecting(); },
      [this](const links::stop_links&) { stop(); },
      [this](const kick_leaf& order) { return kick(order.link); },
      [this](const leaf_query&) { return report(); },
      [this](const leaf_connections_query& query) { return list(query.wanted); },
      [this](const describe_query&) { return describe(); },
  };
}

void leaf_actor::on_exit() {
  stop_connecting();
  timer_.cancel();
  links_.abandon();
  parts_.links = nullptr;
  parts_.hub = nullptr;
}

// -- rules ----------------------------------------------------------------------------------------

void leaf_actor::apply(leaf_rules_ptr rules) {
  parts_.rules = std::move(rules);
  update_info();
  remotes_.configure(parts_.rules);
  for (const auto& [id, link] : links_.all())
    if (!link.is_dialed()) leaf_links::tell(link, leaf_change{leaf_renewal{parts_.rules}});
  renew_below_ = above_all_links;
  arm();
}

void leaf_actor::update_info() {
  const leaf_rules& rules = *parts_.rules;
  leaf_info info = rules.self;
  // A hub tells its leaf nodes apart by their clusters: a server without one uses its name.
  if (cluster_.name.empty() && rules.server->cluster.port == 0 && !rules.options.remotes.empty())
    cluster_.name = rules.server->server_name;
  info.cluster = cluster_.name;
  if (info.port != 0 && !rules.options.no_advertise) {
    info.leafnode_urls = cluster_.peer_urls;
    if (!info.ip.empty()) info.leafnode_urls.push_back(info.ip);
    info.ws_connect_urls = parts_.node->cluster()->websocket.all();
    // Servers behind a balancer share an address, and one more of them is no news.
    for (std::vector<std::string>* urls : {&info.leafnode_urls, &info.ws_connect_urls}) {
      std::ranges::sort(*urls);
      urls->erase(std::unique(urls->begin(), urls->end()), urls->end());
    }
  }
  if (info == *info_) return;
  info_ = std::make_shared<const leaf_info>(std::move(info));
  for (const auto& [id, link] : links_.all())
    leaf_links::tell(link, leaf_change{info_});
}

/// The newest first: those go when an account's limit has become lower.
void leaf_actor::renew_some() {
  const nanos until = steady_now() + renewal_slice;
  for (auto it = links_.all().lower_bound(renew_below_); it != links_.all().begin();) {
    --it;
    registry_.renew(it->second);
    renew_below_ = it->first;
    if (steady_now() >= until) return;
  }
  renew_below_ = {};
}

// -- connections ----------------------------------------------------------------------------------

leaf_member& leaf_actor::add_link(links::open_socket socket, std::unique_ptr<leaf_dial> dial,
                                  const std::string& account) {
  const link_id id{parts_.node->next_client_id.fetch_add(1)};
  peer_address address = socket.address;
  const bool is_websocket = socket.socket->websocket() != nullptr;
  const std::string label = label_of(id, address, is_websocket);
  if (dial)
    log::info("{} - Leafnode connection created for account: {} ({})", label, account,
              dial->url.address);
  else log::info("{} - Leafnode connection created", label);
  auto opening = std::make_unique<leaf_opening>(std::move(socket.socket));
  leaf_protocol::parts parts{caf::actor_cast<leaf_events>(this), parts_.rules, info_, opening.get(),
                             std::move(dial)};
  socket.socket = std::move(opening);
  leaf_member& link =
      links_.spawn(*this, parts_.links, id, std::move(socket), std::move(parts), account);
  link.address = std::move(address);
  link.start = observe::wall_now();
  link.is_websocket = is_websocket;
  return link;
}

void leaf_actor::on_accepted(links::open_socket socket) {
  if (!accepts_ || links_.all().size() - registry_.size() >= most_handshakes)
    return socket.socket->close();
  const std::string& account = parts_.rules->options.account;
  add_link(std::move(socket), nullptr, account.empty() ? routing::global_account : account);
}

void leaf_actor::on_dialed(remote_dial& dial) {
  if (leaf_remotes::remote* const to = remotes_.on_dialed(dial, home().now())) {
    leaf_member& link =
        add_link(std::move(dial.opened),
                 std::make_unique<leaf_dial>(leaf_dial{
                     to->rules, dial.url, to->dials.certificate_names(), std::move(dial.login)}),
                 to->rules->options.account);
    link.remote =
        std::make_unique<dialed_remote>(dialed_remote{dial.remote, to->rules->options.account});
    to->link = link.id;
  }
  arm();
}

void leaf_actor::on_welcomed(const leaf_welcomed& welcome) {
  leaf_member* const link = links_.find(welcome.link);
  if (link == nullptr) return;
  link->peer = welcome.peer;
  link->is_websocket = welcome.is_websocket;
  registry_.join(*link, link->remote->local_account);
  if (link->is_open()) remotes_.on_admitted(*link);
  arm();
}

bool leaf_actor::kick(link_id id) {
  leaf_member* const link = links_.find(id);
  if (link != nullptr) link->close(*parts_.links, closed_reason::kicked, {});
  return link != nullptr;
}

void leaf_actor::on_down(const caf::down_msg& down) {
  std::optional<leaf_member> gone = links_.on_down(down);
  if (!gone) return;
  if (gone->peer && gone->account) links_.note_end(*gone, gone->peer->name, gone->account->name());
  const closed_reason why = links::closed_reason_of(down.reason);
  remotes_.on_end(*gone, why, home().now());
  registry_.on_end(*gone, why);
  if (gone->peer) closed_.push_back(as_closed_connection(*gone, why));
  if (closed_.size() > parts_.node->closed_kept) closed_.pop_front();
  arm();
}

// -- logins ---------------------------------------------------------------------------------------

void leaf_actor::on_login(const leaf_login& login) {
  leaf_member* const link = links_.find(login.link);
  if (link == nullptr) return;
  link->peer = login.peer;
  link->proxy_key = login.request->proxy_key;
  const auth_decision decision = check_login(*parts_.rules, *login.request);
  const auto& tls = parts_.rules->options.tls;
  if (const std::string& user = login.request->who.user;
      decision.what == auth_decision::outcome::accepted && tls && tls->verify_and_map
      && login.request->certificate && !user.empty())
    log::warn("User {} found in connect proto, but user required from cert",
              go_quote(redact_jwts(user)));
  pursue_login(*link, decision, login.until);
}

void leaf_actor::pursue_login(leaf_member& link, const auth_decision& decision, nanos until) {
  using outcome = auth_decision::outcome;
  // A URL's token comes as the user's name too: only a name that the rules know is shown.
  if (decision.what == outcome::accepted) link.shown_user = decision.user->name;
  else if (!decision.known.empty()) link.shown_user = decision.known;
  const link_id id = link.id;
  const auto tell = [self = caf::actor_cast<leaf_handle>(this), id, until](auth_decision next) {
    caf::anon_send(self,
                   leaf_verdict{id, until, std::make_shared<const auth_decision>(std::move(next))});
  };
  const authenticator& accounts = *parts_.rules->client_auth;
  if (decision.what == outcome::asks) {
    // `tell` keeps this actor.
    static_cast<client_hub*>(caf::actor_cast<caf::abstract_actor*>(parts_.hub))
        ->ask_service(decision.question,
                      login_waiter{tell, [this, id] { return links_.find(id) == nullptr; }});
  } else if (decision.what == outcome::deferred && decision.begin) {
    decision.begin(tell);
  } else if (decision.what == outcome::deferred) {
    const auto check = [tell, work = decision.work, until] {
      if (steady_now() < until) tell(work());
    };
    const auto refuse = [tell](const error& why) { tell(auth_decision::refuse(why.context)); };
    parts_.links->workers().run(links::link_workers::work::login, {{}, check, refuse});
  } else if (decision.what == outcome::accepted && decision.user->roles) {
    // Only a client's connection enforces roles.
    registry_.conclude_login(
        link, auth_decision::refuse("a user with roles cannot be a leaf node: use permissions"));
  } else if (decision.what == outcome::accepted && !accounts.has_account(decision.user->account)) {
    accounts.load_account(decision.user->account, [tell, decision](const std::string& why) {
      tell(why.empty() ? decision : auth_decision::refuse(why));
    });
  } else {
    registry_.conclude_login(link, decision);
  }
}

void leaf_actor::on_verdict(const leaf_verdict& verdict) {
  leaf_member* const link = links_.find(verdict.link);
  if (link == nullptr || link->account) return;
  pursue_login(*link, *verdict.decision, verdict.until);
  registry_.renew(*link); // a reload may have come meanwhile
}

// -- reports --------------------------------------------------------------------------------------

leaf_report leaf_actor::report_of(const links::open_links& open) const {
  leaf_report out;
  out.leafs.links.reserve(open.size());
  out.numbers.reserve(open.size());
  for (const auto& [id, link] : open) {
    out.leafs.links.push_back(snapshot_of(links_.all().at(id), *link.status));
    out.numbers.push_back(link.number);
  }
  remotes_.complete(out.leafs);
  if (parts_.rules->tls) out.leafs.cert_not_after = parts_.rules->tls->not_after();
  return out;
}

caf::result<leaf_report_ptr> leaf_actor::report() {
  auto answer = make_response_promise<leaf_report_ptr>();
  links_.gather(*this, [this, answer](const links::open_links& open) mutable {
    const auto out = std::make_shared<leaf_report>(report_of(open));
    out->leafs.ended = links_.recently_ended();
    answer.deliver(out);
    arm();
  });
  return answer;
}

caf::result<leaf_connections_ptr> leaf_actor::list(const connections_query& wanted) {
  auto answer = make_response_promise<leaf_connections_ptr>();
  links_.gather(*this, [this, answer, wanted](const links::open_links& open) mutable {
    const auto is_wanted = [&](const observe::connection_snapshot& row) {
      return (wanted.cid == 0 || row.cid == wanted.cid)
             && (wanted.account.empty() || row.account == wanted.account);
    };
    const auto all = std::make_shared<leaf_connections>();
    for (const auto& [id, link] : open) {
      observe::connection_snapshot row = as_connection(links_.all().at(id), *link.status);
      if (!wanted.open || !is_wanted(row)) continue;
      all->rows.open.push_back(std::move(row));
      all->numbers.push_back(link.number);
    }
    if (wanted.closed)
      std::ranges::copy_if(closed_, std::back_inserter(all->rows.closed), is_wanted);
    answer.deliver(all);
    arm();
  });
  return answer;
}

caf::result<actor_report_ptr> leaf_actor::describe() {
  auto answer = make_response_promise<actor_report_ptr>();
  links_.gather(*this, [this, answer](const links::open_links& open) mutable {
    const auto rows = std::make_shared<observe::actor_snapshot>(as_actors(report_of(open).leafs));
    rows->state = stopping_ ? "stopping" : "running";
    rows->reactor = home().index();
    rows->uptime = home().now() - started_;
    rows->mailbox_depth = mailbox_depth(*this);
    answer.deliver(rows);
    arm();
  });
  return answer;
}

// -- time and end ---------------------------------------------------------------------------------

void leaf_actor::arm() {
  parts_.node->roster.cut_off.set(remotes_.cut_off());
  if (stopping_) {
    if (links_.is_idle()) end_with(caf::exit_reason::user_shutdown);
    return timer_.cancel();
  }
  const nanos next =
      renew_below_ != link_id{} ? nanos{} : std::min(remotes_.deadline(), retry_listener_at_);
  if (next != nanos::max()) home().timers().arm(timer_, std::max(next, home().now()));
}

void leaf_actor::on_timer(nanos now) {
  if (now >= retry_listener_at_) {
    retry_listener_at_ = now + links::link_listener::retry_interval;
    listener_.retry();
  }
  if (renew_below_ != link_id{}) renew_some();
  remotes_.on_deadline(caf::actor_cast<caf::actor>(this), now);
  arm();
}

void leaf_actor::stop_connecting() {
  remotes_.stop();
  listener_.close();
  accepts_ = false;
  retry_listener_at_ = nanos::max();
}

void leaf_actor::stop() {
  stopping_ = true;
  stop_connecting();
  for (auto& [id, link] : links_.all())
    link.close(*parts_.links, closed_reason::server_shutdown, {});
  arm();
}

} // namespace troupe::leaf
