// Tells of one replica: its cluster block, its health, its advisories and its counters.
//
// Part of `stream_replica`.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/jetstream/report/commit_distance.hpp"
#include "actors/jetstream/report/election_grace.hpp"
#include "actors/jetstream/report/group_advisories.hpp"
#include "actors/jetstream/report/leader_watch.hpp"
#include "actors/jetstream/report/transit_grace.hpp"
#include "actors/observe/meta_snapshot.hpp"
#include "protocol/jetstream/consumer_info.hpp"

namespace troupe::jetstream {

class replica_report {
public:
  /// `files` is the replica's own member, empty while it has none.
  replica_report(const replica_parts& stream, const group_view& group,
                 const std::optional<storage::replica_files>& files);
  ~replica_report();
  replica_report(const replica_report&) = delete;
  replica_report& operator=(const replica_report&) = delete;

  /// At the end of each turn, outside of matches.
  void on_turn(bool is_serving);
  /// Before `on_turn`: its node has no room for what it lacks.
  void set_blocked(bool is_blocked) { is_blocked_ = is_blocked; }
  /// The replica has begun to serve, and has loaded its consumers.
  void on_lead();

  /// The replica has damaged files, and is being repaired.
  void set_hole(bool has_hole);
  /// A repair has ended, and has fetched so many messages from peers.
  void on_repaired(std::uint64_t messages) const;
  void on_scrubbed(std::uint64_t bytes) const;

  cluster_info describe() const;
  std::shared_ptr<const observe::group_snapshot>
  snapshot(const observe::transfer_position& transfer) const;
  /// As far as a follower knows them.
  std::vector<consumer_info> stored_consumers() const;

private:
  commit_distance::state measure_distance();
  void report_health();
  bool lacks_former_peer() const;
  void advise_lost_quorum();
  bool has_advisories(const consumer_config& config) const;

  replica_parts s_;
  group_view group_;
  const std::optional<storage::replica_files>& files_;
  leader_watch watch_;
  commit_distance distance_;
  election_grace grace_;
  transit_grace transit_;
  group_advisories advisories_;
  std::optional<api_time> leader_since_; // while it serves
  std::string_view trouble_;             // as told to the manager
  bool is_in_transit_ = false;           // the same
  bool is_blocked_ = false;
  bool has_hole_ = false;
};

/// Of a follower: those that serve mirrors and sources, which no info counts.
std::int64_t count_direct_consumers(const storage::consumer_log& log);

} // namespace troupe::jetstream
