// A snapshot or a restore, and its way to the client. All its messages pass the gate of the
// requesting client, in the order of the calls. Those of an operator's command have private
// subjects.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "actors/jetstream/api/node_bus.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

struct transfer {
  std::shared_ptr<api_front> front;
  api_request_ptr request;
  std::string stream;
  std::int64_t start = 0; // nanoseconds since 1970
  const std::atomic<bool>* stopping = nullptr;

  /// "'account > stream'", for the log.
  std::string label() const { return "'" + request->account->name() + " > " + stream + "'"; }
  bool is_detoured() const { return request->route.sender == request_sender::detoured_command; }
  /// For the transfer's thread.
  node_bus open_bus() const;
  /// A new subject at which the client reaches the transfer.
  std::string new_subject(std::string_view kind) const;
  /// Errors: `not_found` after five seconds of silence, `limit_exceeded` if the client sends
  /// without waiting for answers, `unavailable` when the node stops.
  result<bus_message> receive(blocking_bus& bus, bus_inbox& from) const;
  /// Waits up to two seconds for a subscription to exactly this subject. A wildcard does not count:
  /// the `nats` tool subscribes after the response, and until then its wildcard inbox would swallow
  /// chunks.
  void await_interest(node_bus& bus, const std::string& subject) const;
  /// `subject` is the client's choice. Any thread.
  void publish(std::string subject, std::string reply, std::string headers, std::string body) const;
  /// Adds `stream` and `client` to the members. An operator's transfer only announces a new stream.
  void advise(std::string_view event, std::string_view type,
              std::function<void(json_writer&)> members) const;
  /// Adds `start` and `end` too.
  void advise_end(std::string_view event, std::string_view type,
                  std::function<void(json_writer&)> members) const;
};

} // namespace troupe::jetstream
