#include "actors/node/reload_actor.hpp"

#include <caf/scoped_actor.hpp>

#include <unistd.h>

#include <algorithm>

#include "actors/jetstream/manager/account_share.hpp"
#include "actors/node/certificate_change.hpp"
#include "actors/node/listener_setup.hpp"
#include "actors/observe/incidents.hpp"
#include "actors/observe/log_fields.hpp"
#include "actors/observe/logger.hpp"
#include "actors/workers/lane_board.hpp"
#include "protocol/rollback.hpp"
#include "protocol/text_list.hpp"

namespace troupe {

namespace {

void record_refused_reload(const std::string& why) {
  observe::incident event;
  event.kind = observe::incident_kind::reload_failed;
  event.reason = why;
  observe::record_incident(std::move(event));
}

class reload {
public:
  reload(caf::actor_system& system, const reload_parts& parts) : self_(system), parts_(parts) {}

  reload_answer run() {
    const node_policy_ptr before = parts_.context->policy();
    if (!parts_.hooks.read || before->options->config_file.empty())
      return "can only reload config when a file is provided using -c or --config";
    config::load_result loaded = parts_.hooks.read();
    if (!loaded.ok()) return joined(loaded.errors, "\n", &config::diagnostic::to_string);
    // First, since `validate` would advise adding an operator, which no reload can do either.
    if (!before->options->operators.enabled() && !loaded.options.operators.enabled())
      if (auto stays = check_resolver_stays(*before->options, loaded.options); !stays) return stays.error().context;
    if (auto valid = config::validate(loaded.options, before->options.get()); !valid)
      return valid.error().context;
    auto plan = plan_reload(*before->options, std::move(loaded.options), parts_.ports());
    if (!plan) return plan.error().context;
    for (auto list : {&loaded.warnings, &loaded.notices})
      for (const config::diagnostic& d : *list) log::warn("{}", d.to_string());
    try {
      if (auto ready = prepare(*plan); !ready) return ready.error().context;
    } catch (const std::exception& e) {
      return std::string("cannot open what it needs: ") + e.what(); // no thread, no descriptor
    }
    put_in_force(*plan, before->loaded);
    const uint64_t unpinned = policy_->tls ? policy_->tls->take_unpinned() : 0;
    if (unpinned > 0)
      log::info("Disconnect {} clients due to pinned certs reload", unpinned);
    if (plan->max_connections) close_excess();
    for (std::string& line : renewed_certificate_lines(*before, *policy_))
      if (std::find(plan->lines.begin(), plan->lines.end(), line) == plan->lines.end())
        plan->lines.push_back(std::move(line));
    for (const std::string& line : plan->lines) log::info("{}", line);
    log::info("Reloaded server configuration ({})", plan->options.config_digest);
    return {};
  }

private:
  /// Everything that may fail, the log last, since it changes with it.
  result<void> prepare(const reload_plan& plan) {
    const bound_ports now = parts_.ports();
    client_ports ports{now.client, now.websocket};
    if (plan.client_listener) {
      auto bound = listen_on(plan.options.host, plan.options.port);
      if (!bound) return bound.error();
      sockets_.push_back(std::make_unique<open_socket>(*bound));
      ports.client = bound->port;
    }
    for (const listener_kind kind : further_listener_kinds) {
      if (!(kind == listener_kind::mqtt ? plan.mqtt_listener : plan.websocket_listener)) continue;
      auto bound = listen_for(kind, plan.options, configured_port(plan.options, kind));
      if (!bound) return bound.error();
      sockets_.push_back(std::make_unique<open_socket>(*bound));
      if (kind == listener_kind::websocket) ports.websocket = bound->port;
    }
    auto operators = parts_.prepare_operators(plan.options);
    if (!operators) return operators.error();
    commit_operators_ = std::move(*operators);
    auto streams = parts_.prepare_jetstream(plan.options);
    if (!streams) return streams.error();
    commit_jetstream_ = std::move(*streams);
    auto policy = parts_.make_policy(plan.options, ports);
    if (!policy) return policy.error();
    policy_ = *policy;
    if (parts_.hooks.prepare) {
      auto commit = parts_.hooks.prepare(plan);
      if (!commit) return commit.error();
      commit_outside_ = std::move(*commit);
    }
    if (plan.logging) return log::configure(log::settings_of(plan.options));
    return {};
  }

