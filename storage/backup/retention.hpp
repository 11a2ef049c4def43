// Bounds the directory of `troupe backup`: frees old runs, and merges the chains that would keep
// their files alive.
//
// The caller holds the directory's lock. Waits for the disk; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "storage/backup/backup_set.hpp"

namespace troupe::storage {

struct freed_runs {
  std::uint64_t runs = 0, bytes = 0;
  std::vector<std::uint64_t> in_use; // kept for a restore
};

/// Keeps the last `keep` runs, the last `keep` complete ones, and every file that those name.
/// Writes nothing, so it works on a full disk. After a crash each run that has a manifest has all
/// its files.
result<freed_runs> free_old_runs(const backup_set& set, std::uint64_t keep);

/// Reads the chain through. True: more than half of it is dead weight.
result<bool> check_chain(const backup_set& set, const saved_stream& stream,
                         const std::function<void(stream_seq)>& on_progress);

/// The same stream with the one part `into`, which it writes and reads again. A failure leaves no
/// file.
result<saved_stream> merge_chain(const backup_set& set, saved_stream stream, backup_part into);

} // namespace troupe::storage
