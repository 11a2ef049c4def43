// The messages of an account for sequential code, which waits for them: on a thread of the server
// (`node_bus`), or in an operator's command (`command_bus`). All waits pass `machine_port`, so that
// code also runs on the fibers of the simulation.
//
// Thread: one, and no reactor.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "protocol/result.hpp"

namespace troupe::jetstream {

struct bus_message {
  std::string subject{}, reply{}, headers{}, body{};
};

inline constexpr std::string_view no_responders_status = "NATS/1.0 503\r\n\r\n";

/// The messages of one subscription or request. Thread: any adds, one takes.
class bus_inbox {
public:
  static constexpr std::size_t usual_bytes = std::size_t{128} << 20;

  explicit bus_inbox(std::size_t most_bytes = usual_bytes) : most_bytes_(most_bytes) {}

  void add(bus_message message);
  /// Whether `take` has a result.
  bool is_ready() const;
  /// After an overflow always `limit_exceeded`, so that no reader goes on behind a gap.
  std::optional<result<bus_message>> take();
  /// Returns when it is ready, or at that `steady_now`.
  void wait(std::chrono::nanoseconds until) const;

private:
  const std::size_t most_bytes_;
  mutable std::mutex mutex_; // of the rest
  mutable std::condition_variable changed_;
  std::deque<bus_message> messages_;
  std::size_t bytes_ = 0;
  bool has_overflown_ = false;
};

class blocking_bus {
public:
  /// The subscription or request ends with it.
  using inbox_ptr = std::shared_ptr<bus_inbox>;

  blocking_bus() = default;
  virtual ~blocking_bus() = default;
  blocking_bus(const blocking_bus&) = delete;
  blocking_bus& operator=(const blocking_bus&) = delete;

  // These three keep their order. If the bus has ended, the next `receive` tells.
  virtual inbox_ptr listen(std::string subject) = 0;
  virtual void publish(bus_message message) = 0;
  /// Sets the reply subject, and does not wait for the answer, which may be `no_responders_status`.
  /// Answers after the first one or after `timeout` may be dropped.
  virtual inbox_ptr request(bus_message message, std::chrono::nanoseconds timeout) = 0;

  /// Errors: `io_failed` after silence, `limit_exceeded` after an overflow, or why the bus ended.
  result<bus_message> receive(bus_inbox& from, std::chrono::nanoseconds timeout);
  /// Ends early if the bus does.
  void pause(std::chrono::nanoseconds span);
  /// Called before each wait, and every 50 ms during one. It must not wait.
  void while_waiting(std::function<void()> tick) { tick_ = std::move(tick); }

private:
  /// Lets messages arrive, at most until the inbox is ready or that `steady_now`. An error: the bus
  /// has ended.
  virtual result<void> wait(const bus_inbox& on, std::chrono::nanoseconds until) = 0;

  std::function<void()> tick_;
};

/// The error of a wait that has timed out.
error silence_of(std::chrono::nanoseconds timeout);

} // namespace troupe::jetstream
