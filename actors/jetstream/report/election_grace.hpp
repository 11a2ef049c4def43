// Decides how long a replica counts as healthy while its group elects a leader: after its creation,
// or after a step-down. A restarted replica has no grace before it has been current, since a
// rolling upgrade waits for just that.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>

#include "actors/jetstream/report/leader_watch.hpp"

namespace troupe::jetstream {

class election_grace {
public:
  using time = std::chrono::nanoseconds;
  enum class state : std::uint8_t { current, electing, faulty };

  explicit election_grace(bool is_new_group) : is_granted_(is_new_group) {}

  /// True if the replica counts as healthy.
  bool step(state found, time now) {
    if (found == state::electing && is_granted_ && now < ends_) {
      if (ends_ == time::max()) ends_ = now + leader_watch::patience;
      return true;
    }
    ends_ = time::max();
    is_granted_ = found == state::current;
    return is_granted_;
  }
  time next_due() const { return ends_; }

private:
  time ends_ = time::max();
  bool is_granted_;
};

} // namespace troupe::jetstream
