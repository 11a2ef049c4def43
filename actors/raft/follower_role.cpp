#include "actors/raft/follower_role.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

bool contradicts_commit(const member_log& log, const append_request& append, term_number term) {
  const auto differs = [&](log_position at) {
    const log_position oldest = log.tail().before();
    if (at.index < oldest.index) return at.term > oldest.term;
    return at.index <= log.committed() && !log.tail().holds(at);
  };
  // A leader's log ends with an entry of its term.
  if (append.last != log_index{} && differs({append.last, term})) return true;
  return differs(append.previous) || std::ranges::any_of(append.entries, differs, &log_entry::at);
}

bool follower_role::is_leader_alive() const {
  constexpr std::uint64_t most_silent_beats = 3;
  return !has_resigned_ && !seems_gone_ && silent_beats_ <= most_silent_beats
         && context_.is_up(leader_);
}

void follower_role::end_patience(core_time now) {
  if (std::exchange(patient_until_, {}) > now) context_.send(leader_, hello{});
}

// Entries without a notice for this incarnation could change the members behind the told ones.
bool follower_role::take_notice(const std::optional<doubt_notice>& notice) {
  if (!notice || notice->of != context_.start) return false;
  if (doubt_ends_at_ == log_index{}) doubt_ends_at_ = notice->ends_at;
  if (notice->members_since >= members_since_) {
    members_since_ = notice->members_since;
    context_.log.tell_members(notice->members);
  }
  return true;
}

bool follower_role::matches(log_position previous) const {
  const member_log& log = context_.log;
  if (!context_.rules.checks_previous_term) return previous.index <= log.last().index;
  return previous.index <= log.committed() || log.tail().holds(previous);
}

bool follower_role::admits(const log_entry& entry) const {
  return entry.kind != entry_kind::command || !entry.body || !context_.admits
         || context_.admits(*entry.body);
}

void follower_role::refuse(const append_request& append) {
  const log_position previous = append.previous;
  refusal_ = {previous.index, context_.log.tail().last_within({previous.index - 1, previous.term})};
  owes_answer_ = true;
  if (append.is_oldest) lacked_ = std::max(lacked_, previous.index);
}

void follower_role::on_append(append_request append, core_time now) {
  constexpr std::uint64_t most_extra_beats = 128;
  member_log& log = context_.log;
  silent_beats_ = 0;
  seems_gone_ = false;
  const std::uint64_t extra_beats = std::min(append.bytes_ahead / bytes_per_beat, most_extra_beats);
  patient_until_ = extra_beats > 0 ? now + group_beat * static_cast<int>(extra_beats) : core_time{};
  round_ = std::max(round_, append.round);
  held_by_all_ = append.held_by_all;
  owes_answer_ |= append.wants_answer;
  progress_ = {log.term(), append.commit, append.last};
  if (append.is_established && !first_commit_) first_commit_ = append.commit;
  if ((log.is_in_doubt() && !take_notice(append.doubt)) || log.checkpoint().is_receiving) {
    owes_answer_ = true;
    return;
  }
  log.set_lazy(append.is_lazy && context_.may_be_lazy());
  if (declined_) log.commit_through(std::min({append.commit, matched_, log.last().index}));
  if (!matches(append.previous)) return refuse(append);
  // No leader sends so much beyond an ack; the next append finds the gap.
  if (log.tail().weight(log.durable(), log.last().index) > context_.limits.unapplied)
    append.entries.clear();
  log_index taken = append.previous.index + append.entries.size();
  for (log_entry& entry : append.entries) {
    if (entry.at.index <= log.committed() || log.tail().holds(entry.at)) continue;
    if (entry.at.index <= log.last().index) log.cut_after(entry.at.index - 1);
    if (!admits(entry)) {
      taken = entry.at.index - 1;
      declined_ = std::move(entry);
      break;
    }
    declined_.reset();
    log.append(std::move(entry));
  }
  matched_ = std::max(matched_, taken);
  if (refusal_ && refusal_->previous <= matched_) refusal_.reset();
  log.commit_through(std::min({append.commit, matched_, log.last().index}));
}

void follower_role::on_install() {
  matched_ = std::min(matched_, context_.log.last().index);
  acked_ = std::min(acked_, matched_);
  refusal_.reset();
  owes_answer_ = true;
}

void follower_role::flush(bool may_ack) {
  member_log& log = context_.log;
  const bool is_receiving = log.checkpoint().is_receiving;
  // The commit shows that no forgotten vote has elected a later leader. So does a recalled term.
  const log_index proven = context_.recalled ? log.durable() : log.writable();
  if (log.is_in_doubt() && !is_receiving && doubt_ends_at_ != log_index{}
      && doubt_ends_at_ <= std::min(matched_, proven)) {
    log.end_doubt(doubt_ends_at_);
    owes_answer_ = true;
  }
  if (declined_ && (is_receiving || admits(*declined_))) {
    declined_.reset();
    owes_answer_ = true;
  }
  if (!log.has_kept_promises()) return;
  const log_index ready =
      context_.rules.syncs_before_ack ? std::min(matched_, log.durable()) : matched_;
  if (may_ack && !is_receiving && ready > acked_) {
    acked_ = ready;
    owes_answer_ = true;
  }
  owes_answer_ |= std::exchange(told_, context_.reluctant) != context_.reluctant;
  if (!std::exchange(owes_answer_, false)) return;
  // A refusal would have the leader send the declined entries again, without a pause.
  const auto refusal = declined_ ? std::nullopt : std::exchange(refusal_, std::nullopt);
  context_.send(leader_,
                append_answer{leader_start_, matched_, acked_, log.tail().position(log.committed()),
                              round_, is_receiving, refusal, told_});
}

} // namespace troupe::raft
