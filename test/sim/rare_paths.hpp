// The paths that only some seeds take. A search that has missed one proves nothing about it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace troupe::test {

enum class rare_path : uint8_t {
  route_handshake,
  leaf_handshake,
  gateway_handshake,
  compressed_link,
  stale_link,
  refused_duplicate,
  full_window,
  held_by_backlog,
  held_by_reader,
  hurried_past_reader,
  lame_duck,
  prefixed_reply,
  expired_prefix,
  // JetStream
  kill,
  power_cut,
  crash_in_disk_call,
  clean_restart,
  empty_disk,
  pause,
  partition,
  one_way_partition,
  clock_step,
  slow_disk,
  torn_write,
  second_segment,
  unanswered_write_stored,
  duplicate,
  failed_compare,
  purge,
  message_delete,
  redelivery,
  stream_delete,
  stream_update,
  stream_created_again,
  // members
  replaced_peer,
  cancelled_change,
  new_group,
  ended_group,
  deleted_replica,
  removed_server,
  // replication
  shifting_majority,
  damaged_log,
  step_down,
  meta_step_down,
  failover,
  meta_failover,
  reopening,
  transfer,
  fault_in_transfer,
  catalog_transfer,
  doubt,
  flipped_stream,
  cut_stream,
  rotten_segment,
  damaged_catalog,
  full_disk,
  repair,
  direct_get,
};

inline constexpr std::array rare_path_names{
    "a route was admitted",
    "a leaf connection was admitted",
    "a gateway was admitted",
    "a link was compressed",
    "a half-open link timed out",
    "a stubborn peer refused a duplicate route",
    "a write found the window full",
    "a link's backlog held a publisher",
    "a reader behind a link held a publisher",
    "a subscriber behind a link hurried a publisher that a reader held",
    "a peer stopped advertising a lame duck",
    "a reply took its _GR_ prefix",
    "a reply came after its _GR_ prefix had expired",
    "a server was killed",
    "a node lost its power",
    "a server died within a call of its disk",
    "a server stopped cleanly and came back",
    "a server came back with an empty disk",
    "a server was paused",
    "the network was parted",
    "the network was parted in one direction",
    "a wall clock stepped",
    "a disk was slow",
    "a start cut off an interrupted write",
    "a stream had more than one segment",
    "a write without an answer was stored",
    "a repeated publish was a duplicate",
    "a compare-and-set failed",
    "a purge was confirmed",
    "the deletion of a message was confirmed",
    "a message was delivered again",
    "the deletion of a stream was confirmed",
    "the update of a stream was confirmed",
    "a deleted stream was created again",
    "a peer was replaced",
    "a change of peers was cancelled",
    "a stream with one replica began a group",
    "a group ended with one replica",
    "a node deleted a replica that had left it",
    "a server was removed behind a partition",
    "a node that lagged met one that had forgotten",
    "a node's log was damaged",
    "a stream's leader stepped down",
    "the meta leader stepped down",
    "a stream got another leader",
    "the meta group got another leader",
    "a deposed leader opened its files again",
    "a replica copied its stream",
    "a fault hit a transfer",
    "a node copied the catalog",
    "a replica was in doubt",
    "bits flipped in the files of streams",
    "files of streams were cut or removed",
    "bits flipped in the segments of a running server",
    "the file of a node's catalog was damaged",
    "a disk was full",
    "a replica was repaired",
    "a direct get found a message",
};

class path_counts {
public:
  size_t& operator[](rare_path path) { return counts_.at(static_cast<size_t>(path)); }
  void add(const path_counts& more) {
    for (size_t i = 0; i < counts_.size(); ++i)
      counts_.at(i) += more.counts_.at(i);
  }

private:
  std::array<size_t, rare_path_names.size()> counts_{};
};

} // namespace troupe::test
