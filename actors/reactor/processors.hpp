// How many processors the process may use: fewer than the machine has under taskset, a cpuset or a
// container's limit. More threads than that only get in each other's way. The same
// cgroups limit its memory.
//
// Thread: any.
#pragma once

#include <cstdint>
#include <string>

namespace troupe {

/// Those that it may run on.
int usable_processors();

/// The same, or less where its cgroups give it less time; a share of one counts for nothing, as in
/// Go's automaxprocs. At least 1.
int processors_worth_using();

/// Whole processors that the cgroups of a process allow, 0 for no limit. `memberships`: its
/// /proc/PID/cgroup; `root`: where cgroups are mounted.
int cgroup_processors(const std::string& memberships, const std::string& root);

/// Bytes of memory that those cgroups allow, 0 for no limit.
std::uint64_t cgroup_memory(const std::string& memberships = "/proc/self/cgroup",
                            const std::string& root = "/sys/fs/cgroup");

/// Returns the bytes of the machine's memory, or less if its cgroups allow less; 0 if unknown.
std::uint64_t usable_memory();

} // namespace troupe
