// Decides which driver (thread) runs which reactor, from the samples that each driver takes of itself.
//
// At low load driver 0 runs every reactor: a request and its reply then never wait for a thread
// to wake, and an idle node has one sleeping thread. A saturated driver splits its reactors into
// parts of equal load, keeps one, and gives the others to new drivers. The number of drivers thus
// doubles with each step, and stops growing when it suffices. A driver whose load has fitted into an
// earlier driver for a while gives all its reactors to that one.
//
// A running driver has the number of its first reactor, so reactor 0 never moves.
//
// A busy time goes on while another thread has the core, for instance one that was just sent
// something. So a driver is saturated only if it also ran nearly all the time, or would have: it
// hardly slept.
//
// Pure: times and the clock come in as values. One caller at a time.
#pragma once

#include <chrono>
#include <optional>
#include <span>
#include <vector>

#include "protocol/ids.hpp"

namespace troupe {

using nanos = std::chrono::nanoseconds;

struct driver_policy_config {
  nanos window = std::chrono::milliseconds(2);   // the shortest sample
  double spread_above = 0.80;                    // a driver is saturated above this share
  nanos sleep_interval = std::chrono::milliseconds(1);  // ... or, kept from running, when it does
                                                        // not sleep more often than this
  unsigned spread_windows = 4;                   // ... for so many samples in a row
  nanos spread_after = std::chrono::milliseconds(40);  // ... or for so long, in two or more
  double worth_moving = 0.08;                    // the least load beside the busiest reactor's
  double gather_below = 0.45;                    // two drivers together, in shares of one
  nanos gather_after = std::chrono::milliseconds(50);  // ... for so long
};

struct reactor_load {
  reactor_index reactor;
  nanos busy;
  bool waits = false;  // it has work, and the driver has not come to it yet
};

/// What one driver has done since its last sample.
struct driver_load {
  nanos elapsed;
  nanos ran;       // its processor time
  int64_t sleeps;  // how often it had nothing to do
  std::span<const reactor_load> reactors;  // all that it runs
};

class driver_policy {
public:
  driver_policy(unsigned reactors, driver_policy_config config);

  /// Returns the driver that is to run `r`.
  unsigned driver_of(reactor_index r) const { return driver_of_[r]; }
  /// Returns how many drivers have reactors.
  unsigned running() const { return running_; }

  /// Returns whether `sample` will look at `ran` and `sleeps`, which cost a system call.
  bool is_busy(const driver_load& load) const;
  /// Takes a sample of `driver`, and returns whether any of its reactors now has another driver. The
  /// caller hands all reactors for one driver over at once. A sample does not count while reactors
  /// are on their way to `driver`.
  bool sample(nanos now, unsigned driver, const driver_load& load);

private:
  struct driver_state {
    size_t reactors = 0;  // those on their way included
    nanos sampled_at{};
    double share = 0;     // of its last sample, plus what it has been given since
    unsigned saturated_samples = 0;
    nanos saturated_for{};
    std::optional<nanos> light_since;  // its share has been below `gather_below`
    std::optional<nanos> fits_since;   // the same, together with that of some earlier driver
  };

  bool is_saturated(const driver_load& load) const;
  bool spread(unsigned driver, const driver_load& load);
  bool gather(nanos now, unsigned driver, const driver_load& load);
  void move(reactor_index r, unsigned to);

  driver_policy_config config_;
  std::vector<driver_state> drivers_;
  std::vector<unsigned> driver_of_;
  // By reactor, since its driver has been saturated:
  std::vector<nanos> busy_;
  std::vector<bool> has_waited_;  // at each sample
  unsigned running_ = 1;
};

} // namespace troupe
