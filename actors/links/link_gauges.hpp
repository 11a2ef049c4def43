// The few values that a link's actor, its proxies and its supervisor read without a message.
//
// Any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>

namespace troupe::links {

/// Names a link in messages to directories, whatever its kind.
enum class link_number : uint64_t {};

struct link_gauges {
  using nanos = std::chrono::nanoseconds;

  explicit link_gauges(link_number of) : number(of) {}

  const link_number number;
  /// The supervisor has closed the link: no directory takes it up any more.
  std::atomic<bool> is_revoked{false};
  /// Bytes that proxies have handed over, or the link has added, and the socket has not taken.
  std::atomic<int64_t> backlog{0};
  /// By reactor: a proxy there holds producers, and waits for `link_drained`.
  std::atomic<uint64_t> waiting{0};

  // Written by the link's actor.
  std::atomic<int64_t> taken{0}; // all bytes that the socket has taken
  std::atomic<nanos> moved_at{}; // when it last took any
  std::atomic<nanos> round_trip{};

  /// Of a leaf connection, written by its one proxy.
  std::atomic<uint64_t> subscriptions{0};
};
using link_gauges_ptr = std::shared_ptr<link_gauges>;

} // namespace troupe::links
