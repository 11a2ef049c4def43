#include "actors/jetstream/commit/disk_chores.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/logger.hpp"
#include "storage/files/sync_round.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds check_disk_every{1}, journal_idle_after{2};
/// A job that arrives meanwhile waits for one round of syncs.
constexpr std::size_t files_per_idle_step = storage::max_parallel_syncs;

} // namespace

void disk_chores::after_commit(time_point now) {
  idle_at_ = journal_.is_empty() ? time_point::max() : now + journal_idle_after;
  peak_bytes_ = std::max(peak_bytes_, space_.taken_bytes());
  reserve_.grow(space_.taken_bytes());
}

void disk_chores::tend_journal(time_point now) {
  if (now >= idle_at_ && !journal_.retire_some(files_per_idle_step)) idle_at_ = time_point::max();
  if (now >= check_at_ && (journal_.is_distrusted() || reserve_.is_full())) (void)journal_.clear();
}

void disk_chores::tend_reserve(time_point now) {
  if (now >= check_at_) {
    check_at_ = now + check_disk_every;
    report();
    reserve_.recover(space_.taken_bytes());
    reserve_.shrink(std::max(std::exchange(peak_bytes_, 0), space_.taken_bytes()));
  }
  report();
}

/// A deleted stream sends no job, so a spare file above its least size is checked all the time.
disk_chores::time_point disk_chores::next_due() const {
  const bool checks = reserve_.is_full() || reserve_.is_too_large(0);
  return std::min(idle_at_, checks ? check_at_ : time_point::max());
}

void disk_chores::finish() {
  (void)journal_.clear();
  report();
}

void disk_chores::report() {
  if (const auto why = journal_.take_failure())
    log::warn("JetStream: the journal has failed, so each stream syncs its own files: {}",
              why->context);
  if (std::exchange(was_full_, reserve_.is_full()) == was_full_) return;
  if (was_full_)
    log::error("JetStream: the disk is full. Streams refuse messages until acks, purges or deletes "
               "have freed space, or the volume has grown");
  else log::info("JetStream: the disk has room again");
}

} // namespace troupe::jetstream
