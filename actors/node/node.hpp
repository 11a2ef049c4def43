// A whole node in one object: builds drivers, actor system, shards, hubs and listener in order,
// waits for the end, and takes everything down again in the order written in node_actor.hpp.
//
// Belongs to the thread that made it (main, or a test).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/auth/key_port.hpp"
#include "actors/node/reload_actor.hpp"
#include "actors/observe/busy_snapshot.hpp"
#include "actors/observe/cluster_snapshot.hpp"
#include "actors/observe/gateway_snapshot.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/leaf_snapshot.hpp"
#include "actors/session/gather.hpp"
#include "actors/system/system_service.hpp"
#include "config/options.hpp"
#include "protocol/result.hpp"
#include "actors/jetstream/members/operator_order.hpp"

namespace troupe {

namespace jetstream {
class migration_node;
class operator_bus;
struct console_caller;
struct console_request;
} // namespace jetstream

namespace mqtt {
class mqtt_service;
} // namespace mqtt

struct node_context;
class authenticator;

/// A way of one's own to let clients in: from what the configuration asks for, `usual`, to what
/// decides. Called for each kind of listener, at the start and at each reload, on the thread that
/// reads the configuration.
using custom_authentication = std::function<std::shared_ptr<const authenticator>(
  const config::server_options& options, std::shared_ptr<const authenticator> usual)>;

class node {
public:
  /// `hooks`: how the configuration is read again; without, a reload is refused.
  explicit node(config::server_options options, reload_hooks hooks = {});
  ~node();

  /// What the system account shows of the process around the node. Before `start`.
  void serve_system_account(system_hooks hooks);
  /// See `authenticator` (actors/auth/auth_core.hpp). Before `start`.
  void authenticate_by(custom_authentication custom);
  /// Starts listening. The error names what failed and what to do. `before_clients` is called when all
  /// is there and nobody can connect; after an error behind it the node runs and has to be stopped as usual.
  /// `before_streams` is called when the node has its name and id, before it opens its store.
  result<void> start(const std::function<void()>& before_clients = {},
                     const std::function<void()>& before_streams = {});
  /// Whether a signal has ended the start, or the node is about to stop. Any thread.
  bool told_to_stop() const;
  /// Blocks until the node has stopped; returns the process's exit code. Once.
  int wait();
  /// After wait(): ends drivers and actor system. Threads that asked the node for snapshots must
  /// have ended before, or CAF waits for them.
  void finish();
  /// Any thread: as if the process had got this signal; 0 stops it without naming one.
  void signal(int number);

  /// Reads the configuration again, as SIGHUP does, and waits for the outcome. Not a reactor's or
  /// an actor's thread. The error's context says why nothing changed.
  result<void> reload();
  /// Any thread: ends JetStream's wait for other servers. Returns what it has waited for.
  result<std::string> found_cluster() const;
  /// Waits for the outcome, which takes seconds.
  result<std::string> order_cluster(jetstream::operator_order::verb what,
                                    const std::string& stream) const;
  /// Runs a command of `troupe cold`, which may take minutes.
  result<std::string> order_cold(const std::string& verb, const std::string& target) const;
  /// Any thread.
  const reload_record& reloads() const;
  /// Refused because their accounts are not pinned.
  uint64_t unpinned_logins() const;
  /// Sends an `outside_question` to a hub. Any thread, until `finish`.
  void ask_service(std::shared_ptr<const service_question> question,
                   std::function<void(auth_decision)> tell) const;
  /// Of the issuer with that name in the configuration. Any thread; does not wait.
  issuer_endpoints endpoints_of(const std::string& issuer) const;

  /// Those in force; a reload replaces them.
  std::shared_ptr<const config::server_options> options() const;
  const node_context& context() const;
  const std::string& server_id() const;
  /// Where clients connect, once started.
  uint16_t client_port() const;
  /// Where WebSocket clients connect; 0: nowhere.
  uint16_t websocket_port() const;
  /// For operators. From `start` to the end of `wait`; not on a reactor.
  const mqtt::mqtt_service& mqtt() const;
  /// Where MQTT clients connect; 0: nowhere.
  uint16_t mqtt_port() const;
  /// Where other servers connect; 0: nowhere.
  uint16_t cluster_port() const;
  unsigned reactors() const;
  unsigned active_drivers() const;
  /// Any thread; see `reactor::longest_turn`.
  std::chrono::nanoseconds longest_turn(unsigned reactor) const;
  /// Any thread. Asks no reactor.
  observe::busy_snapshot busy() const;

  /// For monitoring; any thread but a reactor's; each blocks at most some seconds.
  result<connections_report> connections(const connections_query& q);
  result<subs_report> subscriptions(const subs_query& q);
  /// Empty without a cluster.
  result<observe::cluster_snapshot> cluster(observe::routed_interest what);
  result<observe::gateway_snapshot> gateways(observe::routed_interest what);
  result<observe::leaf_snapshot> leafs(observe::routed_interest what);
  bool is_removed_from_jetstream() const;
  std::string jetstream_log_failure() const;
  bool jetstream_stands_aside() const;
  /// nullptr: the node is in no JetStream cluster.
  std::shared_ptr<jetstream::migration_node> migration() const;
  /// nullptr without JetStream.
  std::shared_ptr<jetstream::operator_bus> operator_bus() const;
  /// Serves a request of the console, without waiting. `done` hears at most once, on any thread.
  void serve_console(const jetstream::console_caller& caller,
                     const jetstream::console_request& request,
                     const std::function<void(result<std::string>)>& done) const;
  /// nullptr without JetStream.
  result<observe::jetstream_snapshot_ptr> streams(const observe::jetstream_query& query) const;
  /// With connections: the first 1,024 of each reactor.
  result<observe::actor_snapshot> actors(bool with_connections = false);
  /// What waits, by the names that the NATS server has for it.
  std::vector<observe::queue_snapshot> queues() const;

private:
  struct parts;
  std::unique_ptr<parts> p_;
};

} // namespace troupe
