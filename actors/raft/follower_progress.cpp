#include "actors/raft/follower_progress.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::raft {
namespace {

// Each of the two doubles while beats bring no progress.
constexpr core_time first_probe_delay = std::chrono::milliseconds{20};
constexpr core_time first_repeat_delay = std::chrono::milliseconds{100};
constexpr std::size_t most_unacked_appends = 4096;

/// A missing ack on a busy route is probably late, and early repeats would lengthen the queue.
core_time repeat_delay(const member_context& context, node_id follower) {
  return context.load(follower) == route_load::quiet ? first_repeat_delay : group_beat;
}

/// On whole beats, so that many groups share one write to the socket.
core_time end_of_rest(group_id group, core_time now) {
  const auto next = static_cast<std::uint64_t>(now / group_beat) + 2;
  const std::uint64_t wait = (value(group) % beats_of_rest + beats_of_rest - next % beats_of_rest);
  return group_beat * static_cast<std::int64_t>(next + wait % beats_of_rest);
}

} // namespace

bool follower_progress::is_active(const member_context& context) const {
  constexpr std::uint64_t most_silent_beats = 4;
  return context.is_up(node_)
         && silent_beats_ <= most_silent_beats + unacked_weight_ / bytes_per_beat;
}

bool follower_progress::is_following(const member_context& context) const {
  return is_active(context) && acked_ != log_index{} && !is_in_doubt_ && !is_receiving_;
}

bool follower_progress::may_lead(const member_context& context) const {
  return is_active(context) && !is_receiving_ && context.log.members().is_voter(node_);
}

bool follower_progress::is_ahead_of(const follower_progress& other) const {
  return std::tie(acked_, other.acked_at_, node_) > std::tie(other.acked_, acked_at_, other.node_);
}

void follower_progress::probe_from(log_index next) {
  next_ = next;
  is_probing_ = true;
  fruitless_beats_ = 0;
  beat_at_ = {};
  while (!unacked_.empty() && unacked_.back().last >= next) {
    unacked_weight_ -= unacked_.back().weight;
    unacked_.pop_back();
  }
}

void follower_progress::on_heard(const member_context& context, const raft_message& message) {
  silent_beats_ = 0;
  if (message.sender == start_) {
    is_in_doubt_ = is_in_doubt_ && message.is_in_doubt; // an incarnation never returns to doubt
    return;
  }
  const bool is_first = std::exchange(start_, message.sender) == incarnation{};
  is_in_doubt_ = message.is_in_doubt;
  doubt_ends_at_ = {};
  if ((is_first && !is_in_doubt_) || !context.rules.forgets_progress) return;
  acked_ = {};
  round_ = 0;
  is_receiving_ = false;
  unacked_.clear();
  unacked_weight_ = 0;
  probe_from(context.log.last().index + 1);
}

void follower_progress::take_ack(log_index acked) {
  if (acked <= acked_) return;
  acked_ = acked;
  fruitless_beats_ = 0;
  const auto open = std::ranges::upper_bound(unacked_, acked, {}, &sent_append::last);
  for (auto sent = unacked_.begin(); sent != open; ++sent)
    unacked_weight_ -= sent->weight;
  unacked_.erase(unacked_.begin(), open);
  if (unacked_.empty() && unacked_.capacity() > 16) unacked_.shrink_to_fit();
}

void follower_progress::on_refusal(const log_tail& tail, const append_refusal& refusal) {
  const bool is_stale = refusal.previous <= acked_ || refusal.previous >= next_
                        || (is_probing_ && refusal.previous + 1 != next_);
  if (is_stale) return;
  const log_position bound{std::min(refusal.hint.index, refusal.previous - 1), refusal.hint.term};
  const log_index next = std::max(tail.last_within(bound).index, acked_) + 1;
  // At the log's start there is nothing else to try: the follower needs a transfer.
  if (next != next_ || !is_probing_) probe_from(next);
}

