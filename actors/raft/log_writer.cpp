#include "actors/raft/log_writer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/reactor/reactor.hpp"
#include "protocol/rollback.hpp"

namespace troupe::raft {
namespace {

/// The number of writes for the next frame. The bound keeps parts near their size.
std::size_t writes_in_frame(std::span<const storage::log_write> writes) {
  constexpr std::uint64_t most_frame_bytes = 16 << 20;
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    bytes += storage::log_format::estimated_bytes(writes[i]);
    if (bytes > most_frame_bytes && i > 0) return i;
  }
  return writes.size();
}

} // namespace

log_writer::log_writer(std::unique_ptr<storage::node_log> log) : log_(std::move(log)) {}

log_writer::~log_writer() {
  {
    const std::lock_guard lock{mutex_};
    is_stopped_ = true;
  }
  reads_.stop();
  commits_.stop();
  lane_board::add_waiting("raft-log", -std::ssize(submitted_.writes));
}

storage::stored_group log_writer::load(group_id group) {
  storage::stored_group stored;
  commit_here([&] {
    // The caller takes the result for durable, and no older write may follow it.
    write_queue kept;
    for (std::size_t i = 0; i < taken_.writes.size(); ++i) {
      if (taken_.writes[i].group == group) continue;
      kept.writes.push_back(std::move(taken_.writes[i]));
      kept.callbacks.push_back(std::move(taken_.callbacks[i]));
    }
    taken_ = std::move(kept);
    if (!log_->is_synced()) (void)watched([&] { return log_->sync(); });
    announce_sync();
    stored = log_->load(group);
  });
  return stored;
}

std::vector<group_id> log_writer::groups() {
  std::vector<group_id> all;
  commit_here([&] { all = log_->groups(); });
  return all;
}

void log_writer::write(storage::log_write what, write_callback done, std::function<void()> synced) {
  std::unique_lock lock{mutex_};
  if (is_stopped_) return;
  submitted_.writes.push_back(std::move(what));
  submitted_.callbacks.push_back({std::move(done), std::move(synced)});
  lane_board::add_waiting("raft-log", 1);
  schedule(std::move(lock));
}

void log_writer::read(group_id group, log_index from, std::size_t most_bytes,
                      const std::function<void(result<std::vector<log_entry>>)>& done,
                      job_owner owner) {
  const auto work = [this, group, from, most_bytes, done] {
    auto entries = log_->read(group, from, most_bytes);
    if (!entries && entries.error().code != errc::not_found) {
      const std::lock_guard lock{mutex_};
      if (!failure_) failure_ = entries.error();
    }
    done(std::move(entries));
  };
  reads_.run({std::move(owner), work, [this, done](const error& why) {
                if (!reads_.stopping()) done(why);
              }});
}

void log_writer::tick() {
  std::unique_lock lock{mutex_};
  is_tick_due_ = true;
  schedule(std::move(lock));
}

log_health log_writer::health() const {
  const std::lock_guard lock{mutex_};
  return {failure_ ? failure_->context : std::string{}, lacks_room_ || log_->is_full(),
          busy_since_ ? steady_now() - *busy_since_ : std::chrono::nanoseconds{}, needs_restart_};
}

void log_writer::stop() {
  {
    const std::lock_guard lock{mutex_};
    if (std::exchange(is_stopped_, true)) return;
  }
  commit_here([&] {
    (void)watched([&] { return log_->confirm(); });
    taken_ = {};
    after_sync_.clear();
  });
  reads_.stop();
  commits_.stop();
}

/// Without room only a tick tries again. If the lane has no thread, so does the next call.
void log_writer::schedule(std::unique_lock<std::mutex> lock) {
  const bool has_work = is_tick_due_ || (!submitted_.writes.empty() && !lacks_room_);
  if (!has_work || is_scheduled_ || is_stopped_ || callers_ > 0) return;
  is_scheduled_ = true;
  if (!busy_since_) busy_since_ = steady_now(); // the wait for the lane's thread counts too
  lock.unlock();
  if (commits_.try_run(
          {{}, [this] { run_round(); }, [this](const error& why) { on_round_failed(why); }}))
    return;
  lock.lock();
  is_scheduled_ = false;
}

