#include "http/status/backup_status.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

#include "http/render.hpp"
#include "http/status/status_text.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::http {
namespace {

/// Takes any number: that of a peer or a damaged file must not overflow the clock.
wall_time time_of_backup(uint64_t unix_seconds) {
  constexpr auto latest = std::chrono::floor<std::chrono::seconds>(wall_time::duration::max());
  return wall_time(std::chrono::seconds(std::min<uint64_t>(unix_seconds, latest.count())));
}

std::string backup_scope_text(std::string_view directory, std::string_view account,
                              std::string_view stream) {
  return go_quote(directory) + (account.empty() ? "" : ", account " + go_quote(account))
         + (stream.empty() ? "" : ", stream " + go_quote(stream));
}

void write_good_run(json_writer& w, uint64_t began, wall_time now) {
  if (began == 0) return;
  w.member("last_good", format_time(time_of_backup(began)));
  w.member("last_good_unix", began);
  w.member("age", format_uptime(std::max(now - time_of_backup(began), nanoseconds{})));
}

std::string good_run_text(json_value of) {
  if (!of["last_good"].exists()) return "no good run";
  return printable(
      std::format("last good run {} ({} ago)", of["last_good"].text(), of["age"].text()));
}

/// What the servers of a cluster know about backups, together.
struct cluster_backups {
  bool is_known = false;
  uint64_t last_good = 0; // of all streams
  std::string server;     // that made this run
  std::vector<std::string> failed_on;

  void add(const std::string& name, uint64_t good, bool has_failed) {
    is_known = true;
    if (has_failed) failed_on.push_back(name);
    if (good <= last_good) return;
    last_good = good;
    server = name;
  }
};

cluster_backups backups_of_cluster(const statusz_view& view) {
  const process_facts& own = view.status.evidence.process;
  const auto has_failed = [](const storage::backup_record& one) { return !one.failure.empty(); };
  cluster_backups all;
  if (own.last_backup.value_or(0) != 0 || !own.backups.empty())
    all.add(view.node.server_name, own.last_backup.value_or(0),
            std::ranges::any_of(own.backups, has_failed));
  json_reader reader;
  for (const link_state& link : view.status.evidence.links) {
    const auto answer = view.peer_answers.find(link.server_id);
    if (link.kind != "route" || answer == view.peer_answers.end()) continue;
    const json_value peer = json_value::read(reader, answer->second)["data"];
    if (peer["backup"].exists())
      all.add(link.peer, peer.at("/backup/last_good_unix").number(),
              peer.at("/problem_counts/backup_failed").number() > 0);
  }
  return all;
}

} // namespace

void find_backup_problems(const survey& node, std::vector<finding>& found) {
  for (const storage::backup_record& record : node.process.backups) {
    if (record.failure.empty()) continue;
    const storage::backup_scope& scope = record.scope;
    finding& f = found.emplace_back();
    f.kind = problem_kind::backup_failed;
    f.title =
        "A backup has failed: " + backup_scope_text(scope.directory, scope.account, scope.stream);
    f.reason = record.failure;
    f.since = time_of_backup(record.failed_since);
  }
}

void write_backup_status(json_writer& w, const statusz_view& view) {
  const cluster_backups all = backups_of_cluster(view);
  if (!all.is_known) return;
  w.key("backup");
  w.begin_object();
  write_good_run(w, all.last_good, view.now);
  w.member_if("server", all.server);
  w.key("failed_on");
  w.begin_array();
  for (const std::string& name : all.failed_on)
    w.value(name);
  w.end_array();
  w.key("directories");
  w.begin_array();
  for (const storage::backup_record& record : view.status.evidence.process.backups) {
    w.begin_object();
    w.member("directory", record.scope.directory);
    w.member_if("account", record.scope.account);
    w.member_if("stream", record.scope.stream);
    w.member("state", record.open_runs > 0 ? "running" : record.failure.empty() ? "ok" : "failed");
    write_good_run(w, record.last_good, view.now);
    w.end_object();
  }
  w.end_array();
  w.end_object();
}

std::string peer_backups_text(json_value status) {
  std::string out;
  for (const json_value server : status.at("/backup/failed_on").items())
    if (server.text() != status["server_name"].text())
      out += (out.empty() ? ", a backup has failed on " : " and ") + printable(server.text());
  return out;
}

std::string backup_status_text(json_value status) {
  const json_value backup = status["backup"];
  if (!backup.exists()) return {};
  const bool is_cluster = status["cluster"].exists();
  std::string out = "Backup     " + good_run_text(backup);
  if (!backup["server"].exists()) out += " of all streams";
  else if (is_cluster) out += " on " + printable(backup["server"].text());
  out += '\n';
  if (is_cluster)
    for (const json_value server : backup["failed_on"].items())
      out += std::format("{:11}a run on {} has FAILED\n", "", printable(server.text()));
  for (const json_value one : backup["directories"].items())
    out += std::format(
        "{:11}{}: {}; {}\n", "",
        backup_scope_text(one["directory"].text(), one["account"].text(), one["stream"].text()),
        printable(one["state"].text()), good_run_text(one));
  return out;
}

} // namespace troupe::http
