// The leader's side of transfers: answers each follower's latest request from the stream as it is
// now, and holds the answer until that state is committed. Between two requests it keeps only a
// head that travels in pieces.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/replica/held_notes.hpp"
#include "actors/jetstream/replica/note_pieces.hpp"
#include "actors/jetstream/stream/stream_core.hpp"

namespace troupe::jetstream {

/// The stream after an entry, without later changes.
struct transfer_source {
  const stream_core& core;
  const storage::replica_files& files;
  raft::log_position at;
  raft::membership members;
  raft::log_index log_end{};
  level_number level = first_level;
};

class transfer_sender {
public:
  using nanos = std::chrono::nanoseconds;

  /// A head_request or a slice_request. It replaces that follower's earlier one.
  void on_request(raft::node_id from, replica_note request) {
    requests_[from] = std::move(request);
  }
  bool has_requests() const { return !requests_.empty(); }
  /// The value is a message that has to be read first. Errors: a message cannot be read at all.
  result<std::optional<stream_seq>> answer(const transfer_source& from, nanos now);
  held_notes::addressed_notes take_ready(raft::log_index committed, level_number level) {
    return answers_.take_ready(committed, level);
  }
  /// Of the oldest answer that is held; nanos::max() if there is none.
  nanos held_since() const { return answers_.held_since(); }
  /// The state that the held answers show may never be committed.
  void drop_answers() {
    answers_ = {};
    pieces_ = {};
  }
  void expire(nanos now) { pieces_.expire(now); }

private:
  replica_note head_for(raft::node_id follower, const head_request& asked,
                        const transfer_source& from, nanos now);

  std::map<raft::node_id, replica_note> requests_;
  held_notes answers_;
  piece_sender pieces_;
};

} // namespace troupe::jetstream
