// The commit thread's work between group commits: sizes the spare file, looks for room on a full
// disk, and empties the journal of an idle node.
//
// Waits for the disk. Time comes in as a value.
#pragma once

#include <chrono>
#include <cstdint>

#include "actors/jetstream/space/space_meter.hpp"
#include "storage/disk_reserve.hpp"
#include "storage/journal.hpp"

namespace troupe::jetstream {

class disk_chores {
public:
  using time_point = std::chrono::steady_clock::time_point;

  disk_chores(storage::journal& journal, storage::disk_reserve& reserve, const space_meter& space)
      : journal_(journal), reserve_(reserve), space_(space) {}

  void after_commit(time_point now);
  /// Takes one short step of the journal's chores that are due.
  void tend_journal(time_point now);
  /// Sizes the spare file if that is due, and logs what has changed. It follows `tend_journal`.
  void tend_reserve(time_point now);
  time_point next_due() const;
  /// Empties the journal. If that fails, the next start replays it.
  void finish();

private:
  void report();

  storage::journal& journal_;
  storage::disk_reserve& reserve_;
  const space_meter& space_;
  time_point check_at_{}, idle_at_ = time_point::max();
  std::uint64_t peak_bytes_ = 0; // of the streams, since the last check
  bool was_full_ = false;
};

} // namespace troupe::jetstream
