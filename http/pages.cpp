#include "http/pages.hpp"

#include "actors/reactor/reactor.hpp"
#include "actors/workers/lane_board.hpp"
#include "http/endpoints/actorz.hpp"
#include "http/endpoints/healthz.hpp"
#include "http/endpoints/metrics.hpp"
#include "http/endpoints/runtime.hpp"
#include "http/endpoints/stream_supervision.hpp"
#include "http/endpoints/varz.hpp"
#include "http/status/lane_status.hpp"
#include "http/status/peer_status.hpp"
#include "http/thread_states.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::http {

using observe::jetstream_depth;

pages::pages(monitor_source& source, clock now) : source_(source), now_(std::move(now)) {}

void pages::count(const std::string& path) {
  std::lock_guard lock(mutex_);
  ++counts_[path];
}

std::map<std::string, uint64_t> pages::request_counts() const {
  std::lock_guard lock(mutex_);
  return counts_;
}

process_usage pages::measure() {
  std::lock_guard lock(mutex_);
  return usage_.measure();
}

result<std::string> pages::varz() {
  auto node = source_.node({accounts_request::depth::names, {}});
  if (!node) return node.error();
  auto reactors = source_.reactors();
  if (!reactors) return reactors.error();
  auto cluster = source_.cluster(routed_interest::nothing);
  if (!cluster) return cluster.error();
  auto counts = request_counts();
  auto streams = source_.jetstream({});
  if (!streams) return streams.error();
  auto gateways = source_.gateways(routed_interest::nothing);
  if (!gateways) return gateways.error();
  auto leafs = source_.leafs(routed_interest::nothing);
  if (!leafs) return leafs.error();
  return render_varz({*node, *reactors, *cluster, measure(), counts, now_(),
                      source_.pinned_account_fails(), streams->get(), *gateways, *leafs});
}

result<std::string> pages::metrics(metrics_format format) {
  const std::lock_guard lock(sums_mutex_);
  auto node = source_.node();
  if (!node) return node.error();
  auto reactors = source_.reactors();
  if (!reactors) return reactors.error();
  const auto status = board_.for_viewer(now_());
  metrics_view view{*node, *reactors, *status, measure(), request_counts(), source_.reloads()};
  view.busy = source_.busy();
  const auto render = [&] { return render_metrics(view, sums_, format); };
  // The first failure ends the questions: a second wait would outlast the scraper's timeout.
  if (!status->evidence.failure.empty()) return render();
  const auto figures = source_.node({accounts_request::depth::figures, {}});
  if (!figures) return render();
  view.accounts = &figures->accounts;
  const auto cluster = source_.cluster(routed_interest::nothing);
  if (!cluster) return render();
  view.cluster = &*cluster;
  const auto streams = source_.jetstream({jetstream_depth::consumers});
  if (!streams) return render();
  view.jetstream = streams->get();
  view.healthy = healthz({}).status_code == 200;
  view.mqtt = source_.mqtt({});
  auto actors = source_.actors(false);
  if (!actors) return render();
  if (*streams) actors->children.push_back(stream_actors(**streams));
  view.actors = &*actors;
  return render();
}

result<std::string> pages::connz(const connz_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  auto all = source_.connections(connz_request(options));
  if (!all) return all.error();
  return render_connz(options, *all, node->server_id, now_());
}

result<std::string> pages::subsz(const subsz_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  auto all = source_.subscriptions({options.account, options.subs});
  if (!all) return all.error();
  return render_subsz(options, *all, node->server_id, now_());
}

result<std::string> pages::accountz(const accountz_options& options) {
  using depth = accounts_request::depth;
  auto node = source_.node({options.account.empty() ? depth::names : depth::figures, options.account});
  if (!node) return node.error();
  auto streams = source_.jetstream({jetstream_depth::statuses, options.account});
  if (!streams) return streams.error();
  return render_accountz(options, *node, *streams && !(*streams)->accounts.empty(), now_());
}

result<std::string> pages::accstatz(const accstatz_options& options) {
  auto node = source_.node({accounts_request::depth::figures, {}});
  if (!node) return node.error();
  return render_accstatz(options, *node, now_());
}

result<std::string> pages::routez(const routez_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  auto cluster = source_.cluster(wanted_interest(options));
  if (!cluster) return cluster.error();
  return render_routez(options, *node, *cluster, now_());
}

result<std::string> pages::gatewayz(const gatewayz_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  auto gateways = source_.gateways(options.shows_accounts() ? routed_interest::list : routed_interest::count);
  if (!gateways) return gateways.error();
  return render_gatewayz(options, node->server_id, *gateways, now_());
}

result<std::string> pages::leafz(const leafz_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  auto leafs = source_.leafs(options.subs ? routed_interest::list : routed_interest::count);
  if (!leafs) return leafs.error();
  return render_leafz(options, *node, *leafs, now_());
}

