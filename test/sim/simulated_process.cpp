#include "test/sim/simulated_process.hpp"

#include <algorithm>
#include <stdexcept>

#include "actors/reactor/reactor.hpp"

using namespace std::chrono_literals;

namespace troupe::test {

class simulated_process::stepper final : public machine_thread {
public:
  stepper(simulated_process& process, step work)
      : state_(std::make_shared<state>(process, std::move(work))) {}
  ~stepper() override { state_->has_ended = true; }

  void wake() override { state_->wake(); }

private:
  /// Shared with the events, which may outlive the thread.
  struct state : std::enable_shared_from_this<state> {
    state(simulated_process& in, step what) : process(in), work(std::move(what)) {}

    void wake() {
      if (std::exchange(is_awake, true)) return;
      simulated_machine& machine = process.machine;
      const nanos longest = process.host.disk_delay * (machine.below(16) == 0 ? 8 : 1);
      process.after(machine.up_to(longest), [self = shared_from_this()] { self->run(); });
    }
    void run() {
      if (process.host.disk_hangs > 0 && !process.is_dead && !has_ended)
        return process.after(50ms, [self = shared_from_this()] { self->run(); });
      is_awake = false;
      if (has_ended) return;
      const nanos due = work();
      if (due >= alarm) return;
      alarm = due;
      process.after(std::max(due - steady_now(), 0ns), [self = shared_from_this(), due] {
        if (self->alarm != due) return;
        self->alarm = idle;
        self->wake();
      });
    }

    simulated_process& process;
    const step work;
    nanos alarm = idle;
    bool is_awake = false, has_ended = false;
  };

  const std::shared_ptr<state> state_;
};

simulated_process::simulated_process(simulated_machine& on, caf::actor_system& system,
                                     simulated_host& at)
    : machine(on), host(at),
      scheduler_(dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler())) {}

std::unique_ptr<machine_thread> simulated_process::make_thread(machine_thread::step step) {
  return std::make_unique<stepper>(*this, std::move(step));
}

void simulated_process::resume() {
  is_paused_ = false;
  for (const std::function<void()>& what : std::exchange(deferred_, {}))
    run(what);
}

/// Actors send within their process only, so all that is scheduled now belongs to this one.
void simulated_process::end_event() {
  for (; !scheduler_.jobs.empty(); scheduler_.jobs.pop_front())
    resume_actor(scheduler_.jobs.front());
  std::erase_if(waiters_, [this](const waiter& one) {
    if (!(*one.is_ready)()) return false;
    resume_soon(*one.who);
    return true;
  });
  on_event_end();
}

void simulated_process::resume_actor(caf::resumable* actor) {
  spawn([this, actor] {
    if (actor->resume(scheduler_.system().dummy_execution_unit(), 1)
        == caf::resumable::resume_later)
      resume_actor(actor);
    else intrusive_ptr_release(actor);
  });
}

void simulated_process::spawn(std::function<void()> body) {
  resume_soon(fibers_.emplace_back(std::move(body)));
}

void simulated_process::resume_soon(fiber& which) {
  after(machine.up_to(1ms), [this, &which] {
    which.resume();
    fibers_.remove_if([](const fiber& one) { return one.is_done(); });
  });
}

void simulated_process::wait_until(const std::function<bool()>& is_ready) {
  while (!is_ready()) {
    if (fiber::current() == nullptr || reactor::current() != nullptr)
      throw std::logic_error("only an actor with a thread of its own can wait in the simulation");
    waiters_.push_back({fiber::current(), &is_ready});
    fiber::current()->suspend();
  }
}

} // namespace troupe::test
