// Adds up the samples of one reactor: by actor, by account and by turn.
//
// Pure: the time is an argument. A row holds copies, so it outlives its actor.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/observe/busy_snapshot.hpp"
#include "actors/reactor/recent_peak.hpp"
#include "actors/reactor/timer_wheel.hpp"

namespace troupe {

/// An actor that can be charged for time. Each connection pays for its 16 bytes.
class busy_actor {
public:
  /// Updates `facts`. The actor may be in the middle of any step, or may have ended.
  virtual void describe_load(observe::actor_facts& facts) = 0;

  /// Counts messages for the next sample. A count that no sample takes expires within seconds.
  void count_messages(uint64_t count, nanos now) {
    const auto epoch = static_cast<uint16_t>(now.count() >> epoch_bits);
    if (epoch != counted_epoch_) unsampled_msgs_ = 0;
    counted_epoch_ = epoch;
    unsampled_msgs_ += static_cast<uint32_t>(count);
  }

protected:
  ~busy_actor() = default;

private:
  friend class busy_core;
  static constexpr int epoch_bits = 32; // 4.3 s

  uint32_t unsampled_msgs_ = 0;
  uint16_t counted_epoch_ = 0;
  uint16_t busy_row_ = UINT16_MAX; // valid while that row names this actor
};

class busy_core {
public:
  /// The figures cover the current second and this much before it.
  static constexpr std::chrono::seconds window{4};
  static constexpr std::chrono::milliseconds min_long_turn{2}; // a shorter one has too few samples
  /// A further actor takes the row of a quiet one. A further account gets no sums.
  static constexpr size_t max_actors = 256, max_accounts = 10'000;

  /// Charges `actor` and its account with the time `took`, which has ended at `now`.
  /// `waited` is further time off the processor, which counts only for the length of the turn.
  void charge(busy_actor& actor, nanos took, nanos now, nanos waited = {});
  /// Ends a turn that had samples. `total` is the time of all turns so far.
  void end_turn(nanos took, nanos total, nanos now);
  /// Adds the figures to `out`, as those of its next reactor.
  void report(observe::busy_snapshot& out, nanos now) const;

private:
  class recent_load {
  public:
    void add(nanos took, uint64_t msgs, nanos now);
    observe::busy_snapshot::load at(nanos now) const;

  private:
    struct second {
      nanos start{}, took{};
      uint64_t msgs = 0;
    };
    std::array<second, window.count() + 1> seconds_{};
  };
  struct account_row {
    recent_load load;
    nanos total{};
  };
  struct actor_row {
    const busy_actor* actor = nullptr; // only compared
    observe::actor_facts facts;
    account_row* account = nullptr;
    recent_load load;
    nanos describe_at{}, in_turn{};
    uint64_t turn = 0; // that `in_turn` belongs to
  };
  struct period_peak {
    int64_t period = 0;
    observe::busy_snapshot::turn turn;
  };

  actor_row& row_of(busy_actor& actor, nanos now);
  account_row* account_of(const std::string& name);

  std::vector<actor_row> actors_;
  std::map<std::string, account_row> accounts_; // never erased, so that no total falls
  recent_load turns_;
  nanos total_{};
  std::array<period_peak, (recent_peak::window / recent_peak::period) + 1> peaks_{};
  uint64_t turn_ = 1;
  size_t turn_leader_ = 0, next_victim_ = 0; // in `actors_`
};

} // namespace troupe
