// Syncs many files side by side. On a network volume they then wait for the same round trips.
//
// Any thread that may wait for the disk.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// Runs the work on another thread. It may do so late, or never.
using sync_helper = std::function<void(std::function<void()> work)>;

inline constexpr size_t max_parallel_syncs = 16;

/// Returns a result for each file. The caller syncs all files that no helper has begun with, so it
/// never waits for a thread. `helper` may be empty.
std::vector<result<void>> sync_side_by_side(std::span<file* const> all, const sync_helper& helper);

} // namespace troupe::storage
