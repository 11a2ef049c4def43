// The server's end of the sockets of operators' commands: a thread and a `command_session` for
// each. The caller has checked who is at the other end. The console's requests get
// their threads here too.
//
// Thread: any.
#pragma once

#include <memory>
#include <utility>

#include "actors/jetstream/operator/command_session.hpp"
#include "actors/jetstream/operator/console_run.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe::jetstream {

class operator_bus {
public:
  using parts = command_session::parts;
  using account_lister = command_session::account_lister;

  explicit operator_bus(parts own) : parts_(std::move(own)) {}

  const parts& server() const { return parts_; }
  /// Serves a copy of the descriptor until its other end closes. `identity` is for the audit log.
  result<void> adopt(int fd, account_lister accounts, const std::string& identity);
  /// Does not wait. `done` hears once, or never if JetStream stops.
  void serve_console(const console_caller& caller, const console_request& request,
                     const std::function<void(result<std::string>)>& done);
  /// While the reactors run. Waits for the threads.
  void stop();

private:
  static constexpr unsigned most_commands = 8;

  const parts parts_;
  std::shared_ptr<const char> sessions_ = std::make_shared<char>(); // each has a copy
  work_lane commands_{"command"}, console_calls_{"console"}, console_redrives_{"redrive"};
};

} // namespace troupe::jetstream
