// The requests of a replica with a hole: first for its missing messages, then for the removals that
// the damage may have cost. Any voter may answer, so replicas with different holes heal each other.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/replica/replica_notes.hpp"

namespace troupe::jetstream {

struct patch_peers {
  raft::term_number term{};
  bool has_leader = false;           // without one the voters may not be known
  std::vector<raft::node_id> voters; // the others
  std::vector<raft::node_id> up;     // of these, in the order in which they are asked
};

using addressed_request = std::pair<raft::node_id, patch_request>;

/// Stays with a peer while it answers.
class peer_rotation {
public:
  using nanos = std::chrono::nanoseconds;

  /// The peer to ask, if a request is due.
  std::optional<raft::node_id> take(const std::vector<raft::node_id>& peers, nanos now);
  void on_answer() { ask_at_ = nanos::min(); }
  nanos next_due() const { return ask_at_; }

private:
  nanos ask_at_ = nanos::min(); // the minimum: a new request is due
  std::size_t place_ = 0, misses_ = 0;
};

class message_fetch {
public:
  using nanos = std::chrono::nanoseconds;

  /// `id` tells its answers from those to earlier searches.
  message_fetch(std::uint64_t id, std::vector<storage::sequence_range> missing);

  /// Also gives up the sequences that all voters lack.
  std::optional<addressed_request> take_request(const patch_peers& peers, nanos now);
  /// False: it has changed nothing.
  bool on_note(raft::node_id from, const patch_note& note);
  nanos next_due() const { return rotation_.next_due(); }

  bool is_done() const { return open_.empty(); }
  /// Unless it is done: all before this sequence is settled.
  stream_seq next() const { return open_.back().first; }

  // The owner may take these.
  std::string fetched; // effects
  std::uint64_t messages = 0;
  std::vector<storage::sequence_range> lost;

private:
  void pass(stream_seq next);

  std::uint64_t id_;
  std::vector<storage::sequence_range> open_; // the first is at the back
  std::map<raft::node_id, stream_seq> lacks_before_;
  raft::term_number term_{};
  peer_rotation rotation_;
};

class removal_sweep {
public:
  using nanos = std::chrono::nanoseconds;

  /// `first` has the whole range.
  explicit removal_sweep(const patch_request& first) : first_(first) {}

  std::optional<addressed_request> take_request(const patch_peers& peers, nanos now);
  /// True: the owner has to apply its bytes.
  bool on_note(raft::node_id from, const patch_note& note);
  nanos next_due() const { return rotation_.next_due(); }
  /// One peer without a hole has told all, or else each voter.
  bool is_done(const patch_peers& peers) const;

private:
  struct progress {
    stream_seq next{};
    bool is_whole = true;
  };

  bool has_told_all(raft::node_id peer) const;

  patch_request first_;
  std::map<raft::node_id, progress> peers_;
  raft::term_number term_{};
  peer_rotation rotation_;
};

} // namespace troupe::jetstream
