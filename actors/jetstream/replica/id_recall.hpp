// A follower fetches from its leader the message ids that its files do not have: those of removed
// and skipped messages. Otherwise it would store a repeated job again once it leads.
//
// It asks page by page, the newest first, and only up to a sequence that it has applied. So the
// answers show committed ids, and the leader neither holds them nor keeps any state.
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
  /// For the leader of `term`: the next request, or the last one again if it is overdue.
  std::optional<ids_request> take_request(raft::term_number term, nanos now);
  nanos next_due() const { return is_done() ? nanos::max() : ask_at_; }
  /// Only while `core` has no change that is not committed.
  void on_note(const ids_note& note, stream_core& core);

private:
  ids_request request_;
  nanos ask_at_ = nanos::min();
};

/// On the serving leader of the request's term.
ids_note answer_recall(const ids_request& request, const stream_core& core);

} // namespace troupe::jetstream
