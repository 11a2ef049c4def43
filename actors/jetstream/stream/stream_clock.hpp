// Converts between the wall clock and a steady one, so that a step of the wall clock neither ends
// nor prolongs a span.
//
// The cores of a stream take wall times, and return their deadlines as such. A span (an ack wait, a
// heartbeat, a duplicate window) is kept in steady time: the wall time less all steps since the
// stream was opened. Times that are stored or shown stay wall times.
//
// Pure. Owned by the stream's core; actors keep it current through read_clock().
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "actors/jetstream/stream/wall_time.hpp"
#include "actors/reactor/clock_trust.hpp"

namespace troupe::jetstream {

class stream_clock {
public:
  using nanos = std::chrono::nanoseconds;

  /// Two clocks are never read at the same moment. Smaller steps count once they add up to this.
  static constexpr nanos tolerance = std::chrono::milliseconds(20);

  /// Whether two readings show no new step. `monotonic` has any epoch.
  bool agrees(std::int64_t wall, nanos monotonic) const {
    return distance_ && std::chrono::abs(nanos(wall) - monotonic - *distance_) <= tolerance;
  }
  void observe(std::int64_t wall, nanos monotonic) {
    if (agrees(wall, monotonic)) return;
    const nanos distance = nanos(wall) - monotonic;
    const nanos before = distance_.value_or(distance);
    // The lowest digits of a time may have a meaning: see `wait_start.hpp`.
    const nanos step = std::chrono::round<std::chrono::milliseconds>(distance - before);
    steps_ += step;
    distance_ = before + step;
  }

  /// Both leave `never` as it is.
  std::int64_t steady(std::int64_t wall) const {
    return wall == never ? never : later_by(wall, -steps_);
  }
  std::int64_t wall(std::int64_t steady) const {
    return steady == never ? never : later_by(steady, steps_);
  }

  void set_trust(clock_trust trust) { trust_ = trust; }
  clock_trust trust() const { return trust_; }
  /// The trust in the time by which ids and ack waits were read from the files.
  void set_trust_of_files(clock_trust trust) {
    of_files_ = trust;
    have_files_failed_ = false;
  }
  /// Clients get errors until the files are open again.
  void on_failed_files() { have_files_failed_ = true; }
  bool have_files_failed() const { return have_files_failed_; }
  /// That time has turned out wrong: the files have to be opened again.
  bool has_misread_files() const {
    return of_files_ < clock_trust::system && trust_ == clock_trust::corrected;
  }
  /// Publishes, requests and deliveries wait.
  bool is_awaited() const {
    return !have_files_failed_ && (trust_ == clock_trust::awaited || has_misread_files());
  }
  /// Messages may expire, and schedules fire.
  bool is_trusted() const { return trust_ >= clock_trust::system && !has_misread_files(); }

private:
  clock_trust trust_ = clock_trust::system, of_files_ = clock_trust::system;
  bool have_files_failed_ = false;
  std::optional<nanos> distance_; // of the wall clock from the monotonic one
  nanos steps_{};
};

} // namespace troupe::jetstream
