// When a publisher is read, and when it waits for the readers of its messages.
//
// A `hold` always stops it. A `lag` starts a watch: its messages are marked, and subscribers that
// keep up report them. While none does, it waits for slow readers without limit. Otherwise it is
// hurried and waits as with nats-server: 2 ms for each message that found no room, and at most 10
// ms for 64 KiB of input. It is also hurried while it owes the answer to a recent request, since
// that answer comes behind its other messages. A request of the slow reader itself does not count.
//
// nats-server counts a reader's progress only when a whole write has ended, and a write is half of
// max_pending or more. So it closes a reader that stalls a publisher for a quarter of max_pending
// within that much traffic. At that point a hurried publisher here stops waiting for long enough to
// fill the last quarter.
//
// Pure: notices, bytes and the time come in. Allocates only for the time of a watch.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>

#include "actors/session/open_request.hpp"
#include "protocol/pacing.hpp"

namespace troupe {

using nanos = std::chrono::nanoseconds;

/// The `kept_up` that a slow reader sends itself: under `evict`, or once it is crowded.
constexpr bool is_call_to_hurry(const pace_notice& notice) {
  return notice.what == pace_order::kept_up && notice.reader == 0 && notice.link == 0;
}

class publisher_pacing {
public:
  static constexpr nanos stall_per_message = std::chrono::milliseconds(2);
  static constexpr nanos stall_per_read = std::chrono::milliseconds(10);
  static constexpr int64_t read_bytes = int64_t{64} * 1024;
  /// How long a report or a request counts, and how long a watch outlasts the last `lag`.
  static constexpr nanos recent = std::chrono::seconds(5);
  /// A watch has to see this much input before the publisher may wait without limit.
  static constexpr int64_t probation_bytes = read_bytes;

  bool waits() const { return holds_ > 0 || waits_for_slow_; }
  /// For the messages that are read now.
  haste current() const { return haste_; }

  void on_notice(const pace_notice& notice, int64_t max_pending, nanos now);
  /// The publisher has been sent a request; see `open_request::begin`.
  void on_request(std::string_view reply, uint32_t asker, nanos now) {
    if (watch_) on_watched_request(reply, asker, now);
    else request_.begin(reply, asker, now + recent);
  }
  /// For each message that it publishes, before `on_read`.
  void on_publish(const std::string_view& subject) { request_.on_publish(subject); }
  /// After input that was handled with a haste other than `none`.
  void on_read(int64_t bytes, nanos now);
  void on_deadline(nanos now);
  nanos deadline() const;

private:
  struct report {
    uint32_t reader = 0, link = 0;
    nanos until{};
  };
  struct watch {
    int64_t max_pending = 0;
    uint32_t lags = 0;
    uint32_t slow_reader = 0; // the last one on this server that has lagged
    nanos ends{};             // without lags
    int64_t seen_bytes = 0;
    std::array<report, 2> reports{}; // of different readers: one may turn out to be the slow one

    nanos owed{};                   // for messages that found no room
    nanos allowed = stall_per_read; // by the last read
    nanos paused_at{}, pause{};     // zero: there is none
    int64_t last_read_bytes = 0;
    int64_t refused_bytes = 0;   // that found no room since the last pause, at each reader
    int64_t stall_bytes = 0;     // the most that one pause of this window was for ...
    nanos stall_time{};          // ... and its length: the pace of a stall
    int64_t window_bytes = 0;    // read in this half of max_pending ...
    int64_t stalled_bytes = 0;   // ... and those of them that passed at the pace of a stall
    int64_t unstalled_bytes = 0; // still to be read without a pause

    void begin_window() { window_bytes = stalled_bytes = stall_bytes = 0; }
  };

  void on_lag(const pace_notice& notice, int64_t max_pending);
  void on_lag_over(nanos now);
  void on_kept_up(const pace_notice& notice, nanos now);
  void on_watched_request(std::string_view reply, uint32_t asker, nanos now);
  void extend_pause(nanos now);
  void end_pause(nanos now);
  void decide(nanos now);

  std::unique_ptr<watch> watch_;
  open_request request_; // outside the watch: the lag may begin between request and answer
  uint32_t holds_ = 0;
  haste haste_ = haste::none;
  bool waits_for_slow_ = false;
};

} // namespace troupe
