// The publishes, acks and pull requests that arrive while the lead of a stream moves.
//
// The old leader goes on taking them, and passes them to its successor in notes. Once that one has
// subscribed and none has come for a moment, it unsubscribes and sends a last note. The successor
// holds the publishes that reach it directly until then, which keeps each publisher's order.
//
// Invariants: it catches only while it owes the last note, and `bytes` is 0 without messages.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "actors/jetstream/replica/replica_notes.hpp"

namespace troupe::jetstream {

class relay_core {
public:
  using nanos = std::chrono::nanoseconds;

  /// Messages wait here, or are still to come.
  bool is_busy() const { return is_passing() || awaits_notes() || count() > 0; }
  std::size_t count() const { return passed_.size() + own_.size(); }
  std::size_t bytes() const { return bytes_; }
  /// A message that has reached this node.
  void add(relayed_message m, nanos now);

  // The old leader.

  void begin(raft::term_number term);
  /// Takes back the messages that the service has not stored. They precede all that wait here.
  void put_first(std::list<relayed_message> older);
  /// The open atomic batches after the drain, the stream's last sequence and the log's last index.
  void keep_batches(staged_batches all, stream_seq last, raft::log_index log_end);
  std::size_t batch_count() const { return batches_.open.size(); }
  /// Tells the successor to await the others. Has the atomic batches that fit into 8 MiB.
  relay_note first_note();
  /// From `begin` to the last note.
  bool is_passing() const { return owes_last_; }
  bool is_catching() const { return is_catching_; }
  /// In each turn in which another replica serves. That may end the catching. `is_unseen`: its
  /// subscriptions come on another connection than the word that it serves.
  void on_successor(nanos now, bool is_unseen = false);
  raft::term_number term() const { return term_; }
  /// Before `take_note`: drops the stamped messages, which their senders repeat, but for those that
  /// `takes_over`.
  void remove_stamps(const std::function<bool(const relayed_message&)>& takes_over);
  /// For that replica. Unless it leaves, call `put_back`.
  std::optional<relay_note> take_note();
  void put_back(relay_note note);
  /// This replica serves again, or gives up.
  void end_catching() { is_catching_ = owes_last_ = false; }

  // The new leader.

  /// Repetitions are ignored.
  void on_note(raft::node_id from, relay_note note, nanos now);
  /// The node whose last note is awaited, if any.
  raft::node_id predecessor() const { return predecessor_; }
  bool awaits_notes() const { return predecessor_ != raft::node_id{}; }
  void stop_awaiting() { predecessor_ = {}; }
  void on_time(nanos now);
  /// In each turn in which this replica serves.
  void on_serving() {
    if (!awaits_notes()) served_in_ = lead_term();
  }
  /// Before `on_note`: takes the publishes out that would be confirmed behind later ones, since
  /// this replica has not waited for them.
  std::vector<relayed_message> take_overtaken(relay_note& note) const;
  /// The next one whose turn has come.
  std::optional<relayed_message> take_message();
  /// This member is elected: `log_end` opens its term, after an entry of the term `previous`.
  void on_lead(raft::log_position log_end, raft::term_number previous);
  raft::term_number lead_term() const { return lead_start_.term; }
  /// For the replica that serves next, the old leader too. None if a leader has served since.
  staged_batches take_batches(stream_seq last);
  void drop_batches() { batches_ = {}; }

private:
  bool has_heard(const relay_note& note) const;

  std::list<relayed_message> passed_, own_; // by the predecessor; by clients
  std::size_t bytes_ = 0;
  relayed_batches batches_;
  raft::term_number batches_term_{}, term_before_lead_{};
  raft::log_position lead_start_{};

  bool is_catching_ = false, owes_last_ = false;
  raft::term_number term_{};
  std::uint64_t sent_ = 0;
  nanos caught_at_{};
  std::optional<nanos> succeeded_at_;

  raft::node_id predecessor_{};
  raft::term_number heard_term_{}, served_in_{};
  std::uint64_t heard_ = 0;
  nanos heard_at_{};
};

} // namespace troupe::jetstream
