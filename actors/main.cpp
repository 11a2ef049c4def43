// The composition root: command line -> node, monitor, log, files; then waits for the end.
#include <malloc.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <vector>

#include "actors/auth/time_zones.hpp"
#include "actors/main/banner.hpp"
#include "actors/main/last_words.hpp"
#include "actors/main/operator_commands.hpp"
#include "actors/main/process_title.hpp"
#include "actors/main/process_windows.hpp"
#include "actors/main/send_signal.hpp"
#include "actors/main/service_notify.hpp"
#include "actors/main/subject_warnings.hpp"
#include "actors/main/system_hooks.hpp"
#include "actors/node/node.hpp"
#include "actors/node/reload_core.hpp"
#include "actors/node/signal_source.hpp"
#include "actors/observe/audit.hpp"
#include "actors/observe/audit_log.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/fault_targets.hpp"
#include "actors/reactor/thread_heap.hpp"
#include "actors/reactor/tls_context.hpp"
#include "actors/reactor/tls_flaws.hpp"
#include "actors/session/node_context.hpp"
#include "config/cli.hpp"
#include "protocol/host_port.hpp"

namespace troupe {
namespace {

/// Files and variables of the process; TLS blocks are tried as they are read.
config::parse_environment environment() {
  config::parse_environment env = config::system_environment();
  env.check_tls = [](const config::tls_options& tls) -> result<std::vector<std::string>> {
    auto made = make_tls_context(tls);
    if (!made) return made.error();
    return find_flaws(**made, std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()));
  };
  return env;
}

int fail(const std::string& text) {
  std::fprintf(stderr, "nats-server: %s\n", text.c_str());
  return 1;
}

/// As many descriptors as the system lets us have: every client is one.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

/// Read blocks of 128 KiB come and go: they must stay on the heap instead of being mapped anew.
void tune_allocator() {
  ::mallopt(M_MMAP_THRESHOLD, 4 * 1024 * 1024);
  ::mallopt(M_TRIM_THRESHOLD, thread_heap::trim_threshold);
  ::mallopt(M_ARENA_MAX, 4);
}

void log_tls(const config::server_options& options) {
  if (!options.tls) return;
  const bool first_only = options.tls->order == config::handshake_order::first;
  log::info("TLS {} for client connections",
            options.allow_non_tls && !first_only ? "available" : "required");
  if (first_only)
    log::warn("Clients that are not using \"TLS Handshake First\" option will fail to connect");
}

/// Everything around the node, in the order it starts.
class process {
public:
  process(const config::cli_result& cli, service_notify& service)
      : cli_(cli), service_(service), node_(cli.options, make_hooks()), windows_(node_) {}

  int run() {
    node_.serve_system_account(make_system_hooks(windows_.pages(), windows_.profiles()));
    // Clients come last: whoever is let in finds the monitoring pages there.
    std::optional<result<void>> opened;
    bool has_banner = false;
    auto listening = node_.start([&] { opened = windows_.open(options()); },
                                 [&] {
                                   log_banner(cli_, node_);
                                   has_banner = true;
                                   if (options().jetstream) service_.opening_streams();
                                 });
    service_.streams_opened();
    if (!opened) {
      if (!has_banner) log_banner(cli_, node_);
      if (node_.told_to_stop()) {
        log::info("Stopped before the server was ready");
        return 0;
      }
      log::fatal("{}", listening.error().context);
      return 1;
    }
    if (listening && *opened) {
      log_websocket_listener(options(), node_.websocket_port());
      log_mqtt_listener(options(), node_.mqtt_port());
      log::info("Listening for client connections on {}", join_host_port(options().host, node_.client_port()));
      if (options().proxy_protocol) log::info("PROXY protocol enabled for client connections");
      log_tls(options());
      log_open_access(options(), node_);
      windows_.start_background();
      finish_startup();
      windows_.write_ports_file(options());
      ::malloc_trim(0); // the start has made copies of the options, which may be large
      log::info("Server is ready");
      service_.ready([this] { return static_cast<bool>(node_.subscriptions({})); },
                     [this] { return node_.context().lame_duck.load(); });
    } else {
      log::fatal("{}", (*opened ? listening.error() : opened->error()).context);
      failed_ = true;
      node_.signal(0);
    }
    int code = node_.wait();
    service_.stopping();
    service_.stop_watchdog();
    windows_.close_monitor();
    node_.finish();
    windows_.remove_files();
    return failed_ ? 1 : code;
  }

private:
  const config::server_options& options() const { return cli_.options; }

