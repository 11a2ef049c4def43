// Answers the peers that have a hole, also on a follower, and on a replica with a hole of its own.
//
// A replica that can answer better soon stays silent: its "I lack that" could end as a loss.
//
// Pure; times are those of the steady clock.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "actors/jetstream/replica/held_notes.hpp"
#include "actors/jetstream/replica/note_pieces.hpp"

namespace troupe::jetstream {

/// A replica after an entry, without later changes.
struct patch_source {
  const storage::stream_store& store;
  const std::vector<storage::sequence_range>& unknown; // as for `read_patch`
  storage::hole_kind hole = storage::hole_kind::none;
  bool has_flaws = false;       // its segments are not mended yet
  bool awaits_transfer = false; // and applies no entries
  bool is_consistent = true;    // it has applied the entries that its files have
  raft::log_index applied{}, log_end{};
  raft::term_number term{};
};

/// Returns work for a thread that may wait, which reads the first of these lists. It may outlive
/// the store.
std::function<std::vector<cold_list>()> read_cold_lists(const storage::stream_store& store,
                                                        const cold_request& asked);

class patch_server {
public:
  /// It replaces that peer's earlier one.
  void on_request(raft::node_id from, const patch_request& request) { requests_[from] = request; }
  /// The same for a request of the cold state.
  void on_request(raft::node_id from, const cold_request& request) {
    cold_requests_[from] = request;
  }
  bool has_requests() const { return !requests_.empty() || !cold_requests_.empty(); }
  /// Returns a message that has to be read first. The store notes the damage that it meets.
  std::optional<stream_seq> answer(const patch_source& from, held_notes::nanos now);
  held_notes::addressed_notes take_ready(raft::log_index committed, level_number level) {
    return answers_.take_ready(committed, level);
  }
  void expire(held_notes::nanos now) { pieces_.expire(now); }
  held_notes::nanos held_since() const { return answers_.held_since(); }

private:
  void send_cold_state(raft::node_id to, const cold_request& asked, const patch_source& from,
                       held_notes::nanos now);

  std::map<raft::node_id, patch_request> requests_;
  std::map<raft::node_id, cold_request> cold_requests_;
  piece_sender pieces_;
  held_notes answers_;
};

} // namespace troupe::jetstream
