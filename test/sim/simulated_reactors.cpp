#include "test/sim/simulated_reactors.hpp"

#include <algorithm>
#include <utility>

using namespace std::chrono_literals;

namespace troupe::test {

simulated_reactors::simulated_reactors(simulated_process& process, caf::actor_system& system,
                                       unsigned count)
    : drivers(count), process_(process), machine_(process.machine), schedules_(count) {
  drivers.attach(system);
  process.on_event_end = [this] { wake(); };
}

void simulated_reactors::on_input(reactor_index r, const std::function<void()>& what) {
  reactor& home = drivers.at(r);
  process_.run([&] {
    if (home.now() != steady_now()) turn(r); // only a turn reads the clock
    home.enter();
    home.drain_inbound();
    what();
    reactor::leave();
    wake(r);
  });
}

void simulated_reactors::wake() {
  for (reactor_index r = 0; r < drivers.size(); ++r) {
    reactor& home = drivers.at(r);
    if (!schedules_[r].is_awake && (home.has_work() || machine_.has_ready(home.sockets()))) wake(r);
  }
}

void simulated_reactors::wake(reactor_index r) {
  if (std::exchange(schedules_[r].is_awake, true)) return;
  // Now and then the thread is preempted, and the other reactors get several turns ahead.
  process_.after(machine_.up_to(machine_.below(16) == 0 ? 8ms : 1ms), [this, r] {
    schedules_[r].is_awake = false;
    turn(r);
  });
}

void simulated_reactors::turn(reactor_index r) {
  drivers.at(r).enter();
  drivers.at(r).turn(0);
  reactor::leave();
  // That count belongs to the process: earlier runs must not arm a timer in this one.
  buffer_pool::forget_freed();
  set_alarm(r);
}

void simulated_reactors::set_alarm(reactor_index r) {
  const nanos deadline = drivers.at(r).timers().next_deadline();
  if (deadline >= schedules_[r].alarm) return;
  schedules_[r].alarm = deadline;
  process_.after(std::max(deadline - steady_now(), 0ns), [this, r, deadline] {
    if (schedules_[r].alarm != deadline) return;
    schedules_[r].alarm = nanos::max();
    if (!schedules_[r].is_awake) turn(r);
  });
}

} // namespace troupe::test