void log_writer::run_round() {
  const std::lock_guard committing{commit_mutex_};
  commit_waiting();
  std::unique_lock lock{mutex_};
  if (std::exchange(is_tick_due_, false) && !is_stopped_) {
    lock.unlock();
    (void)watched([&] { return log_->tick(steady_now()); });
    announce_sync();
    examine_failure();
    lock.lock();
  }
  is_scheduled_ = false;
  schedule(std::move(lock));
}

void log_writer::examine_failure() {
  std::unique_lock lock{mutex_};
  if (!failure_ || needs_restart_) return;
  lock.unlock();
  const bool lacks_space = log_->lacks_space_to_start();
  lock.lock();
  needs_restart_ = !lacks_space;
}

/// The log's state is unknown after an exception. The next round fails all writes that wait.
void log_writer::on_round_failed(const error& why) {
  const std::lock_guard lock{mutex_};
  if (!failure_) failure_ = error{errc::io_failed, why.context};
  is_scheduled_ = false; // the next tick brings that round
}

void log_writer::commit_here(const std::function<void()>& then) {
  std::unique_lock lock{mutex_};
  ++callers_;
  lock.unlock();
  const std::lock_guard committing{commit_mutex_};
  const rollback leave([&] { // also after an exception
    lock.lock();
    --callers_;
    schedule(std::move(lock));
  });
  const running_job running("raft-log"); // all writes wait for this thread
  commit_waiting();
  then();
}

void log_writer::commit_waiting() {
  // The next holder of `commit_mutex_` then appends nothing, and fails the unanswered writes.
  rollback fail([this] {
    const std::lock_guard lock{mutex_};
    if (!failure_) failure_ = error{errc::io_failed, "an exception"};
  });
  {
    const std::lock_guard lock{mutex_};
    const std::size_t all = taken_.writes.size() + submitted_.writes.size();
    taken_.writes.reserve(all); // so that no move throws
    taken_.callbacks.reserve(all);
    std::ranges::move(submitted_.writes, std::back_inserter(taken_.writes));
    std::ranges::move(submitted_.callbacks, std::back_inserter(taken_.callbacks));
    lane_board::add_waiting("raft-log", -std::ssize(submitted_.writes));
    submitted_.writes.clear();
    submitted_.callbacks.clear();
  }
  std::size_t finished = 0, most = taken_.writes.size();
  while (finished < taken_.writes.size() && most > 0) {
    const auto rest = std::span{taken_.writes}.subspan(finished);
    const std::size_t count = writes_in_frame(rest.first(std::min(most, rest.size())));
    const auto how = watched([&] { return log_->commit(rest.first(count)); });
    if (storage::is_no_space(how)) {
      most = count / 2; // fewer may fit
      continue;
    }
    for (const std::size_t end = finished + count; finished < end; ++finished) {
      write_calls& calls = taken_.callbacks[finished];
      if (calls.done) std::exchange(calls.done, {})(how);
      if (calls.synced && how) after_sync_[taken_.writes[finished].group] = std::move(calls.synced);
    }
    announce_sync();
  }
  const auto count = static_cast<std::ptrdiff_t>(finished);
  taken_.writes.erase(taken_.writes.begin(), taken_.writes.begin() + count);
  taken_.callbacks.erase(taken_.callbacks.begin(), taken_.callbacks.begin() + count);
  fail.keep();
  const std::lock_guard lock{mutex_};
  lacks_room_ = !taken_.writes.empty();
  if (!lacks_room_) busy_since_.reset();
}

void log_writer::announce_sync() {
  if (after_sync_.empty() || !log_->is_synced()) return;
  for (const auto& [group, synced] : std::exchange(after_sync_, {}))
    synced();
}

result<void> log_writer::watched(const std::function<result<void>()>& work) {
  std::unique_lock lock{mutex_};
  if (failure_) return *failure_;
  if (!busy_since_) busy_since_ = steady_now();
  lock.unlock();
  result<void> how;
  try {
    how = work();
  } catch (...) {
    how = error{errc::io_failed, lane_board::note_exception("raft-log").context};
  }
  lock.lock();
  if (storage::is_no_space(how)) return how;
  if (!how && !failure_) failure_ = how.error();
  if (!lacks_room_) busy_since_.reset();
  return how;
}

} // namespace troupe::raft
