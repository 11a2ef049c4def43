#include "actors/reactor/driver_pool.hpp"

#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <map>
#include <span>
#include <system_error>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/observe/thread_name.hpp"
#include "actors/reactor/thread_heap.hpp"

namespace troupe {

namespace {

constexpr int events_per_wait = 256;

nanos nanos_of(timeval t) { return std::chrono::seconds(t.tv_sec) + std::chrono::microseconds(t.tv_usec); }

} // namespace

driver_pool::thread_usage driver_pool::usage_of_this_thread() {
  rusage u{};
  ::getrusage(RUSAGE_THREAD, &u);
  return {nanos_of(u.ru_utime) + nanos_of(u.ru_stime), u.ru_nvcsw};
}

driver_pool::driver_pool(unsigned reactors, driver_policy_config policy)
    : credits_(size_t{reactors} * reactors),
      policy_config_(policy),
      policy_(reactors, policy) {
  for (unsigned i = 0; i < reactors; ++i) {
    reactors_.push_back(std::make_unique<reactor>(static_cast<reactor_index>(i), *this));
    auto d = std::make_unique<driver>();
    d->index = i;
    d->outer_fd = ::epoll_create1(EPOLL_CLOEXEC);
    if (d->outer_fd < 0)
      throw std::system_error(errno, std::generic_category(), "driver: epoll_create1");
    drivers_.push_back(std::move(d));
  }
  for (auto& r : reactors_) drivers_[0]->incoming.push_back(r.get());
  drivers_[0]->has_incoming = true;
}

driver_pool::~driver_pool() {
  stop();
  for (auto& d : drivers_) ::close(d->outer_fd);
}

void driver_pool::attach(caf::actor_system& sys) {
  for (auto& r : reactors_) r->attach(sys);
}

void driver_pool::start() {
  for (auto& d : drivers_) d->thread = std::thread([this, p = d.get()] { run(*p); });
}

void driver_pool::stop() {
  stopping_ = true;
  for (auto& d : drivers_) {
    wake(*d);
    if (d->thread.joinable()) d->thread.join();
  }
  for (auto& r : reactors_) r->abandon();
}

void driver_pool::wake_if_asleep(reactor& r) {
  if (drivers_[r.driver().load()]->asleep.load()) r.wake();
}

void driver_pool::tell_failure(reactor_index r, const char* where, const char* what) {
  log::error("Reactor {}: {}: {}", r, where, what);
  if (on_failure_) on_failure_(r, where, what);
}

void driver_pool::wake(driver& d) {
  d.signal.fetch_add(1);
  d.signal.notify_all();
  // A driver blocked in epoll wakes through any reactor it owns, and driver k owns k if it owns any.
  reactors_[d.index]->wake();
}

void driver_pool::run(driver& d) {
  const thread_heap heap;
  observe::name_this_thread("driver");
  while (!stopping_.load(std::memory_order_relaxed)) {
    uint32_t seen = d.signal.load();
    if (d.has_incoming.load()) adopt(d);
    if (d.owned.empty()) {
      if (!stopping_.load()) d.signal.wait(seen);
      continue;
    }
    wait_and_turn(d);
    rebalance(d);
  }
}

void driver_pool::adopt(driver& d) {
  std::vector<reactor*> incoming;
  {
    std::lock_guard guard(d.mutex);
    incoming.swap(d.incoming);
    d.has_incoming = false;
  }
  // A new sample begins, with the first turns here.
  d.sampled_at = steady_now();
  for (const owned_reactor& r : d.owned) r.it->take_busy();
  for (reactor* r : incoming) {
    r->take_busy();
    epoll_event ev = r->sockets().whole();
    ::epoll_ctl(d.outer_fd, EPOLL_CTL_ADD, r->sockets().fd(), &ev);
    r->enter();
    r->turn(0);  // what arrived during the hand-over
    reactor::leave();
    d.owned.push_back({r, r->timers().next_deadline()});
  }
  share_sockets(d);
}

void driver_pool::share_sockets(driver& d) {
  for (const owned_reactor& r : d.owned) r.it->sockets().share(d.owned.size() > 1 ? d.outer_fd : -1);
}

void driver_pool::give(driver& from, const std::vector<unsigned>& targets) {
  std::map<unsigned, std::vector<reactor*>> leaving;
  std::vector<owned_reactor> kept;
  for (size_t i = 0; i < targets.size(); ++i) {
    if (targets[i] == from.index) kept.push_back(from.owned[i]);
    else leaving[targets[i]].push_back(from.owned[i].it);
  }
  from.owned = std::move(kept);
  for (const auto& [to, reactors] : leaving) {
    for (reactor* r : reactors) {
      r->sockets().share(-1);
      ::epoll_ctl(from.outer_fd, EPOLL_CTL_DEL, r->sockets().fd(), nullptr);
      r->driver().store(to);
      log::debug("Driver {} takes over reactor {}", to, r->index());
    }
    driver& target = *drivers_[to];
    {
      std::lock_guard guard(target.mutex);
      target.incoming.insert(target.incoming.end(), reactors.begin(), reactors.end());
      target.has_incoming = true;
    }
    wake(target);
  }
  share_sockets(from);
}

bool driver_pool::anything_pending(const driver& d) const {
  return d.has_incoming.load() || stopping_.load()
         || std::any_of(d.owned.begin(), d.owned.end(), [](const auto& r) { return r.it->has_work(); });
}

int driver_pool::sleep_timeout_ms(driver& d, nanos now) const {
  nanos until = nanos::max();
  for (const owned_reactor& r : d.owned) until = std::min(until, r.due);
  // Drivers join only by their samples, so none of several may sleep for ever.
  if (active_drivers() > 1) until = std::min(until, now + policy_config_.gather_after / 2);
  if (until == nanos::max()) return -1;
  auto ms = (until - now + std::chrono::milliseconds(1) - nanos(1)) / std::chrono::milliseconds(1);
  return static_cast<int>(std::clamp<int64_t>(ms, 0, INT_MAX));
}

void driver_pool::wait_and_turn(driver& d) {
  // Announce the sleep, then look: whoever pushes after the look sees the announcement.
  d.asleep.store(true);
  int timeout = anything_pending(d) ? 0 : sleep_timeout_ms(d, steady_now());
  if (timeout == 0) d.asleep.store(false);

  if (d.owned.size() == 1) {
    owned_reactor& r = d.owned.front();
    r.it->enter();
    r.it->turn(timeout, &d.asleep);
    reactor::leave();
    r.due = r.it->timers().next_deadline();
    return;
  }
  epoll_event events[events_per_wait];
  const int n = ::epoll_wait(d.outer_fd, events, events_per_wait, timeout);
  d.asleep.store(false);
  turn_round(d, std::span(events, static_cast<size_t>(std::max(n, 0))));
}

void driver_pool::turn_round(driver& d, std::span<const epoll_event> events) {
  uint64_t sets = 0, sockets = 0;  // a bit per reactor: its set is ready, sockets of it are
  for (const epoll_event& event : events) {
    const auto [owner, direct] = socket_set::describe(event);
    (direct ? sockets : sets) |= uint64_t{1} << owner;
  }
  const nanos now = steady_now();
  // The second pass is for what one reactor has handed to an earlier one, which is in the cache now.
  for (int pass = 0; pass < 2; ++pass) {
    uint64_t turned = 0;
    for (size_t i = 0; i < d.owned.size();) {
      owned_reactor& r = d.owned[i++];
      const uint64_t self = uint64_t{1} << r.it->index();
      if ((turned & self) || (!((sets | sockets) & self) && !r.it->has_work() && r.due > now)) continue;
      r.it->enter();
      r.it->turn_shared(sockets & self ? events : events.first(0), sets & self);
      reactor::leave();
      r.due = r.it->timers().next_deadline();
      turned |= self;
      sets &= ~self;
      sockets &= ~self;
      // A round can be long. A reactor that leaves meanwhile finds its events again in its own set.
      const bool may_be_due = (sets | sockets) != 0 || r.it->now() - d.sampled_at >= policy_config_.window;
      if (may_be_due && rebalance(d, sets | sockets)) i = 0;
    }
  }
}

bool driver_pool::rebalance(driver& d, uint64_t polled) {
  if (drivers_.size() == 1 || d.owned.empty()) return false;
  const nanos now = steady_now();  // its reactors may not have turned for long
  if (now - d.sampled_at < policy_config_.window) return false;
  std::unique_lock lock(policy_mutex_, std::try_to_lock);
  if (!lock) return false;
  d.loads.clear();
  for (const owned_reactor& r : d.owned)
    d.loads.push_back({r.it->index(), r.it->take_busy(), (polled >> r.it->index() & 1) || r.it->has_work()});
  driver_load load{.elapsed = now - std::exchange(d.sampled_at, now), .ran = {}, .sleeps = 0, .reactors = d.loads};
  // The first busy sample has the usage since the last one; a split takes several in a row.
  if (d.owned.size() > 1 && policy_.is_busy(load)) {
    const thread_usage before = std::exchange(d.usage, usage_of_this_thread());
    load.ran = d.usage.ran - before.ran;
    load.sleeps = d.usage.sleeps - before.sleeps;
  }
  if (!policy_.sample(now, d.index, load)) return false;
  std::vector<unsigned> targets;
  for (const reactor_load& r : d.loads) targets.push_back(policy_.driver_of(r.reactor));
  active_.store(policy_.running(), std::memory_order_relaxed);
  lock.unlock();
  give(d, targets);
  return true;
}

} // namespace troupe
