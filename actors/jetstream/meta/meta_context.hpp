// The shared context of the meta actor's parts. Thread: reactor 0.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/jetstream/meta/local_orders.hpp"
#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/raft/log_result.hpp"
#include "actors/raft/raft_port.hpp"

namespace troupe::jetstream {

struct meta_context {
  using call = std::function<void()>;
  using on_outcome = std::function<void(order_outcome&)>;

  cluster_tools& tools;
  raft::raft_port& port;
  std::function<void(local_order, on_outcome)> send_order;
  /// Has the actor work soon.
  call wake;
  /// Runs the function in the actor's next turn, from elsewhere on its reactor.
  std::function<void(call)> defer;
  std::function<void(raft::log_result)> send_log_result; // any thread
  std::function<std::string()> cluster;                  // this node's
  /// Whether a leaf connection lies between this node and that one.
  std::function<bool(const raft::node_facts&)> is_beyond_leaf;

  nanos now() const { return port.home().now(); }

  /// `then` gets the outcome, unless `owner` has ended.
  template <class Outcome, class F>
  void order(local_order&& what, std::weak_ptr<void> owner, F then) const {
    send_order(std::move(what),
               [owner = std::move(owner), then = std::move(then)](order_outcome& outcome) {
                 if (!owner.expired()) then(std::move(std::get<Outcome>(outcome)));
               });
  }
};

} // namespace troupe::jetstream
