// Samples which actor a reactor works for, without a thread, a timer or a signal.
//
// Sample points lie at a fixed distance along the reactor's busy time. Both ends of a `busy_scope`
// read the processor's cycle counter, and the actor that has run past a point is charged for it.
// The steady clock gives the amount, so the counter's frequency need not be known.
//
// Thread: the reactor's, except for `report`. Only after a long step does it wait for a reader.
#pragma once

#include <mutex>
#include <utility>

#include "actors/reactor/busy_core.hpp"

namespace troupe {

/// As an actor it stands for the event loop, which gets the time outside of all scopes.
class busy_sampler final : private busy_actor {
public:
  /// Starts sampling on this thread, unless the machine is simulated.
  void begin_turn(nanos now);
  /// Stops sampling. A turn without work does not count, and has a `took` of zero.
  void end_turn(nanos took, nanos now);
  void report(observe::busy_snapshot& out) const;

private:
  friend class busy_scope;
  static constexpr int64_t interval = 1 << 20; // ticks: 0.35 ms at 3 GHz

  static int64_t ticks() {
#ifdef __x86_64__
    return static_cast<int64_t>(__builtin_ia32_rdtsc());
#else
    return nanos(std::chrono::steady_clock::now().time_since_epoch()).count();
#endif
  }
  busy_actor* switch_to(busy_actor* next) {
    if (const int64_t passed = ticks() - point_ticks_; passed >= interval) [[unlikely]]
      sample(passed);
    return std::exchange(running_, next);
  }
  void sample(int64_t passed) noexcept;
  template <class Change>
  bool try_change(nanos took, Change change) noexcept;
  void describe_load(observe::actor_facts& facts) override;

  static inline thread_local busy_sampler* active = nullptr;

  busy_actor* running_ = this;
  // The last sample point, and the busy time from there to the end of the last turn.
  int64_t point_ticks_ = 0, carried_ticks_ = 0;
  nanos point_time_{}, carried_time_{};
  nanos total_{};
  bool has_samples_ = false; // in this turn
  mutable std::mutex mutex_; // guards `core_`
  busy_core core_;
};

/// Charges `actor` for the time until its end, less that of inner scopes. `actor` must outlive it.
class busy_scope {
public:
  explicit busy_scope(busy_actor& actor)
      : sampler_(busy_sampler::active),
        outer_(sampler_ != nullptr ? sampler_->switch_to(&actor) : nullptr) {}
  ~busy_scope() {
    if (sampler_ != nullptr) sampler_->switch_to(outer_);
  }
  busy_scope(const busy_scope&) = delete;
  busy_scope& operator=(const busy_scope&) = delete;

  /// Gives the rest of the innermost scope to `actor`, which is cheaper than a scope per message.
  /// Returns whether that is a change. The caller must then keep `actor` alive for the turn.
  static bool pass_to(busy_actor& actor) {
    busy_sampler* const sampler = busy_sampler::active;
    if (sampler == nullptr || sampler->running_ == &actor || sampler->running_ == sampler)
      return false;
    sampler->switch_to(&actor);
    return true;
  }

private:
  busy_sampler* sampler_;
  busy_actor* outer_;
};

} // namespace troupe
