// What a server knows of the others in its cluster: the values behind /routez, and behind the
// cluster's part of the other monitoring pages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/observe/link_traffic.hpp"
#include "actors/observe/snapshots.hpp"

namespace troupe::observe {

/// What is wanted of the subscriptions that other servers have told of.
enum class routed_interest : uint8_t { nothing, count, list };

/// A route, or an address in the configuration where there should be one.
struct route_snapshot {
  uint64_t rid = 0; // 0: there is no connection
  std::string remote_id, remote_name;
  bool dialed = false;     // by this server
  bool configured = false; // the configuration names the other one
  std::string address;     // as dialed; empty: the other server dialed, or it is not known
  std::string ip;
  int port = 0;
  wall_time start{};
  wall_time last_activity{};
  nanoseconds rtt{0}; // 0: not measured yet
  int64_t pending_bytes = 0;
  uint64_t in_msgs = 0, out_msgs = 0, in_bytes = 0, out_bytes = 0;
  uint64_t dropped_msgs = 0; // because the other server lagged behind
  std::string account;       // a route for this one alone
  std::string compression;
  std::optional<config::subject_permission> imports, exports; // as the other server has told
  uint64_t subscriptions = 0;     // of the other server; only when the query asks
  std::vector<sub_snapshot> subs; // likewise
  uint64_t losses = 0;            // how often the connection to this server was lost
  uint64_t planned_losses = 0;    // of those, the ones by its lame duck mode
  std::string last_error;
  std::optional<unsigned> reactor; // of its actor
  uint64_t mailbox_depth = 0;

  /// What operators know it by.
  const std::string& name() const { return remote_name.empty() ? address : remote_name; }
};

/// Another server chooses its own id. Check it before it becomes a token of a subject.
bool is_plain_server_id(std::string_view id);

/// A server with JetStream at the other end of a route or a gateway.
struct jetstream_peer {
  enum class relation : uint8_t {
    replicates, // with this one
    nats_server,
    unfit_here, // this server's configuration rules out replication
    unfit_there,
    other_domain,
  };

  std::string server_id, name, domain;
  relation is = relation::replicates;
  bool is_foreign = false; // no `$JS.API` interest passes between the two
  bool operator==(const jetstream_peer&) const = default;
};

/// For the log and the list of problems: the effect of a second JetStream, and the remedy.
std::string describe_separation(const jetstream_peer& peer);

struct cluster_snapshot {
  std::string name;                    // empty: there is no cluster
  int port = 0;                        // where other servers connect
  std::vector<route_snapshot> routes;  // by the other server's id
  std::vector<route_snapshot> missing; // configured, but without a connection
  std::vector<ended_link> ended{};     // the latest ones
  std::vector<std::string> leavers{};  // servers that are in lame duck mode, or have left by it
};

} // namespace troupe::observe
