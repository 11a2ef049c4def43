// Switches JetStream on and off as the configuration says, at the start and by reloads.
//
// A cluster's store below the floor stays closed until `raft::floor_core` lets it rise. The service
// then reports a cluster that it waits for, and has no streams.
//
// Thread: `open`, `start` and `close` on the thread that owns the node, `prepare` and `raise_store`
// on the reload's; the rest on any.
#pragma once

#include <caf/actor_system.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/jetstream/members/operator_order.hpp"
#include "actors/jetstream/stream/stream_tenant.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/reactor/driver_pool.hpp"
#include "actors/session/node_context.hpp"
#include "actors/session/session_messages.hpp"
#include "protocol/result.hpp"

namespace troupe {

class operator_accounts;
namespace jetstream {
class migration_node;
class operator_bus;
struct low_store;
struct node_storage;
struct storage_setup;
struct usage_meter;
enum class node_phase : std::uint8_t;
} // namespace jetstream

class jetstream_service {
public:
  struct environment {
    caf::actor_system* system = nullptr;
    driver_pool* drivers = nullptr;
    std::shared_ptr<node_context> context;
    std::vector<hub_handle> hubs;
    std::weak_ptr<operator_accounts> operators;
    /// The transport or the log of replication has failed, so the node has to stop. Any thread.
    std::function<void(std::string)> on_failure{};
    jetstream::tenant_factory make_tenant{};
    /// Has `raise_store` called. Runs on reactor 0.
    std::function<void()> on_rise{};
  };

  /// Opens the directory if the options have JetStream. Its errors keep the node from starting.
  result<void> open(const config::server_options& options);
  result<void> open(const config::server_options& options, const jetstream::storage_setup& setup);
  /// Before reactors run: opens the stored streams, so that the first message finds them.
  void start(environment env);
  /// Opens what a reload needs. The function puts the published policy in force and waits for that.
  result<std::function<void()>> prepare(const config::server_options& options);
  /// Opens the store that has waited, raises it to the floor, and starts its streams.
  result<void> raise_store();
  /// An account of operator mode has new rules. Waits briefly, except on a reactor, so that the
  /// login that fetched the account finds its streams.
  void account_changed(const std::string& name) const;
  /// An account that only a route has named needs its claims here, or its clients on the other
  /// nodes would find no API. Does not wait.
  void fetch_claims(const std::string& name) const;

  /// Ends the wait for other nodes. False: this one cannot join a JetStream cluster.
  bool found_cluster() const;
  /// False: the node is in no JetStream cluster.
  bool order_cluster(jetstream::operator_order order) const;
  /// Runs a command of `troupe cold`, and waits for it. See jetstream/operator/cold_commands.hpp.
  result<std::string> order_cold(const std::string& verb, const std::string& target) const;
  /// nullptr: the node is in no JetStream cluster.
  std::shared_ptr<jetstream::migration_node> migration() const;
  /// nullptr without JetStream.
  std::shared_ptr<jetstream::operator_bus> operator_bus() const;
  /// From its JetStream cluster. JetStream is off then, although the options have it.
  bool is_removed() const { return *is_removed_; }
  /// Empty unless the log of the replicas has failed, which only a restart repairs.
  std::string log_failure() const;
  /// Returns whether this node is unfit while a peer is up that can serve its clients.
  bool stands_aside() const;
  /// Of the server's limits; nullptr without JetStream.
  std::shared_ptr<jetstream::usage_meter> usage() const;

  /// Has all streams write what they have, and end. May be called repeatedly.
  void finish();
  bool is_finished() const;
  /// After the actors have ended.
  void close();

  /// nullptr without JetStream. Not on a reactor.
  result<observe::jetstream_snapshot_ptr> report(const observe::jetstream_query& query) const;

private:
  struct engine;
  struct floor_wait;
  /// At most one member is set.
  struct found_store {
    std::shared_ptr<jetstream::node_storage> opened;
    std::shared_ptr<jetstream::low_store> low;
  };

  std::shared_ptr<engine> running() const;
  std::shared_ptr<floor_wait> waiting() const;
  void set_waiting(std::shared_ptr<floor_wait> next);
  void begin(found_store store, jetstream::node_phase phase);
  void switch_on(std::shared_ptr<jetstream::node_storage> storage, jetstream::node_phase phase);
  void apply(found_store store);

  environment env_;
  found_store found_;                   // between open and start
  mutable std::mutex mutex_;            // of the next two
  std::shared_ptr<engine> engine_;      // nullptr: JetStream is off, or waits
  std::shared_ptr<floor_wait> waiting_; // nullptr: it does not wait
  std::shared_ptr<std::atomic<bool>> is_removed_ = std::make_shared<std::atomic<bool>>(false);
};

} // namespace troupe
