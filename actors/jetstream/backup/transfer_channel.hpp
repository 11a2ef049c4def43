// The connection of a backup's thread to the client: one subscription, read with a deadline, and
// publishes. Both pass the gate of the requesting client, in the order of the calls.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "actors/jetstream/api/api_front.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

/// A snapshot or a restore under way.
struct transfer {
  std::shared_ptr<api_front> front;
  api_request_ptr request;
  std::string stream;
  std::int64_t start = 0; // nanoseconds since 1970
  const std::atomic<bool>* stopping = nullptr;

  /// "'account > stream'", for the log.
  std::string label() const { return "'" + request->account->name() + " > " + stream + "'"; }
  void publish(std::string subject, std::string reply, std::string headers, std::string body) const;
  /// Adds `stream` and `client` to the members.
  void advise(std::string_view event, std::string_view type,
              std::function<void(json_writer&)> members) const;
  /// Adds `start` and `end` too.
  void advise_end(std::string_view event, std::string_view type,
                  std::function<void(json_writer&)> members) const;
};

class transfer_channel {
public:
  struct message {
    std::string reply, body;
  };

  /// Returns when clients on all reactors reach the subscription.
  transfer_channel(const transfer& of, const std::string& filter);
  ~transfer_channel();
  transfer_channel(const transfer_channel&) = delete;
  transfer_channel& operator=(const transfer_channel&) = delete;

  /// Errors: `not_found` after five seconds of silence, `limit_exceeded` if the client sends
  /// without waiting for answers, `unavailable` when the node stops.
  result<message> receive();
  /// Waits up to two seconds for a subscription to exactly this subject. A wildcard does not count:
  /// the `nats` tool subscribes after the response, and until then its wildcard inbox would swallow
  /// chunks.
  void await_interest(const std::string& subject) const;

private:
  struct inbox;

  const transfer& of_;
  api_gate& gate_;
  std::shared_ptr<inbox> inbox_;
};

} // namespace troupe::jetstream
