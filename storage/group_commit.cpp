#include "storage/group_commit.hpp"

#include "protocol/exception_text.hpp"

namespace troupe::storage {
namespace {

/// Returns the text of the exception that is being handled.
std::string report_exception(commit_observer* observer) {
  if (observer != nullptr) observer->on_exception();
  return exception_text(std::current_exception());
}

/// Entries in front of a failed one go on to the end, so that no stored message is refused.
template <class Step>
void run_phase(std::span<commit_entry> entries, commit_observer* observer, Step step) {
  for (const commit_entry& one : entries)
    one.lane->failure.reset();
  for (commit_entry& one : entries) {
    std::optional<error>& failure = one.lane->failure;
    if (failure) one.how = *failure;
    try {
      if (one.how && observer != nullptr)
        observer->before_step(static_cast<size_t>(&one - entries.data()));
      if (one.how && one.messages != nullptr) one.how = step(*one.messages, *one.lane);
      if (one.how && one.consumers != nullptr) one.how = step(*one.consumers, *one.lane);
    } catch (...) {
      one.how = error{errc::unavailable, report_exception(observer)};
    }
    if (!one.how && !failure) failure = one.how.error();
  }
}

/// The journal reads files up to their end, which in a failed lane may be inside a job.
void offer_all(std::span<commit_entry> entries, journal& shared, bool is_used,
               commit_observer* observer) {
  for (const commit_entry& one : entries) {
    if (one.messages != nullptr) one.messages->erase_from(shared);
    if (one.lane->failure || !is_used) continue;
    if (one.messages != nullptr) one.messages->offer(shared);
    if (one.consumers != nullptr) one.consumers->offer(shared);
  }
  try {
    shared.commit();
  } catch (...) { // the files then get their own syncs
    shared.give_up(report_exception(observer));
  }
}

void be_frugal(write_job& job) { job.be_frugal(); }
void be_frugal(consumer_job& /*job*/) {}

/// Messages that were on their way when the disk ran full must not use up the spare file's room.
bool admit_late(write_job& job, disk_reserve& reserve) {
  job.be_frugal();
  return job.may_use_reserve() || reserve.grant(job.bytes());
}
bool admit_late(consumer_job& /*job*/, disk_reserve& /*reserve*/) { return true; }

/// An exception may hide a failed sync, after which the files must not be opened again.
template <class Job>
result<void> sync_or_fail(Job& job, commit_observer* observer) {
  try {
    return job.sync();
  } catch (...) {
    return error{errc::io_failed, report_exception(observer)};
  }
}

/// Leaves each file's result to the sync() of its jobs.
void sync_files_together(std::span<commit_entry> entries, journal* shared,
                         commit_observer* observer) {
  sync_list list;
  run_phase(entries, observer,
            [&](auto& job, const commit_lane& /*lane*/) { return job.prepare_sync(list); });
  bool are_durable = false;
  try {
    are_durable = list.sync();
  } catch (...) {
    report_exception(observer);
  }
  if (!are_durable && shared != nullptr) shared->distrust_files();
}

} // namespace

void commit_group(std::span<commit_entry> entries, journal* shared, disk_reserve* reserve,
                  commit_observer* observer) {
  const auto make_room = [&] {
    if (reserve == nullptr) return false;
    reserve->on_no_space();
    if (reserve->is_full() && shared != nullptr) (void)shared->clear(); // take_failure() has it
    return reserve->is_full();
  };
  for (commit_entry& one : entries)
    if (one.lane->failure) one.how = *one.lane->failure;

  run_phase(entries, observer, [&](auto& job, const commit_lane& lane) -> result<void> {
    if (reserve != nullptr && reserve->is_full() && !admit_late(job, *reserve) && !lane.is_replica)
      return error{errc::limit_exceeded, "no space left on the disk"};
    auto done = job.write();
    const bool has_room = (is_no_space(done) || job.disk_is_full()) && make_room();
    if (!has_room || !(job.may_use_reserve() || (lane.is_replica && !done))) return done;
    be_frugal(job);
    return job.write();
  });
  if (shared != nullptr)
    offer_all(entries, *shared, reserve == nullptr || !reserve->is_full(), observer);

  sync_files_together(entries, shared, observer);
  bool lacks_space = false;
  run_phase(entries, observer, [&](auto& job, const commit_lane& /*lane*/) {
    auto done = sync_or_fail(job, observer);
    lacks_space = lacks_space || is_no_space(done);
    if (!done && shared != nullptr) shared->distrust_files();
    return done;
  });
  if (lacks_space) make_room();
  if (shared != nullptr && shared->is_distrusted()) (void)shared->clear();

  run_phase(entries, observer, [&](auto& job, const commit_lane& /*lane*/) {
    auto done = job.finish();
    if (is_no_space(done)) make_room();
    return done;
  });
  // A stream needs descriptors to open its files again.
  for (const commit_entry& one : entries) {
    if (!one.how && one.messages != nullptr) one.messages->abandon();
    if (!one.how && one.consumers != nullptr) one.consumers->abandon();
  }
}

} // namespace troupe::storage
