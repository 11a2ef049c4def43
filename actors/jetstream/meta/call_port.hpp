// Carries calls and their replies between the nodes of a domain, this one included. Each call ends
// once: with its reply, or as `unknown` when the node goes down or the time is up.
//
// A barrier names no account, so the leader cannot give it an account's share. Instead only a few
// are under way to a node, and all that wait for one of these to end go as one call.
//
// Part of the meta actor.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "actors/jetstream/meta/call_shares.hpp"
#include "actors/jetstream/meta/meta_context.hpp"

namespace troupe::jetstream {

class call_port final : private raft::port_receiver {
public:
  using on_reply = std::function<void(call_reply)>;
  /// Calls the last argument once, at any time.
  using server = std::function<void(raft::node_id from, call_body, on_reply)>;
  static constexpr int most_open_barriers = 256;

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
    bool is_answered = false; // the reply is in `arrived_`
  };
  struct barrier_queue {
    int under_way = 0;
    std::vector<std::uint64_t> waiting;
    nanos deadline{}; // the latest of those
  };

  bool on_message(raft::node_id from, std::string_view body) override;
  void on_peers() override;
  std::uint64_t begin(raft::node_id to, nanos deadline, on_reply then);
  void send_call(raft::node_id to, std::uint64_t id, call_body body);
  void send_barrier(raft::node_id to);
  bool send(raft::node_id to, call_message message);
  void end(std::uint64_t id, call_reply reply);

  const meta_context& context_;
  server serve_;
  std::function<void()> on_peers_;
  std::deque<std::pair<raft::node_id, call_message>> arrived_;
  call_shares shares_; // of the other nodes' calls in `arrived_`
  std::map<raft::node_id, barrier_queue> barriers_;
  std::map<std::uint64_t, open_call> open_;
  std::set<std::pair<nanos, std::uint64_t>> deadlines_;
  std::uint64_t last_id_; // begins at random, since replies to an earlier start may still arrive
  bool have_peers_changed_ = false;
};

} // namespace troupe::jetstream
