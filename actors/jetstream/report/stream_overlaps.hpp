// Finds the streams of a cluster whose subjects overlap, as an adoption may leave them.
//
// Pure. It sorts all subjects, so call it on no reactor.
#pragma once

#include <span>
#include <vector>

#include "actors/jetstream/report/stream_directory.hpp"
#include "actors/observe/replication_snapshot.hpp"

namespace troupe::jetstream {

/// `all` is sorted by account. Each account has a bound of comparisons, and of pairs.
std::vector<observe::stream_overlap> overlaps_among(std::span<const stream_directory::entry> all);

} // namespace troupe::jetstream
