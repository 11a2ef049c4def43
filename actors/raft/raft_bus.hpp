// The connection of a port or the liveness actor to the system account's shard on its reactor.
//
// It takes only messages that came by a link, keeps them by reference during the match, and hands
// them over at the end of the same turn. The batch credit bounds how many a turn brings.
//
// Thread: its reactor.
#pragma once

#include <caf/abstract_actor.hpp>

#include <exception>
#include <string>
#include <string_view>
#include <vector>

#include "actors/raft/network_state.hpp"

namespace troupe::raft {

class bus_listener {
public:
  /// Within a match.
  virtual bool wants(std::string_view /*subject*/, std::string_view /*payload*/) const {
    return true;
  }
  /// Outside of matches; `payload` lives during the call.
  virtual void on_payload(std::string_view payload) = 0;
  /// Behind the payloads of a turn, and after `wake`.
  virtual void on_turn_end() = 0;

protected:
  ~bus_listener() = default;
};

class raft_bus final : private routing::subscriber, private turn_hook {
public:
  /// `actor` owns the bus and the listener.
  template <class Actor>
  raft_bus(Actor& actor, bus_listener& listener, reactor& home, network_state& network)
      : actor_(actor), load_(actor), listener_(listener), home_(home), network_(network) {}

  routing::shard_actor& shard() const {
    return network_.setup.system_account->shard(home_.index());
  }
  bool is_stopped() const { return network_.is_stopped.load(std::memory_order_relaxed); }

  // Outside of matches.

  void subscribe(std::string_view subject);
  /// `owner` holds the payload; nullptr: it is copied. False: no link wants it.
  bool publish(std::string_view subject, std::string_view payload, buffer* owner = nullptr);
  /// Ends the subscriptions.
  void close();

  /// Has `on_turn_end` called in this turn.
  void wake();
  /// Records a refused message for /statusz. The log gets one line in 10 s.
  void refuse(std::string_view what);
  /// Reports an exception of `step` as a failure of the network.
  template <class Step>
  void contained(Step&& step) {
    try {
      step();
    } catch (const std::exception& e) {
      fail(e.what());
    }
  }

private:
  struct waiting_payload {
    buffer_ref block; // nullptr: it is in `copied_`
    std::size_t offset = 0, size = 0;
  };

  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription& /*sub*/) override {}
  client_id id() const override { return network_.setup.id; }
  connection_kind kind() const override { return connection_kind::jetstream; }
  void at_turn_end() override;
  void fail(const char* what);

  caf::abstract_actor& actor_;
  busy_actor& load_;
  bus_listener& listener_;
  reactor& home_;
  network_state& network_;
  std::vector<routing::subscription*> subscriptions_;
  std::vector<waiting_payload> waiting_;
  std::string copied_;
  caf::strong_actor_ptr until_turn_end_; // the reactor knows hooks by their address
  nanos log_again_{};
};

} // namespace troupe::raft
