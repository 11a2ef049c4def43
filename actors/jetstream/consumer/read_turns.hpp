// A consumer has one read from the disk under way at a time. If both its waiting acks and its
// deliveries need one, they take turns, so that neither starves the other.
//
// Pure. A member of the consumer's actor.
#pragma once

#include <cstdint>

#include "actors/jetstream/consumer/consumer_core.hpp"

namespace troupe::jetstream {

class read_turns {
public:
  /// One slice: `acks()`, then `deliveries()`, unless a read is under way. Both return a
  /// delivery_step. After `needs_read`, on_read() has to follow.
  template <class Acks, class Deliveries>
  delivery_step run(const Acks& acks, const Deliveries& deliveries) {
    using enum delivery_step::outcome;
    if (is_reading_) return {};
    const delivery_step of_acks = acks();
    if (of_acks.what == more) return of_acks;
    delivery_step step = deliveries();
    // Damage is reported once; the acks ask again in the next slice.
    if (of_acks.what == needs_read && step.what != damaged) {
      was_for_acks_ = step.what != needs_read || !was_for_acks_;
      if (was_for_acks_) step = of_acks;
    }
    is_reading_ = step.what == needs_read;
    return step;
  }
  void on_read() { is_reading_ = false; }

private:
  bool is_reading_ = false;
  bool was_for_acks_ = false;
};

} // namespace troupe::jetstream
