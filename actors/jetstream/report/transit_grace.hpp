// Decides whether a replica is in transit: a scaling, move or restore is filling it, or has taken
// its vote. Its group does not rely on it then, so it does not count against its server's health.
// A restarted replica is not in transit before it has been current.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>

#include "actors/jetstream/report/leader_watch.hpp"

namespace troupe::jetstream {

class transit_grace {
public:
  using time = std::chrono::nanoseconds;
  struct standing {
    bool is_current = false;
    bool is_voter = false;
    bool is_changing = false; // the stream's peers
  };

  explicit transit_grace(bool is_added) : is_joining_(is_added) {}

  /// True if the replica is in transit.
  bool step(standing found, time now) {
    if (found.is_current) was_current_ = true;
    // The change may end just before the replica has fetched its message ids.
    if (is_joining_ && !found.is_changing)
      ends_ = std::min<time>(ends_, now + leader_watch::patience);
    if ((found.is_current && found.is_voter) || now >= ends_) is_joining_ = false;
    return is_joining_ || (was_current_ && !found.is_voter);
  }
  time next_due() const { return is_joining_ ? ends_ : time::max(); }

private:
  time ends_ = time::max();
  bool is_joining_;
  bool was_current_ = false;
};

} // namespace troupe::jetstream
