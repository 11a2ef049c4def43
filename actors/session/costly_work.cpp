#include "actors/session/costly_work.hpp"

#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/reactor/weak_handle.hpp"
#include "actors/session/client_hub.hpp"
#include "protocol/rollback.hpp"

namespace troupe {

void costly_work::admit(client who, begin job) {
  if (!busy()) return job(true);
  waiting_.add(who, std::move(job), hub_.home().now());
}

void costly_work::half_closed(client who) { waiting_.half_closed(who, hub_.home().now()); }

/// `troupe fail` counts a failure of this helper against the hub's budget. Its jobs go on.
template <costly_work& (client_hub::*Work)()>
void costly_work::become_fault_target() {
  using actor = caf::abstract_actor;
  const auto label = [](actor& hub) -> std::string {
    const costly_work& work = (static_cast<client_hub&>(hub).*Work)();
    return work.runs_ ? work.helper.what : "";
  };
  const auto inject = [](actor& hub) {
    costly_work& work = (static_cast<client_hub&>(hub).*Work)();
    work.runs_ = false;
    work.hub_.on_helper_failed(work.helper, injected_failure().what());
  };
  add_fault_target({hub_.address(), helper.what, &hub_.home(), label, inject});
}

result<void> costly_work::run(std::function<void()> work, on_done done, bool is_brief) {
  const bool is_login = this == &hub_.logins();
  const auto tell = [send = weak_handle<hub_handle>{hub_.address()}, is_login](result<void> how) {
    send(costly_job_done{is_login, std::move(how)});
  };
  // A client is told only when the job no longer holds a part of its connection.
  auto job = [work = std::move(work), tell]() mutable {
    std::exchange(work, {})();
    tell({});
  };
  jobs_.emplace_back(std::move(done), is_brief ? 1 : usual_weight);
  rollback forget([this] { jobs_.pop_back(); });
  if (auto taken = lane_.try_run({{}, std::move(job), tell}); !taken) {
    helper.last_error = taken.error().context;
    log::error("Reactor {}: {} has {}", hub_.home().index(), helper.what, helper.last_error);
    return taken;
  }
  forget.keep();
  under_way_ += jobs_.back().second;
  if (std::exchange(runs_, true)) return {};
  helper.since = steady_now();
  if (is_login) become_fault_target<&client_hub::logins>();
  else become_fault_target<&client_hub::handshakes>();
  return {};
}

void costly_work::on_job_done(const result<void>& how) {
  const auto [done, weight] = std::move(jobs_.front());
  jobs_.pop_front();
  under_way_ -= weight;
  done(how);
  go_on_later();
}

void costly_work::stop() {
  waiting_.clear();
  lane_.stop();
  jobs_.clear();
}

/// Whose turn comes may read from its socket, which no message's handler may do.
void costly_work::go_on_later() {
  if (queued || waiting_.size() == 0) return;
  until_called_ = caf::strong_actor_ptr(hub_.ctrl());
  hub_.home().flush_later(*this);
}

void costly_work::at_turn_end() {
  const caf::strong_actor_ptr until_done = std::move(until_called_);
  until_called_ = nullptr;
  while (under_way_ < at_once_) {
    auto turn = waiting_.next(hub_.home().now());
    if (!turn) return;
    turn->job(turn->in_time);
  }
}

} // namespace troupe
