#include "actors/jetstream/consumer/dead_letters.hpp"

#include <algorithm>
#include <chrono>

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/utf8.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_flying_letters = 256, most_flying_letter_bytes = 4 << 20;
constexpr std::size_t retries_after_pause = 16;
constexpr std::size_t most_reasons = 4096, longest_reason = 512;
constexpr std::chrono::seconds letter_patience{5};
/// It doubles up to 16 s, which is well within a usual duplicate window.
constexpr std::chrono::milliseconds first_letter_pause{250};
constexpr unsigned most_pause_doublings = 6;
constexpr std::chrono::milliseconds hold_check_interval{100};

} // namespace

dead_letters::dead_letters(consumer_host& host, const ack_ledger& ledger, sender from)
    : host_(host), ledger_(ledger), from_(std::move(from)) {
  from_.reply_prefix += host_.ids.next() + '-';
  for (const auto& [seq, m] : ledger_.all_exhausted())
    new_.push_back(seq);
}

void dead_letters::add(stream_seq seq, std::optional<std::string_view> reason) {
  new_.push_back(seq);
  if (reason && reasons_.size() < most_reasons)
    reasons_[seq] = replace_invalid_utf8(reason->substr(0, longest_reason));
}

void dead_letters::on_removed(stream_seq seq) {
  reasons_.erase(seq);
  if (!flying_.contains(seq) && std::ranges::count(confirmed_, seq) == 0) ++trouble_.lost;
}

bool dead_letters::on_reply(std::string_view subject, std::string_view headers,
                            std::string_view body, std::int64_t now) {
  if (!subject.starts_with(from_.reply_prefix)) return false;
  const stream_seq seq{parse_sequence_text(subject.substr(from_.reply_prefix.size()))};
  const auto at = flying_.find(seq);
  if (at == flying_.end()) return true;
  // A subscriber that is no stream may answer too.
  std::optional<publish_verdict> verdict = read_publish_answer(headers, body);
  if (!verdict) return true;
  if (verdict->is_stored && at->second.is_retry) {
    pauses_ = 0;
    retries_left_ += 2;
  }
  land(at);
  if (verdict->is_stored) ++host_.moves.confirmed_letters;
  stored_ += verdict->is_stored ? 1 : 0;
  if (verdict->is_stored) confirmed_.push_back(seq);
  else fail(seq, std::move(verdict->refusal), now);
  return true;
}

void dead_letters::land(flights::iterator at) {
  flying_bytes_ -= at->second.bytes;
  flying_.erase(at);
}

void dead_letters::fail(stream_seq seq, std::string cause, std::int64_t now) {
  if (!ledger_.all_exhausted().contains(seq)) {
    reasons_.erase(seq);
    if (!host_.store.contains(seq)) ++trouble_.lost;
    return;
  }
  failed_.push_back(seq);
  retries_left_ = 0;
  ++trouble_.failures;
  trouble_.cause = std::move(cause);
  if (retry_at_ != never) return;
  retry_at_ = later_by(now, first_letter_pause * (1U << pauses_));
  pauses_ = std::min(pauses_ + 1, most_pause_doublings);
}

void dead_letters::on_time(std::int64_t now) {
  for (auto at = flying_.begin(); at != flying_.end();) {
    if (at->second.until > now) {
      ++at;
      continue;
    }
    const stream_seq seq = at->first;
    land(at++);
    fail(seq, "no stream has confirmed it within 5 s", now);
  }
  if (hold_check_at_ <= now) hold_check_at_ = never;
  if (retry_at_ > now) return;
  retry_at_ = never;
  retries_left_ = retries_after_pause;
}

std::int64_t dead_letters::next_deadline() const {
  std::int64_t next = std::min(retry_at_, hold_check_at_);
  for (const auto& [seq, one] : flying_)
    next = std::min(next, one.until);
  return next;
}

bool dead_letters::has_room() const {
  return flying_.size() < most_flying_letters && flying_bytes_ < most_flying_letter_bytes;
}

std::deque<stream_seq>* dead_letters::next_queue(std::int64_t now) {
  if (!confirmed_.empty()) return &confirmed_;
  if (!has_room()) return nullptr;
  if (now < host_.moves.held_until && !(new_.empty() && failed_.empty())) {
    hold_check_at_ = later_by(now, hold_check_interval);
    return nullptr;
  }
  if (!failed_.empty() && retries_left_ > 0) return &failed_;
  // The answer to a retry decides when the next ones follow, unless its message is gone by then.
  const auto is_retry = [](const auto& one) { return one.second.is_retry; };
  if (!failed_.empty() && retry_at_ == never && std::ranges::none_of(flying_, is_retry))
    retry_at_ = later_by(now, letter_patience);
  return new_.empty() ? nullptr : &new_;
}

