// The threads that run reactors, and the switch between them by load (driver_policy).
//
// Driver 0 starts with every reactor; driver k sleeps until it is given reactor k, perhaps with later
// ones. Each driver shows the policy its own load, and hands over what that tells it to. A driver with
// several reactors waits on all their epoll sets through one outer set; with one it waits on that directly.
//
// Sleeping: a driver announces its sleep, looks once more at its reactors' inboxes, then blocks.
// Whoever pushes into an inbox looks at the owner's flag afterwards. Both sides use sequentially
// consistent operations, so one of them sees the other. Hand-over: the old driver stores the new
// owner before it wakes it, and the new one looks at the inbox after it took over.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <vector>

#include "actors/reactor/batch_credit.hpp"
#include "actors/reactor/driver_policy.hpp"
#include "actors/reactor/reactor.hpp"

namespace troupe {

class driver_pool {
public:
  explicit driver_pool(unsigned reactors, driver_policy_config policy = {});
  ~driver_pool();

  void attach(caf::actor_system& sys);
  /// Told, on the reactor's thread, of what a handler threw and did not catch: what it left undone
  /// is unknown, so whoever owns the node stops it. Before `start`.
  using failure_listener = std::function<void(reactor_index, const char* where, const char* what)>;
  void hear_failures(failure_listener listener) { on_failure_ = std::move(listener); }
  void tell_failure(reactor_index r, const char* where, const char* what);
  void start();
  /// Ends the threads after their current turn. Actors must be gone by then.
  void stop();

  unsigned size() const { return static_cast<unsigned>(reactors_.size()); }
  reactor& at(reactor_index r) { return *reactors_[r]; }

  /// Any thread: after a push into `r`'s inbox.
  void wake_if_asleep(reactor& r);

  batch_credit& credit(reactor_index from, reactor_index to) {
    return credits_[from * reactors_.size() + to];
  }

  /// Drivers that run at least one reactor now (for monitoring and tests).
  unsigned active_drivers() const { return active_.load(std::memory_order_relaxed); }

private:
  struct thread_usage {
    nanos ran{};
    int64_t sleeps = 0;
  };

  struct owned_reactor {
    reactor* it;
    nanos due; // its next timer, as of its last turn
  };

  struct driver {
    unsigned index = 0;
    int outer_fd = -1;
    std::vector<owned_reactor> owned;
    nanos sampled_at{};
    thread_usage usage;  // at its last busy sample
    std::vector<reactor_load> loads;
    std::atomic<bool> asleep{false};
    std::atomic<uint32_t> signal{0};  // changes when a parked driver has something to do
    std::mutex mutex;                 // guards incoming
    std::vector<reactor*> incoming;
    std::atomic<bool> has_incoming{false};
    std::thread thread;
  };

  static thread_usage usage_of_this_thread();

  void run(driver& d);
  void wait_and_turn(driver& d);
  int sleep_timeout_ms(driver& d, nanos now) const;
  bool anything_pending(const driver& d) const;
  void adopt(driver& d);
  /// Hands each reactor of `from` to the driver at its place in `targets`.
  void give(driver& from, const std::vector<unsigned>& targets);
  /// After a change of what `d` owns: with one reactor it waits on that one's set.
  void share_sockets(driver& d);
  void turn_round(driver& d, std::span<const epoll_event> events);
  /// Takes a sample if one is due, and returns whether reactors have left. `polled` has a bit for each
  /// reactor with events that it has not heard yet.
  bool rebalance(driver& d, uint64_t polled = 0);
  void wake(driver& d);

  failure_listener on_failure_;
  std::vector<std::unique_ptr<reactor>> reactors_;
  std::vector<std::unique_ptr<driver>> drivers_;
  std::vector<batch_credit> credits_;
  const driver_policy_config policy_config_;
  std::mutex policy_mutex_; // never waited for: a driver that misses it takes a longer sample
  driver_policy policy_;
  std::atomic<unsigned> active_{1};
  std::atomic<bool> stopping_{false};
};

} // namespace troupe
