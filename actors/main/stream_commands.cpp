#include "actors/main/stream_commands.hpp"

#include <chrono>
#include <cstdio>
#include <optional>
#include <set>

#include "actors/jetstream/migrate/migration_node.hpp"
#include "actors/jetstream/operator/operator_bus.hpp"
#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/main/backup_command.hpp"
#include "actors/main/command_socket.hpp"
#include "actors/main/progress_line.hpp"
#include "actors/node/node.hpp"
#include "actors/observe/replication_snapshot.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {
namespace {

result<bool> run_with(const config::operator_command& command,
                      const std::function<result<pid_t>()>& find_server,
                      const jetstream::run_output& out) {
  if (command.list) return run_list_command(command, out);
  if (command.verify || (command.name == "restore" && command.dry_run))
    return run_restore_command(nullptr, command, out);
  const result<pid_t> pid = find_server();
  if (!pid) return pid.error();
  if (command.forget) return run_forget_command(*pid, command, out);
  std::optional<jetstream::api_client> client;
  const auto connect = [&]() -> result<jetstream::api_client*> {
    const auto fd = open_command(std::string(operator_bus_command), *pid, command.timeout);
    if (!fd) return fd.error();
    client.emplace(jetstream::make_socket_port(*fd), command.timeout);
    return &*client;
  };
  if (command.name == "backup") return run_backup_command(connect, *pid, command, out);
  const auto server = connect();
  if (!server) return server.error();
  if (command.name == "restore") return run_restore_command(*server, command, out);
  return jetstream::run_redrive(**server,
                                {command.account, command.stream, command.subject,
                                 static_cast<std::uint64_t>(command.count), command.dry_run,
                                 command.origin, command.force},
                                out);
}

result<std::vector<std::string>> accounts_with_streams(const node& server) {
  if (const auto migration = server.migration(); migration && migration->is_on())
    return error{errc::unavailable,
                 "with `migrate: true` streams may still be at nats-server: use `nats backup`"};
  const auto all =
      server.streams({.depth = observe::jetstream_depth::statuses, .with_cluster_streams = true});
  if (!all) return all.error();
  if (!*all) return error{errc::unavailable, "the server has no JetStream"};
  const observe::jetstream_snapshot& now = **all;
  if (now.is_clustered() && (now.meta->group.leader.empty() || !now.meta->has_applied_catalog))
    return error{errc::unavailable, "the server does not know its cluster's streams: see /healthz"};
  std::set<std::string> names;
  for (const observe::jetstream_account_snapshot& account : now.accounts)
    if (!account.statuses.empty()) names.insert(account.name);
  if (now.replication)
    for (const observe::cluster_stream& stream : now.replication->streams)
      names.insert(stream.account);
  return std::vector(names.begin(), names.end());
}

} // namespace

std::string run_line_text(const jetstream::run_line& line, bool as_json) {
  std::string out;
  if (as_json) {
    json_writer w{out};
    w.begin_object();
    w.member("event", line.event);
    w.member_if("account", line.account);
    w.member_if("stream", line.stream);
    w.member("text", line.text);
    for (const auto& [name, number] : line.numbers)
      w.member(name, number);
    for (const auto& [name, word] : line.words)
      w.member(name, word);
    w.end_object();
    return out;
  }
  if (!line.account.empty()) {
    out.append(line.event == "would_send" ? "would send" : line.event).append(" ");
    out.append(line.account).append(line.stream.empty() ? "" : " > ").append(line.stream) += ": ";
  } else if (line.event == "warning") {
    out = "warning: ";
  }
  return http::printable(out + line.text);
}

bool is_stream_command(std::string_view name) {
  return name == "backup" || name == "restore" || name == "redrive";
}

result<int> run_stream_command(const config::operator_command& command,
                               const std::function<result<pid_t>()>& find_server) {
  progress_line progress;
  std::chrono::steady_clock::time_point shows_at;
  const auto print = [&](const jetstream::run_line& line) {
    progress.clear();
    std::puts(run_line_text(line, command.json).c_str());
    std::fflush(stdout);
  };
  const auto show = [&](const std::function<std::string()>& text) {
    const auto now = std::chrono::steady_clock::now();
    if (command.json || now < shows_at) return;
    shows_at = now + std::chrono::milliseconds(100);
    progress.clear();
    progress.show(http::printable(text()));
  };
  const result<bool> done = run_with(command, find_server, {print, show});
  progress.clear();
  if (!done) return done.error();
  return *done ? 0 : 1;
}

result<std::string> adopt_stream_command(const node& server, int fd) {
  const std::shared_ptr<jetstream::operator_bus> bus = server.operator_bus();
  if (!bus) return error{errc::unavailable, "the server has no JetStream"};
  const auto accounts = [&server] { return accounts_with_streams(server); };
  if (auto ok = bus->adopt(fd, accounts, identity_of_command(fd)); !ok) return ok.error();
  return std::string();
}

} // namespace troupe
