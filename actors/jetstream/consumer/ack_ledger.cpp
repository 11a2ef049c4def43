#include "actors/jetstream/consumer/ack_ledger.hpp"

#include <algorithm>

namespace troupe::jetstream {

using storage::consumer_seq;

ack_ledger::ack_ledger(storage::consumer_log* log, storage::consumer_number number,
                       const storage::consumer_state& state, const stream_clock& clock)
    : log_(log), number_(number), clock_(clock), delivered_(state.delivered),
      floor_(state.ack_floor) {
  for (const message& m : state.pending) {
    if (m.time == 0) exhausted_.emplace(m.stream, m);
    else if (is_held(m)) held_.emplace(m.stream, m);
    else pending_.add({m.stream, m.consumer, clock_.steady(m.time), m.deliveries});
  }
  if (!state.pending.empty() && state.pending.front().time == 0) raise_floor();
  shown_floor_ = floor_; // clients may have seen it before the restart
}

stream_seq ack_ledger::first_unacked() const {
  const stream_seq first = pending_.empty() ? stream_seq{UINT64_MAX} : pending_.first()->stream;
  return exhausted_.empty() ? first : std::min(first, exhausted_.begin()->first);
}

storage::consumer_state ack_ledger::state() const {
  storage::consumer_state out{delivered_, floor_, {}};
  pending_.for_each([&](const message& m) {
    out.pending.push_back({m.stream, m.consumer, clock_.wall(m.time), m.deliveries});
  });
  for (const auto* more : {&exhausted_, &held_}) {
    const std::ptrdiff_t sorted = std::ssize(out.pending);
    for (const auto& [seq, m] : *more)
      out.pending.push_back(m);
    std::inplace_merge(out.pending.begin(), out.pending.begin() + sorted, out.pending.end(),
                       [](const message& a, const message& b) { return a.stream < b.stream; });
  }
  // A stored floor lies before all unacked messages.
  if (first_unacked() <= floor_.stream)
    out.ack_floor = {consumer_seq{value(out.pending.front().consumer) - 1}, first_unacked() - 1};
  return out;
}

void ack_ledger::deliver(stream_seq seq, std::uint32_t deliveries, std::int64_t now) {
  delivered_ = {consumer_seq{value(delivered_.consumer) + 1}, std::max(delivered_.stream, seq)};
  if (deliveries > 1) pending_.restart(seq, now, deliveries);
  else if (held_.empty() || !held_.contains(seq)) pending_.add({seq, delivered_.consumer, now, 1});
  else pending_.add({seq, held_.extract(seq).mapped().consumer, now, 1}); // as the log has it
  if (log_ != nullptr)
    log_->delivered(number_, seq, delivered_.consumer, clock_.wall(now), deliveries);
}

void ack_ledger::deliver_without_ack(stream_seq seq) {
  shown_floor_ = floor_ = delivered_ = {consumer_seq{value(delivered_.consumer) + 1}, seq};
  if (log_ != nullptr) log_->acked_up_to(number_, seq, delivered_.consumer);
}

void ack_ledger::deliver_unsaved(stream_seq seq) {
  shown_floor_ = floor_ = delivered_ = {consumer_seq{value(delivered_.consumer) + 1}, seq};
  if (delivered_.consumer < reserved_) return;
  reserved_ = consumer_seq{value(delivered_.consumer) + reserved_deliveries};
  if (log_ != nullptr) log_->acked_up_to(number_, seq, reserved_);
}

void ack_ledger::save() {
  reserved_ = {};
  if (log_ != nullptr) log_->reset(number_, state());
}

void ack_ledger::restart_wait(message m, std::int64_t time) {
  pending_.restart(m.stream, time, m.deliveries);
  if (log_ != nullptr)
    log_->delivered(number_, m.stream, m.consumer, clock_.wall(time), m.deliveries);
}

void ack_ledger::exhaust(message m) {
  m.time = 0;
  exhausted_.emplace(m.stream, m);
  remove_pending(m.stream);
  if (log_ != nullptr) log_->delivered(number_, m.stream, m.consumer, m.time, m.deliveries);
}

void ack_ledger::hold(stream_seq seq, std::int64_t key_hash) {
  const message m{seq, delivered_.consumer, key_hash, 0};
  held_.emplace(seq, m);
  delivered_.stream = std::max(delivered_.stream, seq);
  if (log_ != nullptr) log_->delivered(number_, seq, m.consumer, m.time, m.deliveries);
}

bool ack_ledger::ack(stream_seq seq) {
  if (pending_.find(seq) != nullptr) remove_pending(seq);
  else if (held_.erase(seq) != 0) raise_floor();
  else if (exhausted_.erase(seq) == 0) return false;
  shown_floor_ = floor_;
  if (log_ != nullptr) log_->acked(number_, seq);
  return true;
}

void ack_ledger::remove_pending(stream_seq seq) {
  const bool was_first = pending_.first()->stream == seq;
  pending_.remove(seq);
  if (was_first) raise_floor();
}

void ack_ledger::raise_floor() {
  const message* first = pending_.first();
  if (!held_.empty() && (first == nullptr || held_.begin()->first < first->stream))
    first = &held_.begin()->second;
  if (first == nullptr) floor_ = delivered_;
  else floor_ = {consumer_seq{value(first->consumer) - 1}, first->stream - 1};
}

void ack_ledger::pass(stream_seq seq) {
  if (!held_.empty()) seq = std::min(seq, held_.begin()->first - 1);
  if (seq <= floor_.stream) return;
  floor_.stream = seq;
  shown_floor_ = floor_;
  delivered_.stream = std::max(delivered_.stream, seq);
  if (log_ != nullptr) log_->acked_up_to(number_, seq, floor_.consumer);
}

void ack_ledger::skip(stream_seq seq) {
  if (seq <= delivered_.stream) return;
  delivered_.stream = seq;
  if (log_ != nullptr) log_->advance(number_, delivered_);
}

void ack_ledger::reset(stream_seq seq) {
  pending_.clear();
  exhausted_.clear();
  held_.clear();
  shown_floor_ = floor_ = delivered_ = {consumer_seq{}, seq};
  save();
}

} // namespace troupe::jetstream
