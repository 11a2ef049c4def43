// The routes of a server, by the server at their other end and their place there.
//
// Pure. A place has at most one route; a connection that wants a taken one may wait for it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/cluster/topology.hpp"

namespace troupe::cluster {

struct slot_holder {
  link_id route{};
  bool confirmed = false;         // the other end knows of the route too
  std::optional<link_id> waiting; // for this place
};

struct remote_server {
  peer_info info; // as it first introduced itself, with the address where others reach it
  std::map<route_slot, slot_holder> slots;
  size_t turn = 0; // which of the places without a route is tried next
  /// If that server dialed first: when this one dials the routes that are still missing.
  nanos routes_due = nanos::max();
  /// Pinned routes that it has yet to hear of: the gossip mark, by server id and account.
  std::map<std::pair<std::string, std::string>, uint8_t> untold;
};

class peer_table {
public:
  explicit peer_table(const topology_settings& settings) : settings_(settings) {}

  remote_server* find(std::string_view server_id);
  remote_server& add(const peer_info& info);
  void remove(std::string_view server_id);
  std::map<std::string, remote_server, std::less<>>& all() { return remotes_; }
  const std::map<std::string, remote_server, std::less<>>& all() const { return remotes_; }

  /// How many routes the pool to this server has; the larger of both servers' wishes counts.
  int32_t pool_size(const peer_info& other) const;
  /// A place to this server that has no route yet.
  std::optional<route_slot> vacant(const remote_server& remote) const;
  /// Whether any server has such a place.
  bool has_vacancy() const;
  /// Why an accepted connection may not have this place, in nats-server's words; empty: it may.
  std::string refusal(const route_slot& slot, const peer_info& other) const;

  /// Whether both servers have one.
  bool has_pool(const peer_info& other) const;

private:
  const topology_settings& settings_;
  std::map<std::string, remote_server, std::less<>> remotes_;
};

} // namespace troupe::cluster
