// Another server, as the shards of one account see it: one more reactor.
//
// It stands among the account's shards at an index behind those of the reactors. They tell it their
// interest, which the peer hears as RS+ and RS-, and send it their batches, which become RMSG. What
// the peer says goes to them in the same forms. Interest leaves before messages, in both
// directions.
//
// Pinned to the route's reactor, which calls it directly.
#pragma once

#include <caf/actor_control_block.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "actors/cluster/peer_link.hpp"
#include "actors/cluster/route_permissions.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/routing/account.hpp"
#include "actors/routing/remote_latency.hpp"

namespace troupe::cluster {

class peer_shard final : public pinned<routing::shard_handle::base>, public turn_hook {
public:
  /// `rules`: which subjects pass. `latency` may be nullptr.
  peer_shard(caf::actor_config& cfg, routing::account_ptr account, reactor_index place,
             route_permissions_ptr rules, routing::remote_latency* latency);

  const char* name() const override { return "route"; }

  /// After the shards have it among their peers: asks what they want.
  void open();
  /// From now on the peer hears of this account by this route; `dedicated`: of no other there.
  /// `on_synced` is called once, when it has been told all that the shards want.
  void attach(peer_link& link, bool dedicated, std::function<void()> on_synced);
  /// A route is gone, and with it the interest that came by it.
  void detach(const peer_link& link);
  /// The server is gone.
  void close();

  /// A reload: these subjects pass from now on.
  void apply(route_permissions_ptr rules);
  /// The peer takes more than before, and is told again what it may have refused.
  void repeat();

  void change_interest(peer_link& by, const peer_op& change);
  void deliver(peer_link& by, const peer_op& message);

  void at_turn_end() override;

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  /// How many members each reactor has for one filter and group; without a group 1 or 0.
  struct total {
    std::vector<uint32_t> by_reactor;
    uint32_t told = 0; // what the peer knows
  };

  std::string_view account_on_line() const {
    return dedicated_ ? std::string_view() : std::string_view(account_->name());
  }
  void forget_peer();
  void take_interest(const routing::interest_batch& batch);
  void settle(const std::string& key);
  void tell(std::string_view key, uint32_t weight);
  void take_batch(const routing::delivery_batch& batch);
  bool send(const routing::message& m);
  void send_traced(const routing::message& m);
  void deliver_traced(peer_link& by, const peer_op& op);
  void deliver(peer_link& by, const peer_op& op, routing::message_trace* trace);
  uint8_t pick_members(const peer_op& op, const routing::match_result& found);
  bool pick(const routing::queue_match& group);
  routing::delivery_batch& batch_for(reactor_index target);
  void publish_later();
  void send_batch(reactor_index target);

  routing::account_ptr account_;
  std::vector<routing::shard_handle> shards_;
  const reactor_index place_;
  route_permissions_ptr rules_;
  routing::remote_latency* const latency_;
  std::unordered_set<std::string> heard_; // the peer's interest, by key_of; only under rules
  peer_link* link_ = nullptr;             // nullptr: nothing can be told now
  const peer_link* told_by_ = nullptr;    // whose interest the shards know
  peer_link* reading_ = nullptr;          // brought what waits in `outgoing_`
  bool dedicated_ = false;
  bool is_open_ = true;
  std::function<void()> on_synced_;
  size_t silent_shards_; // which have not said yet what they want
  routing::shard_core core_;
  std::unordered_map<std::string, total> totals_; // by interest_watch::key_of
  std::vector<routing::interest_change> said_;    // by the peer in this turn
  std::vector<routing::delivery_batch_ptr> outgoing_;
  std::vector<routing::remote_delivery> targets_; // scratch of one message, by reactor
  caf::strong_actor_ptr until_published_;
  std::string reply_; // scratch: an ack subject with the stream's subject behind it
  std::string names_;
};

} // namespace troupe::cluster
