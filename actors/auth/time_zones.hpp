// The IANA time zones, for message schedules and for users who may connect only at certain times.
//
// The standard library reads them from /usr/share/zoneinfo/tzdata.zi. Without that file it uses
// its own copy, which is as old as the compiler. Thread: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/jetstream/schedule_pattern.hpp"

namespace troupe {

/// Reads the zones from the disk. A node calls this before it starts its reactors, so that no
/// lookup waits for a file.
void load_time_zones();

/// Finds a zone such as "Europe/Berlin"; "Local" is the server's own. Returns an empty function if
/// there is no such zone.
utc_offset find_time_zone(std::string_view name);

/// Implements `zone_offset` of user_limits.hpp with these zones.
std::optional<int64_t> offset_in_zone(std::string_view name, int64_t unix_s);

} // namespace troupe
