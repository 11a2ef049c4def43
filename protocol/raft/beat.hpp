// The message by which a node tells all others that it lives, four times a second.
//
// Pure. It is JSON, and unknown members are ignored, so that nodes of all levels can read it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/raft/envelope.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::raft {

inline constexpr std::size_t most_peers = 1024, most_node_tags = 1024;
inline constexpr std::size_t most_beat_bytes = std::size_t{128} * 1024;

/// A node's description of itself in its beats.
struct node_facts {
  std::string name, cluster;
  std::vector<std::string> tags;
  domain_id domain{};
  bool has_streams = false;                    // its domain has some, or without a domain its store
  std::int64_t memory_room = 0, disk_room = 0; // bytes that streams may reserve; -1: any
  bool is_outpost = false;                     // it extends the JetStream of a hub, or may do so
  level_number domain_level = floor_level;     // at which it writes
  /// At its limit: it takes no new replicas of that kind.
  bool is_memory_full = false, is_disk_full = false;
  /// Its member of the meta group has failed for good, so it follows no change of the catalog.
  bool is_meta_offline = false;
  bool finds_cold_claim = false; // it may write to its cluster's cold store
  bool operator==(const node_facts&) const = default;
};

/// How far a store has got: `actors/raft/lineage_core.hpp`.
struct store_mark {
  std::uint64_t run = 0, frames = 0; // run 0: no mark
  bool operator==(const store_mark&) const = default;
};
struct peer_mark {
  node_id node{};
  store_mark mark;
  bool operator==(const peer_mark&) const = default;
};

/// Bounds of a `clock_reading`, so that no sum overflows: 18 years, and the year 2189.
inline constexpr std::int64_t longest_uptime = std::int64_t{1} << 59;
inline constexpr std::int64_t latest_epoch = 12 * longest_uptime;

/// The sender's clocks, in nanoseconds. An epoch is a time since 1970 less the steady time.
struct clock_reading {
  std::int64_t steady = 0, system_epoch = 0;
  std::optional<std::int64_t> agreed_epoch{}; // of the time that a majority has confirmed
  /// For each of `hears`: that peer's steady clock is at least so far ahead.
  std::vector<std::int64_t> leads{};
  bool operator==(const clock_reading&) const = default;
};

struct beat {
  level_number level = own_release().level; // the highest that the sender speaks
  node_id sender{};
  incarnation start{};
  std::uint32_t reactors = 1;
  bool is_fit = false;
  bool is_leaving = false; // the last beat of this incarnation
  node_facts facts;
  std::vector<incarnation> hears;             // of the peers that it hears
  std::string release{own_release().version}; // empty: it tells none
  store_mark store{};
  std::vector<peer_mark> peer_stores{}; // as it has heard them last, also before its start
  std::optional<clock_reading> clock{}; // nothing: it has none, or one beyond the bounds
  bool has_sick_disk = false;           // its log is late. If it is unfit, that is the only reason
  bool awaits_floor =
      false; // its store stays closed until it may rise: `actors/raft/floor_core.hpp`

  bool operator==(const beat&) const = default;
};

std::string write_beat(const beat& from);
/// Nothing: it is malformed or too long.
std::optional<beat> read_beat(std::string_view payload);

} // namespace troupe::raft
