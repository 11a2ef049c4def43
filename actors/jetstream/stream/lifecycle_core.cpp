#include "actors/jetstream/stream/lifecycle_core.hpp"

#include "protocol/invariant.hpp"

namespace troupe::jetstream {
namespace {

/// `full` lasts this long at least. Otherwise a publisher that tries again would break the stream
/// at once, before anybody can purge.
constexpr std::chrono::seconds look_for_room_after{1};
constexpr std::chrono::seconds reopen_after{1};
constexpr std::chrono::milliseconds look_for_writes_after{5};

} // namespace

bool lifecycle_core::on_disk_state(bool is_full, nanos now) {
  const stream_phase before = phase_;
  if (before == stream_phase::full ? now < due_ : before != stream_phase::serving) return false;
  phase_ = is_full ? stream_phase::full : stream_phase::serving;
  due_ = is_full ? now + look_for_room_after : nanos::max();
  return phase_ != before;
}

void lifecycle_core::on_failure(errc cause, nanos now) {
  invariant(is_sound());
  lacks_space_ = cause == errc::limit_exceeded;
  if (phase_ == stream_phase::finishing) phase_ = stream_phase::abandoning;
  else if (cause == errc::io_failed || !can_reopen_) phase_ = stream_phase::stopped;
  else phase_ = stream_phase::failed;
  due_ = phase_ == stream_phase::failed ? now + reopen_after : nanos::max();
}

void lifecycle_core::on_deposed(nanos now) {
  invariant(is_sound() && !is_ending());
  lacks_space_ = false;
  phase_ = stream_phase::failed;
  due_ = now;
}

bool lifecycle_core::begin_reopen(nanos now, bool has_open_writes) {
  if (phase_ != stream_phase::failed || now < due_) return false;
  if (is_compacting_) {
    due_ = now + reopen_after;
    return false;
  }
  if (has_open_writes) {
    due_ = now + look_for_writes_after;
    return false;
  }
  phase_ = stream_phase::reopening;
  due_ = nanos::max();
  is_opening_ = true;
  return true;
}

bool lifecycle_core::on_reopened(bool has_succeeded, nanos now) {
  invariant(is_opening_);
  is_opening_ = false;
  if (phase_ == stream_phase::abandoning) return false;
  if (has_succeeded) {
    phase_ = stream_phase::serving;
    on_disk_state(lacks_space_, now);
  } else {
    phase_ = stream_phase::failed;
    due_ = now + reopen_after;
  }
  return has_succeeded;
}

void lifecycle_core::begin_compaction() {
  invariant(is_sound() && !is_ending() && !is_compacting_);
  is_compacting_ = true;
}

void lifecycle_core::finish() {
  phase_ = is_sound() ? stream_phase::finishing : stream_phase::abandoning;
  due_ = nanos::max();
}

bool lifecycle_core::may_end(bool has_open_writes) const {
  if (is_compacting_ || is_opening_) return false;
  return phase_ == stream_phase::abandoning
         || (phase_ == stream_phase::finishing && !has_open_writes);
}

} // namespace troupe::jetstream
