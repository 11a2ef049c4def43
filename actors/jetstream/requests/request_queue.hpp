// The requests that wait at a stream. Reuses their memory, so that a direct get allocates nothing.
//
// Owned by the stream's reactor. A request keeps its address until it is popped.
#pragma once

#include <cstddef>
#include <list>

#include "actors/jetstream/requests/stream_requests.hpp"

namespace troupe::jetstream {

class request_queue {
public:
  /// A request without progress, whose call and texts the caller sets.
  stream_request& emplace_back() {
    if (spare_.empty()) return waiting_.emplace_back();
    waiting_.splice(waiting_.end(), spare_, spare_.begin());
    return waiting_.back();
  }
  stream_request& front() { return waiting_.front(); }
  void pop_front() {
    if (spare_.size() == max_spare || !waiting_.front().reuse()) return waiting_.pop_front();
    spare_.splice(spare_.begin(), waiting_, waiting_.begin());
  }
  bool empty() const { return waiting_.empty(); }
  std::size_t size() const { return waiting_.size(); }
  void clear() { waiting_.clear(); }

private:
  static constexpr std::size_t max_spare = 64;

  std::list<stream_request> waiting_, spare_;
};

} // namespace troupe::jetstream