void follower_progress::on_answer(const member_context& context, const append_answer& answer,
                                  core_time now) {
  const log_tail& tail = context.log.tail();
  round_ = std::max(round_, answer.round);
  if (answer.acked > acked_) acked_at_ = now;
  take_ack(answer.acked);
  for (auto sent = unacked_.begin(); sent != unacked_.end() && sent->last <= answer.matched; ++sent)
    sent->ticket.reset();
  reluctant_ = answer.reluctant;
  is_receiving_ = answer.is_receiving;
  if (std::exchange(is_resting_, false)) beat_at_ = std::min(beat_at_, now + group_beat);
  if (is_receiving_) {
    if (!is_probing_) probe_from(std::max(acked_, tail.before().index) + 1);
    return;
  }
  if (answer.refusal) return on_refusal(tail, *answer.refusal);
  log_index matched = std::max(answer.matched, acked_);
  if (tail.holds(answer.committed)) matched = std::max(matched, answer.committed.index);
  if (matched + 1 >= next_) {
    is_probing_ = false;
    next_ = matched + 1;
    if (matched > answer.matched) beat_at_ = {}; // it acks only what an append has matched
  }
  if (!is_settled() || sent_commit_ < acked_) return;
  is_resting_ = may_rest_ && reluctant_ == reluctance::none && answer.committed.index >= acked_;
  beat_at_ = is_resting_ ? end_of_rest(context.group, now) : now + group_beat;
}

void follower_progress::on_unsent(log_index previous, core_time now) {
  if (previous + 1 >= next_ || previous < acked_) return;
  probe_from(previous + 1);
  beat_at_ = now + first_probe_delay;
}

append_request follower_progress::next_append(const member_context& context,
                                              const leader_facts& facts) const {
  const member_log& log = context.log;
  append_request append;
  append.previous = log.tail().position(next_ - 1);
  append.commit = log.committed();
  append.last = log.last().index;
  append.held_by_all = facts.held_by_all;
  append.round = facts.round;
  append.wants_answer = facts.round > sent_round_ || silent_beats_ > 0;
  append.is_oldest = append.previous == log.tail().before();
  append.is_established = facts.is_established;
  append.is_lazy = log.is_lazy();
  if (is_in_doubt_)
    append.doubt = {start_, doubt_ends_at_, log.history().newest_since(), log.members()};
  return append;
}

void follower_progress::send(member_context& context, append_request append) {
  sent_commit_ = append.commit;
  sent_round_ = append.round;
  commit_at_ = never;
  may_rest_ = is_resting_ = false;
  context.send(node_, std::move(append));
}

void follower_progress::send_beat(member_context& context, const leader_facts& facts,
                                  core_time now) {
  append_request beat = next_append(context, facts);
  beat.wants_answer = true;
  const bool may_rest = facts.is_idle && !is_probing_ && is_following(context)
                        && acked_ == beat.last && reluctant_ == reluctance::none;
  if (may_rest) beat.bytes_ahead = patience_in_rest * bytes_per_beat;
  send(context, std::move(beat));
  may_rest_ = may_rest;
  const core_time delay = is_probing_ ? first_probe_delay : repeat_delay(context, node_);
  if (is_settled()) beat_at_ = now + group_beat;
  else beat_at_ = now + std::min(group_beat, delay * (1 << std::min(fruitless_beats_++, 6U)));
}

bool follower_progress::send_entries(member_context& context, const leader_facts& facts) {
  const group_limits& limits = context.limits;
  if (is_probing_ || unacked_.size() >= most_unacked_appends) return false;
  // Otherwise each turn would gather the backlog of a slow route in vain.
  if (const log_index last = context.log.last().index; next_ < last) {
    const log_tail& tail = context.log.tail();
    const std::uint64_t backlog =
        next_ <= tail.released() ? limits.message : tail.weight(next_ - 1, last);
    if (!context.budgets.admits(node_, backlog)) return false;
  }
  std::vector<log_entry> entries;
  std::uint64_t weight = 0;
  for (log_index index = next_;
       index <= context.log.last().index && entries.size() < most_entries_in_message;
       index = index + 1) {
    const log_entry* entry = cursor_.find(context, index);
    if (entry == nullptr) break;
    const std::uint64_t with = weight + body_size(*entry) + group_limits::entry_overhead;
    if ((weight != 0 && with > limits.message)
        || (weight + unacked_weight_ != 0 && with + unacked_weight_ > limits.unacked))
      break;
    weight = with;
    entries.push_back(*entry);
  }
  if (entries.empty() || !context.budgets.admits(node_, weight)) return false;
  append_request append = next_append(context, facts);
  if (weight >= bytes_per_beat) {
    append_request warning = append;
    warning.bytes_ahead = weight;
    send(context, std::move(warning));
  }
  next_ = next_ + entries.size();
  unacked_.push_back({next_ - 1, weight, read_ticket_});
  pass_read(next_ - 1);
  unacked_weight_ += weight;
  append.entries = std::move(entries);
  send(context, std::move(append));
  return true;
}

