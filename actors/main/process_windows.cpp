#include "actors/main/process_windows.hpp"
#include "actors/main/backup_command.hpp"
#include "actors/main/fail_command.hpp"
#include "actors/mqtt/mqtt_service.hpp"

#include <filesystem>

#include "actors/main/profile_hooks.hpp"
#include "actors/main/migrate_command.hpp"
#include "actors/main/stream_commands.hpp"
#include "actors/main/subject_warnings.hpp"
#include "actors/observe/audit_log.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/fault_targets.hpp"
#include "http/wait_profile.hpp"
#include "protocol/host_port.hpp"

namespace troupe {

namespace {

/// What https needs is there.
result<void> check_monitor(const config::server_options& o) {
  if (o.https_port == 0) return {};
  if (o.http_port != 0)
    return error{errc::malformed, "Can't start monitoring: can't specify both HTTP ("
                                      + std::to_string(o.http_port) + ") and HTTPs ("
                                      + std::to_string(o.https_port) + ") ports"};
  if (!o.tls)
    return error{errc::malformed, "Can't start monitoring: TLS cert and key required for HTTPS"};
  return {};
}

bool listen_alike(const http::monitor_config& a, const http::monitor_config& b) {
  return a.host == b.host && a.port == b.port && static_cast<bool>(a.tls) == static_cast<bool>(b.tls);
}

} // namespace

timed_task::pause process_windows::survey() {
  pages_.free_old_figures();
  return http::pause_after(pages_.status()->evidence);
}

http::monitor_config process_windows::monitor_config_of(const config::server_options& o) {
  http::monitor_config mc;
  mc.host = o.http_host.empty() ? o.host : o.http_host;
  mc.port = o.https_port != 0 ? o.https_port : o.http_port;
  mc.base_path = o.http_base_path;
  mc.on_failure = [bridge = &bridge_](const std::string& why) { bridge->note_failure(why); };
  if (o.https_port != 0)
    mc.tls = [this] { return node_.context().policy()->monitor_tls; };
  mc.on_verdict = [this](peer_verdict_ptr verdict) {
    if (session_events* events = node_.context().events.get()) events->peer_judged_elsewhere(std::move(verdict));
  };
  return mc;
}

result<process_windows::monitor_ptr> process_windows::open_monitor(
  const http::monitor_config& config) {
  if (config.port == 0) return monitor_ptr();
  auto fresh = std::make_unique<http::monitor_server>(
    config, http::login_gate(logins_, pages_, config.base_path, &leader_pages_));
  if (auto ok = fresh->start(); !ok)
    return error{ok.error().code, "Can't start monitoring: can't listen to the monitor port: "
                                    + ok.error().context};
  return fresh;
}

void process_windows::put_in_place(monitor_ptr fresh, const http::monitor_config& config) {
  monitor_ = std::move(fresh);
  config_ = config;
  bridge_.set_monitor_port(monitor_ ? monitor_->port() : 0);
  if (!monitor_) return;
  const char* const scheme = config.tls ? "https" : "http";
  log::info("Starting {} monitor on {}", scheme, join_host_port(config.host, monitor_->port()));
  const bool is_any_host = config.host.empty() || config.host == "0.0.0.0" || config.host == "::";
  log::info("Dashboard at {}://{}{}", scheme,
            join_host_port(is_any_host ? "localhost" : config.host, monitor_->port()),
            (std::filesystem::path("/" + config.base_path) / "ui").lexically_normal().string());
}

result<void> process_windows::open_profiler(const config::server_options& o) {
  if (o.prof_port == 0) return {};
  http::monitor_config config;
  config.host = o.host;
  config.port = o.prof_port;
  config.body_bytes_max = 4 * 1024 * 1024;  // addresses of a whole profile, whose names are asked for
  config.connections_max = 16;
  const auto profile = [this](const http::page_call& call) { return profile_pages_.handle(call); };
  profiler_ = std::make_unique<http::monitor_server>(config, http::login_gate(logins_, profile));
  if (auto ok = profiler_->start(); !ok) {
    profiler_.reset();
    return error{ok.error().code, "error starting profiler: " + ok.error().context};
  }
  watch_heap();
  watch_locks();
  http::set_block_rate(o.prof_block_rate);
  log::info("profiling port: {}", profiler_->port());
  return {};
}

result<void> process_windows::open(const config::server_options& o) {
  std::lock_guard lock(mutex_);
  if (!o.pid_file.empty())
    if (auto ok = write_pid_file(o.pid_file); !ok) return ok.error();
  bridge_.note_certificates(o);
  if (auto ok = open_profiler(o); !ok) return ok;
  if (auto ok = check_monitor(o); !ok) return ok;
  const http::monitor_config config = monitor_config_of(o);
  auto fresh = open_monitor(config);
  if (!fresh) return fresh.error();
  put_in_place(std::move(*fresh), config);
  return {};
}

void process_windows::write_ports_file(const config::server_options& o) {
  if (o.ports_file_dir.empty()) return;
  process_ports ports;
  ports.host = o.host;
  ports.client = node_.client_port();
  ports.client_tls = o.tls && !o.allow_non_tls;
  ports.monitoring_host = config_.host;
  ports.monitoring = monitor_ ? monitor_->port() : 0;
  ports.monitoring_tls = static_cast<bool>(config_.tls);
  ports.profile = profiler_ ? profiler_->port() : 0;
  ports.cluster_host = o.cluster.host;
  ports.cluster = node_.cluster_port();
  ports.cluster_tls = o.cluster.tls.has_value();
  ports.websocket_host = o.websocket.host;
  ports.websocket = node_.websocket_port();
  ports.websocket_tls = o.websocket.tls.has_value();
  if (auto ok = ports_.write(o.ports_file_dir, ports); !ok) log::error("{}", ok.error().context);
}

result<std::function<void()>> process_windows::prepare(const reload_plan& plan) {
  std::lock_guard lock(mutex_);
  if (auto ok = check_monitor(plan.options); !ok) return ok.error();
  const auto audit = observe::prepare_audit(plan.options);
  if (!audit) return audit.error();
  const http::monitor_config config = monitor_config_of(plan.options);
  // The file may name the port that the system chose.
  if (monitor_ && config.port == monitor_->port()) config_.port = config.port;
  const bool moved = !listen_alike(config, config_);
  const bool replace = moved || config.base_path != config_.base_path;
  auto fresh = std::make_shared<monitor_ptr>();
  // It says the same whatever becomes of the reload.
  if (plan.pid_file && !plan.options.pid_file.empty())
    if (auto ok = write_pid_file(plan.options.pid_file); !ok) return ok.error();
  if (moved) {
    auto opened = open_monitor(config);
    if (!opened) return opened.error();
    *fresh = std::move(*opened);
  }
  return std::function<void()>([this, plan, fresh, config, replace, switch_audit = *audit] {
    switch_audit();
    logins_.sweep_tickets();
    commit(plan, std::move(*fresh), config, replace);
  });
}

void process_windows::commit(const reload_plan& plan, monitor_ptr fresh,
                             const http::monitor_config& config, bool replace) {
  std::lock_guard lock(mutex_);
  if (closed_) return;
  bridge_.note_certificates(plan.options);
  if (replace && !fresh && config.port != 0) { // other paths at the same address
    http::monitor_config same = config;
    if (monitor_) same.port = monitor_->port();
    monitor_.reset();
    auto again = open_monitor(same);
    if (!again) log::error("{}", again.error().context);
    else fresh = std::move(*again);
  }
  if (replace) put_in_place(std::move(fresh), config);
  http::set_block_rate(plan.options.prof_block_rate);
  for (const std::string& line : subject_warnings(plan.options)) log::warn("{}", line);
  if (!plan.ports_file && !replace) return;
  ports_.remove();
  write_ports_file(plan.options);
}

void process_windows::start_background() {
  const auto reload = [this](const std::string&) -> result<std::string> {
    if (auto done = node_.reload(); !done) return done.error();
    return node_.options()->config_digest;
  };
  const auto found = [this](const std::string&) {
    auto awaited = node_.found_cluster();
    if (awaited) log::warn("JetStream no longer waits for {}: the operator has ended the wait", *awaited);
    return awaited;
  };
  using verb = jetstream::operator_order::verb;
  const auto rescue = [this](const std::string& stream) {
    return node_.order_cluster(verb::rescue, stream == all_streams_argument ? "" : stream);
  };
  const auto raise = [this](const std::string&) { return node_.order_cluster(verb::raise_level, {}); };
  const auto upgrade = [this](const std::string&) { return node_.order_cluster(verb::upgrade, {}); };
  constexpr size_t account_and_client_id_max = 32 * 1024;
  const auto remove = [this](const std::string& names) {
    const size_t end = std::min(names.find('\0'), names.size());
    return node_.mqtt().remove_session(names.substr(0, end), names.substr(std::min(end + 1, names.size())));
  };
  const auto migrate = [this](const std::string& argument) { return answer_migrate(node_, argument); };
  const auto adopt = [this](int fd, const std::string&) { return adopt_stream_command(node_, fd); };
  const auto note = [this](const std::string& text) { return answer_backup_note(node_, text); };
  const auto report = [this](int fd, const std::string& text) {
    return bridge_.take_backup_report(fd, text);
  };
  const auto fail_one = [this](const std::string& argument) {
    return answer_fail(argument, [this] {
      const std::lock_guard lock(mutex_);
      if (monitor_) monitor_->fail_next_request();
      return monitor_ != nullptr;
    });
  };
  std::vector<command_listener::command> all
      {{"reload", reload},
       {"found", found},
       {"rescue", rescue, true},
       {"raise-level", raise, true},
       {"upgrade", upgrade, true},
       {.name = "migrate", .run = migrate, .is_cluster_order = true, .audited = audited_migrate},
       {std::string(note_backup_command), note, true},
       {std::string(report_backup_command), {}, true, max_backup_report_bytes, report, audited_backup_report},
       {.name = std::string(operator_bus_command), .run = {}, .adopt = adopt},
       {std::string(delete_session_command), remove, true, account_and_client_id_max}};
  const command_listener::command fail{"fail", fail_one, true};
  if (!are_actor_failures_allowed() || !faults_.start({fail})) all.push_back(fail);
  const auto order_cold = [this](const std::string& words) {
    const size_t end = std::min(words.find('\0'), words.size());
    return node_.order_cold(words.substr(0, end), words.substr(std::min(end + 1, words.size())));
  };
  const command_listener::command cold{std::string(cold_store_command), order_cold, true};
  if (!node_.options()->cold || !cold_.start({cold})) all.push_back(cold);
  const auto listening = commands_.start(std::move(all));
  if (!listening)
    log::warn("`troupe reload` cannot reach this server, use --signal reload: {}", listening.error().context);
  surveys_.run_within(http::survey_interval);
}

void process_windows::close_monitor() {
  commands_.stop(); // without the lock, which a reload takes
  faults_.stop();
  cold_.stop();
  surveys_.stop();
  std::lock_guard lock(mutex_);
  closed_ = true;
  if (monitor_) monitor_->stop();
  leader_pages_.stop();
  profiles_.cancel();
  if (profiler_) profiler_->stop();
  logins_.stop();
}

} // namespace troupe
