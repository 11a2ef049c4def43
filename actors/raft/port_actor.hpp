// The `raft_port` of one reactor: sends its groups' messages in pieces within each peer's window,
// and hands arriving ones to their receivers.
//
// The messages of one group keep their order. Messages wait for a peer's window only while it is
// reachable, and are dropped when that ends.
//
// Thread: its reactor; `taken_ticks` on any.
#pragma once

#include <caf/typed_actor.hpp>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/raft/piece_queue.hpp"
#include "actors/raft/raft_bus.hpp"
#include "actors/raft/reassembly.hpp"
#include "actors/raft/send_window.hpp"
#include "actors/reactor/pinned_actor.hpp"

namespace troupe::raft {

using port_handle = caf::typed_actor<caf::reacts_to<open_port>, caf::reacts_to<network_view_ptr>,
                                     caf::reacts_to<stop_network>>;

class port_actor final : public pinned<port_handle::base>, public raft_port, private bus_listener {
public:
  port_actor(caf::actor_config& cfg, std::shared_ptr<network_state> network);

  const char* name() const override { return "raft port"; }
  void describe_load(observe::actor_facts& facts) override {
    pinned::describe_load(facts);
    facts.account = network_->setup.system_account->name();
  }
  void inject_failure() {
    bus_.contained([] { throw injected_failure(); });
  }
  /// Calls no receiver and publishes nothing before the end of the turn.
  void take_view(network_view_ptr view);
  std::uint64_t taken_ticks() const { return taken_ticks_.load(std::memory_order_relaxed); }

  // raft_port
  node_id self() const override { return network_->setup.self; }
  reactor& home() const override { return pinned::home(); }
  void attach(group_id group, port_receiver& receiver) override { receivers_[group] = &receiver; }
  void detach(group_id group) override { receivers_.erase(group); }
  bool send(node_id to, lane_number lane, group_id group,
            std::span<const std::string_view> parts) override;
  bool admits(node_id to, group_id group, std::uint64_t bytes) override;
  route_load load(node_id with) const override;
  std::shared_ptr<memory_budget> memory() const override { return network_->setup.memory; }
  std::span<const peer_state> peers() const override { return view_->peers; }
  const peer_state* peer(node_id node) const override;
  bool is_fit() const override { return view_->is_fit; }
  bool has_sick_disk() const override { return view_->has_sick_disk; }
  bool stands_aside() const override { return view_->stands_aside; }
  level_number level() const override { return network_->setup.level.get(); }

protected:
  behavior_type make_behavior() override;

private:
  /// The traffic with one incarnation of a peer.
  struct peer_flow {
    peer_flow(node_id node, std::shared_ptr<peer_gauges> shared, reactor& home);
    const std::string& subject(lane_number lane);

    const node_id id;
    const std::shared_ptr<peer_gauges> gauges;
    send_window window;
    piece_queue queue;
    std::map<reactor_index, reassembly> inbound; // by the peer's reactor
    std::vector<std::string> subjects;           // by its reactor, made when first needed
    std::size_t recent_bytes = 0;                // in both directions, of about a second
    bool is_reachable = false, is_back = false;
    bool is_too_old = false; // its messages are dropped
    bool has_drained = true; // the queue was empty at some time since the last tick
  };

  void open();
  void close();
  void on_payload(std::string_view payload) override;
  void on_turn_end() override;
  void take_piece(peer_flow& from, const envelope& head, std::string_view piece);
  void acknowledge(peer_flow& from, reactor_index its_reactor, reassembly& channel);
  reassembly& channel_of(peer_flow& from, const envelope& head);
  bool send_waiting(peer_flow& to);
  void report_backlog(peer_flow& to);
  void note_congestion(peer_flow& with);
  void send_probes(peer_flow& to, const std::vector<std::size_t>& channels);
  void send_control(peer_flow& to, envelope_kind kind, std::size_t channel, std::uint64_t position,
                    group_id waiting = {});
  envelope envelope_for(const peer_flow& to) const;
  void tell_receivers();

  const std::shared_ptr<network_state> network_;
  raft_bus bus_;
  network_view_ptr view_;
  std::vector<network_view_ptr> old_views_; // a caller may still walk their peers in this turn
  std::map<node_id, peer_flow> flows_;
  std::unordered_map<group_id, port_receiver*> receivers_;
  std::atomic<std::uint64_t> taken_ticks_{0};
  bool is_tick_due_ = false, has_peers_changed_ = false;
};

} // namespace troupe::raft
