// A client's connection to the simulated cluster: requests and their answers, with timeouts, and a
// reconnect to any running node when its server has gone or is silent.
//
// Its program runs on a fiber, so it is written as a real client's is. All members but `start` and
// `is_busy` belong to that program.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "test/sim/jetstream/pull_answers.hpp"
#include "test/sim/simulated_clients.hpp"

namespace troupe::test {

struct received_message {
  std::string subject, reply, body;
  bool is_status = false;
  std::string headers{};
};

/// Has to outlive `cluster_simulation::shut_down`.
class simulated_connection final : private routing::subscriber {
public:
  simulated_connection(cluster_simulation& world, size_t number, size_t account, nanos timeout)
      : world_(world), number_(number), account_(account), timeout_(timeout) {}

  void start(std::function<void()> program);
  bool is_busy() const { return program_ && !program_->is_done(); }

  void sleep(nanos time);
  /// From now on it uses only this node; nothing: any.
  void stick_to(std::optional<size_t> node) { only_node_ = node; }
  /// The next request takes a new connection.
  void reconnect() { wants_reconnect_ = true; }
  /// More than `most_answers` answers fail the run, whenever they come. A pull: `pull_answers`.
  void send(const std::string& subject, const std::string& body, const std::string& headers = {},
            size_t most_answers = 1);
  /// The next answer to the latest `send`. Nothing: a timeout, no responders or no server.
  std::optional<received_message> receive();
  /// Hears the answer to the latest `send`, also after further ones. Not part of the program.
  void watch_answer(std::function<void(const received_message&)> take) {
    requests_.back().watcher = std::move(take);
  }
  /// Rises with each reconnect.
  size_t connections() const { return places_.size(); }

private:
  struct request {
    std::string subject;
    size_t answers_left = 0;
    std::optional<pull_answers> pull{};
    std::function<void(const received_message&)> watcher{};
  };

  bool connect();
  void to_server(std::function<void(routing::shard_actor&)> what);
  void on_answer(size_t to, std::optional<received_message> answer);
  void suspend(nanos at_most);

  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription&) override {}
  client_id id() const override { return client_id{first_id + number_}; }

  static constexpr uint64_t first_id = 1'000'000; // beyond those of streams and consumers

  cluster_simulation& world_;
  const size_t number_, account_;
  const nanos timeout_;
  std::optional<fiber> program_;
  std::optional<size_t> only_node_;
  std::vector<client_place> places_; // of all its connections; the last one is in use
  std::string inbox_;
  bool wants_reconnect_ = false, is_receiving_ = false;
  nanos last_arrival_there_{}, last_arrival_here_{};
  uint64_t suspensions_ = 0;
  std::vector<request> requests_;
  std::deque<std::optional<received_message>> answers_;
};

} // namespace troupe::test
