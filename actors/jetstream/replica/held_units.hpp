// The disk work of a replica, held until the entries in it are committed and in the node's log. So
// a stream's files never have to be cut back.
//
// Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "actors/jetstream/commit/commit_thread.hpp"
#include "protocol/raft/ids.hpp"
#include "storage/replica/entry_format.hpp"
#include "storage/replica/replica_files.hpp"

namespace troupe::jetstream {

/// The state that a unit makes durable in both files.
struct durable_state {
  raft::log_position at;
  storage::file_marks marks;
  bool has_erasure = false;
  bool ends_transfer = false;
  storage::format::store_digest digest{};
  raft::log_index cold_mark{};
};

class held_units {
public:
  void add(commit_unit unit, raft::log_index after, const std::optional<durable_state>& state) {
    if (state) states_.emplace_back(unit.number, *state);
    units_.emplace_back(after, std::move(unit));
  }
  /// Units leave in their order.
  std::optional<commit_unit> take(raft::log_index writable) {
    if (units_.empty() || units_.front().first > writable) return std::nullopt;
    commit_unit unit = std::move(units_.front().second);
    units_.pop_front();
    return unit;
  }
  std::optional<durable_state> on_written(std::uint64_t unit) {
    if (states_.empty() || states_.front().first != unit) return std::nullopt;
    const durable_state state = states_.front().second;
    states_.pop_front();
    return state;
  }
  bool is_empty() const { return units_.empty(); }

private:
  std::deque<std::pair<raft::log_index, commit_unit>> units_;
  std::deque<std::pair<std::uint64_t, durable_state>> states_;
};

} // namespace troupe::jetstream
