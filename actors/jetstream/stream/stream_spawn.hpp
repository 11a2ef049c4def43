// From a stream's files to its actor.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/requests/stream_requests.hpp"
#include "actors/jetstream/space/space_meter.hpp"
#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/jetstream/stream/manager_link.hpp"
#include "actors/jetstream/stream/open_reopenings.hpp"
#include "actors/jetstream/stream/opened_store.hpp"
#include "actors/jetstream/stream/stream_messages.hpp"
#include "actors/jetstream/stream/stream_tenant.hpp"
#include "actors/jetstream/stream/subject_formats.hpp"
#include "actors/jetstream/stream/usage_meter.hpp"
#include "actors/observe/lane_snapshot.hpp"
#include "actors/routing/account.hpp"
#include "storage/disk_reserve.hpp"
#include "storage/log/log_records.hpp"
#include "storage/stream_store.hpp"

namespace troupe {
class client_hub;
class work_lane;
} // namespace troupe

namespace troupe::jetstream {

class commit_thread;
class stream_observer;
class stream_role;
struct cold_tools;
struct role_parts;

/// Shared by all streams of the node.
struct stream_tools {
  commit_thread* commits = nullptr;
  work_lane* readers = nullptr;    // for work that waits for the disk
  work_lane* compactors = nullptr; // ... and takes long
  work_lane* memory_compactors = nullptr;
  const storage::disk_reserve* reserve = nullptr;
  space_meter *disk_space = nullptr, *memory_space = nullptr;
  std::vector<client_hub*> hubs;                 // by reactor; they can hold publishers back
  std::atomic<std::uint64_t>* next_id = nullptr; // of clients; streams and consumers have one too
  std::chrono::nanoseconds sync_interval{};      // zero: each message is durable before its PubAck
  std::chrono::nanoseconds scrub_interval{};     // zero: never
  std::uint64_t most_waiting_messages = 100'000;
  std::uint64_t most_waiting_bytes = 128 << 20;
  std::int64_t max_payload = 1 << 20;
  std::shared_ptr<subject_formats> formats = std::make_shared<subject_formats>();
  std::shared_ptr<open_reopenings> reopenings = std::make_shared<open_reopenings>();
  std::shared_ptr<cluster_tools> cluster; // nullptr: the node cannot join a JetStream cluster
  std::shared_ptr<cold_tools> cold;       // nullptr: it has no `cold_storage`
  tenant_factory make_tenant;             // may be empty
};

/// Of a replicated stream.
struct group_setup {
  raft::group_id id{};
  std::vector<raft::node_id> peers; // the first one is to lead at first
  bool is_sound = false;            // this node has never had a replica of it
  storage::stored_group stored{};
  /// Set if the group was to begin with the files of a single replica. Waits for the disk.
  std::function<void()> report_empty_start{};
  std::shared_ptr<stranded_board> standing = std::make_shared<stranded_board>();
};

struct stream_setup {
  std::shared_ptr<const stream_tools> tools;
  routing::account_ptr account;
  std::shared_ptr<manager_link> manager;
  std::shared_ptr<storage::file_system> files;
  storage::store_options store; // its directory exists, and may have a consumer log in memory too
  std::shared_ptr<prepared_store> prepared; // may be null
  stream_config config;
  stream_facts facts;
  consumer_limits limits;
  std::unique_ptr<stream_usage> usage;
  catalog_place place;
  std::optional<group_setup> group;
  std::unique_ptr<stream_role> (*make_role)(const role_parts&) = nullptr;
  std::unique_ptr<stream_observer> (*make_observer)(stream_setup&) = nullptr;
  /// A restored or imported stream subscribes only after the catalog has adopted it, since stamps
  /// need its id.
  bool awaits_catalog = false;
};

/// "Stream 'account > name'", for the log.
std::string label_of(const stream_setup& stream);
observe::job_owner owner_of(const stream_setup& stream);
/// The stream's cluster block, cut to the consumer's replicas. Nothing outside of a cluster.
std::optional<cluster_info> cluster_of_consumer(const stream_setup& stream,
                                                const consumer_config& config);

struct spawned_stream {
  stream_handle handle; // its first order has to be `open_stream`, or else `resumes`
  /// Instead of the message `open_stream`, while no thread drives the reactor.
  std::function<void()> open_now{};
  resume_stream_ptr resumes{};
};

/// Opens or begins the stream's files, for a new actor unless one is `suspended`. Waits for the
/// disk; any thread.
result<spawned_stream> spawn_stream(reactor& home, stream_setup setup,
                                    stream_handle suspended = {});

} // namespace troupe::jetstream