std::optional<delivery_step> dead_letters::work(std::int64_t& budget, std::int64_t now) {
  while (std::deque<stream_seq>* const queue = next_queue(now)) {
    if (budget <= 0) return delivery_step{delivery_step::outcome::more};
    budget -= cost_of_delivery;
    const stream_seq seq = queue->front();
    const auto dead = ledger_.all_exhausted().find(seq);
    if (dead == ledger_.all_exhausted().end()) {
      reasons_.erase(seq);
      queue->pop_front();
      continue;
    }
    // The removal of a confirmed one needs its subject too, in the same turn as its ack.
    const result<storage::message_view> stored = host_.store.read(seq);
    if (!stored && !is_gone_or_damaged(stored.error()))
      return delivery_step{delivery_step::outcome::needs_read, seq};
    queue->pop_front();
    if (queue == &confirmed_) {
      reasons_.erase(seq);
      from_.on_confirmed(seq);
    } else if (!stored) {
      fail(seq, "the message is damaged or removed", now);
    } else {
      budget -= std::ssize(stored->headers) + std::ssize(stored->body);
      send(*stored, dead->second, queue == &failed_, now);
    }
  }
  return std::nullopt;
}

std::string dead_letters::destination(stream_seq seq) const {
  // Each attempt reaches the same stream, which knows a duplicate. A letter that the weights would
  // lose takes the first destination.
  std::string to = host_.port.map(from_.subject, value(seq)).value_or(from_.subject);
  if (to.empty()) to = host_.port.map(from_.subject, 0).value_or(from_.subject);
  return is_closed_to_letters(to) ? std::string() : to;
}

void dead_letters::send(const storage::message_view& m, const ack_ledger::message& dead,
                        bool is_retry, std::int64_t now) {
  if (is_retry) --retries_left_;
  std::string to = destination(m.sequence);
  if (to.empty())
    return fail(m.sequence, "a mapping drops it, or leads to a subject with $ or _ in front", now);
  if (host_.stores && host_.stores(to))
    return fail(m.sequence, "the consumer's own stream has that subject", now);
  const auto told = reasons_.find(m.sequence);
  const bool has_run_out = from_.max_deliver > 0 && dead.deliveries >= from_.max_deliver;
  std::string reason = told == reasons_.end() && has_run_out ? "max_deliver" : "terminated";
  if (told != reasons_.end() && !told->second.empty()) reason.append(": ").append(told->second);
  std::string headers =
      dead_letter_headers(m.headers, {host_.settings.stream, from_.consumer, m.subject,
                                      value(m.sequence), m.time, dead.deliveries, reason});
  const std::size_t bytes = headers.size() + m.body.size();
  // A leaf node would close its connection over it.
  if (std::cmp_greater(bytes, host_.settings.max_payload))
    return fail(m.sequence,
                "with its headers message " + std::to_string(value(m.sequence))
                    + " is larger than max_payload: raise that and restart, or delete the message",
                now);
  flying_[m.sequence] = {later_by(now, letter_patience), bytes, is_retry};
  flying_bytes_ += bytes;
  host_.moves.used_subjects.add(to);
  host_.port.post({std::move(to), std::move(headers), std::string(m.body),
                   from_.reply_prefix + std::to_string(value(m.sequence)), true});
}

void dead_letters::describe(observe::job_snapshot& out) const {
  out.stored_letters = stored_;
  out.lost_letters = reported_losses_ + trouble_.lost;
  out.waiting_letters = ledger_.exhausted();
  // Interest, and not the catalog: the stream may lie behind an import or a leaf connection.
  const std::string to = destination({});
  out.lacks_letter_target =
      to.empty() || (host_.stores && host_.stores(to)) || !host_.port.has_interest(to);
}

letter_trouble dead_letters::take_trouble(std::int64_t now) {
  letter_trouble out = std::exchange(trouble_, {});
  reported_losses_ += out.lost;
  if (out.failures > 0) {
    out.subject = from_.subject;
    out.waiting = ledger_.exhausted();
  }
  out.is_worth_a_line = out.failures + out.lost > 0 && now >= logs_at_;
  if (out.is_worth_a_line) logs_at_ = later_by(now, std::chrono::minutes(1));
  return out;
}

} // namespace troupe::jetstream
