#include "actors/raft/member_log.hpp"

#include <algorithm>
#include <utility>

#include "protocol/invariant.hpp"
#include "protocol/raft/raft_message.hpp"

namespace troupe::raft {
namespace {

/// The codec has checked the entries of peers, and the log's sums the stored ones.
membership members_in(const log_entry& entry) {
  auto members = entry.body ? decode_members(*entry.body) : std::nullopt;
  invariant(members.has_value());
  return std::move(members).value_or(membership{});
}

} // namespace

member_log::member_log(const storage::stored_group& stored, storage::checkpoint_record first,
                       const safety_rules& rules)
    : rules_(rules), vote_(stored.vote), checkpoint_(stored.checkpoint.value_or(std::move(first))) {
  if (is_lazy() && rules_.doubts_lazy_log) checkpoint_.is_in_doubt = true;
  committed_ = checkpoint_.at.index;
  history_.start_with(committed_, checkpoint_.members);
  if (stored.checkpoint) load_entries(stored);
  if (!stored.checkpoint || !tail_.holds(checkpoint_.at)) drop_entries(checkpoint_.at);
  tail_.release_through(committed_);
  tail_.forget_old_terms(committed_);
  if (tail_.holds(stored.committed)) commit_through(stored.committed.index);
  durable_ = last().index;
  if (vote_.term < last().term) vote_ = {last().term, {}, {}};
  // A damaged log may end before the group grew, so it cannot stand in for lost `newest_members`.
  if (is_in_doubt() && rules_.doubts_own_members)
    told_ = stored.newest_members.value_or(stored.checkpoint ? membership{} : history_.newest());
  if (stored.checkpoint && !stored.newest_members && !members().voters.empty()) write_members();
  if (stored.checkpoint || members().voters.empty()) return;
  write_members();
  told_in_ = term_number{UINT64_MAX};
}

bool member_log::may_name_other_members(log_position last) const {
  return members().voters.empty()
         || (log_rank(last) > log_rank(tail_.last()) && (!told_ || last.term >= told_in_));
}

void member_log::load_entries(const storage::stored_group& stored) {
  tail_ = log_tail{stored.before_entries};
  for (const storage::entry_head& head : stored.entries) {
    tail_.append({{last().index + 1, head.term}, head.kind, nullptr}, head.bytes);
    if (last().index <= committed_) tail_.release_through(last().index);
  }
  for (const log_entry& change : stored.member_changes)
    if (change.at.index > committed_) history_.add(change.at.index, members_in(change));
}

void member_log::drop_entries(log_position at) {
  tail_ = log_tail{at};
  history_.cut_after(log_index{});
  lower_durable(at.index);
  durable_ = at.index;
  ++cuts_;
  ++promises_made_;
  open_write().drops_entries = true;
  write_checkpoint();
}

void member_log::lower_durable(log_index index) {
  durable_ = std::min(durable_, index);
  if (synced_) synced_ = std::min(*synced_, index);
  if (!rules_.cuts_pending_writes) return;
  for (pending_write& write : pending_)
    write.last = std::min(write.last, index);
}

void member_log::set_vote(storage::vote_record vote) {
  invariant(vote.term >= vote_.term);
  if (vote == vote_) return;
  vote_ = vote;
  open_write().vote = vote;
  ++promises_made_;
}

void member_log::append(log_entry entry) {
  invariant(entry.at.term <= term());
  if (entry.kind == entry_kind::members) {
    const membership before = members();
    history_.add(entry.at.index, members_in(entry));
    if (members() != before) write_members();
  }
  storage::log_write& write = open_write();
  if (write.entries.empty()) write.term_before = last().term;
  write.entries.push_back(entry);
  if (entry.kind != entry_kind::command) write.is_lazy = false;
  const std::uint64_t size = body_size(entry);
  tail_.append(std::move(entry), size);
}

void member_log::cut_after(log_index index) {
  invariant(index >= committed_ && index < last().index);
  close_write();
  const membership before = members();
  history_.cut_after(index);
  if (members() != before) write_members();
  tail_.cut_after(index);
  lower_durable(index);
  ++cuts_;
}

void member_log::set_lazy(bool is_lazy) {
  if (std::exchange(checkpoint_.is_lazy, is_lazy) == is_lazy) return;
  write_checkpoint();
  open_write().is_lazy = false;
}

void member_log::commit_through(log_index index) {
  invariant(index <= last().index);
  committed_ = std::max(committed_, index);
}

void member_log::tell_members(const membership& members) {
  told_in_ = term();
  if (!told_ || *told_ == members) return;
  told_ = members;
  write_members();
}

void member_log::begin_doubt() {
  told_ = membership{members()};
  checkpoint_.is_in_doubt = true;
  promise_checkpoint();
}

void member_log::end_doubt(log_index since) {
  const membership before = members();
  told_.reset();
  if (members() != before) write_members();
  checkpoint_.is_in_doubt = false;
  checkpoint_.sound_since = since;
  write_checkpoint();
}

void member_log::set_checkpoint(log_position at, std::string state, bool forgets) {
  invariant(at.index >= checkpoint_.at.index && at.index <= writable() && tail_.holds(at));
  checkpoint_.at = at;
  checkpoint_.members = history_.at(at.index);
  checkpoint_.state = std::move(state);
  history_.start_with(at.index, checkpoint_.members);
  write_checkpoint();
  open_write().forgets_entries |= forgets;
  if (forgets) tail_.release_through(at.index);
  tail_.forget_old_terms(at.index);
}

void member_log::begin_receiving() {
  if (checkpoint_.is_receiving) return;
  checkpoint_.is_receiving = true;
  write_checkpoint();
  ++promises_made_;
}

void member_log::set_stand_in(bool stands_in) {
  if (std::exchange(checkpoint_.stands_in, stands_in) != stands_in) write_checkpoint();
}

bool member_log::install(log_position at, membership members, std::string state) {
  const bool continues = tail_.holds(at);
  if (at.index < checkpoint_.at.index || (at.index <= committed_ && !continues)) return false;
  close_write(); // its entries have to precede the checkpoint
  if (vote_.term < at.term) set_vote({at.term, {}, {}});
  checkpoint_.at = at;
  checkpoint_.members = members;
  checkpoint_.is_receiving = checkpoint_.stands_in = false;
  checkpoint_.state = std::move(state);
  if (continues && rules_.install_keeps_entries) {
    durable_ = std::max(durable_, at.index);
    ++promises_made_;
    write_checkpoint();
  } else {
    drop_entries(at);
    committed_ = at.index;
  }
  history_.start_with(at.index, std::move(members));
  commit_through(at.index);
  if (!this->members().voters.empty()) write_members();
  return true;
}

void member_log::forget_through(log_index index) {
  invariant(index <= checkpoint_.at.index);
  tail_.forget_through(index);
}

storage::log_write& member_log::open_write() {
  if (!is_write_open_) untaken_.emplace_back().is_lazy = is_lazy();
  is_write_open_ = true;
  return untaken_.back();
}

void member_log::close_write() {
  if (!std::exchange(is_write_open_, false)) return;
  storage::log_write& write = untaken_.back();
  if (!has_kept_promises() || write.newest_members || write.forgets_entries) write.is_lazy = false;
  pending_.push_back({last().index, promises_made_, write.is_lazy});
}

log_index member_log::lasting() const {
  const bool was_lazy = synced_ || std::ranges::any_of(pending_, &pending_write::is_lazy);
  return is_lazy() || was_lazy ? storable() : committed_;
}

bool member_log::has_only_entries_to_write() const {
  return std::ranges::none_of(untaken_, [](const storage::log_write& write) {
    return write.vote || write.checkpoint || write.newest_members;
  });
}

std::vector<storage::log_write> member_log::take_writes() {
  close_write();
  return std::exchange(untaken_, {});
}

void member_log::on_written() {
  invariant(!pending_.empty());
  if (!pending_.front().is_lazy) on_synced();
  else if (!synced_) synced_ = durable_;
  durable_ = std::max(durable_, std::min(pending_.front().last, last().index));
  promises_kept_ = pending_.front().promises;
  pending_.erase(pending_.begin());
  if (pending_.empty() && pending_.capacity() > 8) pending_.shrink_to_fit();
}

} // namespace troupe::raft
