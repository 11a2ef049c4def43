#include "actors/routing/hold_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/decimal.hpp"
#include "protocol/invariant.hpp"

namespace troupe::routing {
namespace {

/// Probes arrive and the message does not: a route's permissions deny its subject.
constexpr unsigned most_vain_repeats = 20;
constexpr std::size_t few_outcomes = 16;
constexpr std::size_t held_block_bytes = 16 << 10;

} // namespace

message hold_core::held::view() const {
  message m;
  m.subject = subject();
  m.reply = reply();
  const std::string_view rest = text.substr(subject_bytes + reply_bytes);
  m.stream_subject = rest.substr(0, stream_subject_bytes);
  m.payload = rest.substr(stream_subject_bytes);
  m.header_bytes = header_bytes;
  m.producer = producer;
  return m;
}

publish_stamp hold_core::add(const message& m, bool is_shared, nanos now) {
  if (held_.empty()) probe_at_ = now + probe_interval;
  if (held_.empty()) counted_at_ = now;
  const std::size_t size =
      m.subject.size() + m.reply.size() + m.stream_subject.size() + m.payload.size();
  std::vector<char>* const last = held_.empty() ? nullptr : &held_.back().block;
  const bool fits = last != nullptr && last->capacity() - last->size() >= size;
  std::vector<char> fresh;
  // Blocks grow with the backlog, so a single message takes only its own size.
  if (!fits) fresh.reserve(size * (1 + std::min(held_.size(), held_block_bytes / (size + 1))));
  const std::uint64_t number = next();
  held_.push_back({std::move(fresh), std::string_view(),
                   static_cast<std::uint32_t>(m.subject.size()),
                   static_cast<std::uint32_t>(m.reply.size()),
                   static_cast<std::uint32_t>(m.stream_subject.size()), m.header_bytes, is_shared,
                   false, m.producer, now});
  std::vector<char>& block = held_.back().block;
  bytes_ += sizeof(held) + block.capacity();
  if (fits) block.swap(*last);
  for (const std::string_view part : {m.subject, m.reply, m.stream_subject, m.payload})
    block.insert(block.end(), part.begin(), part.end());
  held_.back().text = {block.data() + block.size() - size, size};
  outcomes_ = 0;
  return {sender_, number, std::exchange(previous_, number), floor_, 0};
}

void hold_core::retract(const publish_stamp& stamp) {
  invariant(!held_.empty() && stamp.number + 1 == next() && previous_ == stamp.number);
  std::vector<char> block = std::move(held_.back().block);
  block.erase(block.end() - std::ssize(held_.back().text), block.end());
  held_.pop_back();
  if (!held_.empty() && held_.back().block.empty()) held_.back().block.swap(block);
  bytes_ -= sizeof(held) + block.capacity();
  previous_ = stamp.previous;
}

void hold_core::pop() {
  invariant(!held_.empty());
  bytes_ -= sizeof(held) + held_.front().block.capacity();
  held_.pop_front();
  ++floor_;
}

void hold_core::fail_front(hold_failure why) {
  port_.fail(held_.front().view(), why, held_.front().is_shared);
  pop();
}

void hold_core::on_receipt(const publish_receipt& receipt, nanos now) {
  if (receipt.through >= next()) return;
  // After a lost receipt the next probe fetches the outcomes.
  if (receipt.from <= floor_ && receipt.through >= floor_) {
    answer_through(receipt);
    heard_at_ = counted_at_ = now;
    unconfirmed_for_ = {};
    if (probe_at_ != nanos{}) probe_at_ = now + probe_interval;
  }
  has_moved_ = receipt.has_moved && receipt.through < floor_;
  if (receipt.status) on_status(*receipt.status, now);
}

void hold_core::answer_through(const publish_receipt& receipt) {
  outcomes_ += receipt.outcomes.size();
  ack_ = receipt.ack_start;
  for (auto at = receipt.outcomes.begin(); floor_ <= receipt.through;) {
    const std::string_view reply = held_.front().reply();
    bool is_answered = false;
    for (; at != receipt.outcomes.end() && at->number <= floor_; ++at) {
      if (at->end() <= floor_) continue;
      is_answered = true;
      if (at->seq == 0) {
        port_.answer(reply, at->payload, at->header_bytes);
        continue;
      }
      char digits[max_decimal_bytes];
      ack_.resize(receipt.ack_start.size());
      ack_.append(digits, write_decimal(digits, at->seq + (floor_ - at->number))) += '}';
      port_.answer(reply, ack_, 0);
      if (at->end() > floor_ + 1) break;
    }
    if (!is_answered && held_.front().is_skipped) fail_front(hold_failure::unreachable);
    else if (!is_answered && floor_ < receipt.known_from && !reply.empty())
      fail_front(hold_failure::outcome_lost);
    else pop();
  }
}

void hold_core::on_status(const leader_status& status, nanos now) {
  if (held_.empty() || status.accepted >= next() || status.age < nanos{}) return;
  if (status.accepted >= floor_) heard_at_ = now;
  if (status.probe < first_valid_probe_) return;
  const std::uint64_t sent_before = status.probe - repeats_;
  if (std::max(status.accepted + 1, floor_) >= sent_before) return;
  if (status.accepted < floor_)
    while (!held_.empty() && now - held_.front().sent_at >= status.age)
      fail_front(hold_failure::outcome_lost);
  lacking_ = status;
  lacking_->accepted = std::max(status.accepted, floor_ - 1);
}

void hold_core::repeat_for(const leader_status& status) {
  previous_ = std::max(status.accepted, floor_ - 1);
  invariant(previous_ < next());
  first_valid_probe_ = next() + ++repeats_;
  const bool is_vain = status.leadership == last_lacking_.leadership
                       && status.accepted == last_lacking_.accepted && status.accepted < floor_;
  last_lacking_ = status;
  vain_repeats_ = is_vain ? vain_repeats_ + 1 : 0;
  const std::string denied(vain_repeats_ >= most_vain_repeats ? held_.front().subject() : "");
  for (std::uint64_t number = previous_ + 1; number < next(); ++number) {
    held& one = held_[number - floor_];
    one.is_skipped =
        one.is_skipped || one.subject() == denied
        || !port_.repeat(one.view(), {sender_, number, previous_, floor_, status.leadership});
    if (!one.is_skipped) previous_ = number;
    else if (number == floor_) fail_front(hold_failure::unreachable);
  }
}

void hold_core::advance(leader_interest interest, nanos now) {
  // After a pause of this server the receipts may be waiting in a socket.
  if (!held_.empty())
    unconfirmed_for_ += std::min<nanos>(now - std::exchange(counted_at_, now), 2 * probe_interval);
  if (const auto status = std::exchange(lacking_, std::nullopt); status && !held_.empty())
    repeat_for(*status);
  if (interest == leader_interest::none && std::exchange(has_moved_, false))
    while (!held_.empty()) {
      if (port_.repeat(held_.front().view(), {})) pop();
      else fail_front(hold_failure::unreachable);
    }
  const nanos timeout = now - heard_at_ < wait_for_leader     ? wait_for_commit
                        : interest == leader_interest::member ? wait_for_route
                                                              : wait_for_leader;
  while (!held_.empty() && now - held_.front().sent_at >= timeout)
    fail_front(hold_failure::no_leader);
  if (held_.empty() || now < probe_at_) return;
  probe_at_ = now + probe_interval;
  port_.probe({sender_, next(), previous_, floor_, next() + repeats_});
}

void hold_core::close() {
  if (outcomes_ > few_outcomes) port_.probe({sender_, next(), previous_, floor_, 0});
}

} // namespace troupe::routing
