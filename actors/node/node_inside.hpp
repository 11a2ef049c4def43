// What a node is made of. Private to node.cpp and node_report.cpp.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <unistd.h>

#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "actors/auth/callout_core.hpp"
#include "actors/jetstream/operator/console_sender.hpp"
#include "actors/mqtt/mqtt_service.hpp"
#include "actors/node/issuer_setup.hpp"
#include "actors/node/jetstream_setup.hpp"
#include "actors/node/link_services.hpp"
#include "actors/node/node.hpp"
#include "actors/node/node_actor.hpp"
#include "actors/node/operator_mode.hpp"
#include "actors/ocsp/peer_check.hpp"
#include "actors/ocsp/staple_watch.hpp"

namespace troupe {

struct node_system_config : caf::actor_system_config {
  node_system_config() {
    // Work stealing polls; an idle node must not. One worker serves the few unpinned actors.
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", size_t{1});
  }
};

struct node::parts {
  ~parts() {
    for (const bound_socket& socket : further_sockets)
      ::close(socket.fd);
  }

  config::server_options options; // as started
  reload_hooks hooks;
  const std::shared_ptr<reload_record> reloads = std::make_shared<reload_record>();
  std::string id;
  std::shared_ptr<const node_keys> keys;
  unsigned reactor_count = 1;
  std::shared_ptr<node_context> context = std::make_shared<node_context>();
  std::unique_ptr<driver_pool> drivers;
  std::shared_ptr<routing::shard_environment> shards =
      std::make_shared<routing::shard_environment>();
  node_system_config caf_config;
  std::unique_ptr<caf::actor_system> system;
  std::shared_ptr<operator_accounts> operators; // of operator mode
  std::shared_ptr<claims_requests> claims;      // its resolver's part in the system account
  std::shared_ptr<timed_task> activations;      // ends imports by expired tokens
  std::shared_ptr<session_renewal> renewals = std::make_shared<session_renewal>();
  std::unique_ptr<issuer_service> issuers =
      std::make_unique<issuer_service>([sessions = renewals] { sessions->renew_all(); });
  system_hooks system_account_hooks;
  custom_authentication custom;
  std::shared_ptr<system_service> system_account; // nullptr: there is none
  std::vector<hub_handle> hubs;
  node_handle root;
  std::promise<int> stopped;
  std::atomic<uint16_t> port{0};
  std::atomic<uint16_t> websocket_port{0};
  std::atomic<uint16_t> mqtt_port{0};
  std::vector<bound_socket> further_sockets; // until their listeners have them
  std::vector<bound_socket> not_open;        // ports that let nobody in before all is there
  bool started = false;
  std::stop_source
      stops; // asked for as soon as the node is to end: nobody waits for web servers any more
  std::shared_ptr<staple_watch> staples; // of the policy in force
  link_services links;
  std::shared_ptr<mqtt::mqtt_service> mqtt;
  std::shared_ptr<jetstream_service> jetstream = std::make_shared<jetstream_service>();
  troupe::jetstream::console_sender console{context};

  /// Asked about clients' certificates; what it keeps outlives a reload. At rest until a policy
  /// wants it.
  std::shared_ptr<peer_check> peers = std::make_shared<peer_check>();

  void watch_certificates(const node_policy& policy);
  void join_other_servers(const node_policy& policy);
  void rename_lone_cluster(const std::string& name);
  result<node_policy_ptr> make_policy(const config::server_options& options,
                                      client_ports ports) const;
  std::shared_ptr<const authenticator> make_authenticator(const config::server_options& options,
                                                          const node_policy& policy,
                                                          const issuer_environment& tokens) const;
  std::shared_ptr<const authenticator> usual_authenticator(const config::server_options& options,
                                                           const node_policy& policy) const;
  std::shared_ptr<const reload_parts> make_reload_parts();
  result<void> build_context(const std::function<void()>& before_streams);
  result<void> resolve_system_account();
  result<void> make_keys();
  void make_system_account(node& owner);
  void serve_traces();
  void spawn_hubs();
  std::vector<node_service> services();
  listener_handle adopt_listener(bound_socket socket);
  result<listener_handle> spawn_listener();
  result<void> add_listener_policies(node_policy& policy, client_ports ports,
                                     const issuer_environment& tokens) const;
  result<void> bind_further_listeners();
  void add_further_listeners(node_parts& parts);
  std::atomic<uint16_t>& port_of(listener_kind kind) {
    if (kind == listener_kind::client) return port;
    return kind == listener_kind::mqtt ? mqtt_port : websocket_port;
  }
};

} // namespace troupe
