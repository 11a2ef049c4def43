// The time for the cores of a stream. Thread: the stream's reactor.
#pragma once

#include <cstdint>

#include "actors/jetstream/stream/stream_clock.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/reactor.hpp"

namespace troupe::jetstream {

/// The cluster's time; `clock` knows of all steps before it. Reads a second clock only after a step
/// or late in a long turn.
inline std::int64_t read_clock(stream_clock& clock, const reactor& home) {
  const auto [trust, wall] = cluster_clock::of_process().read();
  clock.set_trust(trust);
  if (!clock.agrees(wall, home.now())) clock.observe(wall, steady_now());
  return wall;
}

} // namespace troupe::jetstream
