// How many processors the process may use: fewer than the machine has under taskset, a cpuset or a
// container's limit. More threads than that only get in each other's way. The same
// cgroups limit its memory.
//
// Thread: any.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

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

/// Returns the bytes of a value of GOMEMLIMIT, such as "512MiB"; 0 for "off" and other texts.
std::uint64_t go_memory_limit(std::string_view text);

/// Returns the least of the machine's memory, its cgroups' limit and GOMEMLIMIT, in bytes; 0 if
/// none is known.
std::uint64_t usable_memory();

/// Returns the default of a budget: `usual` bytes, or one of `parts` of the usable memory if that
/// is less. Reads files.
std::uint64_t fit_to_memory(std::uint64_t usual, std::uint64_t parts);

} // namespace troupe
