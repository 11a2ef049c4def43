#include "actors/jetstream/commit/commit_core.hpp"

#include <algorithm>

#include "protocol/invariant.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds log_delay{20};
constexpr std::chrono::seconds background_sync{1}, rest_after{1}, retry_full_after{1};
/// A write of the extent takes three system calls, which a busy stream should not pay for each job.
constexpr std::chrono::seconds extent_interval{1};
constexpr std::chrono::hours longest_sync_interval{24};

/// True once, when the time has come.
bool has_come(commit_core::nanos& due, commit_core::nanos now) {
  if (now < due) return false;
  due = commit_core::nanos::max();
  return true;
}

} // namespace

void commit_core::touch_log(nanos now) {
  const nanos delay = policy_.gathers_bytes > 0 ? lag_.write_delay : nanos{log_delay};
  if (log_ != nullptr) log_at_ = std::min(log_at_, now + delay);
  rest_at_ = now + rest_after; // readers have buffers too
}

void commit_core::touch_readers(nanos now) { rest_at_ = std::min(rest_at_, now + rest_after); }

void commit_core::flush() {
  sync_at_ = log_at_ = nanos::min();
  if (log_ != nullptr) log_->vouch();
}

void commit_core::shrink() {
  store_.shrink();
  if (log_ == nullptr) return;
  shrinks_log_ = true;
  if (store_.totals().messages == 0) want_log();
  log_at_ = nanos::min();
}

bool commit_core::gathers(nanos now) const {
  return policy_.gathers_bytes > 0 && log_at_ != nanos::max() && now < next_due()
         && store_.totals().unwritten < taken_bytes_ + policy_.gathers_bytes;
}

commit_core::nanos commit_core::sync_due() const {
  return sync_at_ == nanos::min() ? sync_at_ : std::max(sync_at_, lag_.sync_from);
}

std::shared_ptr<storage::consumer_job> commit_core::take_log_job(bool syncs, bool is_deferred) {
  using durability = storage::stream_store::durability;
  is_log_wanted_ = false;
  const bool is_empty = store_.totals().messages == 0;
  if ((is_empty || !is_deferred) && std::exchange(shrinks_log_, false)) log_->shrink(is_empty);
  return log_->take_job(syncs ? durability::now : durability::later);
}

void commit_core::count_job(commit_unit& unit, bool is_awaited) {
  taken_bytes_ += unit.messages->bytes();
  const stream_seq last = unit.messages->last(), before = std::exchange(taken_through_, last);
  if (is_awaited) unit.publishes = last - std::min(before, last);
}

std::optional<commit_unit> commit_core::take_unit(nanos now) {
  using durability = storage::stream_store::durability;
  if (awaits_draft() || gathers(now)) return std::nullopt;
  const bool retries = has_come(retry_at_, now), syncs = now >= sync_due();
  if (syncs) sync_at_ = nanos::max();
  const bool rests = has_come(rest_at_, now);
  const bool is_awaited = std::exchange(is_log_tied_, false) || !after_consumers().empty();
  const bool is_durable = policy_.sync_interval == nanos{} && !policy_.answers_at_once;
  const bool syncs_messages = syncs || is_durable,
             syncs_log = syncs || retries || (is_durable && is_awaited);
  if (rests) store_.rest();
  if (syncs || rests || now >= extent_at_) {
    extent_at_ = now + extent_interval;
    store_.record_extent();
    if (log_ != nullptr) log_->record_extent();
  }
  commit_unit unit;
  unit.messages = store_.take_job(syncs_messages ? durability::now : durability::later);
  if (unit.messages) count_job(unit, is_durable && !after_messages().empty());
  const bool is_deferred = !syncs && now < lag_.sync_from, is_log_due = has_come(log_at_, now);
  const bool writes_log =
      (is_log_due && (is_log_wanted_ || !is_deferred)) || is_awaited || syncs || retries;
  if (log_ != nullptr && writes_log) unit.consumers = take_log_job(syncs_log, is_deferred);
  if (unit.messages && (!rests || unit.messages->last() > committed_)) rest_at_ = now + rest_after;
  if ((unit.messages && !syncs_messages) || (unit.consumers && !syncs_log)
      || (is_log_due && !writes_log)) {
    const nanos interval =
        policy_.sync_interval > nanos{} ? policy_.sync_interval : background_sync;
    sync_at_ = std::min(sync_at_, now + std::min<nanos>(interval, longest_sync_interval));
  }
  if (unit.messages || unit.consumers) unit.number = ++taken_;
  if (syncs && unit.number != 0) synced_ = unit.number;

  if (unit.messages && policy_.answers_at_once) committed_ = unit.messages->last();
  if (unit.messages && !policy_.answers_at_once) after_messages_.begin(unit.number);
  else release(after_messages_.begin_without_job());
  if (unit.number == 0) {
    release(after_consumers_.begin_without_job());
    return std::nullopt;
  }
  after_consumers_.begin(unit.number);
  return unit;
}

void commit_core::on_committed(const commit_unit& unit, nanos now) {
  invariant(unit.number == finished_ + 1 && unit.number <= taken_);
  finished_ = unit.number;
  if (unit.messages) {
    taken_bytes_ -= unit.messages->bytes();
    store_.committed(*unit.messages);
    committed_ = std::max(committed_, unit.messages->last());
  }
  release(after_messages_.done(unit.number));
  held_answers confirmations = after_consumers_.done(unit.number);
  if (unit.consumers) {
    log_->committed(*unit.consumers);
    is_log_full_ = unit.consumers->disk_is_full();
    if (is_log_full_) retry_at_ = now + retry_full_after;
  }
  if (is_log_full_) refused_.append(confirmations);
  else release(std::move(confirmations));
}

void commit_core::release(held_answers answers) {
  if (ready_.empty()) ready_ = std::move(answers);
  else ready_.append(answers);
}

held_answers commit_core::give_up() {
  refused_.append(after_consumers_.give_up());
  return after_messages_.give_up();
}

commit_core::nanos commit_core::next_due() const {
  if (awaits_draft()) return nanos::max();
  return std::min({log_at_, sync_due(), rest_at_, retry_at_});
}

} // namespace troupe::jetstream
