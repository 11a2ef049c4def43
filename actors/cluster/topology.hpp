// What the cores of a cluster have in common: names of connections and places, and what the owner
// provides.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "actors/links/link_values.hpp"
#include "protocol/client/error_text.hpp"
#include "protocol/peer/documents.hpp"

namespace troupe::cluster {

using nanos = std::chrono::nanoseconds;

using links::link_id;
using links::login_verdict;
using links::route_address;

/// A route's place among those to the same server: in the pool, or the one that is dedicated to an
/// account.
struct route_slot {
  std::string account;
  int32_t index = 0;
  auto operator<=>(const route_slot&) const = default;
};

struct topology_settings {
  /// What INFO says of this server. `cluster_dynamic`: the cluster's name was made up and may
  /// change; `route_pool_size` 0: one route to each server carries all accounts.
  peer_info self;
  std::vector<route_address> routes;
  /// Accounts with a route of their own; only with a pool.
  std::vector<std::string> accounts;
  /// What other servers have to show, and this one too where others told of it; both empty:
  /// nothing.
  std::string user, pass;
  /// How often such a server is dialed in vain; 0: for an hour.
  int64_t connect_retries = 0;
  /// Waits between dials grow from 1 s to 30 s.
  bool connect_backoff = false;
};

/// Carries out what `topology_core` decides. No call may come back into the core.
class topology_port {
public:
  /// Opens a connection; `on_closed` if it cannot be.
  virtual void dial(link_id link, const route_address& to) = 0;
  /// The connection is a route from now on, in this place.
  virtual void admit(link_id link, const route_slot& slot) = 0;
  /// Closes the connection, after `-ERR` with this text unless it is empty. No `on_closed` has to
  /// follow.
  virtual void close(link_id link, closed_reason why, std::string_view err) = 0;
  /// Sends PING; the answer is `on_pong`.
  virtual void probe(link_id link) = 0;
  /// Sends INFO about another server.
  virtual void tell(link_id link, const peer_info& other) = 0;
  /// The cluster's name is another one from now on.
  virtual void rename_cluster(std::string_view name) = 0;
  /// A server came or went, or its clients shall leave it.
  virtual void peers_changed() = 0;
  /// A peer is connected to the other cluster that `about` names.
  virtual void on_gateway_gossip(const peer_info& /*about*/) {}
  virtual void log_error(std::string_view text) = 0;
  virtual void log_warning(std::string_view text) = 0;
  /// A number in [0, bound), for jitter.
  virtual uint64_t random(uint64_t bound) = 0;

protected:
  ~topology_port() = default;
};

} // namespace troupe::cluster
