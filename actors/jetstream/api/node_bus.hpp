// The `blocking_bus` of a thread of the server. It ends when the node begins to stop.
//
// Requests leave through the client of a gate, whose calls no gate of this node takes. A client
// never hears itself, so a bus that is to hear other buses of this node listens through another
// one.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/api/blocking_bus.hpp"

namespace troupe::jetstream {

struct bus_request {
  routing::account_ptr in;
  std::string subject, headers, body;
};

class node_bus final : public blocking_bus {
public:
  /// In the system account. `listener` is on reactor 0.
  node_bus(std::shared_ptr<api_front> front, routing::internal_handle listener,
           const std::atomic<bool>& stopping);
  /// Through that gate alone. `inbox_bytes` bounds each subscription.
  node_bus(std::shared_ptr<api_front> front, api_gate& gate, routing::account_ptr in,
           const std::atomic<bool>& stopping, std::size_t inbox_bytes);

  const api_identity& identity() const { return front_->identity(); }
  level_number level() const { return identity().level.get(); }
  bool is_stopping() const { return stopping_; }

  // Subjects may be private, so none may be a client's choice, except in `answer`.
  inbox_ptr listen(std::string subject) override { return listen(account_, std::move(subject)); }
  void publish(bus_message message) override { publish(account_, std::move(message)); }
  inbox_ptr request(bus_message message, nanos timeout) override;
  /// Waits for a subscription to exactly this subject; a wildcard does not count.
  void await_interest(const std::string& subject, nanos timeout);

  // In any account.
  /// Returns when clients on all reactors reach the subscription.
  inbox_ptr listen(routing::account_ptr in, std::string subject);
  /// The bodies of the answers. Errors: `io_failed` after silence, otherwise `unavailable`.
  std::vector<result<std::string>> ask_all(std::vector<bus_request> requests, nanos timeout);
  result<std::string> ask(bus_request request, nanos timeout);
  /// As `ask_all`, within one account. The replies are two tokens behind that private prefix.
  std::vector<result<std::string>> ask_privately(std::string_view prefix,
                                                 std::vector<bus_request> requests, nanos timeout);
  /// A call of this cluster's API, which takes it with that route.
  result<std::string> call(bus_request request, request_route route, nanos timeout);
  void send(bus_request message) const;
  void answer(routing::account_ptr in, std::string reply, std::string body) const;

private:
  result<void> wait(const bus_inbox& on, nanos until) override;
  void publish(routing::account_ptr in, bus_message message) const;
  std::vector<inbox_ptr> request_all(std::vector<bus_request> requests, nanos timeout) const;

  const std::shared_ptr<api_front> front_;
  api_gate& gate_;
  const routing::internal_handle listener_;
  const routing::account_ptr account_;
  const std::atomic<bool>& stopping_;
  const std::size_t inbox_bytes_ = bus_inbox::usual_bytes;
};

} // namespace troupe::jetstream
