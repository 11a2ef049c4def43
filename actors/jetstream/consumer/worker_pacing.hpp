// The back-pressure on a consumer, for each of its workers apart.
//
// Readers hold producers. A consumer therefore sends as another producer to each connection that
// pulls, and a slow reader holds only the deliveries that it has asked for. Worker 0 stands for the
// subscribers of a push consumer.
//
// Pure; times are those of the reactor. A member of the consumer's actor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "actors/session/publisher_pacing.hpp"

namespace troupe::jetstream {

struct paced_worker {
  std::size_t number = 0;
  std::uint64_t connection = 0;
  publisher_pacing pacing;
  std::int64_t watched_bytes = 0; // delivered in this slice
  nanos last_used{};
};

/// Each waiting request has a copy.
using worker_ptr = std::shared_ptr<paced_worker>;

class worker_pacing {
public:
  /// Further connections share a worker with others.
  static constexpr std::size_t most_workers = 256;
  /// Notices about a worker's last deliveries may be under way for so long.
  static constexpr nanos reuse_after = std::chrono::seconds(1);

  /// Numbers are below this. It never shrinks.
  std::size_t size() const { return workers_.size(); }
  paced_worker& subscribers() { return *workers_.front(); }
  /// For a pull request of this connection. O(workers).
  worker_ptr worker_of(std::uint64_t connection, nanos now);

  /// True if the worker has waited and may go on.
  bool on_notice(std::size_t number, const pace_notice& notice, std::int64_t max_pending,
                 nanos now);
  /// The haste of a delivery.
  haste on_delivery(paced_worker& to, std::int64_t bytes, nanos now);
  void end_slice(nanos now);

  /// Not later than the next end of a pause.
  nanos deadline() const { return deadline_; }
  void on_time(nanos now);

private:
  std::vector<worker_ptr> workers_{std::make_shared<paced_worker>()};
  std::vector<paced_worker*> watched_; // those with `watched_bytes`
  nanos deadline_ = nanos::max();
};

} // namespace troupe::jetstream
