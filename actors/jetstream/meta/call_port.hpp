// Carries calls and their replies between the nodes of a domain, this one included. Each call ends
// once: with its reply, or as `unknown` when the node goes down or the time is up.
//
// Part of the meta actor.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "actors/jetstream/meta/meta_context.hpp"

namespace troupe::jetstream {

class call_port final : private raft::port_receiver {
public:
  using on_reply = std::function<void(call_reply)>;
  /// Calls the last argument once, at any time.
  using server = std::function<void(raft::node_id from, call_body, on_reply)>;

  call_port(const meta_context& context, server serve, std::function<void()> on_peers);
  ~call_port();
  call_port(const call_port&) = delete;
  call_port& operator=(const call_port&) = delete;

  /// `then` is never called within this call.
  void call(raft::node_id to, call_body body, nanos deadline, on_reply then);
  /// Serves the calls that have arrived, and ends those that are answered or late.
  void advance();
  nanos next_due() const { return deadlines_.empty() ? nanos::max() : deadlines_.begin()->first; }

private:
  struct open_call {
    raft::node_id to{};
    nanos deadline{};
    on_reply then;
  };

  bool on_message(raft::node_id from, std::string_view body) override;
  void on_peers() override;
  bool send(raft::node_id to, call_message message);
  void end(std::uint64_t id, call_reply reply);

  const meta_context& context_;
  server serve_;
  std::function<void()> on_peers_;
  std::deque<std::pair<raft::node_id, call_message>> arrived_;
  std::map<std::uint64_t, open_call> open_;
  std::set<std::pair<nanos, std::uint64_t>> deadlines_;
  std::uint64_t last_id_; // begins at random, since replies to an earlier start may still arrive
  bool have_peers_changed_ = false;
};

} // namespace troupe::jetstream
