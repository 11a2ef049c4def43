#include "actors/jetstream/manager/manager.hpp"

#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <future>
#include <utility>
#include <vector>

#include "actors/jetstream/manager/assigned_streams.hpp"
#include "actors/jetstream/meta/migration_port.hpp"
#include "actors/observe/thread_name.hpp"
#include "actors/raft/raft_network.hpp"
#include "actors/workers/own_thread.hpp"

namespace troupe::jetstream {
namespace {

/// Sends without keeping the manager alive, whose state holds the senders.
template <class Message>
auto sender_to(const caf::actor_addr& address) {
  return [address](Message message) {
    if (const auto to = caf::actor_cast<manager_handle>(address))
      caf::anon_send(to, std::move(message));
  };
}

class manager {
public:
  using promise = caf::typed_response_promise<order_done>;

  manager(manager_parts parts, std::shared_ptr<node_context> node, const caf::actor_addr& self)
      : parts_(std::move(parts)), supervisor_(parts_, sender_to<stream_failed>(self)),
        accounts_(parts_, std::move(node), supervisor_, sender_to<gates_updated>(self)),
        backups_(parts_, supervisor_, sender_to<restore_job_ptr>(self)),
        requests_(parts_, supervisor_, accounts_, backups_, sender_to<account_turn>(self)),
        assigned_(parts_, supervisor_,
                  {sender_to<order_result_ptr>(self),
                   std::bind_front(&backup_service::on_assigned, &backups_),
                   std::bind_front(&backup_service::set_departing, &backups_)}) {
    parts_.front->connect(sender_to<api_request_ptr>(self));
    if (const auto& volume = parts_.storage->disk_space.volume)
      volume->on_growth([tell = sender_to<volume_grew>(self)] { tell(volume_grew{}); });
  }

  /// Before any thread drives the reactors, and before the actor runs.
  void open_streams() {
    accounts_.apply_policy([] {});
    supervisor_.complete_orders();
  }

  /// The behaviour keeps `state` alive.
  manager_handle::behavior_type run(manager_handle::pointer self, std::shared_ptr<manager> state) {
    self_ = self;
    supervisor_.connect(sender_to<disk_job_ptr>(self->address()),
                        std::bind_front(&manager::request, this));
    return {
        [this, state = std::move(state)](const api_request_ptr& request) {
          work([&] { requests_.take(request); });
        },
        [this](const numbered_order_ptr& order) { work([&] { take(order); }); },
        [this](const begin_recovery& order) { recover(order); },
        [this](const end_recovery& order) { recover(order); },
        [this](const disk_job_ptr& job) { work([&] { supervisor_.on_job_done(*job); }); },
        [this](const order_result_ptr& done) { work([&] { assigned_.on_files_done(done); }); },
        [this](const restore_job_ptr& job) { work([&] { backups_.complete(job); }); },
        [this](const gates_updated& what) { work([&] { accounts_.on_gates_updated(what); }); },
        [this](const stream_failed& what) { work([&] { supervisor_.restart(what); }); },
        [this](const volume_grew&) { work([&] { accounts_.follow_volume(); }); },
        [this](const account_turn& turn) { work([&] { requests_.on_turn(turn); }); },
        [this](const check_restores&) {
          is_check_due_ = false;
          work([&] { backups_.check_unanswered(); });
        },
        [this](const policy_changed&) {
          return answer_later([&](const continuation& then) { accounts_.apply_policy(then); });
        },
        [this](const account_changed& what) {
          return answer_later(
              [&](const continuation& then) { accounts_.apply({what.name}, then); });
        },
        [this](const finish_all&) {
          return answer_later([&](const continuation& then) { begin_finishing(then); });
        },
    };
  }

private:
  void work(const continuation& handler) {
    const running_job running("manager");
    running.contain([&] { running.obey_fault(); }); // apart: a lost message would stall its stream
    running.contain(handler);
    if (backups_.has_unanswered() && !std::exchange(is_check_due_, true))
      self_->delayed_anon_send(caf::actor_cast<manager_handle>(self_),
                               std::chrono::milliseconds(500), check_restores{});
    if (!finishing_.empty() && supervisor_.is_idle() && accounts_.is_idle() && requests_.is_idle()
        && assigned_.is_idle())
      finish();
  }

