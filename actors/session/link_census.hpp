// The servers that this one has routes and gateways to, and how their JetStream relates to its own.
//
// Pure. `node_context::census()` has the current one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/observe/cluster_snapshot.hpp"
#include "config/options.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe {

/// Whether the node has JetStream, a configured name and a system account; and routes, gateways or
/// a hub to extend.
bool can_replicate(const config::server_options& options);
/// Whether the node asks the hub of this remote to join its JetStream cluster.
bool extends_by(const config::server_options& options, const config::leaf_remote_options& remote);
bool may_extend(const config::server_options& options);
/// Whether it passes a JetStream cluster on to leaf nodes, or to its hub.
bool may_be_extended(const config::server_options& options);

/// Of a node that `may_extend`.
enum class uplink_state : uint8_t {
  none,    // it does not, or its hub has refused
  awaited, // no hub has answered since the start
  shared,
};

/// How much of `$JS.API` passes over the links to one server.
enum class api_border : uint8_t {
  open,
  hidden,    // the server hears no interest in it, and its requests are dropped
  closed,    // as hidden, and its own interest is dropped too
  migrating, // as hidden, and a `migration_border` decides what leaves
  own_gates, // as open, but its gates get no request: under another `domain` both would answer
};

/// Immutable. All lists are sorted.
struct link_census {
  /// The configuration names another cluster, or a route that has not led to this server itself.
  bool has_routes_to_dial = false;
  /// The configured routes and gateways that are not up, as URLs without secrets. A route is also
  /// up if it leads to this server, or to one that is connected in another way.
  std::vector<std::string> awaited;
  size_t peers_up = 0; // servers with a route or a gateway connection
  /// Names of the servers in this domain that can replicate, whether or not this one can.
  std::vector<std::string> raft_peers;
  /// Names of the Troupe servers with JetStream in this domain that cannot replicate.
  std::vector<std::string> unfit_peers;

  std::vector<observe::jetstream_peer> jetstream_peers; // by id
  std::set<std::string> gateways;                       // the clusters that are connected
  uplink_state uplink = uplink_state::none;
  bool must_extend = false; // by `will_extend`, unless the hub has refused

  // The rest is empty while this server has no JetStream.

  std::map<std::string, api_border> borders; // by server id; without the open ones
  std::set<std::string> foreign_clusters;    // behind gateways, with a closed border
  /// A nats-server would count this server in its meta group if STATSZ showed JetStream.
  bool hides_jetstream = false;

  api_border border_to(const std::string& server_id) const;
  bool operator==(const link_census&) const = default;
};
using link_census_ptr = std::shared_ptr<const link_census>;

/// A connected server, by its INFO.
struct linked_server {
  enum class software : uint8_t { nats_server, troupe };

  std::string name, domain;
  std::string gateway; // its cluster; empty: it has a route
  software runs = software::nats_server;
  bool jetstream = false; // only Troupe always tells
  bool can_replicate = false;
  bool operator==(const linked_server&) const = default;
};

/// The part of the census that the supervisor of the routes or of the gateways knows.
struct link_tally {
  bool has_addresses = false;
  std::vector<std::string> awaited;
  std::map<std::string, linked_server> servers; // by id
  bool operator==(const link_tally&) const = default;
};

/// A server's word of itself in the system account.
struct announced_jetstream {
  bool is_on = false;
  std::string domain;
  bool operator==(const announced_jetstream&) const = default;
};

struct census_input {
  bool jetstream = false, can_replicate = false, migrates = false; // of this server
  std::string domain;
  link_tally routes, gateways;
  std::map<std::string, announced_jetstream> announced; // by server id
  bool may_extend = false, will_extend = false;
  std::optional<bool> is_extended{}; // as the hubs have answered
  raft::membership members{};        // of its meta group
};

link_census take_census(const census_input& known);

} // namespace troupe
