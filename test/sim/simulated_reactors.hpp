// The reactors of one simulated server. No thread drives them: each turn is an event, a random
// moment after the reactor got a message, a ready socket or a due timer.
#pragma once

#include <functional>
#include <vector>

#include "actors/reactor/driver_pool.hpp"
#include "test/sim/simulated_process.hpp"

namespace troupe::test {

class simulated_reactors {
public:
  simulated_reactors(simulated_process& process, caf::actor_system& system, unsigned count);

  /// Runs `what` on the reactor as if a client's socket had been read, and lets the turn end soon.
  /// Calls do not nest.
  void on_input(reactor_index r, const std::function<void()>& what);
  /// Gives a turn to each reactor that has work. Due after a message from outside the reactors.
  void wake();

  driver_pool drivers;

private:
  struct schedule {
    bool is_awake = false;      // a turn is among the events
    nanos alarm = nanos::max(); // the earliest event for its timers
  };

  void wake(reactor_index r);
  void turn(reactor_index r);
  void set_alarm(reactor_index r);

  simulated_process& process_;
  simulated_machine& machine_;
  std::vector<schedule> schedules_; // by reactor
};

} // namespace troupe::test
