// The `blocking_bus` of an operator's command, in one account of its server at a time.
//
// Thread: one.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/api/blocking_bus.hpp"
#include "actors/jetstream/operator/bus_socket.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {

/// The way to the server. An error ends it for good.
class frame_port {
public:
  virtual ~frame_port() = default;
  virtual result<void> send(bus_frame frame, std::chrono::nanoseconds timeout) = 0;
  /// Nothing: none has come yet. It waits at most until that `steady_now`.
  virtual result<std::optional<bus_frame>> receive(std::chrono::nanoseconds until) = 0;
};

/// Owns the descriptor.
std::unique_ptr<frame_port> make_socket_port(int fd);

class command_bus final : public blocking_bus {
public:
  /// `timeout` is for each answer of the server itself.
  command_bus(std::unique_ptr<frame_port> port, std::chrono::nanoseconds timeout)
      : port_(std::move(port)), timeout_(timeout) {}

  /// The server has gone: no further call can succeed.
  bool is_broken() const { return failure_.has_value(); }
  result<std::vector<std::string>> accounts();
  result<void> enter(const std::string& account);

  /// For `listen`.
  std::string new_subject() { return new_reply() + ".chunks"; }
  /// For the chunks of a snapshot. It ends the subscription before it.
  inbox_ptr listen(std::string subject) override;
  void publish(bus_message message) override;
  /// The inbox gets all answers while it lives.
  inbox_ptr request(bus_message message, std::chrono::nanoseconds timeout) override;

private:
  using inbox_map = std::map<std::string, bus_inbox*>;

  result<void> wait(const bus_inbox& on, std::chrono::nanoseconds until) override;
  void send(bus_frame frame);
  result<std::string> order(bus_frame frame);
  inbox_ptr open_inbox(const std::string& subject);
  std::string new_reply() { return prefix_ + std::to_string(++replies_); }

  const std::unique_ptr<frame_port> port_;
  const std::chrono::nanoseconds timeout_;
  const std::string prefix_ = "_TROUPE." + nuid().next() + ".";
  const std::shared_ptr<inbox_map> inboxes_ = std::make_shared<inbox_map>();
  bus_inbox done_; // the answers to orders
  std::uint64_t replies_ = 0;
  std::optional<error> failure_;
};

} // namespace troupe::jetstream
