// The gates of all reactors, as the manager and the backups use them.
//
// Thread: any.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/api/api_gate.hpp"
#include "actors/jetstream/api/api_queue.hpp"
#include "actors/jetstream/api/awaited_answers.hpp"
#include "actors/reactor/driver_pool.hpp"
#include "protocol/release.hpp"

namespace troupe::jetstream {

struct api_identity {
  std::string server_name, server_id, cluster, domain;
  routing::account_ptr system_account; // nullptr: there is none
  raft::node_id node{};                // none: the node cannot join a JetStream cluster
  shared_level level{};
  /// Whether the account's API crosses leaf connections: its `default_js_domain` is empty.
  std::function<bool(const std::string& account)> has_open_border{};
};

/// At the start of the node no driver runs yet: the caller enters the reactors instead of asking
/// them.
enum class node_phase : std::uint8_t { starting, running };

enum class stream_action : std::uint8_t { create, modify, remove };

class api_front : public std::enable_shared_from_this<api_front> {
public:
  api_front(driver_pool& drivers, client_id id, api_identity identity,
            const config::jetstream_options& options);

  /// Before the first gate subscribes. The manager calls `queue().leave` for each request.
  void connect(std::function<void(const api_request_ptr&)> to_manager) {
    to_manager_ = std::move(to_manager);
  }
  /// The same for the meta actor, if the node can join a cluster.
  void connect_router(std::function<void(const api_request_ptr&)> to_router) {
    to_router_ = std::move(to_router);
  }
  /// Runs `task` at every gate and waits until the changed interest has left. Not on a reactor.
  void at_all_gates(node_phase phase, const std::function<void(api_gate&)>& task);
  /// The same without waiting: the gates hold `token` until then.
  void post_to_all_gates(const std::function<void(api_gate&)>& task,
                         const std::shared_ptr<void>& token);

  api_gate& gate_of(const routing::producer_ref& publisher) const;
  api_gate& gate_at(reactor_index r) const { return *gates_.at(r); }
  /// Its reactor is the home of the stream.
  api_gate& gate_of(const std::string& account, std::string_view stream) const;

  /// Passes a request to the manager, or to the router if that has not decided on it. False: too
  /// many wait.
  bool submit(api_call call, const api_request_ptr& request);
  /// Back to the router, whatever its purpose.
  bool route_again(api_call call, const api_request_ptr& request);
  /// Counts, publishes and audits the response.
  void respond(const api_request_ptr& request, std::string response) const;
  void advise(const routing::account_ptr& in, api_advisory advisory) const;
  void advise_action(const routing::account_ptr& in, const std::string& stream,
                     stream_action action) const;
  void advise_out_of_space(const std::string& stream) const;

  /// Calls `use(awaited_answers&)` under their lock.
  template <class F>
  auto with_awaited(F use) {
    const std::lock_guard lock(awaited_mutex_);
    return use(awaited_);
  }

  const api_identity& identity() const { return identity_; }
  std::size_t size_factor() const { return size_factor_; }
  api_queue& queue() { return queue_; }
  api_counters& counters() { return counters_; }

private:
  api_identity identity_;
  api_queue queue_;
  std::size_t size_factor_; // of request_bounds.hpp
  api_counters counters_;
  std::mutex awaited_mutex_;
  awaited_answers awaited_;
  std::function<void(const api_request_ptr&)> to_manager_, to_router_;
  std::vector<std::unique_ptr<api_gate>> gates_; // by reactor
};

} // namespace troupe::jetstream
