// A member's dealings with the leader of one term: takes its appends and answers them, once a turn.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "actors/raft/member_context.hpp"

namespace troupe::raft {

/// Whether the append differs from an entry that the log knows to be committed.
bool contradicts_commit(const member_log& log, const append_request& append, term_number term);

/// Of a leader's log.
struct leader_progress {
  term_number term{};
  log_index commit{}, last{};
};

class follower_role {
public:
  follower_role(member_context& context, node_id leader, incarnation of)
      : context_(context), leader_(leader), leader_start_(of) {}

  node_id leader() const { return leader_; }
  incarnation leader_start() const { return leader_start_; }
  /// Its node is up, and it has neither resigned nor been silent for several beats.
  bool is_leader_alive() const;
  bool lacks_entries() const { return lacked_ > std::max(matched_, context_.log.committed()); }
  log_index held_by_all() const { return held_by_all_; }
  /// The first commit index that the leader named after it had committed in its term.
  std::optional<log_index> first_commit() const { return first_commit_; }
  leader_progress progress() const { return progress_; }
  bool declines_entry() const { return declined_.has_value(); }
  /// No beat is missed before this time.
  core_time patient_until() const { return patient_until_; }

  void on_append(append_request append, core_time now);
  /// The leader's beats wait behind a large message. True: it answers as if one had come.
  bool on_piece() {
    owes_answer_ |= silent_beats_ > 0;
    return std::exchange(silent_beats_, 0) > 0;
  }
  void on_beat(core_time now) { silent_beats_ += now >= patient_until_ ? 1 : 0; }
  /// A leader that rests may be gone: it is asked, and has the usual time to answer.
  void end_patience(core_time now);
  void on_resignation() { has_resigned_ = true; }
  /// The sign may be an old one, so the next append overrules it.
  void on_sign_of_end() { seems_gone_ = true; }
  void on_install();
  /// Ends the member's doubt if it can, and answers. `may_ack`: the owner keeps up.
  void flush(bool may_ack);

private:
  bool take_notice(const std::optional<doubt_notice>& notice);
  bool matches(log_position previous) const;
  bool admits(const log_entry& entry) const;
  void refuse(const append_request& append);

  member_context& context_;
  node_id leader_;
  incarnation leader_start_;
  log_index matched_{}, acked_{}, held_by_all_{};
  log_index lacked_{}; // the leader cannot send it
  log_index doubt_ends_at_{}, members_since_{};
  std::optional<log_index> first_commit_;
  std::optional<append_refusal> refusal_;
  std::optional<log_entry> declined_; // the next one, for which the owner has no room
  leader_progress progress_;
  reluctance told_ = reluctance::none;
  std::uint64_t round_ = 0, silent_beats_ = 0;
  core_time patient_until_{};
  bool owes_answer_ = false, has_resigned_ = false, seems_gone_ = false;
};

} // namespace troupe::raft
