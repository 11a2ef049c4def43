#include "actors/main/operator_commands.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <format>
#include <print>
#include <thread>

#include "actors/fetch/fetch_tls.hpp"
#include "actors/fetch/http_fetch.hpp"
#include "actors/fetch/http_url.hpp"
#include "actors/main/access_command.hpp"
#include "actors/main/command_socket.hpp"
#include "actors/main/migrate_command.hpp"
#include "actors/main/server_process.hpp"
#include "actors/main/store_command.hpp"
#include "actors/main/stream_commands.hpp"
#include "config/command_help.hpp"
#include "config/subcommands.hpp"
#include "http/status/status_text.hpp"
#include "http/status/stop_text.hpp"
#include "protocol/base64.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

using config::operator_command;

constexpr int exit_failed = 1, exit_wrong_use = 2, exit_critical = 3;
constexpr int exit_stop_later = 3, exit_stop_needs_accept = 4;

bool print_now(std::string_view text) {
  return std::fwrite(text.data(), 1, text.size(), stdout) == text.size()
         && std::fflush(stdout) == 0;
}

int command_failed(const operator_command& command, const error& why) {
  if (command.json) {
    std::string line = "{\"error\":";
    append_json_string(line, why.context);
    print_now(line + "}\n");
  } else {
    std::fprintf(stderr, "troupe %s: %s\n", command.name.c_str(), why.context.c_str());
  }
  return exit_failed;
}

int run_found(const operator_command& command, pid_t pid) {
  const auto awaited = request_command("found", pid, command.timeout);
  if (!awaited) return command_failed(command, awaited.error());
  print_now(
      command.json
          ? std::format("{{\"founds\":true,\"pid\":{}}}\n", pid)
          : std::format("Process {} founds its JetStream cluster, and no longer waits for {}\n",
                        pid, *awaited));
  return 0;
}

result<std::string> request_order(const operator_command& command, pid_t pid) {
  if (command.name == "fail") {
    const std::string kind = command.hang ? "hang" : command.release ? "release" : command.verb;
    return request_command("fail", pid, command.timeout, kind + '\0' + command.actor);
  }
  if (command.name == "cold")
    return request_command(std::string(cold_store_command), pid, command.timeout,
                           command.verb + '\0' + (command.all ? "*" : command.stream));
  if (command.name == "mqtt")
    return request_command(std::string(delete_session_command), pid, command.timeout,
                           command.account + '\0' + command.client_id);
  return request_command(command.verb, pid, command.timeout,
                         command.stream.empty() ? all_streams_argument : command.stream);
}

int run_order(const operator_command& command, pid_t pid) {
  if (command.verb == "bootstrap") return run_found(command, pid);
  const auto text = request_order(command, pid);
  if (!text) return command_failed(command, text.error());
  std::string line = std::format(R"({{"pid":{},"result":)", pid);
  append_json_string(line, *text);
  print_now(command.json ? line + "}\n" : *text);
  return 0;
}

int run_reload(const operator_command& command, pid_t pid) {
  const auto digest = request_command("reload", pid, command.timeout);
  if (!digest) return command_failed(command, digest.error());
  print_now(
      command.json
          ? std::format("{{\"reloaded\":true,\"pid\":{},\"config_digest\":\"{}\"}}\n", pid, *digest)
          : std::format("Reloaded the configuration of process {} ({})\n", pid, *digest));
  return 0;
}

/// From the environment, which other users cannot see. Empty: none.
std::string monitor_authorization() {
  const auto first_line = [](const char* name) {
    const char* const found = std::getenv(name);
    const std::string text = found != nullptr ? found : "";
    return text.substr(0, text.find_first_of(crlf));
  };
  if (const std::string token = first_line("TROUPE_MONITOR_TOKEN"); !token.empty())
    return "Bearer " + token;
  const std::string login = first_line("TROUPE_MONITOR_LOGIN");
  return login.empty() ? login : "Basic " + base64_encode(login);
}

/// A file that is merely named like a host or a port must not hide that address.
bool looks_like_pid_file(const std::string& target) {
  if (target.starts_with('/') && target.ends_with(".pid")) return true;
  std::error_code ignored;
  return (target.ends_with(".pid") || target.find('/') != std::string::npos)
         && std::filesystem::is_regular_file(target, ignored);
}

