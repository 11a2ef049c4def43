#include "actors/session/publisher_pacing.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

void publisher_pacing::on_notice(const pace_notice& notice, int64_t max_pending, nanos now) {
  switch (notice.what) {
  case pace_order::hold:
    ++holds_;
    return;
  case pace_order::release:
    if (holds_ > 0) --holds_;
    return;
  case pace_order::lag:
    on_lag(notice, max_pending);
    break;
  case pace_order::lag_over:
    if (watch_ && watch_->lags > 0) on_lag_over(now);
    break;
  case pace_order::stall:
    if (!watch_ || watch_->lags == 0) return;
    watch_->refused_bytes += notice.bytes;
    watch_->owed += stall_per_message * notice.messages;
    extend_pause(now);
    break;
  case pace_order::kept_up:
    if (watch_) on_kept_up(notice, now);
    break;
  }
  if (watch_) decide(now);
}

void publisher_pacing::on_lag(const pace_notice& notice, int64_t max_pending) {
  if (!watch_) watch_ = std::make_unique<watch>();
  watch_->max_pending = max_pending;
  ++watch_->lags;
  if (notice.link == 0 && notice.reader != 0) {
    watch_->slow_reader = notice.reader;
    request_.withdraw(notice.reader);
  }
  // Subscribers behind a slow link have nothing to gain either.
  for (report& one : watch_->reports)
    if (one.link == notice.link
        && (notice.reader == 0 ? notice.link != 0 : one.reader == notice.reader))
      one = {};
}

void publisher_pacing::on_lag_over(nanos now) {
  watch& w = *watch_;
  if (--w.lags > 0) return;
  end_pause(now);
  w.owed = {};
  w.ends = now + recent;
}

void publisher_pacing::on_kept_up(const pace_notice& notice, nanos now) {
  auto& [first, second] = watch_->reports;
  const auto is_same = [&](const report& one) {
    return one.reader == notice.reader && one.link == notice.link;
  };
  const bool takes_first = is_same(first) || (!is_same(second) && first.until <= second.until);
  (takes_first ? first : second) = report{notice.reader, notice.link, now + recent};
}

void publisher_pacing::on_watched_request(std::string_view reply, uint32_t asker, nanos now) {
  if (asker != 0 && asker == watch_->slow_reader) return;
  request_.begin(reply, asker, now + recent);
  decide(now);
}

void publisher_pacing::on_read(int64_t bytes, nanos now) {
  if (!watch_ || bytes == 0) return;
  watch& w = *watch_;
  w.seen_bytes += bytes;
  w.last_read_bytes = bytes;
  if (w.unstalled_bytes > 0) w.unstalled_bytes -= bytes;
  else w.window_bytes += bytes;
  if (w.window_bytes > w.max_pending / 2) w.begin_window();
  w.allowed = stall_per_read * std::max(bytes, read_bytes) / read_bytes;
  extend_pause(now);
  decide(now);
}

/// Notices from other reactors come after the next read, so one more read pays for these messages.
void publisher_pacing::extend_pause(nanos now) {
  watch& w = *watch_;
  const nanos more = w.unstalled_bytes > 0 ? nanos{} : std::min(w.owed, w.allowed);
  w.allowed -= more;
  w.owed = std::min(w.owed - more, 2 * stall_per_read);
  if (w.pause == nanos{}) w.paused_at = now;
  w.pause += more;
}

void publisher_pacing::end_pause(nanos now) {
  watch& w = *watch_;
  if (w.pause == nanos{}) return;
  const nanos pause = std::exchange(w.pause, {});
  const int64_t bytes = std::min(std::exchange(w.refused_bytes, 0), w.last_read_bytes);
  if (!is_hurried(haste_)) return;
  // Of the read that fills the room only the end is refused, which says nothing about the pace.
  if (bytes >= w.stall_bytes) {
    w.stall_bytes = bytes;
    w.stall_time = pause;
  }
  w.stalled_bytes += w.stall_bytes * std::min(now - w.paused_at, pause) / w.stall_time;
  if (w.stalled_bytes <= w.max_pending / 4) return;
  w.unstalled_bytes = w.max_pending / 8 * 3;
  w.begin_window();
}

void publisher_pacing::on_deadline(nanos now) {
  if (!watch_) return;
  if (watch_->lags == 0 && now >= watch_->ends) {
    watch_.reset();
    haste_ = haste::none;
    return;
  }
  if (now >= watch_->paused_at + watch_->pause) end_pause(now);
  decide(now);
}

nanos publisher_pacing::deadline() const {
  if (!watch_) return nanos::max();
  if (watch_->lags == 0) return watch_->ends;
  return watch_->pause == nanos{} ? nanos::max() : watch_->paused_at + watch_->pause;
}

void publisher_pacing::decide(nanos now) {
  const watch& w = *watch_;
  const bool hurried =
      now < std::max(w.reports[0].until, w.reports[1].until) || request_.is_open(now);
  const bool patient = !hurried && w.seen_bytes >= probation_bytes;
  waits_for_slow_ = w.lags > 0 && (patient || w.pause > nanos{});
  if (!hurried) haste_ = haste::watched;
  else haste_ = w.lags > 0 ? haste::forced : haste::hurried;
}

} // namespace troupe
