// Where the monitoring pages get their values: the node implements this.
//
// Methods are called on the threads that render pages, several at a time, and may block for a
// bounded time, e.g. while reactors answer a message. An error becomes status 503 with the context
// as text.
#pragma once

#include "actors/observe/busy_snapshot.hpp"
#include "actors/observe/cluster_snapshot.hpp"
#include "actors/observe/gateway_snapshot.hpp"
#include "actors/observe/incidents.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/leaf_snapshot.hpp"
#include "actors/observe/migration_progress.hpp"
#include "actors/observe/mqtt_snapshot.hpp"
#include "actors/observe/snapshots.hpp"
#include "protocol/auth/claims.hpp"
#include "protocol/monitor/page_options.hpp"
#include "protocol/result.hpp"
#include "storage/backup/backup_history.hpp"
#include "storage/files/sync_meter.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::http {

using troupe::connection_state;
using troupe::health_request;

struct connections_request {
  connection_state state = connection_state::open;
  std::string account;    // empty: all. The source filters by it and tells whether it exists.
  bool want_subs = false; // fill connection_snapshot::subs
  uint64_t cid = 0;       // 0: all; else no other is needed
  bool lagging = false;   // only open ones that do not keep up with their messages
};

struct subs_request {
  std::string account; // empty: all
  bool want_subs = false;
};

using observe::routed_interest;

/// What is wanted of the accounts in node_snapshot::accounts.
struct accounts_request {
  enum class depth : uint8_t { nothing, names, figures } what = depth::nothing;
  std::string account; // empty: all
};

/// How the reloads of the configuration have ended.
struct reload_outcomes {
  uint64_t done = 0, failed = 0;
  bool last_failed = false;
};

struct certificate_facts {
  std::string use; // client, websocket, mqtt, route, leafnode, gateway
  std::string file;
  std::chrono::sys_seconds not_after; // the earliest of its chain
};

/// What is known without asking a reactor. A limit or size of 0 is unknown.
struct process_facts {
  uint64_t descriptors = 0, descriptors_max = 0;
  uint64_t descriptors_reserved = 0; // for JetStream: no connection gets them
  uint64_t disk_bytes = 0, disk_free_bytes = 0; // of JetStream's directory
  std::optional<uint64_t> last_backup; // see storage/backup/backup_stamp.hpp
  std::vector<storage::backup_record> backups;
  storage::sync_figures syncs;
  uint64_t log_lines_lost = 0;
  std::vector<certificate_facts> certificates;
  std::vector<operator_claims> operators;
  observe::incident_table incidents;
  std::vector<observe::lane_snapshot> lanes;
};

class monitor_source {
public:
  virtual ~monitor_source() = default;
  virtual reload_outcomes reloads() { return {}; }
  virtual process_facts process() { return {}; }
  /// What these servers of the cluster answer to STATUSZ or STATSZ, by their ids.
  virtual std::map<std::string, std::string> ask_peers(const std::vector<std::string>&) { return {}; }
  using reply_handler = std::function<void(const result<std::string_view>&)>;
  /// Sends a request in the system account, and returns at once. The handler runs on any thread and
  /// must not wait. Errors: `not_found` without responders, `unavailable` after the timeout.
  virtual void ask_system(const std::string& /*subject*/, const std::string& /*body*/,
                          std::chrono::nanoseconds /*timeout*/, const reply_handler& then) {
    then(error{errc::not_found, {}});
  }
  /// The servers with JetStream behind routes and gateways.
  virtual std::vector<observe::jetstream_peer> jetstream_peers() { return {}; }
  /// Names of the servers behind leaf connections with a second JetStream in this domain.
  virtual std::vector<std::string> second_jetstreams() { return {}; }
  virtual observe::migration_progress migration() { return {}; }
  virtual observe::busy_snapshot busy() { return {}; }
  virtual bool is_removed_from_jetstream() { return false; }
  /// Logins refused because their accounts are not pinned.
  virtual uint64_t pinned_account_fails() { return 0; }
  virtual result<observe::node_snapshot> node(const accounts_request& accounts = {}) = 0;
  virtual result<std::vector<observe::reactor_snapshot>> reactors() = 0;
  /// All connections of the wanted states; paging, sorting and other filters happen here in http/.
  virtual result<observe::connections_snapshot> connections(const connections_request& request) = 0;
  virtual result<observe::subs_snapshot> subscriptions(const subs_request& request) = 0;
  /// Empty without a cluster.
  virtual result<observe::cluster_snapshot> cluster(routed_interest) {
    return observe::cluster_snapshot{};
  }
  virtual result<observe::gateway_snapshot> gateways(routed_interest) {
    return observe::gateway_snapshot{};
  }
  virtual result<observe::leaf_snapshot> leafs(routed_interest) { return observe::leaf_snapshot{}; }
  /// nullptr without JetStream.
  virtual result<observe::jetstream_snapshot_ptr> jetstream(const observe::jetstream_query&) {
    return observe::jetstream_snapshot_ptr{};
  }
  virtual std::vector<observe::mqtt_account> mqtt(const observe::mqtt_query&) { return {}; }
  /// The tree of actors, with or without those of connections.
  virtual result<observe::actor_snapshot> actors(bool with_connections) = 0;
  /// Arguments have been checked already.
  virtual observe::health_snapshot health(const health_request& request) = 0;
};

} // namespace troupe::http
