// Supervises the lanes: logs stuck jobs, starts timed tasks, and describes the lanes for /actorz.
//
// It runs on CAF's scheduler, so a reactor that hangs does not silence it. The node restarts it,
// which disturbs no job.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/event_based_actor.hpp>

#include "actors/session/session_messages.hpp"

namespace troupe {

/// A job may have become stuck, or a task due.
struct check_lanes {};

class workers_actor final : public caf::event_based_actor {
public:
  using event_based_actor::event_based_actor;
  const char* name() const override { return "workers"; }

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  void check();
  actor_report_ptr describe() const;

  nanos started_{};
  nanos timer_at_{}; // of the earliest delayed `check_lanes`
};

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::check_lanes)
