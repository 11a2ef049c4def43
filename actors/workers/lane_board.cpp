#include "actors/workers/lane_board.hpp"

#include <algorithm>
#include <mutex>
#include <thread>
#include <utility>

#include "actors/observe/log_interval.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/fault_targets.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/reactor.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/exception_text.hpp"
#include "storage/files/thread_progress.hpp"

namespace troupe {
namespace {

struct lane_record {
  std::atomic<int64_t> waiting{0};
  std::atomic<lane_fault> fault{lane_fault::none};
  observe::log_interval refusals;
  std::mutex mutex;                  // of what follows
  std::vector<running_job*> running; // the oldest first
  observe::lane_snapshot totals;
};

std::array<lane_record, lane_table.size()> lane_records;

std::string describe_job(const lane_spec& lane, const job_owner* owner) {
  std::string text = lane.job;
  if (owner == nullptr) return text;
  if (!owner->stream.empty()) text += " for stream " + go_quote(owner->stream);
  if (!owner->name.empty()) text += " for " + go_quote(owner->name.substr(0, 256));
  if (!owner->account.empty()) text += " in account " + go_quote(owner->account);
  return text;
}

nanos stuck_at(const lane_spec& lane, nanos progress) {
  return progress + std::chrono::seconds(lane.stuck_after_s);
}

} // namespace

running_job::running_job(lane_id lane, const job_owner* owner)
    : lane_(lane), began_(steady_now()), progress_(began_),
      outer_progress_(storage::thread_progress), owner_(owner) {
  lane_record& record = lane_records[lane_.index];
  const std::lock_guard lock(record.mutex);
  record.running.push_back(this);
  ++record.totals.started;
  // The jobs of a simulated machine share one thread.
  if (machine_port::current == nullptr) storage::thread_progress = &progress_;
}

running_job::~running_job() {
  storage::thread_progress = outer_progress_;
  storage::note_progress();
  lane_record& record = lane_records[lane_.index];
  const std::lock_guard lock(record.mutex);
  std::erase(record.running, this);
  if (is_logged_)
    log::info("Lane {}: the stuck job has ended after {}", lane_.spec().name,
              observe::format_span(steady_now() - began_));
}

void running_job::switch_to(const job_owner* owner) {
  if (owner == owner_) return;
  const std::lock_guard lock(lane_records[lane_.index].mutex);
  owner_ = owner;
}

void running_job::obey_fault(const std::atomic<bool>& stopping) const {
  std::atomic<lane_fault>& fault = lane_records[lane_.index].fault;
  while (fault == lane_fault::hang && !stopping)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  if (lane_fault armed = fault;
      armed == lane_fault::throw_once && fault.compare_exchange_strong(armed, lane_fault::none))
    throw injected_failure();
}

error running_job::note_exception() const { return lane_board::note_exception(lane_, owner_); }

error lane_board::note_exception(lane_id lane, const job_owner* owner) {
  error why{errc::unavailable, exception_text(std::current_exception()).substr(0, 512)};
  lane_record& record = lane_records[lane.index];
  const std::lock_guard lock(record.mutex);
  ++record.totals.failed;
  record.totals.last_error = describe_job(lane.spec(), owner) + " has thrown: " + why.context;
  log::error("Lane {}: {}", lane.spec().name, record.totals.last_error);
  return why;
}

void lane_board::add_waiting(lane_id lane, int64_t jobs) {
  lane_records[lane.index].waiting.fetch_add(jobs, std::memory_order_relaxed);
}

void lane_board::note_refusal(lane_id lane, const job_owner& owner, const error& why) {
  lane_record& record = lane_records[lane.index];
  const std::lock_guard lock(record.mutex);
  ++record.totals.refused;
  record.totals.last_error = describe_job(lane.spec(), &owner) + " was refused: " + why.context;
  if (record.refusals.is_due())
    log::warn("Lane {}: {}", lane.spec().name, record.totals.last_error);
}

std::vector<observe::lane_snapshot> lane_board::report(nanos now) {
  std::vector<observe::lane_snapshot> all;
  for (const lane_spec& spec : lane_table) {
    lane_record& record = lane_records[all.size()];
    const std::lock_guard lock(record.mutex);
    observe::lane_snapshot& out = all.emplace_back(record.totals);
    out.name = spec.name;
    out.waiting = static_cast<uint64_t>(record.waiting.load());
    for (const running_job* job : record.running) {
      const bool is_first_stuck = now >= stuck_at(spec, job->progress_) && ++out.stuck == 1;
      if (++out.running > 1 && !is_first_stuck) continue;
      out.oldest_age = std::max(now - job->began_, nanos{});
      out.oldest_owner = job->owner_ != nullptr ? *job->owner_ : job_owner{};
      out.oldest_job = describe_job(spec, job->owner_);
    }
  }
  return all;
}

nanos lane_board::log_stuck_jobs(nanos now) {
  nanos next = nanos::max();
  for (std::size_t i = 0; i < lane_table.size(); ++i) {
    const lane_spec& spec = lane_table[i];
    next = std::min(next, stuck_at(spec, now));
    const std::lock_guard lock(lane_records[i].mutex);
    for (running_job* job : lane_records[i].running) {
      if (const nanos due = stuck_at(spec, job->progress_); now < due) next = std::min(next, due);
      else if (!std::exchange(job->is_logged_, true))
        log::error("Lane {} is stuck: {} has made no progress for {} s. /stacksz shows where its "
                   "thread waits",
                   spec.name, describe_job(spec, job->owner_), spec.stuck_after_s);
    }
  }
  return next;
}

result<void> lane_board::inject(std::string_view lane, lane_fault fault) {
  std::string names;
  for (std::size_t i = 0; i < lane_table.size(); ++i) {
    names.append(" ").append(lane_table[i].name);
    if (lane != lane_table[i].name) continue;
    lane_records[i].fault = fault;
    return {};
  }
  return error{errc::not_found, "no such lane: --name takes one of" + names};
}

void lane_board::clear_faults() {
  for (lane_record& record : lane_records)
    record.fault = lane_fault::none;
}

} // namespace troupe
