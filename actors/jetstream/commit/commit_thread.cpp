#include "actors/jetstream/commit/commit_thread.hpp"

#include <utility>

#include "actors/reactor/reactor.hpp"

namespace troupe::jetstream {
namespace {

/// So many bytes keep the disk busy, and wait for no more.
constexpr std::uint64_t max_held_group_bytes = 2 << 20;

} // namespace

/// Shows on the board for which stream a group commit works.
class commit_thread::group_job final : public storage::commit_observer {
public:
  group_job(std::span<entry> jobs, const std::atomic<bool>& stopping)
      : running("commit", &jobs.front().lane->owner), jobs_(jobs), stopping_(stopping) {}

  void before_step(std::size_t index) override {
    running.switch_to(&jobs_[index].lane->owner);
    running.obey_fault(stopping_);
  }
  void on_exception() override { running.note_exception(); }

  running_job running;

private:
  std::span<entry> jobs_;
  const std::atomic<bool>& stopping_;
};

commit_thread::commit_thread(storage::journal& journal, storage::disk_reserve& reserve,
                             const space_meter& space, std::size_t most_lanes)
    : journal_(journal), reserve_(reserve), space_(space), chores_(journal, reserve, space),
      most_lanes_(most_lanes),
      loop_("commit", [this] { return step(); }, chores_.next_due().time_since_epoch()) {}

void commit_thread::submit(std::shared_ptr<write_lane> lane, commit_unit unit) {
  std::unique_lock lock(mutex_);
  const bool was_short = is_short();
  batches_.on_publishes(unit.publishes);
  if (unit.messages) waiting_bytes_ += unit.messages->bytes();
  waiting_.push_back({std::move(lane), std::move(unit)});
  ++submitted_;
  lane_board::add_waiting("commit", 1);
  if (waiting_.size() > 1 && was_short == is_short()) return;
  lock.unlock(); // or the thread wakes only to wait for it
  loop_.wake();
}

void commit_thread::drain() {
  std::unique_lock lock(mutex_);
  const auto is_done = [this, wanted = submitted_] { return done_ >= wanted; };
  lock.unlock();
  yield_until(is_done);
  lock.lock();
  work_is_done_.wait(lock, is_done);
}

void commit_thread::stop() {
  if (loop_.stopping()) return;
  loop_.stop();
  step();
  chores_.finish();
  const std::lock_guard lock(mutex_);
  done_ = UINT64_MAX;
  work_is_done_.notify_all();
}

void commit_thread::on_no_space() {
  reserve_.on_no_space();
  loop_.wake();
}

void commit_thread::on_streams_opened() {
  if (space_.taken_bytes() == 0) return;
  reserve_.grow(space_.taken_bytes());
  loop_.wake();
}

bool commit_thread::is_short() const {
  return batches_.lacks_publishes() && waiting_bytes_ < max_held_group_bytes;
}

void commit_thread::before_answers(std::chrono::nanoseconds began, bool is_small) {
  const std::chrono::nanoseconds now = steady_now();
  const std::lock_guard lock(mutex_);
  if (is_small && batches_.publishes_in_batch() > 0) batches_.on_sync(now - began);
  batches_.on_commit(now);
}

std::chrono::nanoseconds commit_thread::step() {
  std::unique_lock lock(mutex_);
  const std::chrono::nanoseconds began = steady_now();
  if (!waiting_.empty()) {
    if (is_short() && !loop_.stopping() && batches_.holds(began)) return batches_.hold_until();
    batches_.on_batch(began);
  }
  taken_.swap(waiting_);
  const bool is_small = std::exchange(waiting_bytes_, 0) < max_held_group_bytes;
  const std::uint64_t last = submitted_;
  lock.unlock();
  for (std::span<entry> rest = taken_; !rest.empty();) {
    const std::size_t size = group_size(rest);
    commit(rest.first(size));
    if (size == rest.size()) before_answers(began, is_small);
    answer(rest.first(size));
    rest = rest.subspan(size);
  }
  const running_job running("commit");
  const disk_chores::time_point now{steady_now()};
  if (!taken_.empty()) running.contain([&] { chores_.after_commit(now); });
  try {
    chores_.tend_journal(now);
  } catch (...) {
    journal_.give_up(running.note_exception().context);
  }
  running.contain([&] { chores_.tend_reserve(now); });
  taken_.clear();
  lock.lock();
  done_ = last;
  work_is_done_.notify_all();
  return chores_.next_due().time_since_epoch();
}

std::size_t commit_thread::group_size(std::span<entry> jobs) const {
  std::size_t size = 0;
  for (std::size_t lanes = 0; size < jobs.size() && lanes < most_lanes_; ++size)
    if (!std::exchange(jobs[size].lane->is_in_group, true)) ++lanes;
  for (const entry& one : jobs.first(size))
    one.lane->is_in_group = false;
  return size;
}

void commit_thread::commit(std::span<entry> jobs) {
  lane_board::add_waiting("commit", -std::ssize(jobs));
  group_job job(jobs, loop_.stopping());
  group_.clear();
  for (const entry& one : jobs)
    group_.push_back({&one.lane->jobs, one.unit.messages.get(), one.unit.consumers.get()});
  try {
    storage::commit_group(group_, &journal_, &reserve_, &job);
  } catch (...) {
    // A step for the whole group has thrown, so none of its streams knows what is durable.
    const error why{errc::io_failed, job.running.note_exception().context};
    journal_.give_up(why.context);
    for (storage::commit_entry& one : group_)
      one.how = one.lane->failure.emplace(why);
  }
  if (space_.volume) job.running.contain([this] { space_.volume->after_write(); });
}

void commit_thread::answer(std::span<entry> jobs) {
  for (std::size_t i = 0; i < jobs.size(); ++i)
    jobs[i].lane->on_unit_done(std::move(jobs[i].unit), group_[i].how);
}

} // namespace troupe::jetstream
