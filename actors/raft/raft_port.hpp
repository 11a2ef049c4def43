// The messages of one reactor's groups to and from other nodes, and which of those are up.
//
// A message may be lost or repeated. Large ones travel in pieces and arrive whole.
//
// Thread: its reactor.
#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/raft/memory_budget.hpp"
#include "actors/raft/peer_state.hpp"
#include "actors/raft/raft_rules.hpp"
#include "actors/reactor/reactor.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::raft {

class port_receiver {
public:
  /// From a node of this domain. Outside of matches; `body` lives during the call. False: it is
  /// malformed, which the port counts and logs.
  virtual bool on_message(node_id from, std::string_view body) = 0;
  /// A peer has gone up or down, or has another incarnation or other facts; or this node has.
  virtual void on_peers() = 0;
  /// A piece of a large message has come.
  virtual void on_piece(node_id /*from*/) {}
  /// See `raft_port::admits`.
  virtual void on_admitted() {}

protected:
  ~port_receiver() = default;
};

class raft_port {
public:
  virtual node_id self() const = 0;
  virtual reactor& home() const = 0;
  /// On the reactor of the group's lane. Both may be called from a receiver.
  virtual void attach(group_id group, port_receiver& receiver) = 0;
  virtual void detach(group_id group) = 0;
  /// Outside of matches. The body is the concatenation of the parts, up to 512 MiB. False: it was
  /// dropped, since there is no route to the node, or too much is under way to it.
  virtual bool send(node_id to, lane_number lane, group_id group,
                    std::span<const std::string_view> parts) = 0;
  /// Whether the route has room for so many bytes that could also wait with their group. If not,
  /// `on_admitted` or `on_peers` follows.
  virtual bool admits(node_id /*to*/, group_id /*group*/, std::uint64_t /*bytes*/) { return true; }
  virtual route_load load(node_id /*with*/) const { return route_load::quiet; }
  /// Of the node.
  virtual std::shared_ptr<memory_budget> memory() const {
    return std::make_shared<memory_budget>();
  }
  /// All other nodes that were heard since the start, of any domain, sorted by id. Like the result
  /// of `peer` they are valid during the current handler or call of a receiver.
  virtual std::span<const peer_state> peers() const = 0;
  /// nullptr unless it was heard and is of this domain.
  virtual const peer_state* peer(node_id node) const = 0;
  /// Whether this node's reactors turn and its log commits.
  virtual bool is_fit() const = 0;
  /// Returns whether this node is unfit only because of its log.
  virtual bool has_sick_disk() const { return false; }
  /// Returns whether this node is unfit while a peer is up, which then gets its clients' requests.
  virtual bool stands_aside() const { return false; }
  /// Of all that this node sends and stores.
  virtual level_number level() const = 0;

  bool is_up(node_id node) const {
    const peer_state* state = peer(node);
    return node == self() || (state != nullptr && state->is_up);
  }
  /// Returns whether the node is up, or lacks only a working disk.
  bool is_reachable(node_id node) const {
    const peer_state* state = peer(node);
    return node == self() || (state != nullptr && state->is_reachable());
  }

protected:
  ~raft_port() = default;
};

} // namespace troupe::raft
