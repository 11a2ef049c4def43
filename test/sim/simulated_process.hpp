// One life of a server as its kernel sees it: everything that it does is an event of this process,
// so it can be paused, and has a wall clock and a log of its own.
//
// Threads that work in steps (`machine_thread`) are events. A disk job of JetStream's manager, and
// each message of an actor with a thread of its own, runs on a fiber, where it can wait.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/scheduler/test_coordinator.hpp>

#include <functional>
#include <list>
#include <memory>
#include <utility>
#include <vector>

#include "actors/jetstream/manager/storage_setup.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "test/running_release.hpp"
#include "test/sim/fiber.hpp"
#include "test/sim/simulated_disk.hpp"
#include "test/sim/simulated_machine.hpp"

namespace troupe::test {

/// The computer of a node, which outlives its processes.
struct simulated_host {
  static constexpr nanos usual_disk_delay = std::chrono::milliseconds(2);

  size_t node = 0;
  simulated_disk disk;
  jetstream::storage_setup sizes{};
  nanos wall_offset{};
  nanos disk_delay = usual_disk_delay;          // bounds most steps of threads
  const release_info* release = &built_release; // of its next process
  unsigned disk_hangs = 0;                      // while there is one, no thread makes a step
};

class simulated_process {
public:
  /// `system` has CAF's scheduler for tests.
  simulated_process(simulated_machine& machine, caf::actor_system& system, simulated_host& host);

  /// An event of this process. It waits for the end of a pause.
  template <class F>
  void after(nanos delay, F what) {
    machine.after(delay, [this, what = std::move(what)] {
      if (is_paused_) deferred_.emplace_back(what);
      else run(what);
    });
  }
  /// Runs `what` as this process, at once.
  template <class F>
  void run(const F& what) {
    simulated_process* const before = std::exchange(machine.running, this);
    const running_release as(release);
    what();
    end_event();
    machine.running = before;
  }
  /// Runs `body` soon, where it may wait: on a fiber.
  void spawn(std::function<void()> body);

  void pause() { is_paused_ = true; }
  void resume();

  // For the machine's port.
  std::unique_ptr<machine_thread> make_thread(machine_thread::step step);
  /// Throws std::logic_error if it would have to wait outside of a fiber.
  void wait_until(const std::function<bool()>& is_ready);

  simulated_machine& machine;
  simulated_host& host;
  const release_info& release = *host.release;
  cluster_clock clock;
  bool is_dead = false; // it runs on only to end its actors, and nothing of that is seen
  std::function<void()> on_event_end = [] {};

private:
  class stepper;
  struct waiter {
    fiber* who = nullptr;
    const std::function<bool()>* is_ready = nullptr;
  };

  void end_event();
  void resume_soon(fiber& which);
  void resume_actor(caf::resumable* actor);

  caf::scheduler::test_coordinator& scheduler_;
  std::list<fiber> fibers_;
  std::vector<waiter> waiters_;
  std::vector<std::function<void()>> deferred_;
  bool is_paused_ = false;
};

} // namespace troupe::test
