// Fetches a peer's cold part for a replica that lacks it: first its state, in pieces, and then the
// lists that the folder lacks. Neither side asks the cold store.
//
// The state may be ahead of the replica's entries. The peer keeps only the pieces; if a row has
// gone before its list is sent, the fetch begins again and keeps the lists so far.
//
// Pure; times are those of the steady clock.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/jetstream/repair/patch_search.hpp"
#include "actors/jetstream/replica/note_pieces.hpp"

namespace troupe::jetstream {

class cold_fetch {
public:
  using nanos = std::chrono::nanoseconds;

  /// `id` tells its answers from those to earlier fetches. The state has to reach the entry
  /// `after`.
  cold_fetch(std::uint64_t id, raft::log_index after) : id_(id), after_(after) {}

  raft::log_index after() const { return after_; }
  /// Returns the request that is due. Only unless it needs_disk() or is_done().
  std::optional<std::pair<raft::node_id, cold_request>>
  take_request(const std::vector<raft::node_id>& peers, nanos now);
  nanos next_due() const { return rotation_.next_due(); }
  void on_note(raft::node_id from, cold_note note);

  /// Returns whether the owner has to write `lists`, and then to call set_missing().
  bool needs_disk() const { return state && !missing_; }
  void set_missing(std::vector<storage::cold_list_id> missing);
  bool is_done() const { return missing_ && missing_->empty(); }

  std::shared_ptr<storage::cold_record> state; // null until it has come
  std::vector<cold_list> lists;

private:
  std::uint64_t id_;
  raft::log_index after_;
  peer_rotation rotation_;
  std::map<raft::node_id, piece_receiver> pieces_;
  std::optional<std::vector<storage::cold_list_id>> missing_;
};

} // namespace troupe::jetstream
