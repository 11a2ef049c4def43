// The limits of a session store at one moment, and the bounds of a session that follow from them.
// Sizes are bytes, and a limit below 0 is none. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/mqtt/store/store_room.hpp"

namespace troupe::mqtt {

struct store_limits {
  /// `used` counts all streams under the limit, also the store.
  struct meter {
    int64_t limit = -1, used = 0;
  };
  /// The server of another replica.
  struct follower {
    int64_t limit = -1;
    int64_t other_bytes = 0; // of its other streams
    bool is_full = false;    // by its own report
  };

  int64_t bytes = 0, records = 0;        // that the store has
  int64_t max_bytes = -1, max_msgs = -1; // of its stream, where 0 is none too
  int64_t memory_bytes = 0;              // of the process; 0: unknown
  meter account{}, server{};
  std::optional<int64_t> volume_room{}; // of a cluster node
  bool is_disk_full = false;            // here, or at a majority
  std::span<const follower> followers{};

  /// Returns the share of a session by default.
  uint64_t default_share() const;
  /// Returns the room under the tightest limit of any replica.
  store_room room(int64_t max_payload) const;
};

} // namespace troupe::mqtt
