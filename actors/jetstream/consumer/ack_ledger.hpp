// How far a consumer has come: deliveries, acks and the ack floor. Each change is staged in the
// stream's consumer log, if the consumer is stored.
//
// A message beyond `max_deliver` is *exhausted*: it is not pending any more, but it stays in a work
// queue until a late ack or a deletion. The log keeps it as a pending message with the time 0.
// A *held* message (key_order.hpp) is not delivered yet, but stops the ack floor like a pending
// one. Pure. Times are steady ones, except in the log and in a `consumer_state`.
#pragma once

#include <cstdint>
#include <map>

#include "actors/jetstream/consumer/pending_table.hpp"
#include "actors/jetstream/stream/stream_clock.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::jetstream {

class ack_ledger {
public:
  using message = pending_table::message;
  static constexpr std::uint64_t reserved_deliveries = 1024;

  /// `log` is nullptr for a consumer that is not stored.
  ack_ledger(storage::consumer_log* log, storage::consumer_number number,
             const storage::consumer_state& state, const stream_clock& clock);

  const storage::consumer_position& delivered() const { return delivered_; }
  const storage::consumer_position& floor() const { return floor_; }
  /// The floor that clients see. As in nats-server, it passes exhausted messages with the next ack.
  const storage::consumer_position& shown_floor() const { return shown_floor_; }
  pending_table& pending() { return pending_; }
  const pending_table& pending() const { return pending_; }
  std::size_t exhausted() const { return exhausted_.size(); }
  const std::map<stream_seq, message>& all_exhausted() const { return exhausted_; }
  const std::map<stream_seq, message>& held() const { return held_; }
  /// Pending or exhausted.
  bool is_unacked(stream_seq seq) const {
    return pending_.find(seq) != nullptr || exhausted_.contains(seq);
  }
  /// The lowest such sequence; the highest number if there is none.
  stream_seq first_unacked() const;
  /// O(pending).
  storage::consumer_state state() const;

  void deliver(stream_seq seq, std::uint32_t deliveries, std::int64_t now);
  void deliver_without_ack(stream_seq seq);
  /// Delivers without an ack, and logs only one in `reserved_deliveries`. The log then has an
  /// earlier stream sequence and a consumer sequence that was never sent. A successor therefore
  /// omits no message, and its client sees a gap.
  void deliver_unsaved(stream_seq seq);
  bool is_saved() const { return reserved_ == storage::consumer_seq{}; }
  /// Logs the exact position, after `deliver_unsaved`.
  void save();
  /// A pending message counts as delivered at `time`.
  void restart_wait(message m, std::int64_t time);
  void exhaust(message m);
  /// `key_hash` is negative. deliver() or ack() follows.
  void hold(stream_seq seq, std::int64_t key_hash);
  /// False if the message was neither unacked nor held.
  bool ack(stream_seq seq);
  /// The stream has no messages up to `seq` any more, and none of them is unacked.
  void pass(stream_seq seq);
  /// No new message up to `seq` passes the filters. The ack floor stays.
  void skip(stream_seq seq);
  /// Forgets all deliveries; the next one comes after `seq`.
  void reset(stream_seq seq);

private:
  void remove_pending(stream_seq seq);
  void raise_floor();

  storage::consumer_log* log_;
  storage::consumer_number number_;
  const stream_clock& clock_;
  storage::consumer_position delivered_, floor_, shown_floor_;
  storage::consumer_seq reserved_{}; // in the log, above all that were sent; 0: the log is exact
  pending_table pending_;
  std::map<stream_seq, message> exhausted_, held_;
};

} // namespace troupe::jetstream
