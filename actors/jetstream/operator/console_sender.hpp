// Sends the console's messages in the account of its user: a publish, or the KICK that closes a
// client of any server. Neither needs JetStream. `console_rules.hpp` judges them.
//
// Thread: any. A request waits in a lane, and its message leaves on one reactor.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "actors/jetstream/operator/console_run.hpp"
#include "actors/routing/internal_client.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe::jetstream {

class console_sender {
public:
  explicit console_sender(std::shared_ptr<node_context> node) : node_(std::move(node)) {}

  /// Begins to take requests, whose messages leave on that reactor.
  void open(reactor& home);
  /// Serves a request with `publish` or `close_client`, without waiting. `done` hears at most once.
  void serve(const console_caller& caller, const console_request& request,
             const std::function<void(result<std::string>)>& done);
  /// Ends the internal client, which must go before the shards do. Does not wait.
  void end_client();
  /// Waits for the lanes' threads.
  void close() {
    lane_.stop();
    kicks_.stop();
  }

private:
  class exchange;

  /// Runs the task on the internal client, which the first call starts. Returns false, and drops
  /// the task, before `open` and after `end_client`.
  bool post(routing::internal_task task);

  const std::shared_ptr<node_context> node_;
  std::mutex mutex_; // of `client_`, and of changes to `home_`
  std::atomic<reactor*> home_{nullptr};
  routing::internal_handle client_;
  // Last: their jobs use the rest. A tenant's publishes must not delay the operator's KICK.
  work_lane lane_{"console"}, kicks_{"console-kick"};
};

} // namespace troupe::jetstream
