// Judges the history of a stream. Knows neither servers nor faults.
//
// The sequences give the order of the writes, so linearizability needs no search: each pair of
// operations has to agree with that order and with real time.
#pragma once

#include <string>

#include "test/sim/jetstream/history.hpp"

namespace troupe::test {

/// The first violation; empty if there is none.
std::string check_history(const stream_history& history);

} // namespace troupe::test
