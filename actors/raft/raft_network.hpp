// The ports of all reactors and the liveness actor of a node.
//
// Thread: any. The actors start with their reactors' next turn; a group may attach before.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/raft/log_writer.hpp"
#include "actors/raft/raft_port.hpp"
#include "actors/reactor/driver_pool.hpp"
#include "actors/routing/account.hpp"
#include "actors/routing/silent_servers.hpp"

namespace troupe::raft {

class store_lineage;

struct network_setup {
  driver_pool* drivers = nullptr;
  routing::account_ptr system_account;
  client_id id{};
  std::shared_ptr<memory_budget> memory = std::make_shared<memory_budget>();
  node_id self{};
  std::shared_ptr<store_lineage> lineage; // may be null
  std::string jetstream_domain; // the option `domain`: with another one, only members meet
  node_facts facts;
  shared_level level;
  std::vector<node_id> voters; // of the meta group, as stored
  /// Called with each regular beat, on reactor 0.
  std::function<log_health()> check_log;
  /// Likewise. When its result changes, all groups are woken: those that rest do not look.
  std::function<unsigned()> check_reluctance;
  /// Called on reactor 0 with each change.
  std::function<void(routing::silent_servers_ptr)> on_silent;
  /// The node has to stop: an actor or the log has failed, or a receiver has thrown. Any thread.
  std::function<void(std::string reason)> on_failure;
};

class raft_network {
public:
  explicit raft_network(network_setup setup);
  /// Stops it. Before the end of `drivers`.
  ~raft_network();
  raft_network(const raft_network&) = delete;
  raft_network& operator=(const raft_network&) = delete;

  /// Valid while the network exists; after `stop` it sends and delivers nothing.
  raft_port& port(reactor_index r) const;
  memory_budget& memory() const;
  /// See `raft_port::stands_aside`.
  bool stands_aside() const;
  /// On reactor 0. A change is announced at once.
  void set_facts(node_facts facts);
  /// On reactor 0.
  void set_voters(std::vector<node_id> voters);
  /// Says goodbye to the peers and ends the actors, before the accounts' shards end. Does not wait:
  /// a call of `check_log` or of a receiver that has begun on another thread goes on.
  void stop();

private:
  struct parts;
  const std::unique_ptr<parts> parts_;
};

} // namespace troupe::raft
