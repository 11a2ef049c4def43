// Frees the match cache of a shard_core when that is idle. Armed only while there is a cache, so an
// idle account wakes no reactor.
//
// Thread: the reactor's.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <utility>

#include "actors/reactor/reactor.hpp"
#include "actors/routing/shard_core.hpp"

namespace troupe::routing {

class cache_timer {
public:
  /// `on_use` is called with true within the first match, and with false when the cache was freed.
  cache_timer(
      reactor& home, shard_core& core, std::function<void(bool)> on_use = [](bool) {})
      : home_(home), core_(core), on_use_(std::move(on_use)),
        timer_([](void* self, nanos) { static_cast<cache_timer*>(self)->review(); }, this) {
    core_.on_first_match([this] {
      on_use_(true);
      review_after(interval);
    });
  }

  /// Frees a large cache at the next tick, unless it is busy until then.
  void hurry() {
    if (core_.cache_bytes() < large_bytes) return;
    core_.is_cache_idle(); // only the matches from now on count
    review_after(timer_wheel::tick);
  }
  /// Call it when the owner ends, since another thread may destroy it.
  void stop() {
    is_stopped_ = true;
    timer_.cancel();
  }

private:
  static constexpr std::chrono::seconds interval{5};
  static constexpr std::size_t large_bytes = 64 << 10;

  void review_after(nanos delay) {
    if (!is_stopped_) home_.timers().arm(timer_, home_.now() + delay);
  }
  void review() {
    if (!core_.is_cache_idle()) return review_after(interval);
    buffer_pool::note_freed(core_.cache_bytes());
    core_.free_cache();
    on_use_(false);
  }

  reactor& home_;
  shard_core& core_;
  std::function<void(bool)> on_use_;
  timer timer_;
  bool is_stopped_ = false;
};

} // namespace troupe::routing