  reload_hooks make_hooks() {
    reload_hooks hooks;
    hooks.read = [this] { return config::read_again(cli_.flags, environment()); };
    hooks.prepare = [this](const reload_plan& plan) { return windows_.prepare(plan); };
    hooks.under_way = [this](bool begins) { begins ? service_.reloading() : after_reload(); };
    return hooks;
  }

  /// The reason of a refusal may quote the file, so it stays in the log.
  void after_reload() {
    if (node_.reloads().last_failed)
      observe::audit({.action = "reload", .refusal = "see the server's log"});
    else observe::audit({.action = "reload", .object = node_.options()->config_digest});
    service_.reloaded();
  }

  const config::cli_result& cli_;
  service_notify& service_;
  node node_;
  process_windows windows_;
  bool failed_ = false;
};

/// The rest of `-t --test_reload`: 3 when the file is fine but would need a restart.
int test_reload(const config::cli_result& cli) {
  static constexpr int needs_restart = 3;
  auto plan = plan_reload(cli.options, cli.reload_options);
  if (!plan) {
    fail(plan.error().context);
    return needs_restart;
  }
  std::fprintf(stderr,
               "nats-server: configuration file %s is valid (%s)\n"
               "nats-server: configuration file %s can be reloaded\n",
               cli.options.config_file.c_str(), cli.options.config_digest.c_str(),
               cli.reload_file.c_str());
  return 0;
}

/// They are in the log before anybody can connect.
void log_notices(const config::cli_result& cli) {
  const std::vector<std::string> subjects = subject_warnings(cli.options);
  for (const config::diagnostic& d : cli.notices) log::warn("{}", d.to_string());
  for (const std::string& line : subjects) log::warn("{}", line);
  if (!cli.notices.empty() || !subjects.empty()) log::flush();
}

int run(const config::cli_result& cli) {
  service_notify service; // takes its variables before other threads run
  try {
    if (auto started = log::start(log::settings_of(cli.options)); !started)
      return fail(started.error().context);
  } catch (const std::bad_alloc&) { // the terminate handler needs the log
    return fail("cannot allocate memory for the log");
  }
  if (auto valid = config::validate(cli.options); !valid) {
    log::stop();
    return fail(valid.error().context);
  }
  if (const auto begin_audit = observe::prepare_audit(cli.options)) {
    (*begin_audit)();
  } else {
    log::stop();
    return fail(begin_audit.error().context);
  }
  log_notices(cli);
  if (cli.allows_actor_failures) {
    log::warn(
        "--allow_actor_failures is for tests: `troupe fail` can stop any part of this server");
    allow_actor_failures();
  }
  install_terminate_handler();
  int code = process(cli, service).run();
  observe::stop_audit();
  log::stop();
  return code;
}

} // namespace
} // namespace troupe

int main(int argc, char** argv) {
  using namespace troupe;
  std::vector<std::string> args(argv + 1, argv + argc);
  hide_arguments(argc, argv);
  if (const auto command = config::command_arguments(args)) return run_operator_command(*command);
  config::cli_result cli = config::parse_command_line(args, environment());
  if (!cli.output.empty()) std::fputs(cli.output.c_str(), stdout);
  if (!cli.diagnostics.empty()) std::fputs(cli.diagnostics.c_str(), stderr);
  if (!cli.reload_file.empty()) return test_reload(cli);
  switch (cli.action) {
    case config::cli_action::send_signal:
      if (auto ok = send_signal(cli.signal); !ok) return fail(ok.error().context);
      return 0;
    case config::cli_action::run: break;
    default: return cli.exit_code;
  }
  tune_allocator();
  raise_descriptor_limit();
  load_time_zones();
  block_signals();
  return run(cli);
}
