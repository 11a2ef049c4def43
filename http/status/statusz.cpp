#include "http/status/statusz.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "config/version.hpp"
#include "http/endpoints/actorz.hpp"
#include "http/page_query.hpp"
#include "http/render.hpp"
#include "http/status/backup_status.hpp"
#include "http/status/cluster_status.hpp"
#include "http/status/cold_status.hpp"
#include "http/status/dashboard_address.hpp"
#include "http/status/migration_status.hpp"
#include "protocol/json/value.hpp"

namespace troupe::http {
namespace {

using problem_counts = std::array<uint64_t, problem_kind_count>;

void write_problem_counts(json_writer& w, const problem_counts& counts) {
  std::string_view worst;
  w.key("problem_counts");
  w.begin_object();
  for (size_t i = 0; i < counts.size(); ++i) {
    w.member_if(problem_kinds[i].name, counts[i]);
    if (counts[i] > 0 && worst.empty()) worst = problem_kinds[i].severity;
  }
  w.end_object();
  w.member("status", worst.empty() ? "ok" : worst);
}

void write_problems(json_writer& w, const node_status& status, wall_time now) {
  problem_counts counts{};
  w.member("surveyed", format_time(status.evidence.at));
  w.key("problems");
  w.begin_array();
  for (const problem& p : status.problems)
    if (++counts[static_cast<size_t>(p.kind)] <= problems_listed_of_kind) write_problem(w, p, now);
  w.end_array();
  write_problem_counts(w, counts);
  w.key("resolved");
  w.begin_array();
  for (const problem& p : status.resolved)
    write_problem(w, p, now);
  w.end_array();
}

void write_status_identity(json_writer& w, const statusz_view& view) {
  const observe::node_snapshot& node = view.node;
  w.member("server_id", node.server_id);
  w.member("server_name", node.server_name);
  w.member_if("cluster", view.status.evidence.cluster_name);
  w.member("version", own_release().version);
  w.member("compatible_version", config::compatible_version);
  w.member("now", format_time(view.now));
  w.member("start", format_time(node.start));
  w.member("uptime", format_uptime(view.now - node.start));
  w.member("host", node.host);
  w.member("port", node.port);
  w.member("auth_required", node.auth_required);
  w.member("tls", node.tls_cert_not_after.has_value());
  w.member("lame_duck", node.lame_duck);
  w.member("system_account", node.system_account);
  write_monitor_address(w, node);
}

template <class Traffic>
void write_status_traffic(json_writer& w, const Traffic& traffic) {
  w.member("in_msgs", traffic.in_msgs);
  w.member("out_msgs", traffic.out_msgs);
  w.member("in_bytes", traffic.in_bytes);
  w.member("out_bytes", traffic.out_bytes);
}

void write_status_releases(json_writer& w, const observe::release_snapshot& releases) {
  w.member("level", releases.level);
  w.key("members");
  w.begin_array();
  for (const observe::member_release& member : releases.members) {
    w.begin_object();
    w.member("name", member.name);
    w.member_if("release", member.release);
    w.member_if("level", member.level);
    w.member("up", member.is_up);
    w.end_object();
  }
  w.end_array();
  if (!releases.upgrade) return;
  w.key("upgrade");
  w.begin_object();
  w.member("level", releases.upgrade->level);
  w.member("enables", releases.upgrade->enables);
  w.member_if("obstacle", releases.upgrade->obstacle);
  w.end_object();
}

void write_status_meta(json_writer& w, const observe::meta_snapshot& meta) {
  w.key("cluster");
  w.begin_object();
  w.member_if("meta_leader", meta.group.leader);
  w.member("servers", meta.voters);
  const auto is_down = [](const replica_info& peer) { return peer.offline && !peer.pending; };
  w.member("servers_down", std::ranges::count_if(meta.group.replicas, is_down));
  w.end_object();
  if (meta.releases.level == 0) return;
  w.key("releases");
  w.begin_object();
  write_status_releases(w, meta.releases);
  w.end_object();
}

void write_catch_up(json_writer& w, const catch_up_progress& progress) {
  w.key("catch_up");
  w.begin_object();
  w.member("streams", progress.streams);
  w.member("copied", progress.copied);
  w.member("total", progress.total);
  w.end_object();
}

void write_status_figures(json_writer& w, const statusz_view& view) {
  const survey& evidence = view.status.evidence;
  w.member("connections", view.totals.connections);
  w.member("subscriptions", view.totals.subscriptions);
  write_status_traffic(w, view.totals);
  client_traffic::of(view.totals).write(w, "client_traffic");
  view.status.client_rates.write(w, "client_rates");
  w.member("slow_consumers", view.totals.slow_consumers.total());
  w.member("stale_connections", view.totals.stale_connections.total());
  w.member("mem", view.usage.memory_bytes);
  w.member("cpu", view.usage.cpu_percent);
  w.member("cores", view.node.cores);
  w.member("longest_turn", format_span(view.totals.longest_turn));
  const auto slowest =
      std::ranges::max_element(view.busy.reactors, {}, [](auto& r) { return r.longest.took; });
  if (slowest != view.busy.reactors.end()) write_turn_actor(w, slowest->longest);
  w.member("descriptors", evidence.process.descriptors);
  w.member("max_descriptors", evidence.process.descriptors_max);
  if (!evidence.cluster_name.empty()) {
    w.key("routes");
    w.begin_array();
    for (const link_state& link : evidence.links)
      if (link.kind == "route" && link.connections > 0) w.value(link.peer);
    w.end_array();
  }
  w.member_if("away", evidence.away);
  if (!evidence.jetstream_peers.empty()) {
    w.key("jetstream_peers");
    w.begin_array();
    for (const observe::jetstream_peer& peer : evidence.jetstream_peers)
      w.value(peer.name);
    w.end_array();
  }
  if (!view.jetstream) return;
  w.key("jetstream");
  w.begin_object();
  w.member("streams", evidence.streams);
  w.member("consumers", evidence.consumers);
  w.member("memory", view.jetstream->memory);
  w.member("max_memory", view.jetstream->options.max_memory);
  w.member("storage", view.jetstream->storage);
  w.member("max_storage", view.jetstream->options.max_storage);
  w.member("disk_free", evidence.process.disk_free_bytes);
  const nanoseconds interval = view.jetstream->options.sync_interval;
  w.member("sync_interval", interval.count() == 0 ? "always" : format_span(interval));
  if (evidence.process.syncs.all.count > 0)
    w.member("sync_time", format_span(evidence.process.syncs.usual_time()));
  if (evidence.catch_up.streams > 0) write_catch_up(w, evidence.catch_up);
  if (view.jetstream->cold) {
    w.key("cold_storage");
    w.begin_object();
    write_cold_store(w, *view.jetstream->cold);
    w.end_object();
  }
  if (view.jetstream->is_clustered()) write_status_meta(w, *view.jetstream->meta);
  w.end_object();
}

void write_status_links(json_writer& w, const statusz_view& view) {
  w.key("links");
  w.begin_array();
  for (const link_state& link : view.status.evidence.links) {
    w.begin_object();
    w.member("kind", link.kind);
    w.member("peer", link.peer);
    w.member_if("account", link.account);
    w.member_if("server_id", link.server_id);
    w.member("address", link.address);
    w.member("state", link.connections > 0 ? "up" : "down");
    w.member("connections", link.connections);
    if (link.connections > 0) {
      w.member("uptime", format_uptime(view.now - link.start));
      w.member("rtt", format_span(link.rtt));
    }
    w.member("losses", link.losses);
    w.member_if("last_error", link.last_error);
    w.member("pending_bytes", link.pending_bytes);
    write_status_traffic(w, link);
    w.end_object();
  }
  w.end_array();
}

void write_status_peers(json_writer& w, const statusz_view& view) {
  w.key("peers");
  w.begin_array();
  for (const link_state& link : view.status.evidence.links) {
    if (link.kind != "route") continue;
    w.begin_object();
    w.member("server_name", link.peer);
    const auto answer = view.peer_answers.find(link.server_id);
    if (answer == view.peer_answers.end()) {
      w.member("status", link.connections == 0 ? "down" : "no answer");
    } else {
      write_peer_figures(w, answer->second);
      w.member_if("dashboard", dashboard_address(answer->second, link));
    }
    w.end_object();
  }
  w.end_array();
}

} // namespace

void write_problem(json_writer& w, const problem& p, wall_time now) {
  const problem_kind_info& kind = info_of(p.kind);
  w.begin_object();
  w.member("kind", kind.name);
  w.member("severity", kind.severity);
  w.member("title", p.title);
  w.member("reason", p.reason);
  w.member("advice", kind.advice);
  w.member("since", format_time(std::chrono::floor<std::chrono::seconds>(p.since)));
  w.member("last", format_time(std::chrono::floor<std::chrono::seconds>(p.last)));
  w.member("age", format_uptime(std::max(now - p.since, nanoseconds{})));
  w.member_if("count", p.count);
  w.member_if("counts", kind.counts);
  w.member_if("account", p.account);
  w.member_if("user", p.user);
  w.member_if("cid", p.cid);
  w.member_if("stream", p.stream);
  w.member_if("consumer", p.consumer);
  w.member_if("link", p.link);
  w.end_object();
}

void write_peer_figures(json_writer& w, std::string_view answer) {
  // Our name, and the place in nats-server's STATSZ.
  static constexpr std::pair<const char*, const char*> figures[] = {
      {"connections", "connections"},
      {"subscriptions", "subscriptions"},
      {"in_msgs", "received/msgs"},
      {"out_msgs", "sent/msgs"},
      {"in_bytes", "received/bytes"},
      {"out_bytes", "sent/bytes"},
      {"slow_consumers", "slow_consumers"},
      {"mem", "mem"},
      {"cpu", "cpu"}};
  json_reader reader;
  const auto root = json_value::read(reader, answer);
  const bool is_statusz = !root.at("/data/status").text().empty();
  if (!is_statusz && root.at("/statsz/start").text().empty())
    return w.member("status", "no answer");
  const std::string prefix = is_statusz ? "/data/" : "/statsz/";
  for (const auto& [name, in_statsz] : figures)
    w.member(name, root.at(prefix + (is_statusz ? name : in_statsz)).amount());
  if (!is_statusz) return w.member("status", "up");
  if (const json_value told = root.at("/data/client_traffic"); told.exists()) {
    client_traffic traffic;
    traffic.add(told);
    traffic.write(w, "client_traffic");
  }
  w.member_if("release", root.at("/data/version").text());
  if (const std::vector<json_value> routes = root.at("/data/routes").items(); !routes.empty()) {
    w.key("routes");
    w.begin_array();
    for (const json_value peer : routes)
      w.value(peer.text());
    w.end_array();
  }
  problem_counts counts{};
  for (size_t i = 0; i < counts.size(); ++i)
    counts[i] = static_cast<uint64_t>(
        root.at("/data/problem_counts/" + std::string(problem_kinds[i].name)).amount());
  write_problem_counts(w, counts);
}

result<statusz_options> parse_statusz(const query& params) {
  statusz_options out;
  for (const auto& [name, flag] :
       {std::pair{"links", &out.links}, std::pair{"peers", &out.peers},
        std::pair{"busy", &out.busy}, std::pair{"cluster", &out.cluster}})
    if (const auto read = read_parameter(params, name, flag); !read) return read.error();
  return out;
}

std::string render_statusz(const statusz_options& options, const statusz_view& view) {
  return document([&](json_writer& w) {
    write_status_identity(w, view);
    write_problems(w, view.status, view.now);
    write_status_figures(w, view);
    if (options.busy) write_busy(w, view.busy);
    write_backup_status(w, view);
    write_migration_status(w, view.status.evidence, view.peer_answers);
    if (options.links) write_status_links(w, view);
    if (options.peers) write_status_peers(w, view);
    if (options.cluster)
      write_cluster_status(w, render_statusz({}, view),
                           peer_statuses(view.node, view.status.evidence.links, view.peer_answers));
  });
}

} // namespace troupe::http