  /// An exception answers at once.
  promise answer_later(const std::function<void(const continuation&)>& begin) {
    promise answer = self_->make_response_promise<order_done>();
    const continuation then = [open = std::make_shared<std::optional<promise>>(answer)] {
      if (*open) std::exchange(*open, std::nullopt)->deliver(order_done{});
    };
    work([&] {
      try {
        begin(then);
      } catch (const std::exception&) {
        then();
        throw;
      }
    });
    return answer;
  }

  void take(const numbered_order_ptr& order) {
    if (!finishing_.empty()) return;
    if (std::holds_alternative<open_domain>(order->what)) requests_.on_joining();
    assigned_.take(order);
  }

  void recover(const auto& order) {
    if (finishing_.empty()) work([&] { recover_stream(parts_, supervisor_, order); });
  }

  void request(std::uint64_t number, const stream_handle& stream, const stream_call& what) {
    const auto end = [this, number](const stream_answer& answer) {
      work([&] { supervisor_.calls().answer(number, answer); });
    };
    const auto on_error = [end](caf::error&) { end({}); };
    const auto on_info = [end](const stream_info_ptr& info) { end({true, info}); };
    if (const auto* change = std::get_if<change_stream_ptr>(&what))
      self_->request(stream, caf::infinite, *change).then(on_info, on_error);
    else if (const auto* next = std::get_if<resume_stream_ptr>(&what))
      self_->request(stream, caf::infinite, *next).then(on_info, on_error);
    else if (std::holds_alternative<suspend_stream>(what))
      self_->request(stream, caf::infinite, suspend_stream{})
          .then([end](const unfiled_state_ptr& unfiled) { end({true, {}, {}, unfiled}); },
                on_error);
    else if (const auto* how = std::get_if<finish_stream>(&what))
      self_->request(stream, caf::infinite, *how)
          .then([end](order_done) { end({true}); }, on_error);
    else if (const auto* wanted = std::get_if<report_stream>(&what))
      self_->request(stream, caf::infinite, *wanted)
          .then([end](const stream_snapshot_ptr& report) { end({true, {}, report}); }, on_error);
    else self_->request(stream, caf::infinite, open_stream{}).then(on_info, on_error);
  }

  void begin_finishing(const continuation& then) {
    finishing_.push_back(then);
    if (finishing_.size() > 1) return;
    requests_.stop();
    contain_failure(parts_.stop_commands);
    contain_failure([this] { backups_.stop(); });
    if (parts_.migration) contain_failure([this] { parts_.migration->stop(); });
    if (parts_.tools->cluster) parts_.tools->cluster->is_stopping = true;
    accounts_.stop();
  }

  /// No stream is left.
  void finish() {
    assigned_.stop();
    if (parts_.tools->cluster) // new calls go to other nodes, and open ones are refused
      parts_.front->at_all_gates(node_phase::running,
                                 [](api_gate& gate) { gate.set_standing_aside(true); });
    if (parts_.on_streams_closed) parts_.on_streams_closed();
    if (parts_.tools->cluster) parts_.tools->cluster->network->stop();
    parts_.front->at_all_gates(node_phase::running, [](api_gate& gate) { gate.close(); });
    parts_.storage->close();
    for (const continuation& then : std::exchange(finishing_, {}))
      then();
    self_->quit(caf::exit_reason::user_shutdown);
  }

  const manager_parts parts_;
  manager_handle::pointer self_ = nullptr;
  stream_supervisor supervisor_;
  account_switch accounts_;
  backup_service backups_;
  manager_requests requests_;
  assigned_streams assigned_;
  std::vector<continuation> finishing_; // the answers to `finish_all`
  bool is_check_due_ = false;
};

using manager_future = std::shared_future<std::shared_ptr<manager>>;

manager_handle::behavior_type manager_actor(manager_handle::pointer self,
                                            const manager_future& started) {
  if (machine_port::current == nullptr) observe::name_this_thread("manager");
  const std::shared_ptr<manager>& state = started.get();
  return state->run(self, state);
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
  if (phase == node_phase::starting) state->open_streams();
  started.set_value(std::move(state));
  return handle;
}

} // namespace troupe::jetstream
