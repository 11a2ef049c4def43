#include "actors/leaf/leaf_remotes.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "actors/observe/logger.hpp"

namespace troupe::leaf {
namespace {

/// The options that only a new connection can take up. New certificates wait for the next one.
auto transport_terms(const remote_rules& remote) {
  const config::leaf_remote_options& o = remote.options;
  return std::tie(remote.needs_tls, o.proxy.url, o.ws_compression, o.ws_no_masking, o.no_randomize,
                  o.ignore_discovered_servers);
}

/// Reads the credentials, and waits for the connection.
result<void> connect_remote(links::link_workers& workers, const remote_rules& rules,
                            remote_dial& dial) {
  auto login = read_remote_login(rules.options, dial.url);
  if (!login) return login.error();
  dial.login = std::move(*login);
  auto opened = rules.proxy ? workers.connect(rules.proxy->address, rules.options.proxy.timeout)
                            : workers.connect(dial.url.address, rules.options.dial_timeout);
  if (!opened)
    return error{opened.error().code,
                 (rules.proxy ? "failed to connect to proxy: " : "") + opened.error().context};
  dial.opened = std::move(*opened);
  return {};
}

} // namespace

void leaf_remotes::configure(leaf_rules_ptr rules) {
  const leaf_rules_ptr rules_before = std::exchange(rules_, std::move(rules));
  std::map<std::string, remote> gone = std::exchange(remotes_, {});
  for (const remote_rules& wanted : rules_->remotes) {
    const std::string identity = config::identity_of(wanted.options);
    const auto known = gone.find(identity);
    if (known == gone.end() || transport_terms(*known->second.rules) != transport_terms(wanted)) {
      remotes_.emplace(identity,
                       remote{&wanted,
                              {wanted.urls, !wanted.options.no_randomize,
                               static_cast<uint32_t>(env_->workers().random_below(UINT32_MAX))}});
      continue;
    }
    remote& kept = remotes_.insert(gone.extract(known)).position->second;
    kept.rules = &wanted;
    links_.tell(kept.link, leaf_change{leaf_renewal{rules_, &wanted}});
  }
  for (const auto& [identity, old] : gone)
    if (leaf_member* const link = links_.find(old.link))
      link->close(*env_, closed_reason::client_closed, {});
}

nanos leaf_remotes::deadline() const {
  nanos next = nanos::max();
  for (const auto& [identity, one] : remotes_)
    next = std::min(next, one.dials.deadline());
  return is_stopped_ ? nanos::max() : next;
}

cut_off_accounts::schedule leaf_remotes::cut_off() const {
  cut_off_accounts::schedule out;
  for (const auto& [identity, one] : remotes_) {
    const config::leaf_remote_options& o = one.rules->options;
    if (const auto since = one.dials.down_since(); since && o.migrates_leaders)
      out.emplace(o.account, *since + std::min(o.leader_migrate_delay, nanos::max() - *since));
  }
  return out;
}

void leaf_remotes::on_deadline(const caf::actor& supervisor, nanos now) {
  for (auto& [identity, one] : remotes_)
    if (!is_stopped_ && one.dials.deadline() <= now) dial(supervisor, identity, one);
}

void leaf_remotes::dial(const caf::actor& supervisor, const std::string& identity, remote& to) {
  const auto job = std::make_shared<remote_dial>();
  job->remote = identity;
  job->ticket = to.ticket = ++tickets_;
  job->url = to.dials.begin_dial();
  log::debug("Trying to connect as leafnode to remote server on {}", go_quote(job->url.address));
  const auto finish = [job, supervisor](std::string failure) {
    job->failure = std::move(failure);
    caf::anon_send(supervisor, job);
  };
  links::link_workers* const workers = &env_->workers();
  const auto connect = [job, finish, workers, rules = *to.rules] {
    const result<void> done = connect_remote(*workers, rules, *job);
    finish(done ? "" : done.error().context);
  };
  const std::string& account = to.rules->options.account;
  rules_->client_auth->load_account(account, [finish, connect, workers, account,
                                              address = job->url.address](const std::string& why) {
    if (!why.empty()) return finish("Unable to lookup account " + account + ": " + why);
    const auto fail = [finish](const error& cause) { finish(cause.context); };
    workers->run(links::link_workers::work::dial, {{account, {}, address}, connect, fail});
  });
}

leaf_remotes::remote* leaf_remotes::on_dialed(const remote_dial& job, nanos now) {
  const auto it = remotes_.find(job.remote);
  if (is_stopped_ || it == remotes_.end() || it->second.ticket != job.ticket) return nullptr;
  remote& to = it->second;
  if (job.opened.socket) return &to;
  const int64_t attempt = to.dials.attempts();
  const int64_t every = to.dials.losses() > 0 ? rules_->server->reconnect_error_reports
                                              : rules_->server->connect_error_reports;
  const std::string text = "Error trying to connect as leafnode to remote server "
                           + go_quote(job.url.address) + " (attempt " + std::to_string(attempt)
                           + "): " + job.failure;
  if (attempt == 1 || attempt % std::max<int64_t>(every, 1) == 0) log::error("{}", text);
  else log::debug("{}", text);
  to.last_error = job.failure;
  to.dials.on_ended(rules_->options.reconnect, {}, now);
  return nullptr;
}

leaf_remotes::remote* leaf_remotes::remote_of(const leaf_member& link) {
  if (!link.is_dialed()) return nullptr;
  const auto it = remotes_.find(link.remote->identity);
  return it != remotes_.end() && it->second.link == link.id ? &it->second : nullptr;
}

void leaf_remotes::on_urls(const leaf_member& link, const std::vector<std::string>& urls) {
  if (remote* const to = remote_of(link);
      to != nullptr && !to->rules->options.ignore_discovered_servers)
    to->dials.discover(urls);
}

void leaf_remotes::on_admitted(const leaf_member& link) {
  remote* const to = remote_of(link);
  if (to == nullptr) return;
  to->dials.on_admitted();
  to->server_name = link.peer->name;
}

void leaf_remotes::on_end(const leaf_member& link, closed_reason why, nanos now) {
  remote* const to = remote_of(link);
  if (to == nullptr) return;
  to->link = {};
  to->last_error = link.last->last_error.empty() ? to_text(why) : link.last->last_error;
  to->dials.on_ended(rules_->options.reconnect, link.last->penalty, now);
}

void leaf_remotes::complete(observe::leaf_snapshot& report) const {
  for (const auto& [identity, one] : remotes_) {
    const auto rid = static_cast<uint64_t>(one.link);
    const auto link =
        std::ranges::lower_bound(report.links, rid, {}, &observe::route_snapshot::rid);
    const bool is_up = link != report.links.end() && link->rid == rid;
    observe::leaf_link_snapshot& row = is_up ? *link : report.missing.emplace_back();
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
