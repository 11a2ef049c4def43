// The shared context of the meta actor's parts. Thread: reactor 0.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/jetstream/meta/local_orders.hpp"
#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/raft/raft_port.hpp"

namespace troupe::jetstream {

struct meta_context {
  using call = std::function<void()>;

  cluster_tools& tools;
  raft::raft_port& port;
  std::function<void(local_order)> order;
  /// Has the actor work soon.
  call wake;
  /// Any thread: runs the function in the actor, which then works.
  std::function<void(call)> courier;
  std::function<std::string()> cluster; // this node's
  /// Whether a leaf connection lies between this node and that one.
  std::function<bool(const raft::node_facts&)> is_beyond_leaf;

  nanos now() const { return port.home().now(); }

  /// The `done` of an order: `then` gets the outcome in the actor, unless `owner` has ended.
  template <class T, class F>
  std::function<void(T)> back_to(std::weak_ptr<void> owner, F then) const {
    return [back = courier, owner = std::move(owner), then](T outcome) {
      back([owner, then, outcome = std::move(outcome)]() mutable {
        if (!owner.expired()) then(std::move(outcome));
      });
    };
  }
};

} // namespace troupe::jetstream
