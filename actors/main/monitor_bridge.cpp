#include "actors/main/monitor_bridge.hpp"
#include "actors/mqtt/mqtt_service.hpp"

#include <algorithm>
#include <unordered_map>

#include "actors/jetstream/migrate/migration_node.hpp"
#include "actors/main/build_commit.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/processors.hpp"
#include "actors/routing/indirect_subscriptions.hpp"
#include "actors/session/node_context.hpp"
#include "actors/system/system_service.hpp"
#include "config/version.hpp"
#include "protocol/auth/operator_validity.hpp"

namespace troupe {

namespace {

constexpr std::chrono::milliseconds peer_status_wait{250}, peer_status_timeout{3000};
/// While a slow server has yet to answer, its last answer stands in for so long.
constexpr std::chrono::seconds peer_status_lifetime{15};

observe::health_snapshot unhealthy(int code, const char* status, const char* type,
                                   const std::string& text, bool details) {
  observe::health_snapshot out;
  out.status_code = code;
  out.status = details ? "error" : status;
  if (details) out.errors.push_back({type, "", "", "", text});
  else out.error = text;
  log::warn("Healthcheck failed: \"{}\"", text);
  return out;
}

/// Actors that have failed or are being restarted.
void add_failed(const observe::actor_snapshot& a, std::vector<observe::health_error>& errors) {
  if (a.state == "failed" || a.state == "restarting") {
    std::string text = a.kind + " " + a.name + " is " + a.state;
    if (!a.last_error.empty()) text += ": " + a.last_error;
    errors.push_back({"ACTOR", "", "", "", std::move(text)});
  }
  for (auto& child : a.children) add_failed(child, errors);
}

std::string missing_route_text(const observe::route_snapshot& route) {
  std::string text = "no route to " + route.address;
  if (!route.last_error.empty()) text += ": " + route.last_error;
  return text;
}

/// What accounts are called, each looked up once.
class name_tags {
public:
  explicit name_tags(const routing::account_directory& accounts) : accounts_(accounts) {}
  const std::string& operator()(const std::string& name) {
    auto [it, fresh] = known_.try_emplace(name, name);
    if (fresh)
      if (const routing::account_ptr account = accounts_.find(name)) it->second = account->name_tag();
    return it->second;
  }

private:
  const routing::account_directory& accounts_;
  std::unordered_map<std::string, std::string> known_;
};

} // namespace

monitor_bridge::monitor_bridge(class node& n, int monitor_port)
    : node_(n), monitor_port_(monitor_port), start_(observe::wall_now()) {}

result<observe::node_snapshot> monitor_bridge::node(const http::accounts_request& accounts) {
  const node_context& context = node_.context();
  const node_policy_ptr policy = context.policy();
  const config::server_options& options = *policy->options;
  observe::node_snapshot s;
  s.server_id = node_.server_id();
  s.git_commit = build_commit;
  s.server_name = policy->info.server_name;
  s.runtime = policy->info.go;
  // What clients are told, client_advertise included.
  s.host = policy->info.host;
  s.port = policy->info.port;
  s.listeners.push_back({"client", options.host, node_.client_port()});
  s.listeners.push_back(
    {"http", options.http_host.empty() ? options.host : options.http_host, monitor_port_});
  if (node_.websocket_port() != 0)
    s.listeners.push_back({"websocket", options.websocket.host, node_.websocket_port()});
  if (node_.mqtt_port() != 0) s.listeners.push_back({"mqtt", options.mqtt.host, node_.mqtt_port()});
  const cluster_view_ptr cluster = context.cluster();
  s.connect_urls = cluster->clients.all();
  s.ws_connect_urls = cluster->websocket.all();
  s.start = start_;
  // Scripts take a new load time for the end of a reload. The policy was read first.
  const observe::wall_time previous_load = node_.reloads().previous_load;
  s.config_load_time = previous_load == observe::wall_time{} ? policy->loaded : previous_load;
  s.options = policy->options;
  // A certificate may outlast the clock's nanoseconds, which end in the year 2262.
  const auto end_of = [](const tls_context& tls) {
    constexpr auto last = std::chrono::floor<std::chrono::seconds>(observe::wall_time::max());
    auto end = tls.not_after();
    if (end) end = std::clamp(*end, std::chrono::sys_seconds{}, last);
    return end;
  };
  if (policy->tls) s.tls_cert_not_after = end_of(*policy->tls);
  if (policy->websocket && policy->websocket->tls)
    s.websocket_cert_not_after = end_of(*policy->websocket->tls);
  if (policy->mqtt && policy->mqtt->tls) s.mqtt_cert_not_after = end_of(*policy->mqtt->tls);
  // In operator mode there is one when it is named.
  if (!options.operators.enabled() || !options.system_account.empty())
    s.system_account = policy->system_account;
  if (policy->peers) s.ocsp_cache = policy->peers->cache_counts();
  s.cores = usable_processors();
  s.drivers = static_cast<int>(node_.reactors());
  s.auth_required = policy->settings.auth_required;
  s.lame_duck = context.lame_duck.load();

  s.queues = node_.queues();
  auto some = snapshots(accounts);
  if (!some) return some.error();
  s.accounts = std::move(*some);
  return s;
}

std::vector<routing::account_ptr> monitor_bridge::accounts(const std::string& only) const {
  const routing::account_directory& all = *node_.context().accounts;
  if (only.empty()) return all.all();
  if (routing::account_ptr one = all.find(only)) return {std::move(one)};
  return {};
}

result<std::vector<observe::account_snapshot>>
monitor_bridge::snapshots(const http::accounts_request& q) {
  using depth = http::accounts_request::depth;
  std::vector<observe::account_snapshot> list;
  if (q.what == depth::nothing) return list;
  subs_query query;
  for (routing::account_ptr& account : accounts(q.account)) {
    list.push_back(account->snapshot());
    query.accounts.push_back(std::move(account));
  }
  if (q.what == depth::names) return list;
  auto report = node_.subscriptions(query);
  if (!report) return report.error();
  for (size_t i = 0; i < list.size(); ++i) {
    list[i].stats = report->figures[i];
    list[i].stats.num_subscriptions += routing::count_indirect_subscriptions(*query.accounts[i]);
    list[i].subscriptions = static_cast<uint32_t>(list[i].stats.num_subscriptions);
  }
  return list;
}

result<std::vector<observe::reactor_snapshot>> monitor_bridge::reactors() {
  std::vector<observe::reactor_snapshot> all;
  const auto& counters = node_.context().counters;
  for (unsigned i = 0; i < counters.size(); ++i) {
    all.push_back(observe::snapshot_of(*counters[i], i));
    all.back().longest_turn = node_.longest_turn(i);
  }
  return all;
}

result<observe::connections_snapshot> monitor_bridge::connections(
  const http::connections_request& q) {
  observe::connections_snapshot s;
  s.account_known = q.account.empty() || node_.context().accounts->find(q.account);
  connections_query query;
  query.open = q.state != http::connection_state::closed;
  query.closed = q.state != http::connection_state::open;
  query.subs = q.want_subs;
  query.cid = q.cid;
  query.lagging = q.lagging;
  query.account = q.account;
  if (query.open && q.cid == 0 && !q.lagging && q.account.empty())
    query.expected = static_cast<size_t>(std::max<int64_t>(node_.context().sessions, 0));
  auto report = node_.connections(query);
  if (!report) return report.error();
  s.open = std::move(report->open);
  s.closed = std::move(report->closed);
  // A tag is its account's; a closed one's in $G is not shown.
  name_tags tag_of(*node_.context().accounts);
  for (auto& c : s.open) c.name_tag = tag_of(c.account);
  for (auto& c : s.closed) {
    c.name_tag = c.account == routing::global_account ? "" : tag_of(c.account);
    for (auto& sub : c.subs) {
      sub.account = c.account;
      sub.account_tag = tag_of(c.account);
    }
  }
  // The rings of the reactors, merged into one by the time of the end.
  std::sort(s.closed.begin(), s.closed.end(),
            [](const auto& a, const auto& b) { return a.stop < b.stop; });
  // Leaf connections have a ring of their own.
  if (const size_t kept = node_.context().closed_kept; s.closed.size() > kept)
    s.closed.erase(s.closed.begin(), s.closed.end() - static_cast<ptrdiff_t>(kept));
  return s;
}

result<observe::subs_snapshot> monitor_bridge::subscriptions(const http::subs_request& q) {
  observe::subs_snapshot all;
  subs_query query;
  query.accounts = accounts(q.account);
  auto report = node_.subscriptions(query);
  if (!report) return report.error();
  for (const observe::sublist_stats& one : report->figures) all.stats += one;
  for (const routing::account_ptr& account : query.accounts)
    all.stats.num_subscriptions += routing::count_indirect_subscriptions(*account);
  if (!q.want_subs) return all;
  query.what = subs_slice::wanted::list;
  report = node_.subscriptions(query);
  if (!report) return report.error();
  all.subs = std::move(report->subs);
  for (const routing::account_ptr& account : query.accounts) {
    size_t number = 0;
    for (std::string& filter : routing::imported_services(*account)) {
      observe::sub_snapshot& sub = all.subs.emplace_back();
      sub.account = account->name();
      sub.subject = std::move(filter);
      sub.sid = std::to_string(++number);
    }
  }
  name_tags tag_of(*node_.context().accounts);
  for (auto& sub : all.subs) sub.account_tag = tag_of(sub.account);
  return all;
}

result<observe::cluster_snapshot> monitor_bridge::cluster(http::routed_interest what) {
  return node_.cluster(what);
}

result<observe::gateway_snapshot> monitor_bridge::gateways(http::routed_interest what) {
  return node_.gateways(what);
}

result<observe::leaf_snapshot> monitor_bridge::leafs(http::routed_interest what) {
  return node_.leafs(what);
}

result<observe::jetstream_snapshot_ptr> monitor_bridge::jetstream(const observe::jetstream_query& query) {
  return node_.streams(query);
}

std::vector<observe::mqtt_account> monitor_bridge::mqtt(const observe::mqtt_query& query) {
  return node_.mqtt().report(query);
}

result<observe::actor_snapshot> monitor_bridge::actors(bool with_connections) {
  auto tree = node_.actors(with_connections);
  if (!tree) return tree;
  for (observe::actor_snapshot& one : node_.mqtt().actors()) tree->children.push_back(std::move(one));
  if (monitor_port_ == 0) return tree;
  // It has a thread of its own; that it asks shows that it runs.
  observe::actor_snapshot monitor;
  monitor.kind = "monitor";
  monitor.name = "monitor of port " + std::to_string(monitor_port_);
  monitor.state = "running";
  monitor.uptime = observe::wall_now() - start_;
  {
    std::lock_guard lock(mutex_);
    monitor.restarts = failures_;
    monitor.last_error = last_failure_;
  }
  tree->children.push_back(std::move(monitor));
  return tree;
}

void monitor_bridge::note_failure(const std::string& why) {
  std::lock_guard lock(mutex_);
  ++failures_;
  last_failure_ = why;
}

void monitor_bridge::note_certificates(const config::server_options& options) {
  auto read = read_certificates(options);
  std::lock_guard lock(mutex_);
  certificates_ = std::move(read);
}

std::string monitor_bridge::store_directory() const {
  const auto streams = node_.streams({});
  return streams && *streams ? (*streams)->directory : "";
}

result<std::string> monitor_bridge::take_backup_report(int fd, const std::string& report) {
  return survey_.backups().take_report(store_directory(), fd, report);
}

http::process_facts monitor_bridge::process() {
  http::process_facts facts = survey_.take(store_directory());
  facts.operators = decode_operator_jwts(node_.context().policy()->options->operators.jwts);
  std::lock_guard lock(mutex_);
  facts.certificates = certificates_;
  return facts;
}

std::map<std::string, std::string> monitor_bridge::ask_peers(const std::vector<std::string>& ids) {
  std::map<std::string, std::string> questions, out;
  for (const std::string& id : ids)
    if (observe::is_plain_server_id(id)) questions.try_emplace(id);
  const auto send = [this](const std::string& id, const reply_handler& then) {
    const std::string prefix = "$SYS.REQ.SERVER." + id;
    ask_first({prefix + ".STATUSZ", prefix + ".STATSZ"}, {}, peer_status_timeout, then);
  };
  for (const auto& [id, got] : peers_.ask(questions, peer_status_wait, send))
    if (got.outcome == http::request_outcome::answered && !got.body->empty()
        && got.age < peer_status_lifetime)
      out[id] = *got.body;
  peers_.forget_old();
  return out;
}

void monitor_bridge::ask_system(const std::string& subject, const std::string& body,
                                std::chrono::nanoseconds timeout, const reply_handler& then) {
  ask_first({subject}, body, timeout, then);
}

void monitor_bridge::ask_first(const std::vector<std::string>& subjects, const std::string& body,
                               std::chrono::nanoseconds timeout, const reply_handler& then) {
  const node_context& context = node_.context();
  const auto service = std::dynamic_pointer_cast<system_service>(context.events);
  const routing::account_ptr account = context.accounts->find(context.policy()->system_account);
  if (!service || !account) return then(error{errc::not_found, {}});
  const auto on_answer = [then](const routing::internal_message* m) {
    if (m == nullptr) then(error{errc::unavailable, {}});
    else then(m->body());
  };
  routing::run_on(service->client(), [=](routing::internal_client& client) {
    for (const std::string& subject : subjects)
      if (client.request(account, {subject, {}, {}, body}, timeout, on_answer)) return;
    then(error{errc::not_found, {}});
  });
}

bool monitor_bridge::is_removed_from_jetstream() { return node_.is_removed_from_jetstream(); }

std::vector<observe::jetstream_peer> monitor_bridge::jetstream_peers() {
  const auto service = std::dynamic_pointer_cast<system_service>(node_.context().events);
  return service ? service->peers().jetstream_peers() : std::vector<observe::jetstream_peer>{};
}

std::vector<std::string> monitor_bridge::second_jetstreams() {
  const auto service = std::dynamic_pointer_cast<system_service>(node_.context().events);
  return service ? service->peers().second_jetstreams() : std::vector<std::string>{};
}

observe::migration_progress monitor_bridge::migration() {
  const auto own = node_.migration();
  return own ? own->progress() : observe::migration_progress{};
}

http::reload_outcomes monitor_bridge::reloads() {
  const reload_record& of = node_.reloads();
  return {of.done, of.failed, of.last_failed};
}

observe::health_snapshot monitor_bridge::health(const http::health_request& q) {
  if (q.js_enabled)
    log::warn("Healthcheck: js-enabled deprecated, use js-enabled-only instead");
  if (node_.context().lame_duck.load()) // the listener is closed
    return unhealthy(500, "error", "CONNECTION",
                     "failed to be ready for connections after 1ms: server", q.details);
  const bool is_readiness = q.js_server_only && !q.js_enabled && !q.js_enabled_only;
  if (is_readiness && node_.jetstream_stands_aside()) {
    std::string why = "JetStream is unfit on this server, and another one can serve its clients";
    if (const auto now = node_.streams({}); now && *now)
      if (const auto& meta = (*now)->meta; meta && !meta->has_domain)
        why = meta->is_below_floor ? "JetStream cannot serve: " + meta->failure
                                   : "JetStream waits for " + meta->awaited;
    return unhealthy(503, "unavailable", "JETSTREAM", why, q.details);
  }
  if (!is_readiness)
    if (const std::string why = node_.jetstream_log_failure(); !why.empty())
      return unhealthy(503, "unavailable", "JETSTREAM",
                       "JetStream needs a restart, since its log has failed: " + why, q.details);
  observe::health_snapshot healthy;
  if (!q.details) return healthy;
  auto root = node_.actors();
  if (!root) return unhealthy(503, "unavailable", "ACTOR", root.error().context, true);
  add_failed(*root, healthy.errors);
  if (healthy.errors.empty()) {
    // A server that waits for others serves its clients all the same: it stays healthy.
    const auto cluster = node_.cluster(observe::routed_interest::nothing);
    if (!cluster) return unhealthy(503, "unavailable", "ACTOR", cluster.error().context, true);
    for (const observe::route_snapshot& route : cluster->missing)
      healthy.errors.push_back({"CONNECTION", "", "", "", missing_route_text(route)});
    if (const auto gateways = node_.gateways(observe::routed_interest::nothing))
      for (const observe::remote_gateway_snapshot& remote : gateways->remotes)
        if (remote.configured && !remote.outbound)
          healthy.errors.push_back({"CONNECTION", "", "", "", "no gateway to " + remote.name
                                      + (remote.last_error.empty() ? "" : ": " + remote.last_error)});
    return healthy;
  }
  healthy.status = "error";
  healthy.status_code = 503;
  return healthy;
}

} // namespace troupe
