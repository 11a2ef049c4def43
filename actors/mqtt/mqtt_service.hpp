// What MQTT has once in a node: the client ids, the channels and retained memories, and their
// figures. Any thread, unless a function says otherwise.
#pragma once

#include <caf/actor_control_block.hpp>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/jetstream/stream/stream_tenant.hpp"
#include "actors/mqtt/client_directory.hpp"
#include "actors/mqtt/node_board.hpp"
#include "actors/mqtt/stream_tenants.hpp"
#include "actors/reactor/driver_pool.hpp"
#include "actors/session/node_context.hpp"
#include "protocol/result.hpp"

namespace troupe::mqtt {

class account_channel;
class channel_actor;
struct inquiry;

class mqtt_service : public std::enable_shared_from_this<mqtt_service> {
public:
  mqtt_service(std::shared_ptr<node_context> node, driver_pool& drivers, link_test has_links);

  jetstream::tenant_factory tenant_factory() const;

  /// On that reactor. Opens the channel if it has to; nullptr: the node stops.
  account_channel* channel_of(const routing::account_ptr& account, reactor& home);

  // -- the end of the node

  /// Closes all clients. Their channels end once the store has heard of that.
  void close_clients();
  bool has_channels() const { return open_channels_.load() > 0; }
  /// Ends all actors.
  void stop();

  // -- operators; not on a reactor

  std::vector<observe::mqtt_account> report(const observe::mqtt_query& query) const;
  /// The channels and retained memories, for /actorz.
  std::vector<observe::actor_snapshot> actors() const;
  /// Closes its connection too. Returns what it has done.
  result<std::string> remove_session(const std::string& account,
                                     const std::string& client_id) const;

  // -- for its actors

  node_context& node() const { return *node_; }
  node_board& board() const { return *board_; }
  bool has_links(const config::server_options& options) const { return has_links_(options); }
  /// The domain under which this node's retained memories answer.
  const std::string& memory_domain() const { return memory_domain_; }
  /// Starts the account's retained memory, unless it runs.
  void keep_retained(const routing::account_ptr& account);
  void on_channel_end(const routing::account& account, reactor_index home, const void* actor);
  void on_keeper_end(const routing::account& account, const void* actor);

  client_directory directory;

private:
  struct running_agent {
    caf::strong_actor_ptr actor;
    std::string_view kind;
    std::string account;
    reactor_index home = 0;
    nanos started{};
  };

  /// The answers of the accounts' stores, in their order; empty: there was none.
  std::vector<std::string> ask_stores(const std::vector<observe::mqtt_account>& accounts,
                                      const inquiry& what) const;
  std::vector<observe::mqtt_account> rows_for(const std::string& account) const;

  const std::shared_ptr<node_context> node_;
  driver_pool& drivers_;
  const link_test has_links_;
  const std::string memory_domain_;
  const std::shared_ptr<node_board> board_ = std::make_shared<node_board>();
  /// By reactor, and touched only there.
  std::vector<std::map<const routing::account*, channel_actor*>> channels_;
  std::atomic<size_t> open_channels_{0};

  mutable std::mutex mutex_; // of the rest
  std::map<const void*, running_agent> agents_;
  std::map<const routing::account*, const void*> keepers_;
  bool is_closing_ = false;
};

} // namespace troupe::mqtt
