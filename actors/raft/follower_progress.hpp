// Tracks one follower's progress, and chooses the leader's next append to it.
//
// Pure. While it *probes*, it sends beats until one matches the follower's log. Otherwise it sends
// entries without waiting for acks. A beat names the last entry sent, so a refusal shows each loss.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/raft/entry_cursor.hpp"
#include "actors/raft/member_context.hpp"

namespace troupe::raft {

/// The leader's fields in each append.
struct leader_facts {
  log_index held_by_all{};
  std::uint64_t round = 0;
  bool is_established = false;
  bool is_idle = false; // a follower that has everything may rest
  bool is_new_batch = false;
};

class follower_progress {
public:
  /// Assumes that the follower has the entries before `next`.
  follower_progress(node_id node, log_index next) : node_(node), next_(next), first_(next) {}

  node_id node() const { return node_; }
  log_index acked() const { return acked_; }
  std::uint64_t round() const { return round_; }
  reluctance reluctant() const { return reluctant_; }
  /// True until it says otherwise.
  bool is_sound() const { return !is_in_doubt_; }
  /// Its node is up, and it has not been silent for several beats.
  bool is_active(const member_context& context) const;
  /// It is active, has said that it is sound, and takes entries.
  bool is_following(const member_context& context) const;
  /// It is an active voter that waits for no transfer. It may not have answered yet.
  bool may_lead(const member_context& context) const;
  bool needs_doubt_entry() const { return is_in_doubt_ && doubt_ends_at_ == log_index{}; }
  /// Returns whether it is in doubt, and has not acked the entry that is to end that.
  bool lacks_doubt_entry() const {
    return needs_doubt_entry() || (is_in_doubt_ && acked_ < doubt_ends_at_);
  }
  /// It has confirmed that it expects no beats.
  bool is_resting() const { return is_resting_; }
  bool is_receiving() const { return is_receiving_; }
  bool is_deferred() const { return deferred_until_ != never; }
  /// It has acked more, or the same sooner.
  bool is_ahead_of(const follower_progress& other) const;
  core_time deadline() const { return std::min({beat_at_, commit_at_, deferred_until_}); }

  void set_doubt_entry(log_index index) { doubt_ends_at_ = index; }
  /// For each message from it.
  void on_heard(const member_context& context, const raft_message& message);
  void on_answer(const member_context& context, const append_answer& answer, core_time now);
  /// It shows that it does not know this leader.
  void beat_now() { beat_at_ = {}; }
  /// The append of the entries behind `previous` did not leave this node.
  void on_unsent(log_index previous, core_time now);
  void on_read(std::vector<log_entry> entries);
  void on_beat() { silent_beats_ += is_resting_ ? 0 : 1; }
  /// Its owner may be waiting for the deferred entries.
  void hurry() { entries_sent_at_ = {}; }
  /// For a follower that the quorum can spare. True: its entries wait, and no `flush` is needed.
  bool defer(const member_context& context, const leader_facts& facts, core_time now);
  void flush(member_context& context, const leader_facts& facts, core_time now);

private:
  struct sent_append {
    log_index last{};
    std::uint64_t weight = 0;
    ticket_ptr ticket; // of entries from the disk, until they have arrived
  };

  void probe_from(log_index next);
  void on_refusal(const log_tail& tail, const append_refusal& refusal);
  void take_ack(log_index acked);
  append_request next_append(const member_context& context, const leader_facts& facts) const;
  void pass_read(log_index through);
  void read_on(member_context& context);
  bool send_entries(member_context& context, const leader_facts& facts);
  void send(member_context& context, append_request append);
  void send_beat(member_context& context, const leader_facts& facts, core_time now);
  bool is_settled() const { return !is_probing_ && acked_ + 1 >= next_ && round_ >= sent_round_; }

  node_id node_;
  incarnation start_{}; // none until it is heard
  log_index next_, acked_{}, sent_commit_{}, doubt_ends_at_{};
  log_index first_; // its commit tells the follower that this leader serves
  std::uint64_t round_ = 0, sent_round_ = 0, silent_beats_ = 0;
  std::vector<sent_append> unacked_;
  std::uint64_t unacked_weight_ = 0;
  entry_cursor cursor_;
  ticket_ptr read_ticket_, next_ticket_; // of the cursor's entries, and of the next read
  core_time beat_at_{}, commit_at_ = never;
  core_time acked_at_{}, entries_sent_at_{}, deferred_until_ = never;
  unsigned fruitless_beats_ = 0;
  reluctance reluctant_ = reluctance::none;
  bool is_probing_ = false, is_in_doubt_ = false, is_receiving_ = false, was_down_ = false;
  bool may_rest_ = false, is_resting_ = false; // `may_rest_`: by the last append
};

} // namespace troupe::raft