error unexpected_answer(const operator_command& command, errc code, const std::string& what) {
  return error{
      code,
      std::format("{}. Is {} the monitoring port (-m) of a Troupe server, with its http_base_path?",
                  what, redacted_url(config::monitor_url(command.target)))};
}

/// Returns the answer of any status but 401 and 403. Errors: `unavailable` if a later try may help.
result<http_answer> fetch_answer(const operator_command& command, const std::string& path) {
  if (looks_like_pid_file(command.target))
    return error{errc::malformed,
                 std::format("{} is a file. Give the server's monitoring port (-m or http_port) as "
                             "a port, host:port or URL, as in `troupe {} 127.0.0.1:8222`",
                             command.target, command.name)};
  http_question question;
  question.url = config::monitor_url(command.target) + path;
  question.timeout = command.timeout;
  question.max_body_bytes = 64 * 1024 * 1024;
  if (std::string login = monitor_authorization(); !login.empty()) {
    question.headers.emplace_back("Authorization", std::move(login));
    question.follows_redirects = false;
  }
  if (!command.ca_file.empty()) {
    config::tls_options trust;
    trust.ca_file = command.ca_file;
    auto tls = make_fetch_tls(trust);
    if (!tls) return tls.error();
    question.tls = *tls;
  }
  auto answer = http_fetch(std::move(question), {});
  if (!answer) return unexpected_answer(command, answer.error().code, answer.error().context);
  if (answer->status == 401 || answer->status == 403)
    return error{errc::unauthorized,
                 std::format("HTTP status {}. Set TROUPE_MONITOR_LOGIN=user:password or "
                             "TROUPE_MONITOR_TOKEN, of a system user or of a role with monitor",
                             answer->status)};
  return answer;
}

result<std::string> fetch_page(const operator_command& command, const std::string& path) {
  auto answer = fetch_answer(command, path);
  if (!answer) return answer.error();
  if (answer->status == 200) return std::move(answer->body);
  return unexpected_answer(command, errc::unavailable,
                           std::format("HTTP status {}", answer->status));
}

/// Errors: `unavailable` if a later try may help.
result<http::stop_report> fetch_stop_report(const operator_command& command) {
  const auto answer = fetch_answer(command, "/stopz?accept=" + command.accepted);
  if (!answer) return answer.error();
  if (answer->status != 200 && answer->status != 503)
    return unexpected_answer(command, errc::not_found,
                             std::format("HTTP status {} for /stopz", answer->status));
  auto report = http::report_stop(answer->body);
  if (report || answer->status == 200) return report;
  constexpr size_t max_shown_bytes = 200;
  return error{errc::unavailable,
               http::printable(trim(answer->body, crlf).substr(0, max_shown_bytes))};
}

/// Asks again until the answer is final or `--wait` is over, and prints the last answer.
int run_may_stop(const operator_command& command) {
  using steady = std::chrono::steady_clock;
  constexpr steady::duration min_pause = std::chrono::milliseconds(500);
  const steady::time_point end = steady::now() + command.wait;
  for (;;) {
    const steady::time_point asked = steady::now();
    const auto report = fetch_stop_report(command);
    const steady::time_point now = steady::now();
    const bool may_change = report ? report->verdict == http::stop_verdict::wait
                                   : report.error().code == errc::unavailable;
    if (may_change && now < end) {
      // With thousands of streams the page costs every server some work.
      const steady::duration pause = std::max<steady::duration>(min_pause, 2 * (now - asked));
      std::this_thread::sleep_until(std::min(now + pause, end));
      continue;
    }
    if (!report) return command_failed(command, report.error());
    print_now(command.json ? report->json + "\n" : report->text);
    if (report->verdict == http::stop_verdict::yes) return 0;
    return may_change ? exit_stop_later : exit_stop_needs_accept;
  }
}

result<http::status_report> fetch_status_report(const operator_command& command) {
  const auto page = fetch_page(command, "/statusz?peers=1&links=1&cluster=1");
  return page ? http::report_status(*page) : page.error();
}

