// How far JetStream can rely on the time of its node. Pure.
#pragma once

#include <cstdint>

namespace troupe {

enum class clock_trust : std::uint8_t {
  awaited,    // the node has just started: streams hold their work
  unverified, // no majority has confirmed a clock: streams serve, but nothing expires or fires
  system,     // there is no clock to compare with
  agreed,     // the time is that of a majority
  corrected,  // likewise, and the node went by a wrong one before
};

} // namespace troupe
