#include "actors/jetstream/manager/manager.hpp"

#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <sys/statvfs.h>
#include <sys/sysinfo.h>

#include <chrono>
#include <exception>
#include <future>
#include <utility>
#include <vector>

#include "actors/jetstream/manager/assigned_streams.hpp"
#include "actors/jetstream/manager/manager_requests.hpp"
#include "actors/jetstream/meta/migration_port.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/thread_name.hpp"
#include "actors/raft/raft_network.hpp"
#include "actors/reactor/own_thread.hpp"

namespace troupe::jetstream {
namespace {

std::int64_t three_quarters(std::uint64_t bytes) {
  return static_cast<std::int64_t>(bytes / 4 * 3);
}

std::int64_t default_max_memory() {
  struct sysinfo machine {};
  return ::sysinfo(&machine) == 0 ? three_quarters(machine.totalram * machine.mem_unit) : -1;
}

/// Stored streams count as free space, or the limit would shrink with each start.
std::int64_t default_max_storage(const std::string& path, std::int64_t stored) {
  struct statvfs disk {};
  if (::statvfs(path.c_str(), &disk) != 0) return -1;
  return three_quarters(disk.f_bavail * disk.f_frsize + static_cast<std::uint64_t>(stored));
}

/// Sends without keeping the manager alive, whose state holds the senders.
template <class Message>
auto sender_to(const caf::actor_addr& address) {
  return [address](Message message) {
    if (const auto to = caf::actor_cast<manager_handle>(address))
      caf::anon_send(to, std::move(message));
  };
}

/// The manager outlives an exception: without it nobody would end the streams.
template <class F>
void contain_failure(F work) {
  try {
    work();
  } catch (const std::exception& e) {
    log::error("JetStream manager: {}", e.what());
  }
}

class manager {
public:
  manager(manager_parts parts, std::shared_ptr<node_context> node, const caf::actor_addr& self)
      : parts_(std::move(parts)), node_(std::move(node)), catalog_(*parts_.catalog),
        supervisor_(parts_, sender_to<stream_failed>(self)),
        backups_(parts_, supervisor_, sender_to<restore_job_ptr>(self)),
        requests_(parts_, supervisor_, backups_), assigned_(parts_, supervisor_) {
    parts_.front->connect(sender_to<api_request_ptr>(self));
  }

  stream_supervisor& supervisor() { return supervisor_; }
  backup_service& backups() { return backups_; }
  manager_requests& requests() { return requests_; }
  assigned_streams& assigned() { return assigned_; }

  void apply_policy(node_phase phase) {
    std::vector<std::string> names;
    for (const routing::account_ptr& account : node_->accounts->all())
      names.push_back(account->name());
    for (const auto& [name, entry] : catalog_.accounts)
      if (!node_->accounts->find(name)) names.push_back(name);
    apply_limits();
    if (parts_.migration) parts_.migration->switch_to(node_->policy()->options->js.migrate);
    apply_accounts(names, phase);
  }

  void apply_accounts(const std::vector<std::string>& names, node_phase phase) {
    const auto options = node_->policy()->options;
    std::vector<change> changes;
    std::vector<account_entry*> closing, opening;
    for (const std::string& name : names) {
      const change& next = changes.emplace_back(change_of(name, *options));
      if (!next.entry->share.empty() && (next.share.empty() || next.replaces))
        closing.push_back(next.entry);
    }
    supervisor_.close_all(closing);
    for (const change& next : changes) {
      if (next.entry->share.empty() && !next.share.empty()) opening.push_back(next.entry);
      commit(next);
    }
    parts_.front->at_all_gates(phase, [changes, migration = parts_.migration](api_gate& gate) {
      for (const change& next : changes) {
        if (next.replaces) gate.forget(next.name);
        if (next.account) gate.serve(next.account, next.counters);
        if (migration) migration->guard(gate, next.name, next.counters ? next.account : nullptr);
      }
    });
    supervisor_.open_all(opening, phase);
    if (!opening.empty()) apply_limits();
  }

  void finish() {
    contain_failure(parts_.stop_commands);
    contain_failure([this] { backups_.stop(); });
    if (parts_.migration) contain_failure([this] { parts_.migration->stop(); });
    std::vector<account_entry*> all;
    for (auto& [name, entry] : catalog_.accounts)
      all.push_back(&entry);
    const std::shared_ptr<cluster_tools>& cluster = parts_.tools->cluster;
    if (cluster) cluster->is_stopping = true;
    supervisor_.close_all(all);
    if (parts_.on_streams_closed) parts_.on_streams_closed();
    if (cluster) cluster->network->stop();
    parts_.front->at_all_gates(node_phase::running, [](api_gate& gate) { gate.close(); });
    parts_.storage->close();
  }

private:
  struct change {
    std::string name;
    account_entry* entry = nullptr;
    routing::account_ptr account; // nullptr: the node has none of that name
    bool replaces = false;        // the entry belongs to an account that was dropped
    account_share share;
    std::shared_ptr<api_counters> counters;
  };

