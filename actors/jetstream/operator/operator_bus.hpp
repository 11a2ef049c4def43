// The server's end of an operator's command: a thread and an internal client, which publish and
// subscribe for it in any account. The caller has checked who is at the other end.
//
// Thread: any.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/fetch/wait_pool.hpp"
#include "actors/jetstream/api/api_front.hpp"

namespace troupe::jetstream {

class operator_bus {
public:
  struct parts {
    std::shared_ptr<api_front> front;
    std::function<client_id()> next_id;
    /// nullptr: it is not known, or not yet.
    std::function<routing::account_ptr(const std::string&)> find_account;
  };
  using account_lister = std::function<result<std::vector<std::string>>()>;

  explicit operator_bus(parts own) : parts_(std::move(own)) {}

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
