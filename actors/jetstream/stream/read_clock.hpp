// The time for the cores of a stream. Thread: the stream's reactor.
#pragma once

#include <cstdint>

#include "actors/jetstream/stream/stream_clock.hpp"
#include "actors/observe/snapshots.hpp"
#include "actors/reactor/reactor.hpp"

namespace troupe::jetstream {

/// The wall time; `clock` knows of all steps before it. Reads a second clock only after a step or
/// late in a long turn.
inline std::int64_t read_clock(stream_clock& clock, const reactor& home) {
  const std::int64_t wall = observe::wall_nanoseconds();
  if (!clock.agrees(wall, home.now())) clock.observe(wall, steady_now());
  return wall;
}

} // namespace troupe::jetstream
