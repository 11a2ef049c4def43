// Zeros ahead of a file's small syncs. A sync of blocks that were written before changes no
// metadata, so it waits for one write to the device. After `fallocate` it waits for three on ext4,
// and two on XFS. The price is that each byte is written twice.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// The zeros of one file. Belongs to the thread that appends to it.
class zeros_ahead {
public:
  /// Larger syncs get no zeros.
  static constexpr uint64_t max_sync_bytes = 128 << 10;

  zeros_ahead() = default;
  /// `is_eager`: the smallest syncs get zeros outside of a run too.
  explicit zeros_ahead(bool is_eager) : is_eager_(is_eager) {}

  /// Before a sync of so many bytes, which end at `end`: writes the next step of zeros if a run of
  /// small syncs is about to use up the last one. A lack of space is no error.
  result<void> before_sync(file_system& files, file& target, uint64_t bytes, uint64_t end,
                           uint64_t allocated);
  /// The file has a pause, or a write without a sync.
  void end_run() { small_syncs_ = 0; }
  /// Takes the run over from the file before this one.
  void continue_run(const zeros_ahead& before) { small_syncs_ = before.small_syncs_; }
  /// The file was cut.
  void forget() { zeroed_ = 0; }

private:
  uint64_t zeroed_ = 0; // up to here
  uint32_t usual_bytes_ = 0;
  uint8_t small_syncs_ = 0;
  bool is_eager_ = false;
};

/// Bounds the zeros of a node. Any thread; the time is an argument.
class zeros_budget {
public:
  static constexpr uint64_t bytes_per_second = 16'000'000, max_saved_bytes = 8 << 20;

  /// Returns `wanted`, or less if the budget is short, or 0 if less than a quarter is left.
  uint64_t take(uint64_t wanted, std::chrono::nanoseconds now);

private:
  std::mutex mutex_; // of what follows
  std::chrono::nanoseconds spent_until_{};
};

} // namespace troupe::storage