int run_status(const operator_command& command) {
  using enum http::cluster_verdict;
  // The page hardly waits for a busy peer, whose late answer serves the next one.
  constexpr int max_retries = 6;
  constexpr std::chrono::milliseconds pause{500};
  auto report = fetch_status_report(command);
  for (int i = 0; i < max_retries && command.cluster && report && report->cluster == incomplete;
       ++i) {
    std::this_thread::sleep_for(pause);
    report = fetch_status_report(command);
  }
  if (!report) return command_failed(command, report.error());
  print_now(command.json ? report->json + "\n" : report->text);
  if (!command.cluster) return report->critical ? exit_critical : 0;
  if (report->cluster == incomplete) return exit_failed;
  return report->cluster == critical ? exit_critical : 0;
}

result<http::top_sample> take_top_sample(const operator_command& command) {
  const std::chrono::duration<double> now = std::chrono::steady_clock::now().time_since_epoch();
  auto status =
      fetch_page(command, command.actors ? "/statusz?busy=1" : "/statusz?peers=1&cluster=1");
  if (!status) return status.error();
  if (command.actors)
    return http::top_sample{*status, "{}", now.count(), static_cast<size_t>(command.limit)};
  auto clients = fetch_page(
      command, std::format("/connz?auth=1&sort={}&limit={}", command.sort, command.limit));
  if (!clients) return clients.error();
  return http::top_sample{std::move(*status), std::move(*clients), now.count()};
}

/// On a terminal it replaces the previous screen.
std::string as_screen(const std::string& text) {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0) return text + "\n";
  return "\x1b[H\x1b[J" + http::clip_to_screen(text, size.ws_col, size.ws_row - 1U);
}

/// Goes on while the server restarts; the exit code is that of the last screen.
int run_top(const operator_command& command) {
  constexpr std::chrono::milliseconds first_pause{500};
  auto before = take_top_sample(command);
  if (!before) return command_failed(command, before.error());
  int code = 0;
  for (int64_t shown = 0; command.count == 0 || shown < command.count; ++shown) {
    std::this_thread::sleep_for(shown == 0 ? std::min(first_pause, command.interval)
                                           : command.interval);
    auto now = take_top_sample(command);
    const auto report = now ? http::report_top(*before, *now) : now.error();
    code = report ? 0 : command_failed(command, report.error());
    if (report && !print_now(command.json ? report->json + "\n" : as_screen(report->text)))
      return exit_failed;
    if (now) before = std::move(now);
  }
  return code;
}

/// `troupe backup list` saves all streams to a new directory of that name, as it always has.
void warn_of_flag_as_directory(const operator_command& command) {
  const std::string& word = command.directory;
  std::error_code ignored;
  if (command.name == "backup" && (word == "list" || word == "verify" || word == "forget")
      && !std::filesystem::exists(word, ignored))
    std::print(stderr,
               "troupe backup: \"{0}\" names a new directory. Did you mean `troupe backup DIR "
               "--{0}`?\n",
               word);
}

} // namespace

int run_operator_command(std::span<const std::string> args) {
  const auto command = config::parse_operator_command(args);
  if (!command) {
    if (args[0] == "store")
      std::print(stderr, "Usage: troupe store {}\n", config::find_subcommand(args[0])->arguments);
    std::print(stderr, "troupe {0}: {1}\nSee `troupe {0} --help`.\n", args[0],
               command.error().context);
    return exit_wrong_use;
  }
  if (command->help)
    return print_now(config::command_help(*config::find_subcommand(command->name))) ? 0
                                                                                    : exit_failed;
  if (command->name == "access") {
    const auto text = explain_access(*command);
    if (!text) return command_failed(*command, text.error());
    return print_now(*text) ? 0 : exit_failed;
  }
  if (command->name == "store") return run_store_command(*command);
  if (command->may_stop) return run_may_stop(*command);
  if (command->name == "status") return run_status(*command);
  if (command->name == "top") return run_top(*command);
  if (is_stream_command(command->name)) {
    warn_of_flag_as_directory(*command);
    const result<int> code =
        run_stream_command(*command, [&] { return find_process(command->target); });
    return code ? *code : command_failed(*command, code.error());
  }
  const auto pid = find_process(command->target);
  if (!pid) return command_failed(*command, pid.error());
  if (command->name == "migrate") {
    const result<int> code = run_migrate(*command, *pid);
    return code ? *code : command_failed(*command, code.error());
  }
  return command->name == "reload" ? run_reload(*command, *pid) : run_order(*command, *pid);
}

} // namespace troupe