result<std::string> pages::jsz(const jsz_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  auto all = source_.jetstream({options.consumers ? jetstream_depth::consumers : jetstream_depth::streams});
  return all ? render_jsz(options, all->get(), node->server_id, now_()) : all.error();
}

result<std::string> pages::account_jsz(const jsz_options& options) {
  auto all = source_.jetstream(
      {options.consumers ? jetstream_depth::consumers : jetstream_depth::streams, options.account});
  if (!all) return all.error();
  if (!*all) return troupe::error{errc::not_found, "jetstream not enabled"};
  if (!(*all)->accounts.empty()) return render_account_jsz(options, (*all)->accounts.front());
  auto node = source_.node({accounts_request::depth::names, options.account});
  if (!node) return node.error();
  const char* why = node->accounts.empty() ? " not found" : " not jetstream enabled";
  return troupe::error{errc::not_found, "account " + go_quote(options.account) + why};
}

result<std::string> pages::raftz(const raftz_options& options) {
  // The default is the system account, which has no streams.
  const auto depth = options.account.empty() ? jetstream_depth::totals : jetstream_depth::streams;
  auto all = source_.jetstream({depth, options.account});
  return all ? render_raftz(options, all->get()) : all.error();
}

result<std::string> pages::mqttz(const observe::mqtt_query& query) {
  return render_mqttz(source_.mqtt(query));
}

result<std::string> pages::streamz(const streamz_options& options) {
  auto all = source_.jetstream({.with_cluster_streams = true});
  if (!all) return all.error();
  return render_streamz(options, all->get());
}

result<std::string> pages::consumerz(const consumerz_options& options) {
  const auto& [account, stream, name] = options.name;
  auto all = source_.jetstream(
      {.depth = jetstream_depth::consumers, .account = account, .stream = stream, .consumer = name});
  if (!all) return all.error();
  return render_consumerz(options, all->get(), board_.backlog_of(options.name));
}

result<std::string> pages::ipqueuesz(const ipqueuesz_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  return render_ipqueuesz(options, *node);
}

result<std::string> pages::actorz() {
  auto node = source_.node();
  if (!node) return node.error();
  const observe::busy_snapshot busy = source_.busy(); // without the work for this page
  auto root = source_.actors(true);
  if (!root) return root.error();
  auto streams = source_.jetstream({jetstream_depth::consumers});
  if (!streams) streams = source_.jetstream({jetstream_depth::statuses}); // a reactor is stuck
  if (streams && *streams) root->children.push_back(stream_actors(**streams));
  return render_actorz(*root, busy, streams ? streams->get() : nullptr, node->server_id, now_());
}

result<std::string> pages::statusz(const statusz_options& options) {
  auto node = source_.node();
  if (!node) return node.error();
  const auto current = board_.for_viewer(now_());
  auto reactors = source_.reactors();
  if (!reactors) return reactors.error();
  auto streams = source_.jetstream({});
  statusz_view view{*node, *current, {}, measure(), streams ? *streams : nullptr, {}, now_()};
  for (const auto& reactor : *reactors)
    view.totals += reactor;
  const std::vector<std::string> peers = routed_server_ids(current->evidence.links);
  if ((options.peers || options.cluster) && !peers.empty()) view.peer_answers = source_.ask_peers(peers);
  view.busy = source_.busy();
  return render_statusz(options, view);
}

observe::health_snapshot pages::healthz(const health_request& request) {
  if (auto bad = check_healthz(request)) return *bad;
  observe::health_snapshot health = source_.health(request);
  if (health.status_code == 200 && request.leaf_remotes_connected)
    add_leaf_health(health, request, source_.node(), source_.leafs(routed_interest::nothing));
  if (health.status_code == 200 && request.operators_valid)
    add_operator_health(health, request, source_.process().operators, now_());
  if (health.status_code != 200 || request.js_server_only || request.js_enabled || request.js_enabled_only)
    return health;
  if (source_.is_removed_from_jetstream()) add_removal_health(health, request);
  const auto depth = request.consumer.empty() ? jetstream_depth::statuses : jetstream_depth::consumers;
  add_stream_health(health, request, source_.jetstream({depth, request.account, request.stream}));
  // Last, so that the error names the cause and not one of its consequences.
  const auto writes = check_write_lanes(lane_board::report(steady_now()), request.js_meta_only);
  if (!writes) add_stream_health(health, request, writes.error());
  if (health.status_code != 200) return health;
  // A server is unfit after 5 s, but its write counts as stuck only after 10 s.
  health_request readiness;
  readiness.js_server_only = true;
  if (const auto ready = source_.health(readiness); ready.status_code != 200)
    add_stream_health(health, request, error{errc::unavailable, ready.error});
  return health;
}

std::string pages::expvarz() { return render_expvarz(command_line(), measure_heap()); }

std::string pages::stacksz() { return render_stacksz(thread_states()); }

} // namespace troupe::http
