// Notes that show a replica's staged state, held until that is committed. One for each peer.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/replica/replica_notes.hpp"

namespace troupe::jetstream {

class held_notes {
public:
  using nanos = std::chrono::nanoseconds;
  using addressed_notes = std::vector<std::pair<raft::node_id, std::string>>;

  void hold(raft::node_id to, replica_note note, raft::log_index after, nanos now) {
    held_note& held = notes_.try_emplace(to, held_note{after, now, {}}).first->second;
    held.after = after;
    held.note = std::move(note);
  }

  addressed_notes take_ready(raft::log_index committed, level_number level) {
    addressed_notes out;
    for (const auto& [to, held] : notes_)
      if (held.after <= committed) out.emplace_back(to, encode_note(held.note, level));
    std::erase_if(notes_, [committed](const auto& one) { return one.second.after <= committed; });
    return out;
  }

  /// Of the oldest; nanos::max() if there is none.
  nanos held_since() const {
    nanos oldest = nanos::max();
    for (const auto& [to, held] : notes_)
      oldest = std::min(oldest, held.since);
    return oldest;
  }

private:
  struct held_note {
    raft::log_index after{};
    nanos since{};
    replica_note note;
  };

  std::map<raft::node_id, held_note> notes_;
};

} // namespace troupe::jetstream
