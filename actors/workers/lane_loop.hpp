// Runs a function, the step, on a thread of its own whenever the thread is woken or the step is
// due. Each step returns the time at which the next one is due.
//
// Other lanes are thread pools that queue single jobs. Here the caller owns the queue, so that one
// step can take all work that has gathered: the commit thread serves many streams with one sync.
//
// In a simulation, the simulated machine runs the steps instead of a thread.
#pragma once

#include <atomic>
#include <memory>
#include <thread>
#include <utility>

#include "actors/observe/thread_name.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/workers/lane_table.hpp"
#include "actors/workers/thread_bell.hpp"

namespace troupe {

class lane_loop {
public:
  /// The first step runs at `due` or after a `wake`. Throws std::system_error without a thread.
  lane_loop(lane_id id, machine_thread::step step, std::chrono::nanoseconds due) {
    if (machine_port::current != nullptr)
      on_machine_ = machine_port::current->make_thread(std::move(step));
    else thread_ = std::thread([this, id, step = std::move(step), due] { work(id, step, due); });
  }
  ~lane_loop() { stop(); }
  lane_loop(const lane_loop&) = delete;
  lane_loop& operator=(const lane_loop&) = delete;

  /// Has another step begin. Any thread; it makes a system call only if the thread sleeps.
  void wake() {
    if (on_machine_) [[unlikely]]
      on_machine_->wake();
    else if (state_.exchange(state::woken) == state::asleep) bell_.ring();
  }
  /// Waits for the step under way. No other one follows.
  void stop() {
    is_stopping_ = true;
    wake();
    if (thread_.joinable()) thread_.join();
    on_machine_.reset();
  }
  const std::atomic<bool>& stopping() const { return is_stopping_; }

private:
  enum class state : uint8_t { working, asleep, woken };

  void work(lane_id id, const machine_thread::step& step, std::chrono::nanoseconds due) {
    observe::name_this_thread(id.spec().name);
    for (;; due = step()) {
      if (state was = state::working; state_.compare_exchange_strong(was, state::asleep))
        bell_.wait_until(due);
      state_ = state::working;
      if (is_stopping_) return;
    }
  }

  std::atomic<state> state_{state::working};
  std::atomic<bool> is_stopping_{false};
  thread_bell bell_;
  std::unique_ptr<machine_thread> on_machine_; // in place of thread_
  std::thread thread_;
};

} // namespace troupe
