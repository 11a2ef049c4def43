// How long a connection may take next to nothing of what waits for it: the option write_deadline.
//
// A window asks for `least_bytes`, or for all that waits if that is less, and begins anew once they were taken. So a
// backlog may take its time on a slow line, and a reader that takes a byte now and then does not stay for ever.
// Pure: bytes taken and time are arguments.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe {

using nanos = std::chrono::nanoseconds;

class write_deadline {
public:
  static constexpr int64_t least_bytes = 64 * 1024;

  enum class verdict : uint8_t {
    in_time,
    late,   // it took too little, or has only just stopped
    stuck,  // it took nothing, and was late before
  };

  /// The socket took no more, after it had taken everything.
  void begin(nanos now) {
    began_ = looked_ = now;
    from_ = unknown;
    moved_ = true;
  }

  /// When to judge next: several times in a window, so that the next one begins close to what the reader took. A negative
  /// limit is none.
  nanos due(nanos limit) const {
    if (limit < nanos::zero()) return nanos::max();
    const nanos step = limit / 8;
    return from_ == unknown ? looked_ + std::min<nanos>(step, std::chrono::milliseconds(100))
                            : std::min(began_ + limit, looked_ + step);
  }

  /// `taken`: all bytes that the reader has taken so far; `waits`: those that it has not. After `late` a further window
  /// begins.
  verdict judge(nanos now, nanos limit, int64_t taken, int64_t waits) {
    if (now < due(limit)) return verdict::in_time;
    looked_ = now;
    if (from_ == unknown) {
      from_ = taken;
      wanted_ = std::min(waits, least_bytes);
      return verdict::in_time;
    }
    const bool enough = taken - from_ >= wanted_;
    if (!enough && now < began_ + limit) return verdict::in_time;
    const bool moved = moved_ || taken > from_;
    progressed_ = progressed_ || enough;
    began_ = now;
    from_ = taken;
    wanted_ = std::min(waits, least_bytes);
    moved_ = enough;
    return enough ? verdict::in_time : moved ? verdict::late : verdict::stuck;
  }

  /// Whether the reader has taken a window's bytes since the last call.
  bool take_progress() { return std::exchange(progressed_, false); }

private:
  static constexpr int64_t unknown = -1;
  nanos began_{}, looked_{};
  int64_t from_ = unknown, wanted_ = 0;
  bool moved_ = false, progressed_ = false;
};

} // namespace troupe
