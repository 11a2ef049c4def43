// The Raft groups of a node and the streams of its JetStream cluster, for monitoring.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/cluster_info.hpp"

namespace troupe::observe {

/// The `replica_trouble` of a replica with damaged files.
inline constexpr std::string_view hole_trouble = "replica is damaged and being repaired";
/// That of a replica which copies from its leader what it lacks.
inline constexpr std::string_view catch_up_trouble = "stream catching up";

/// How far a replica has copied its leader's messages. Both are 0 without a transfer.
struct transfer_position {
  std::uint64_t next = 0, last = 0; // sequences
};

/// One member of a group. The group's `cluster_info` has its name and the other members.
struct group_snapshot {
  std::string self, leader, vote; // peer ids; empty: none
  std::uint64_t term = 0, committed = 0, applied = 0;
  std::uint64_t first_index = 0, last_index = 0, last_term = 0; // of the log
  std::uint64_t voters = 0;
  std::uint64_t leaders_seen = 0; // terms with a leader, since the member's start
  std::optional<api_time> leader_since;
  bool is_voter = false, is_receiving = false, is_in_doubt = false;
  transfer_position transfer;
  std::uint64_t leader_committed = 0; // as last heard

  bool is_leader() const { return !leader.empty() && leader == self; }
};

/// Of all groups, since the start of JetStream.
struct replication_counters {
  std::uint64_t elections_won = 0, quorum_losses = 0;
  std::uint64_t repairs = 0, repaired_messages = 0, scrubbed_bytes = 0;
};

/// The recent repairs of a replica, or the messages that its handovers have dropped.
struct stream_incident {
  std::string account, stream;
  std::uint64_t messages = 0;
  std::chrono::nanoseconds time{}; // of the last one, steady
};

/// A stream of the catalog, with the figures that its leader has sent last.
struct cluster_stream {
  std::string account, name;
  std::vector<std::string> subjects;
  bool is_in_memory = false;
  std::vector<std::string> servers; // of its replicas, sorted
  std::string leader;               // empty: none has reported; it may be down by now
  bool has_figures = false;
  std::uint64_t messages = 0, bytes = 0, consumers = 0;
};

/// Two streams of the catalog that take the same messages, each with one such subject.
struct stream_overlap {
  std::string account, stream, subject, other_stream, other_subject;
};

struct replication_snapshot {
  std::string system_account;
  replication_counters counters;
  std::vector<stream_incident> repairs, drops;
  std::vector<cluster_stream> streams;  // if the query asks for them; by account and name
  std::vector<stream_overlap> overlaps; // for a survey
};

} // namespace troupe::observe
