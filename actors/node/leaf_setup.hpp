// From the leafnodes block to the node's leaf connections.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/node/listener.hpp"
#include "actors/observe/leaf_snapshot.hpp"
#include "actors/session/gather.hpp"
#include "actors/session/session_messages.hpp"
#include "config/options.hpp"
#include "protocol/result.hpp"

namespace troupe {

class reactor;
namespace links {
class link_environment;
}
class link_directories;

/// Whether leaf nodes connect to the node, or it has remotes.
bool has_leafs(const config::server_options& options);
/// Whether the listener or a remote has certificates checked by OCSP.
bool judges_leaf_peers(const config::leaf_options& options);

/// The node's leaf connections. Belongs to the thread that has the node. Without a listener and
/// remotes it has no socket and no thread, and waits for a reload that brings the first remote.
class leaf_service {
public:
  /// Binds the port for leaf nodes, adds it to `not_open` and reads their rules.
  static result<std::unique_ptr<leaf_service>> bind(const node_policy& policy,
                                                    std::vector<bound_socket>& not_open);
  leaf_service();
  ~leaf_service();

  /// Spawns the supervisor of the leaf connections.
  void open(reactor& home, const std::shared_ptr<node_context>& node,
            const std::vector<hub_handle>& hubs, std::shared_ptr<links::link_environment> links);
  /// Before a reload: whether its remotes and certificates can be used. Any thread.
  result<void> check(const node_policy& policy) const;
  /// After each reload, whatever changed: users and accounts matter too. Any thread.
  void reload(const node_policy& policy);
  /// The cluster's name, and the `url()` of its other servers. Any thread, after `open`.
  void cluster_changed(std::string name, std::vector<std::string> peer_urls);
  /// The node takes no more leaf nodes and will end. Any thread.
  void enter_lame_duck();
  /// Tells the log of it.
  void announce(const config::server_options& options) const;
  /// Asks for the end of all connections; the actor system waits for it. The service has to
  /// outlive that.
  void close();

  // Any thread that may wait, until `close`.
  result<observe::leaf_snapshot> report(caf::actor_system& system,
                                        const link_directories& directories,
                                        observe::routed_interest what) const;
  /// Adds the leaf connections to those of clients. As `report`.
  result<void> add_connections(caf::actor_system& system, const link_directories& directories,
                               const connections_query& wanted, connections_report& to) const;
  /// Closes a connection; false: none has this id.
  bool kick(caf::actor_system& system, uint64_t id) const;

  /// For supervision; answers `describe_query`.
  caf::actor actor() const;
  /// Where leaf nodes connect; 0: nowhere.
  uint16_t port() const;
  /// "host:port" for `leafnode_urls` in the INFO of routes; empty: nothing is advertised.
  std::string url() const;

private:
  struct inside;
  std::unique_ptr<inside> inside_;
};

} // namespace troupe
