// At level 1 a replica fetches the ids of removed and skipped messages from a peer: release 0.1.0
// does not store them, and transfers and repairs of that level do not bring them all.
//
// It asks page by page, and only up to a sequence that its files have. So the answers show
// committed ids, and the peer neither holds them nor keeps any state.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <optional>

#include "actors/jetstream/replica/replica_notes.hpp"
#include "actors/jetstream/stream/stream_core.hpp"

namespace troupe::jetstream {

class id_recall {
public:
  using nanos = std::chrono::nanoseconds;

  /// The table may lack ids of the messages up to `last`.
  explicit id_recall(stream_seq last) { request_.last = last; }

  bool is_done() const { return request_.last == stream_seq{} || request_.before == 0; }
  /// The next request, or the last one again if it is overdue. After too many repetitions it gives
  /// up, and is done.
  std::optional<ids_request> take_request(raft::node_id peer, raft::term_number term, nanos now);
  nanos next_due() const { return is_done() ? nanos::max() : ask_at_; }
  void on_note(raft::node_id from, const ids_note& note, stream_core& core);

private:
  raft::node_id peer_{};
  ids_request request_;
  nanos ask_at_{}; // the minimum: a new request is due
  nanos patience_{};
};

/// On a replica with open files, in the request's term. None while it lags behind the asker.
std::optional<ids_note> answer_recall(const ids_request& request, const stream_core& core);

} // namespace troupe::jetstream
