#include "actors/node/workers_actor.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <utility>

#include "actors/reactor/pinned_actor.hpp"
#include "actors/workers/timed_task.hpp"

namespace troupe {

caf::behavior workers_actor::make_behavior() {
  set_exception_handler([](std::exception_ptr& failure) { return error_of(failure); });
  add_fault_target({address(), name()});
  started_ = steady_now();
  timed_task::wake_by(
      [self = caf::actor_cast<caf::actor>(this)] { caf::anon_send(self, check_lanes{}); });
  check();
  return {
      [this](const check_lanes&) { check(); },
      [this](const describe_query&) { return describe(); },
  };
}

void workers_actor::on_exit() { timed_task::wake_by(nullptr); }

/// CAF cannot cancel a delayed message. One that was overtaken finds nothing to do.
void workers_actor::check() {
  const nanos now = steady_now();
  const nanos next = std::min(lane_board::log_stuck_jobs(now), timed_task::start_due(now));
  if (now < timer_at_ && timer_at_ <= next) return;
  timer_at_ = next;
  delayed_send(this, std::chrono::ceil<std::chrono::milliseconds>(next - now), check_lanes{});
}

actor_report_ptr workers_actor::describe() const {
  auto out = std::make_shared<observe::actor_snapshot>();
  out->kind = out->name = name();
  out->state = "running";
  out->uptime = steady_now() - started_;
  for (observe::lane_snapshot& lane : lane_board::report(steady_now())) {
    if (lane.started + lane.refused + lane.waiting == 0) continue;
    observe::actor_snapshot& row = out->children.emplace_back();
    row.kind = "lane";
    row.name = lane.name;
    row.state = lane.stuck > 0 ? "stuck" : "running";
    row.mailbox_depth = lane.waiting;
    row.last_error = lane.last_error;
    row.uptime = out->uptime;
    row.lane = std::make_shared<const observe::lane_snapshot>(std::move(lane));
  }
  return out;
}

} // namespace troupe
