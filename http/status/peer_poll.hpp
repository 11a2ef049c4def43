// Asks other servers for the figures of a page, and waits as long as `reply_cache` allows.
//
// Any thread that may wait.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "http/monitor_source.hpp"
#include "http/status/reply_cache.hpp"

namespace troupe::http {

class peer_poll {
public:
  /// Sends a server its question, on the terms of `monitor_source::ask_system`.
  using sender =
      std::function<void(const std::string& server, const monitor_source::reply_handler& then)>;

  /// A larger reply counts as none.
  explicit peer_poll(std::size_t max_reply_bytes);
  peer_poll() : peer_poll(std::size_t{2} * 1024 * 1024) {}

  /// The latest answer to each question; both are keyed by server. `send` runs on this thread.
  std::map<std::string, server_answer> ask(const std::map<std::string, std::string>& questions,
                                           std::chrono::milliseconds wait, const sender& send);
  void forget_old();

private:
  struct inbox;
  std::shared_ptr<inbox> inbox_; // shared with the requests, which may outlive the poll
};

} // namespace troupe::http
