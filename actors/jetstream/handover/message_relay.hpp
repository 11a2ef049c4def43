// Carries `relay_core`: takes over the subscriptions of a leader that hands over, sends the notes,
// and gives the messages to the service of the replica that leads next.
//
// Part of `stream_replica`.
#pragma once

#include <functional>
#include <optional>

#include "actors/jetstream/handover/relay_core.hpp"
#include "actors/jetstream/replica/replica_leader.hpp"
#include "actors/jetstream/stream/held_publishers.hpp"

namespace troupe::jetstream {

class message_relay {
public:
  enum class role : std::uint8_t { serving, draining, other };

  message_relay(const replica_parts& stream, raft::group_member& member,
                const raft::raft_port& port);
  ~message_relay();
  message_relay(const message_relay&) = delete;
  message_relay& operator=(const message_relay&) = delete;

  /// Calls `close_service`, and subscribes in its place. No other node sees a gap.
  void begin(const std::function<void()>& close_service);
  /// All that the service has taken is committed, so the next leader may continue its batches.
  void keep_batches();
  /// Just before the successor is told to campaign.
  void announce(raft::node_id successor);
  /// This replica begins to serve. True: the successor of a failed handover has copies of its
  /// atomic batches, which an entry has to revoke before a client gets an answer.
  bool take_revocation();
  void on_note(raft::node_id from, relay_note note);
  /// In each turn, before the service works.
  void advance(role now);
  /// Drops the waiting messages without an answer: this replica may have lost touch, and another
  /// one may have stored them. Those of a deleted stream are no problem.
  void give_up(bool is_deleted = false);

  bool is_busy() const { return core_.is_busy(); }
  /// Its end would lose messages.
  bool holds_messages() const { return core_.is_passing() || core_.count() > 0; }

private:
  void take(const routing::message& m, bool is_for_consumer);
  void replay();
  /// A leaf connection lies between, which private subjects of the account do not cross.
  bool is_unseen(raft::node_id node) const;
  bool serves(raft::node_id leader) const;
  void pass_on(raft::node_id successor);
  void refuse(const relayed_message& m);
  void report_drops();
  void unsubscribe();
  nanos now() const { return s_.turns.home().now(); }

  replica_parts s_;
  raft::group_member& member_;
  const raft::raft_port& port_;
  relay_core core_;
  bus_subscriptions subjects_, probes_, consumers_;
  import_feeds feeds_;
  held_publishers held_;
  raft::node_id seen_successor_{};
  std::optional<raft::term_number> passed_batches_in_;
  std::vector<open_fast_batch> batches_;
  std::optional<nanos> stranded_since_; // without a leader that takes its messages
  std::uint64_t refused_ = 0;           // since the last line in the log
  bool is_active_ = false, has_successor_ = false;
  bool has_senders_ = false; // the service's table of them is committed
};

} // namespace troupe::jetstream