  change change_of(const std::string& name, const config::server_options& options) {
    change next;
    next.name = name;
    next.account = node_->accounts->find(name);
    if (next.account) next.share = share_of(*next.account->rules(), options);
    const std::lock_guard lock(catalog_.mutex);
    next.entry = &catalog_.accounts[name];
    next.replaces = next.entry->it && next.entry->it != next.account;
    // A reload that adds accounts takes nothing from the global one.
    if (name == routing::global_account && next.share.empty()) next.share = next.entry->share;
    if (!next.share.empty()) next.counters = next.entry->api;
    return next;
  }

  void commit(const change& next) {
    {
      const std::lock_guard lock(catalog_.mutex);
      next.entry->it = next.account;
      next.entry->share = next.share;
    }
    supervisor_.update_limits(*next.entry);
    if (next.share.empty() && !next.entry->streams.empty())
      log::warn("JetStream: {} stored streams of account {} stay closed while the account {}",
                next.entry->streams.size(), next.name,
                next.account ? "has no JetStream" : "is not known");
  }

  void apply_limits() {
    const auto options = node_->policy()->options;
    config::jetstream_options next = options->js;
    if (next.max_memory < 0) next.max_memory = default_max_memory();
    if (next.max_storage < 0)
      next.max_storage = default_max_storage(parts_.storage->path, catalog_.usage->disk.used);
    catalog_.usage->memory.limit = next.max_memory;
    catalog_.usage->disk.limit = next.max_storage;
    const std::lock_guard lock(catalog_.mutex);
    catalog_.options = std::move(next);
    catalog_.max_payload = options->max_payload;
  }

  const manager_parts parts_;
  std::shared_ptr<node_context> node_;
  stream_catalog& catalog_;
  stream_supervisor supervisor_;
  backup_service backups_;
  manager_requests requests_;
  assigned_streams assigned_;
};

using manager_future = std::shared_future<std::shared_ptr<manager>>;

manager_handle::behavior_type manager_actor(manager_handle::pointer self,
                                            const manager_future& started) {
  if (machine_port::current == nullptr) observe::name_this_thread("manager");
  const std::shared_ptr<manager>& state = started.get();
  const auto is_check_due = std::make_shared<bool>(false);
  const auto check_later = [state, self, is_check_due] {
    if (state->backups().has_unanswered() && !std::exchange(*is_check_due, true))
      self->delayed_anon_send(caf::actor_cast<manager_handle>(self), std::chrono::milliseconds(500),
                              check_restores{});
  };
  return {
      [state](const api_request_ptr& request) {
        contain_failure([&] { state->requests().serve(request); });
      },
      [state](const stream_failed& what) {
        contain_failure([&] { state->supervisor().restart(what); });
      },
      [state, check_later](const restore_job_ptr& job) {
        contain_failure([&] { state->backups().complete(job); });
        check_later();
      },
      [state, check_later, is_check_due](const check_restores&) {
        *is_check_due = false;
        contain_failure([&] { state->backups().answer_adopted(); });
        check_later();
      },
      [state](const local_order_ptr& order) {
        contain_failure([&] {
          state->assigned().carry_out(*order);
          if (const auto* plan = std::get_if<apply_plan>(&*order))
            state->backups().set_departing(plan->is_departing);
          state->backups().answer_adopted();
        });
      },
      [state](const policy_changed&) {
        contain_failure([&] { state->apply_policy(node_phase::running); });
      },
      [state](const account_changed& what) {
        contain_failure([&] { state->apply_accounts({what.name}, node_phase::running); });
      },
      [state, self](const finish_all&) {
        state->finish();
        self->quit(caf::exit_reason::user_shutdown);
      },
  };
}

} // namespace

manager_handle start_manager(manager_parts parts, std::shared_ptr<node_context> node,
                             node_phase phase) {
  caf::actor_system& system = *parts.system;
  // Requests wait in the mailbox until this thread has handed the state over.
  std::promise<std::shared_ptr<manager>> started;
  manager_handle handle =
      spawn_on_thread(system, system, manager_actor, started.get_future().share());
  auto state = std::make_shared<manager>(std::move(parts), std::move(node), handle.address());
  state->apply_policy(phase);
  started.set_value(std::move(state));
  return handle;
}

} // namespace troupe::jetstream
