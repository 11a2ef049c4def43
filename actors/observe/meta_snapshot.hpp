// A node's state in its JetStream cluster, for monitoring.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "actors/observe/release_snapshot.hpp"
#include "protocol/jetstream/cluster_info.hpp"

namespace troupe::observe {

struct group_snapshot;

struct restart_record {
  std::uint64_t restarts = 0;
  std::string last_error;
};

struct meta_snapshot {
  bool is_single = false;  // no other node can replicate: this one serves the API alone
  bool has_domain = false; // it has founded or joined a cluster
  std::string awaited;     // before it can found one: "a connection to ..."
  std::string conflict;    // the servers that have streams of another cluster
  std::string failure;     // of its member of the meta group
  restart_record restarted;
  bool is_offline = false;     // that member has failed too often
  bool is_below_floor = false; // the failure is that the cluster's protocol level is too low

  bool stands_aside = false;           // it is unfit while a peer is fit, so it hears no leader
  std::vector<std::string> sick_peers; // they count as offline for their disks, and still answer

  std::chrono::nanoseconds clock_error{}; // by which the system's clock is ahead, if it is wrong
  bool is_clock_unverified = false;

  cluster_info group;    // of the meta group: name, leader and replicas
  std::string leader_id; // empty: it knows of no leader
  std::size_t voters = 0;
  std::uint64_t pending = 0; // entries that it has not applied
  bool is_leader = false, is_current = false;
  bool is_voter = false; // or it has joined through a leaf connection, and is not to vote
  bool has_applied_catalog = false; // its streams were opened as a current catalog has them
  bool counts_as_current = false;   // for /healthz: also during a short election
  std::shared_ptr<const group_snapshot> member; // nullptr: it has none
  release_snapshot releases;
};

} // namespace troupe::observe
