// The node's means for streams, as the manager's components share them.
#pragma once

#include <caf/actor_system.hpp>

#include <functional>
#include <memory>
#include <string>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/manager/node_storage.hpp"
#include "actors/jetstream/manager/stream_catalog.hpp"

namespace troupe::jetstream {

class migration_port;

/// Shared by the manager's components. Immutable once the manager runs.
struct manager_parts {
  caf::actor_system* system = nullptr;
  std::shared_ptr<node_storage> storage;
  std::shared_ptr<api_front> front;
  std::shared_ptr<stream_catalog> catalog;
  std::shared_ptr<const stream_tools> tools;
  stream_facts facts;                        // common to all streams
  std::shared_ptr<migration_port> migration; // nullptr: the node cannot join a JetStream cluster
  std::function<void()> stop_commands;       // of operators; waits for their threads
  /// Has an account of operator mode loaded, without waiting.
  std::function<void(const std::string&)> fetch_account;
  std::function<void(order_result_ptr)> to_meta; // any thread; empty without a meta actor
  /// A stream was started that the catalog of a cluster may not have. May be empty.
  std::function<void()> on_unlisted;
  /// At the end, when no request has to find the successor of a stream here. May be empty.
  std::function<void()> on_streams_closed;
};

struct stream_place {
  std::shared_ptr<storage::file_system> files;
  storage::store_options store;
};

} // namespace troupe::jetstream
