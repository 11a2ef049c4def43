// The latest answers of other servers to the questions of monitoring. It decides when a question
// is sent again, and for which servers a page may wait.
//
// Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace troupe::http {

enum class request_outcome : std::uint8_t { waiting, answered, timed_out, no_responders, down };

struct server_answer {
  std::string server;
  request_outcome outcome = request_outcome::waiting; // of the latest request that has ended
  std::shared_ptr<const std::string> body{};          // after a timeout an earlier one, or nullptr
  std::chrono::nanoseconds age{};                     // since `body` arrived
};

class reply_cache {
public:
  using time_point = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::milliseconds reused_for{500}, longest_wait{100};
  static constexpr std::chrono::minutes kept_for{2};
  static constexpr std::size_t most_questions = 8, most_pending = 2; // of each server

  /// True: send the question, and call `on_ended` later.
  bool begin(const std::string& server, const std::string& question, time_point now,
             std::chrono::milliseconds wait = longest_wait);
  void on_ended(const std::string& question, server_answer answer, time_point now);
  /// A server that has once taken its `wait` is not awaited until it has been faster, or its late
  /// answer is some seconds old.
  bool is_awaited(const std::string& server, const std::string& question, time_point now) const;
  server_answer latest(const std::string& server, const std::string& question,
                       time_point now) const;
  void forget_old(time_point now);

private:
  struct entry {
    request_outcome outcome = request_outcome::waiting;
    std::shared_ptr<const std::string> body;
    time_point asked, received;
    bool is_pending = false;
  };
  struct peer {
    std::map<std::string, entry> questions;
    std::chrono::milliseconds wait{};
    bool is_slow = false;
  };

  const entry* find(const std::string& server, const std::string& question) const;

  std::map<std::string, peer> peers_;
};

} // namespace troupe::http
