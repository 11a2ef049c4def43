#include "http/status/migration_status.hpp"

#include <format>
#include <utility>

#include "actors/observe/units.hpp"
#include "http/status/status_text.hpp"

namespace troupe::http {
namespace {

observe::migration_run_progress read_migration_figures(json_value run) {
  return {run["start_ms"].number(), run["running"].flag(),
          run["dry_run"].flag(),    run["moved"].number(),
          run["left"].number(),     run["bytes_left"].number(),
          run["failures"].number(), {}};
}

std::string next_migration_step(json_value migration, const observe::migration_run_progress& run) {
  const std::string server = printable(migration.at("/run/server").text());
  const std::string where = server.empty() ? "this server" : server;
  const std::string step = printable(migration.at("/run/step").text());
  if (run.is_running)
    return std::format("a {} is under way on {}{}", run.is_dry_run ? "dry run" : "run", where,
                       step.empty() ? "" : ": " + step);
  if (run.failures > 0)
    return std::format("the last run had {}: see the log of {}, and run `troupe migrate` again",
                       observe::format_count(run.failures, "failure"), where);
  if (run.start != 0 && run.left == 0) return "remove `migrate` from each server, and reload";
  if (migration["nats_servers"].number() == 0)
    return "start nats-server; or remove `migrate`, if all streams have moved";
  return "connect all clients to Troupe, then run `troupe migrate`";
}

} // namespace

void write_migration_status(json_writer& w, const survey& evidence,
                            const std::map<std::string, std::string>& peer_answers) {
  if (!evidence.migration.is_on) return;
  observe::migration_run_progress run = evidence.migration.run;
  std::string server;
  json_reader reader;
  for (const link_state& link : evidence.links) {
    const auto answer = peer_answers.find(link.server_id);
    if (answer == peer_answers.end()) continue;
    auto other =
        read_migration_figures(json_value::read(reader, answer->second).at("/data/migration/run"));
    if (std::pair{other.is_running, other.start} <= std::pair{run.is_running, run.start}) continue;
    run = std::move(other);
    server = link.peer;
  }
  w.key("migration");
  w.begin_object();
  w.member("nats_servers", evidence.migration.origins.size());
  if (run.start != 0) {
    w.key("run");
    w.begin_object();
    w.member_if("server", server);
    w.member("start_ms", run.start);
    w.member("running", run.is_running);
    w.member("dry_run", run.is_dry_run);
    w.member("moved", run.moved);
    w.member("left", run.left);
    w.member("bytes_left", run.bytes_left);
    w.member("failures", run.failures);
    w.member_if("step", run.step);
    w.end_object();
  }
  w.end_object();
}

std::string migration_status_text(json_value migration) {
  if (!migration.exists()) return {};
  const observe::migration_run_progress run = read_migration_figures(migration["run"]);
  std::string figures =
      "from " + observe::format_count(migration["nats_servers"].number(), "nats-server");
  if (run.moved + run.left > 0)
    figures += std::format(": {} of {} moved, {} left", run.moved,
                           observe::format_count(run.moved + run.left, "stream"),
                           observe::format_bytes(static_cast<double>(run.bytes_left)));
  return std::format("Migration  {}\n           {}\n", figures,
                     next_migration_step(migration, run));
}

} // namespace troupe::http
