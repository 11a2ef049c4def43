// The bytes that all ports of a node may have under way to one peer.
//
// A link sends in order, so a beat waits for all bytes before it. The limit is what the route
// carries in two round trips and 100 ms; the rest waits in the ports, where groups take turns.
//
// Pure. Any thread; only a timed ack takes the lock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace troupe::raft {

class route_budget {
public:
  using nanos = std::chrono::nanoseconds;

  static constexpr std::uint64_t least_bytes = 64 << 10, first_bytes = 512 << 10;
  static constexpr std::uint64_t most_bytes = 24 << 20, least_piece_bytes = 16 << 10;

  /// A probe, at the time when it left.
  struct sample {
    nanos sent_at{};
    std::uint64_t under_way = 0;
    bool is_unloaded = false; // the ports cannot keep much less under way
  };

  std::uint64_t limit() const { return limit_.load(std::memory_order_relaxed); }
  std::uint64_t under_way() const { return under_way_.load(std::memory_order_relaxed); }
  /// Small enough that a piece does not occupy the route for long.
  std::size_t piece_bytes() const;

  void add(std::uint64_t bytes) { under_way_.fetch_add(bytes, std::memory_order_relaxed); }
  void remove(std::uint64_t bytes) { under_way_.fetch_sub(bytes, std::memory_order_relaxed); }
  sample begin_sample(std::size_t ports, nanos now) const;
  void end_sample(const sample& probe, nanos now);

private:
  std::atomic<std::uint64_t> limit_{first_bytes}, under_way_{0};
  std::mutex mutex_;
  nanos round_trip_ = nanos::max(); // without a backlog of the ports
  nanos used_at_{};                 // a sample has last supported half of the limit
};

} // namespace troupe::raft
