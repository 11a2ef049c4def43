// The bus of the node for a thread that may wait: requests, subscriptions and pauses.
//
// Messages pass two internal clients on reactor 0, since a client never hears itself. Requests
// leave through that of the gate, whose calls no gate of this node takes. Subjects may be private.
//
// One thread. Each wait ends soon after the node has begun to stop.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/api/api_front.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

struct bus_message {
  std::string subject, reply, headers, body;
};

struct bus_request {
  routing::account_ptr in;
  std::string subject, headers, body;
};

class thread_port {
public:
  struct inbox;
  /// The subscription ends with it.
  using inbox_ptr = std::shared_ptr<inbox>;

  thread_port(std::shared_ptr<api_front> front, routing::internal_handle listener,
              const std::atomic<bool>& stopping)
      : front_(std::move(front)), listener_(std::move(listener)), stopping_(stopping) {}

  const api_identity& identity() const { return front_->identity(); }
  level_number level() const { return identity().level.get(); }
  bool is_stopping() const { return stopping_; }
  /// Called before each wait, and every 50 ms during one. It must not wait.
  void while_waiting(std::function<void()> tick) { tick_ = std::move(tick); }

  /// The bodies of the answers. Errors: `io_failed` after silence, otherwise `unavailable`.
  std::vector<result<std::string>> ask_all(std::vector<bus_request> requests, nanos patience);
  result<std::string> ask(bus_request request, nanos patience);
  /// A call of this cluster's API, which takes it with that route.
  result<std::string> call(bus_request request, request_route route, nanos patience);
  void send(bus_request message) const;
  void answer(routing::account_ptr in, std::string reply, std::string body) const;

  /// Interest leaves before any later message of this port.
  inbox_ptr listen(routing::account_ptr in, std::string subject);
  std::optional<bus_message> receive(inbox& from, nanos patience);
  void pause(nanos span);

private:
  struct waiter;

  /// Holds the waiter's lock for `is_done`, and returns its last result.
  bool await(waiter& on, nanos patience, const std::function<bool()>& is_done);

  std::shared_ptr<api_front> front_;
  routing::internal_handle listener_;
  const std::atomic<bool>& stopping_;
  std::function<void()> tick_;
};

} // namespace troupe::jetstream