  /// Commits and waits for the effect. Monitoring shows `previous_load` until then.
  void put_in_force(const reload_plan& plan, observe::wall_time previous_load) {
    parts_.record->previous_load = previous_load;
    const rollback show_new_load([this] { parts_.record->previous_load = observe::wall_time{}; });
    commit(plan);
    wait_until_obeyed(parts_.hubs);
    parts_.await_links();
  }

  void commit(const reload_plan& plan) {
    parts_.context->accounts->apply(jetstream::with_domain_mappings(plan.options), policy_->system_account);
    commit_operators_();
    parts_.context->publish(policy_);
    for (auto& socket : sockets_) parts_.move_listener(socket->take());
    for (const hub_handle& hub : parts_.hubs) self_->send(hub, policy_);
    // Behind that message: who has to go for another reason makes room.
    for (const routing::account_ptr& account : parts_.context->accounts->all())
      close_surplus(parts_.hubs, account);
    if (commit_outside_) commit_outside_();
    if (parts_.published) parts_.published(*policy_);
    commit_jetstream_();
  }

  /// The newest go, on whatever reactor they are.
  void close_excess() {
    const int64_t most = std::max<int64_t>(policy_->max_connections, 0);
    const int64_t open = parts_.context->sessions.load() - parts_.context->exempt_sessions();
    if (open <= most) return;
    std::vector<client_id> ids;
    for (const hub_handle& hub : parts_.hubs)
      self_->request(hub, hub_patience, counted_query{})
        .receive([&](const counted_clients& some) { ids.insert(ids.end(), some.ids.begin(), some.ids.end()); },
                 [](const caf::error&) { log::warn("More clients than max_connections may stay: a reactor is busy"); });
    const auto from = first_without_room(ids, most);
    if (!from) return;
    const close_clients order{static_cast<size_t>(open - most), closed_reason::max_connections_exceeded, *from};
    uint64_t closed = 0;
    for (const hub_handle& hub : parts_.hubs)
      self_->request(hub, hub_patience, order).receive([&](uint64_t n) { closed += n; }, [](const caf::error&) {});
    log::info("Closed {} connections to fall within max_connections", closed);
  }

  /// Closes the socket unless somebody takes it.
  struct open_socket {
    explicit open_socket(bound_socket s) : socket(std::move(s)) {}
    ~open_socket() {
      if (socket.fd >= 0) ::close(socket.fd);
    }
    open_socket(const open_socket&) = delete;
    open_socket& operator=(const open_socket&) = delete;
    bound_socket take() {
      bound_socket out = socket;
      socket.fd = -1;
      return out;
    }
    bound_socket socket;
  };

  caf::scoped_actor self_;
  const reload_parts& parts_;
  std::vector<std::unique_ptr<open_socket>> sockets_;
  node_policy_ptr policy_;
  std::function<void()> commit_outside_;
  std::function<void()> commit_operators_;
  std::function<void()> commit_jetstream_;
};

} // namespace

reload_handle::behavior_type reload_actor(reload_handle::pointer self,
                                          std::shared_ptr<const reload_parts> parts) {
  // The rules that were in force before stay until the next reload: freeing those of ten thousand
  // users is then no business of a reactor.
  auto old = std::make_shared<node_policy_ptr>();
  self->set_exception_handler([](std::exception_ptr& failure) { return error_of(failure); });
  return {[=](const reload_request&) -> reload_answer {
    node_policy_ptr before = parts->context->policy();
    auto tell = [&](bool begins) {
      if (parts->hooks.under_way) parts->hooks.under_way(begins);
    };
    auto note = [&](bool done) {
      ++(done ? parts->record->done : parts->record->failed);
      parts->record->last_failed = !done;
      tell(false);
    };
    tell(true);
    reload_answer why;
    const running_job running("reload");
    try {
      running.obey_fault();
      why = reload(self->system(), *parts).run();
    } catch (...) {
      running.note_exception();
      record_refused_reload("internal failure");
      note(false);
      throw;
    }
    if (!why.empty()) record_refused_reload(why);
    note(why.empty());
    if (!why.empty()) {
      const log::field_scope fields({.reason = why});
      log::error("Failed to reload server configuration: {}", why);
      return why;
    }
    *old = std::move(before);
    return {};
  }, [=](const raise_store&) -> reload_answer {
    const result<void> raised = parts->raise_jetstream();
    return raised ? "" : raised.error().context;
  }};
}

} // namespace troupe
