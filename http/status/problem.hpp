// Something that is wrong with a node: what, since when, why, and what to do.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "actors/observe/snapshots.hpp"

namespace troupe::http {

/// In the order in which they are shown: critical ones first, causes before their effects.
enum class problem_kind : uint8_t {
  unresponsive,
  stuck_job,
  certificate_expired,
  operator_expired,
  storage_full,
  stream_failed,
  messages_lost,
  consumers_damaged,
  cold_object_bad,
  stream_quarantined,
  stream_stored_twice,
  streams_not_imported,
  stream_started_empty,
  second_jetstream,
  cluster_conflict,
  old_store,
  duplicate_server,
  level_too_low,
  meta_failed,
  link_down,
  cluster_waiting,
  no_meta_leader,
  no_stream_leader,
  connection_limit,
  reload_failed,
  foreign_jetstream,
  hub_not_extended,
  clock_skew,
  jetstream_peer_down,
  read_failed,
  ids_lost,
  possible_loss,
  replica_damaged,
  replica_repaired,
  replica_behind,
  too_few_replicas,
  streams_closed,
  subjects_overlap,
  handover_failed,
  server_removed,
  log_damaged,
  replication_refused,
  link_lost,
  link_closed,
  client_lagging,
  slow_consumer,
  issuer_failed,
  login_failed,
  tls_failed,
  certificate_expiring,
  operator_expiring,
  backup_failed,
  temporary_store,
  cold_store_failed,
  cold_claim,
  cold_upload_blocked,
  cold_versions,
  storage_low,
  disk_slow,
  stream_full,
  source_failed,
  source_blocked,
  origin_rewound,
  consumer_stalled,
  consumer_lagging,
  acks_dropped,
  dead_letters,
  option_removed,
  option_ignored,
  rate_limited,
  line_refused,
  mqtt_left_out,
  mqtt_store,
  descriptors_low,
  actor_restarted,
  job_failed,
  audit_lines_lost,
  log_lines_lost,
};
inline constexpr size_t problem_kind_count = static_cast<size_t>(problem_kind::log_lines_lost) + 1;

/// Further problems of a kind are only counted.
inline constexpr size_t problems_listed_of_kind = 10;

struct problem_kind_info {
  std::string_view name;
  std::string_view severity; // "critical" or "warning"
  std::string_view counts;   // what problem::count counts
  std::string_view advice;
};
extern const std::array<problem_kind_info, problem_kind_count> problem_kinds;

inline const problem_kind_info& info_of(problem_kind kind) {
  return problem_kinds[static_cast<size_t>(kind)];
}

struct problem {
  problem_kind kind = problem_kind::unresponsive;
  std::string title, reason;
  // The things concerned, where there are any.
  std::string account, user, stream, consumer, link;
  uint64_t cid = 0;

  uint64_t count = 0; // of events; 0: the problem is a state
  observe::wall_time since{};
  observe::wall_time last{}; // the latest event, or when the state was last seen
};

} // namespace troupe::http
