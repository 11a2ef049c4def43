#include "actors/leaf/leaf_remotes.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "actors/links/route_dialer.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::leaf {
namespace {

/// The options that only a new connection can take up. New certificates wait for the next one.
auto transport_terms(const remote_rules& remote) {
  const config::leaf_remote_options& o = remote.options;
  return std::tie(remote.needs_tls, o.proxy.url, o.ws_compression, o.ws_no_masking, o.no_randomize,
                  o.ignore_discovered_servers);
}

} // namespace

/// Passes from thread to thread; one has it at a time.
struct leaf_remotes::dial_job {
  uint64_t ticket = 0;
  remote_rules rules;
  leaf_url url;
  leaf_origin origin;
  std::unique_ptr<transport> socket;
  std::string failure;

  result<void> connect() {
    auto login = read_remote_login(rules.options, url);
    if (!login) return login.error();
    origin.login = std::move(*login);
    const result<int> fd =
        rules.proxy ? links::connect_route(rules.proxy->address, rules.options.proxy.timeout)
                    : links::connect_route(url.address, rules.options.dial_timeout);
    if (!fd)
      return error{fd.error().code,
                   (rules.proxy ? "failed to connect to proxy: " : "") + fd.error().context};
    socket = make_tcp_transport(*fd);
    origin.address = peer_address_of(*fd);
    return {};
  }
};

void leaf_remotes::configure(leaf_rules_ptr rules) {
  const leaf_rules_ptr rules_before = std::exchange(rules_, std::move(rules));
  std::map<std::string, remote> gone = std::exchange(remotes_, {});
  for (const remote_rules& wanted : rules_->remotes) {
    const std::string identity = config::identity_of(wanted.options);
    const auto known = gone.find(identity);
    if (known == gone.end() || transport_terms(*known->second.rules) != transport_terms(wanted)) {
      remotes_.emplace(
          identity,
          remote{&wanted, {wanted.urls, !wanted.options.no_randomize, std::random_device{}()}});
      continue;
    }
    remote& kept = remotes_.insert(gone.extract(known)).position->second;
    kept.rules = &wanted;
    if (kept.link != nullptr) kept.link->renew(*rules_, wanted.settings, wanted.tls);
  }
  for (const auto& [identity, old] : gone)
    if (old.link != nullptr) old.link->core().end(closed_reason::client_closed, {});
}

nanos leaf_remotes::deadline() const {
  nanos next = nanos::max();
  for (const auto& [identity, one] : remotes_)
    next = std::min(next, one.dials.deadline());
  return post_ ? next : nanos::max();
}

void leaf_remotes::on_deadline(nanos now) {
  for (auto& [identity, one] : remotes_)
    if (post_ && one.dials.deadline() <= now) dial(identity, one);
}

void leaf_remotes::dial(const std::string& identity, remote& to) {
  const auto job = std::make_shared<dial_job>();
  job->ticket = to.ticket = ++tickets_;
  job->rules = *to.rules;
  job->url = to.dials.begin_dial();
  job->origin.remote = identity;
  job->origin.local_account = to.rules->options.account;
  log::debug("Trying to connect as leafnode to remote server on {}", go_quote(job->url.address));
  const auto finish = [this, job, post = post_](std::string failure) {
    job->failure = std::move(failure);
    post([this, job] { on_dialed(*job); });
  };
  const auto connect = [job, finish] {
    const result<void> done = job->connect();
    finish(done ? "" : done.error().context);
  };
  rules_->client_auth->load_account(
      to.rules->options.account,
      [job, finish, connect, threads = &threads_](const std::string& why) {
        if (!why.empty())
          finish("Unable to lookup account " + job->origin.local_account + ": " + why);
        else if (!threads->run(connect)) finish("no thread is free for it");
      });
}

void leaf_remotes::on_dialed(dial_job& job) {
  const auto it = remotes_.find(job.origin.remote);
  if (!post_ || it == remotes_.end() || it->second.ticket != job.ticket) return;
  remote& to = it->second;
  if (job.socket) return start_(to, std::move(job.socket), std::move(job.origin));
  const int64_t attempt = to.dials.attempts();
  const int64_t every = to.dials.losses() > 0 ? rules_->server->reconnect_error_reports
                                              : rules_->server->connect_error_reports;
  const std::string text = "Error trying to connect as leafnode to remote server "
                           + go_quote(job.url.address) + " (attempt " + std::to_string(attempt)
                           + "): " + job.failure;
  if (attempt == 1 || attempt % std::max<int64_t>(every, 1) == 0) log::error("{}", text);
  else log::debug("{}", text);
  to.last_error = job.failure;
  to.dials.on_ended(rules_->options.reconnect, {}, steady_now());
}

leaf_remotes::remote* leaf_remotes::remote_of(const leaf_link& link) {
  const auto it = remotes_.find(link.origin().remote);
  return it != remotes_.end() && it->second.link == &link ? &it->second : nullptr;
}

void leaf_remotes::on_news(const leaf_link& link, const leaf_info& info) {
  if (remote* const to = remote_of(link);
      to != nullptr && !to->rules->options.ignore_discovered_servers)
    to->dials.discover(link.is_websocket() ? info.ws_connect_urls : info.leafnode_urls);
}

void leaf_remotes::on_admitted(const leaf_link& link) {
  remote* const to = remote_of(link);
  if (to == nullptr) return;
  to->dials.on_admitted();
  to->server_name = link.core().peer().name;
}

void leaf_remotes::on_end(const leaf_link& link, closed_reason why) {
  remote* const to = remote_of(link);
  if (to == nullptr) return;
  to->link = nullptr;
  to->last_error = link.last_error().empty() ? to_text(why) : link.last_error();
  to->dials.on_ended(rules_->options.reconnect, link.core().penalty(), steady_now());
}

void leaf_remotes::complete(observe::leaf_snapshot& report) const {
  for (const auto& [identity, one] : remotes_) {
    const bool is_up = one.link != nullptr && one.link->core().is_open();
    observe::leaf_link_snapshot& row =
        is_up ? *std::ranges::lower_bound(report.links, one.link->id(), {},
                                          &observe::route_snapshot::rid)
              : report.missing.emplace_back();
    row.dialed = row.configured = true;
    row.spoke = !one.rules->options.hub;
    row.remote_index = one.rules->index;
    row.remote_name = one.server_name;
    row.address = is_up ? one.dials.current().address : one.rules->urls.front().address;
    row.account = one.rules->options.account;
    row.losses = one.dials.losses();
    if (row.last_error.empty()) row.last_error = one.last_error;
  }
}

} // namespace troupe::leaf
