// The server's end of the sockets of operators' commands: a thread and a `command_session` for
// each. The caller has checked who is at the other end.
//
// Thread: any.
#pragma once

#include <memory>
#include <utility>

#include "actors/fetch/wait_pool.hpp"
#include "actors/jetstream/operator/command_session.hpp"

namespace troupe::jetstream {

class operator_bus {
public:
  using parts = command_session::parts;
  using account_lister = command_session::account_lister;

  explicit operator_bus(parts own) : parts_(std::move(own)) {}

  const parts& server() const { return parts_; }
  /// Serves a copy of the descriptor until its other end closes.
  result<void> adopt(int fd, account_lister accounts);
  /// While the reactors run. Waits for the threads.
  void stop() { threads_.stop(); }

private:
  static constexpr unsigned most_commands = 8;

  const parts parts_;
  std::shared_ptr<const char> sessions_ = std::make_shared<char>(); // each has a copy
  wait_pool threads_{most_commands, most_commands};
};

} // namespace troupe::jetstream
