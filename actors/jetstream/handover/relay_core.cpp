#include "actors/jetstream/handover/relay_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/invariant.hpp"

namespace troupe::jetstream {
namespace {

/// A nats-server draws among all members of a queue group, so its messages never cease.
constexpr std::chrono::milliseconds quiet_before_last_note{25}, longest_overlap{500};
constexpr std::chrono::milliseconds wait_for_unseen{200};
constexpr std::chrono::seconds wait_for_next_note{2};
constexpr std::size_t relay_note_bytes = 256 * 1024;
/// The order to campaign waits behind them.
constexpr std::size_t most_relayed_batch_bytes = 8 << 20;

std::size_t relayed_bytes(const relayed_message& m) {
  return sizeof m + m.subject.size() + m.reply.size() + m.payload.size();
}

std::size_t relayed_bytes(const relayed_batch& batch) {
  std::size_t bytes = 0;
  for (const staged_batch::message& m : batch.messages)
    bytes += m.subject.size() + m.headers.size() + m.body.size();
  return bytes;
}

} // namespace

void relay_core::add(relayed_message m, nanos now) {
  bytes_ += relayed_bytes(m);
  if (m.stamp.number == 0) caught_at_ = now;
  own_.push_back(std::move(m));
}

void relay_core::begin(raft::term_number term) {
  is_catching_ = owes_last_ = true;
  term_ = term;
  succeeded_at_.reset();
}

void relay_core::put_first(std::list<relayed_message> older) {
  for (const relayed_message& m : older)
    bytes_ += relayed_bytes(m);
  passed_.splice(passed_.begin(), older);
}

void relay_core::keep_batches(staged_batches all, stream_seq last, raft::log_index log_end) {
  batches_ = {last, {}, log_end};
  batches_term_ = term_;
  for (auto at = all.begin(); at != all.end(); at = all.erase(at))
    batches_.open.push_back({at->first, std::move(at->second.messages)});
}

relay_note relay_core::first_note() {
  relayed_batches fitting{batches_.last, {}, batches_.log_end};
  std::size_t room = most_relayed_batch_bytes;
  for (const relayed_batch& one : batches_.open)
    if (const std::size_t bytes = relayed_bytes(one); bytes <= room) {
      room -= bytes;
      fitting.open.push_back(one);
    }
  return {term_, ++sent_, false, {}, {}, std::move(fitting)};
}

void relay_core::on_lead(raft::log_position log_end, raft::term_number previous) {
  lead_start_ = log_end;
  term_before_lead_ = previous;
}

staged_batches relay_core::take_batches(stream_seq last) {
  relayed_batches kept = std::exchange(batches_, {});
  staged_batches all;
  const bool is_own = lead_start_.term == batches_term_;
  const bool is_next = term_before_lead_ == batches_term_ && lead_start_.index == kept.log_end + 1;
  if (kept.last != last || !(is_own || is_next)) return all;
  for (relayed_batch& one : kept.open) {
    const auto bytes = static_cast<std::int64_t>(relayed_bytes(one));
    all[one.id] = {std::move(one.messages), bytes};
  }
  return all;
}

void relay_core::on_successor(nanos now, bool is_unseen) {
  drop_batches();
  stop_awaiting();
  if (!succeeded_at_) succeeded_at_ = is_unseen ? now + wait_for_unseen : now;
  if (now >= std::max(*succeeded_at_, caught_at_) + quiet_before_last_note
      || now >= *succeeded_at_ + longest_overlap)
    is_catching_ = false;
}

void relay_core::remove_stamps(const std::function<bool(const relayed_message&)>& takes_over) {
  for (auto at = own_.begin(); at != own_.end();) {
    const bool stays = at->stamp.number == 0 || takes_over(*at);
    at->stamp = {};
    if (!stays) bytes_ -= relayed_bytes(*at);
    at = stays ? std::next(at) : own_.erase(at);
  }
}

std::optional<relay_note> relay_core::take_note() {
  invariant(owes_last_ || !is_catching_);
  if (!owes_last_ || (is_catching_ && count() == 0)) return std::nullopt;
  relay_note note{term_, ++sent_, false, {}};
  for (const std::size_t before = bytes_; before - bytes_ < relay_note_bytes;) {
    std::optional<relayed_message> next = take_message();
    if (!next) break;
    note.messages.push_back(std::move(*next));
  }
  note.is_last = !is_catching_ && count() == 0;
  owes_last_ = !note.is_last;
  return note;
}

void relay_core::put_back(relay_note note) {
  owes_last_ = true;
  for (; !note.messages.empty(); note.messages.pop_back()) {
    bytes_ += relayed_bytes(note.messages.back());
    passed_.push_front(std::move(note.messages.back()));
  }
}

bool relay_core::has_heard(const relay_note& note) const {
  return std::pair{note.term, note.number} <= std::pair{heard_term_, heard_};
}

std::vector<relayed_message> relay_core::take_overtaken(relay_note& note) const {
  std::vector<relayed_message> late;
  if (has_heard(note) || note.term >= served_in_) return late;
  for (relayed_message& m : std::exchange(note.messages, {})) {
    const bool is_late = m.stamp.number == 0 && !m.is_for_consumer && !m.reply.empty();
    (is_late ? late : note.messages).push_back(std::move(m));
  }
  return late;
}

void relay_core::on_note(raft::node_id from, relay_note note, nanos now) {
  if (has_heard(note)) return;
  heard_term_ = note.term;
  heard_ = note.number;
  heard_at_ = now;
  if (note.atomic) {
    batches_ = std::move(*note.atomic);
    batches_term_ = note.term;
  }
  predecessor_ = note.is_last ? raft::node_id{} : from;
  for (relayed_message& m : note.messages) {
    bytes_ += relayed_bytes(m);
    passed_.push_back(std::move(m));
  }
}

void relay_core::on_time(nanos now) {
  if (now >= heard_at_ + wait_for_next_note) stop_awaiting();
}

std::optional<relayed_message> relay_core::take_message() {
  std::list<relayed_message>& from = passed_.empty() && !awaits_notes() ? own_ : passed_;
  if (from.empty()) return std::nullopt;
  relayed_message next = std::move(from.front());
  from.pop_front();
  bytes_ -= relayed_bytes(next);
  invariant((bytes_ == 0) == (count() == 0));
  return next;
}

} // namespace troupe::jetstream