void follower_progress::on_read(std::vector<log_entry> entries) {
  std::uint64_t weight = 0;
  for (const log_entry& entry : entries)
    weight += body_size(entry) + group_limits::entry_overhead;
  if (read_ticket_) read_ticket_->resize(weight);
  cursor_.on_read(std::move(entries));
}

void follower_progress::pass_read(log_index through) {
  cursor_.pass(through);
  if (cursor_.is_idle()) read_ticket_.reset();
}

// A follower that takes no entries must hold no ticket, since other groups wait for them.
void follower_progress::read_on(member_context& context) {
  constexpr unsigned most_beats_without_ack = 5;
  const log_index last = context.log.last().index;
  ticket_ptr ticket = std::exchange(next_ticket_, nullptr);
  const bool withholds_acks = !unacked_.empty() && fruitless_beats_ > most_beats_without_ack
                              && context.budgets.admits(node_, 0); // they have left the port
  if (is_probing_ || withholds_acks || !is_active(context)) {
    for (sent_append& sent : unacked_)
      sent.ticket.reset();
    return pass_read(last);
  }
  if (cursor_.find(context, next_) != nullptr) return pass_read(next_ - 1);
  pass_read(last);
  if (next_ > last || cursor_.is_reading()
      || !context.budgets.admits(node_, context.limits.message))
    return;
  if (!ticket) ticket = context.budgets.ask(node_, context.limits.message);
  const bool is_granted = ticket->is_granted();
  (is_granted ? read_ticket_ : next_ticket_) = std::move(ticket);
  if (is_granted) cursor_.fetch(context, node_, next_);
}

// The entries rather leave with a new batch: all followers then race, and the fastest ones get the
// next batches at once.
bool follower_progress::defer(const member_context& context, const leader_facts& facts,
                              core_time now) {
  constexpr core_time spare_interval = std::chrono::milliseconds{4};
  const log_tail& tail = context.log.tail();
  const core_time latest = entries_sent_at_ + spare_interval * 3 / 2;
  const core_time due = facts.is_new_batch ? entries_sent_at_ + spare_interval : latest;
  if (now >= std::min(due, beat_at_) || is_probing_ || !is_following(context)
      || facts.round > sent_round_ || next_ <= tail.released() || next_ > tail.last().index
      || tail.weight(next_ - 1, tail.last().index) >= most_gathered_bytes)
    return false;
  deferred_until_ = latest;
  commit_at_ = never;
  return true;
}

void follower_progress::flush(member_context& context, const leader_facts& facts, core_time now) {
  const member_log& log = context.log;
  deferred_until_ = never;
  if (!context.is_up(node_)) {
    was_down_ = true;
    beat_at_ = commit_at_ = never;
    return read_on(context);
  }
  if (std::exchange(was_down_, false)) {
    silent_beats_ = 0;
    probe_from(next_);
  }
  if (next_ <= log.tail().before().index) probe_from(log.tail().before().index + 1);
  bool has_sent = false;
  while (send_entries(context, facts))
    has_sent = true;
  read_on(context);
  if (has_sent) {
    entries_sent_at_ = now;
    beat_at_ = now + repeat_delay(context, node_);
  } else if (now >= beat_at_ || facts.round > sent_round_) {
    send_beat(context, facts, now);
  } else if (now >= commit_at_) {
    send(context, next_append(context, facts));
  } else if (log.committed() > sent_commit_ && !is_probing_) {
    const core_time delay =
        sent_commit_ < first_ ? min_commit_notice_delay : context.commit_notice_delay;
    commit_at_ = std::min(commit_at_, now + delay);
  }
}

} // namespace troupe::raft
