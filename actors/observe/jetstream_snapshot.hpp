// What monitoring is told of JetStream: accounts with what they use, and their streams.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/observe/job_snapshot.hpp"
#include "actors/observe/meta_snapshot.hpp"
#include "config/jetstream_options.hpp"
#include "protocol/jetstream/account_info.hpp"
#include "protocol/jetstream/consumer_info.hpp"
#include "protocol/jetstream/stream_info.hpp"

namespace troupe::observe {

/// Of those that a consumer has yet to deliver or to get an ack for.
struct oldest_message {
  std::uint64_t sequence = 0; // 0: there is none
  /// When it was stored, or 0. It may wait for the disk; may be empty.
  std::function<std::int64_t()> read_time{};
};

struct stream_snapshot {
  stream_info info;
  std::vector<consumer_info> consumers;
  std::shared_ptr<const group_snapshot> member{};              // nullptr: it has one replica
  oldest_message oldest{};                                     // of the consumer that a query names
  std::map<std::string, std::string> offline_consumers{};      // the first few, with their reasons
  std::map<std::string, restart_record> restarted_consumers{}; // the first few
  std::map<std::string, job_snapshot> jobs{};                  // of consumers with such options
  std::vector<held_key> keys{};                                // of the consumer that a query names
  std::vector<consumer_info> direct_consumers{};               // of mirrors and sources

  /// A replica that does not lead. Its consumers are stored state, without pending counts.
  bool is_follower() const {
    return info.cluster && !info.cluster->raft_group.empty() && !info.cluster->leader_since;
  }
};

/// A stream as its supervisor knows it, without asking it.
struct stream_status {
  std::string name;
  std::string offline; // the reason; empty: it runs
  std::string write_error;
  std::string last_error;      // of its last restart
  std::string replica_trouble; // why it is not current
  bool is_replicated = false;
  bool is_left_out = false; // of `streams`, by a survey
  std::uint64_t restarts = 0;
  std::chrono::nanoseconds uptime{};
  bool awaits_release = false; // offline, and its files are kept for the later one that wrote them
  bool is_in_transit = false;  // a change of peers fills or removes this replica
};

/// Of an account that has JetStream. Lists are in the order of the names.
struct jetstream_account_snapshot {
  std::string name, name_tag;
  jetstream_account_info info;
  std::vector<stream_status> statuses;
  std::vector<stream_snapshot> streams; // those that run
  std::uint64_t consumers_left_out = 0; // of the streams that are left out
};

struct cold_snapshot;
struct replication_snapshot;
struct store_snapshot;

struct jetstream_snapshot {
  std::vector<jetstream_account_snapshot> accounts;
  std::uint64_t memory = 0, storage = 0, reserved_memory = 0, reserved_storage = 0; // bytes
  std::uint64_t account_count = 0, replicated_streams = 0;
  std::uint64_t headroom = 0;        // bytes of a cluster node's volume that take no messages
  config::jetstream_options options; // with the limits in force, without keys
  std::string directory;
  bool is_temporary = false; // a reboot, or a stop of the service, may empty `directory`
  api_statistics api;
  std::optional<meta_snapshot> meta;           // nothing: the node cannot join a JetStream cluster
  std::shared_ptr<const store_snapshot> store; // from the depth `statuses` on
  std::shared_ptr<const replication_snapshot> replication; // with `meta`
  std::shared_ptr<const cold_snapshot> cold{};             // nullptr: no `cold_storage`
  std::chrono::nanoseconds uptime{};
  /// The number of stored streams of each account that is unknown or has no JetStream.
  std::map<std::string, std::size_t> closed_streams{};

  /// It is in a JetStream cluster, or waits to form one.
  bool is_clustered() const { return meta && !meta->is_single; }
};
/// nullptr: the server has no JetStream.
using jetstream_snapshot_ptr = std::shared_ptr<const jetstream_snapshot>;

/// Each level includes those before it. From `streams` on the report waits for reactors.
enum class jetstream_depth : std::uint8_t { totals, statuses, streams, consumers };

struct jetstream_query {
  jetstream_depth depth = jetstream_depth::totals;
  std::string account{}, stream{}; // empty: all
  bool with_cluster_streams = false;
  /// Leaves out what cannot be a problem: consumers without pending messages, and on a large node
  /// the followers that are current.
  bool is_survey = false;
  std::string consumer{}; // a leader reports only this one
  bool only_led = false;  // leaves out all followers
};

/// The members of nats-server's JetStreamStats, without braces.
void write_jetstream_stats(json_writer& w, const jetstream_snapshot& all);
/// The members `config` and `limits`.
void write_jetstream_config(json_writer& w, const jetstream_snapshot& all);
void write_jetstream_limits(json_writer& w, const jetstream_snapshot& all);
/// nats-server's MetaClusterInfo under this name, if the node is clustered.
void write_meta_cluster(json_writer& w, const char* name, const jetstream_snapshot& all);
/// The member `jetstream` of /varz and STATSZ.
void write_jetstream_block(json_writer& w, const jetstream_snapshot& all);

} // namespace troupe::observe
