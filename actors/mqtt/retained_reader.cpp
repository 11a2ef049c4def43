#include "actors/mqtt/retained_reader.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/channel/account_channel.hpp"

namespace troupe::mqtt {

namespace {

constexpr nanos page_poll = std::chrono::milliseconds(20),
                room_poll = std::chrono::milliseconds(200);
constexpr nanos page_repeat = std::chrono::milliseconds(500);

} // namespace

void retained_reader::add(const std::vector<std::string>& subjects) {
  ++packets_;
  for (const std::string& subject : subjects) {
    jobs_.push_back({subject, packets_, !parent_of(subject).empty()});
    bytes_ += sizeof(job) + subject.size();
  }
}

void retained_reader::end_job() {
  bytes_ -= sizeof(job) + jobs_.front().subject.size();
  jobs_.pop_front();
  from_.clear();
  is_asking_ = false;
}

void retained_reader::advance(nanos now) {
  const auto has_job = [this] { return !jobs_.empty() && jobs_.front().packet <= subscribed_; };
  while (has_job() && !subscriptions_.find(jobs_.front().subject))
    end_job();
  const bool awaits_own = context_.member->awaits_own();
  if (!is_asking_ && (has_job() || awaits_own)
      && (!deliveries_.is_drained() || (awaits_own && deliveries_.awaits_acks()))) {
    waits_since_ = nanos::max();
    due_ = now + room_poll;
    return;
  }
  if (has_job() || awaits_own) {
    waits_since_ = std::min(waits_since_, now);
    if (now - waits_since_ < context_.options().store_patience()) {
      if (awaits_own) due_ = now + room_poll;
      else if (!is_asking_ || now >= due_) ask(now);
      return;
    }
    if (has_job()) context_.port.note_loss(loss::retained, jobs_.front().subject);
    context_.member->channel().search_again();
    while (has_job())
      end_job();
  }
  waits_since_ = due_ = nanos::max();
  is_done_ = jobs_.empty();
}

void retained_reader::ask(nanos now) {
  const job& next = jobs_.front();
  if (!std::exchange(is_asking_, true)) ++last_request_;
  const bool is_heard = context_.member->channel().ask_for_page(
      *context_.member,
      {.number = last_request_,
       .filter = std::string(next.is_at_parent ? parent_of(next.subject) : next.subject),
       .from = from_});
  due_ = now + (is_heard ? page_repeat : page_poll);
}

void retained_reader::on_page(parcel in, nanos now) {
  std::string joined;
  if (!is_asking_ || in.head.number != last_request_
      || joiner_.add(in, joined) != parcel_joiner::outcome::whole)
    return;
  is_asking_ = false;
  waits_since_ = nanos::max();
  job& first = jobs_.front();
  const subscription* const to = subscriptions_.find(first.subject);
  field_reader page = in.reader();
  page(from_);
  for (retained_item item; to && !page.rest().empty();) {
    page(item);
    if (page.is_ok() && filter_matches(first.subject, item.message.subject))
      deliver(*to, item, now);
  }
  if (from_.empty() && !std::exchange(first.is_at_parent, false)) end_job();
}

void retained_reader::deliver(const subscription& to, const retained_item& item, nanos now) {
  if (!context_.port.may_subscribe(item.message.subject, {})) return;
  const uint8_t qos = std::min(item.qos, to.options.qos);
  if (qos > 0 && to.is_stored && context_.is_durable) context_.member->keep(item.message, qos);
  else deliveries_.deliver_retained(item.message, qos, to.options.id, now);
}

} // namespace troupe::mqtt
