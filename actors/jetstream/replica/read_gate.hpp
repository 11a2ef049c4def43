// When a follower may answer the direct gets that wait at it.
//
// It asks its leader for the commit index, once for all gets that have come, and applies up to
// there first. So a client reads its own writes. Without a leader after a moment, or if that is
// silent, it answers with what it has. A follower that is too far behind leaves the gets to the
// others for a while.
//
// Pure; times are those of the steady clock. Gets are numbered in the order of their arrival.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "actors/jetstream/replica/replica_notes.hpp"

namespace troupe::jetstream {

class read_gate {
public:
  using nanos = std::chrono::nanoseconds;

  struct input {
    std::uint64_t newest_get = 0; // that waits; 0: none does
    raft::node_id leader{};
    raft::log_index applied{};
  };

  /// Returns the request for the leader, if one is due.
  std::optional<commit_request> advance(const input& in, nanos now) {
    if (in.leader != raft::node_id{}) elected_by_ = nanos::max();
    else elected_by_ = std::min(elected_by_, now + election);
    if (is_open_round() && (!goal_ || in.applied < *goal_)) {
      if (!goal_ && in.leader != leader_) asked_ = readable_;
      else if (now < due_) return std::nullopt;
      else if (goal_) return withdraw(now);
    }
    readable_ = asked_;
    if (in.newest_get <= readable_) return std::nullopt;
    asked_ = in.newest_get;
    goal_.reset();
    leader_ = in.leader;
    due_ = now + patience;
    if (leader_ != raft::node_id{}) return commit_request{asked_};
    due_ = elected_by_;
    if (now >= due_) readable_ = asked_;
    return std::nullopt;
  }

  void on_note(const commit_note& note) {
    if (note.number == asked_ && !goal_) goal_ = note.upper;
  }

  /// The gets up to this one may be answered.
  std::uint64_t readable() const { return readable_; }
  bool is_withdrawn(nanos now) const { return now < withdrawn_until_; }
  nanos withdrawn_until() const { return withdrawn_until_; }
  nanos next_due() const { return is_open_round() ? due_ : nanos::max(); }

private:
  static constexpr std::chrono::milliseconds election{250}, patience{500}, withdrawal{2000};

  bool is_open_round() const { return asked_ > readable_; }
  std::nullopt_t withdraw(nanos now) {
    asked_ = readable_;
    withdrawn_until_ = now + withdrawal;
    return std::nullopt;
  }

  std::uint64_t readable_ = 0, asked_ = 0;
  std::optional<raft::log_index> goal_;
  raft::node_id leader_{};
  nanos due_{}, elected_by_ = nanos::max(), withdrawn_until_ = nanos::min();
};

} // namespace troupe::jetstream
