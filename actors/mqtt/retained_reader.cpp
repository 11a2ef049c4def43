#include "actors/mqtt/retained_reader.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/channel/account_channel.hpp"

namespace troupe::mqtt {

namespace {

constexpr nanos page_poll = std::chrono::milliseconds(20),
                room_poll = std::chrono::milliseconds(200);
constexpr nanos page_repeat = std::chrono::milliseconds(500);
constexpr nanos late_page_repeat = std::chrono::seconds(1), own_patience = std::chrono::seconds(30);

} // namespace

void retained_reader::add(const std::vector<std::string>& subjects) {
  ++packets_;
  added_at_ = context_.port.now();
  for (const std::string& subject : subjects) {
    jobs_.push_back({subject, packets_, !parent_of(subject).empty()});
    bytes_ += sizeof(job) + subject.size();
  }
}

bool retained_reader::admits_write(std::string_view subject, nanos now) {
  constexpr size_t most_compared_jobs = 64, node_bytes = 80;
  const auto reads = [&](const job& one) { return filter_matches(one.subject, subject); };
  if (jobs_.size() <= most_compared_jobs && std::ranges::none_of(jobs_, reads)) return true;
  const nanos patience = context_.options().store_patience();
  if (now - added_at_ < std::min<nanos>(patience / 2, std::chrono::seconds(2))) return false;
  if (written_bytes_ < most_bytes
      && written_.insert_or_assign(std::string(subject), packets_).second)
    written_bytes_ += node_bytes + subject.size();
  return true;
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
    if (!awaits_own) return wait_for_page(now);
    is_stuck_ = now - waits_since_ >= own_patience;
    due_ = now + room_poll;
    return;
  }
  waits_since_ = due_ = nanos::max();
  is_done_ = jobs_.empty();
}

void retained_reader::wait_for_page(nanos now) {
  if ((now - waits_since_) / patiences_ >= context_.options().store_patience()
      && !std::exchange(is_late_, true))
    context_.port.note_loss(loss::retained, jobs_.front().subject);
  if (is_late_) {
    deliveries_.end_hold(now);
    context_.member->set_level(feed_level::all);
    context_.member->channel().search_again();
  }
  if (!is_asking_ || now >= due_) ask(now);
}

void retained_reader::ask(nanos now) {
  const job& next = jobs_.front();
  if (!std::exchange(is_asking_, true)) ++last_request_;
  const bool is_heard = context_.member->channel().ask_for_page(
      *context_.member,
      {.number = last_request_,
       .filter = std::string(next.is_at_parent ? parent_of(next.subject) : next.subject),
       .from = from_});
  if (is_late_) due_ = now + late_page_repeat;
  else due_ = now + (is_heard ? page_repeat : page_poll);
}

void retained_reader::on_page(parcel in, nanos now) {
  std::string joined;
  if (!is_asking_ || in.head.number != last_request_
      || joiner_.add(in, joined) != parcel_joiner::outcome::whole)
    return;
  is_asking_ = false;
  waits_since_ = nanos::max();
  if (std::exchange(is_late_, false)) {
    ++patiences_;
    deliveries_.hold();
    return context_.member->hold_feed();
  }
  job& first = jobs_.front();
  const subscription* const to = subscriptions_.find(first.subject);
  field_reader page = in.reader();
  page(from_);
  for (retained_item item; to && !page.rest().empty();) {
    page(item);
    const auto own = written_.find(item.message.subject);
    if (own != written_.end() && own->second >= first.packet) continue;
    if (page.is_ok() && filter_matches(first.subject, item.message.subject))
      deliver(*to, item, now);
  }
  if (from_.empty() && !std::exchange(first.is_at_parent, false)) end_job();
}

void retained_reader::deliver(const subscription& to, const retained_item& item, nanos now) {
  if (!context_.port.may_subscribe(item.message.subject, {})) return;
  const uint8_t qos = std::min(item.qos, to.options.qos);
  if (qos == 2 && context_.options().reject_qos2_publish)
    return context_.port.note_loss(loss::qos_2, item.message.subject);
  const message_parts& m = item.message;
  if (qos == 0 || !to.is_stored || !context_.is_durable)
    return deliveries_.deliver_retained(m, qos, to.options.id, now);
  kept_.push_back(
      {std::string(m.subject), std::string(m.headers), std::string(m.body), to.options.id});
  context_.member->keep(m, qos);
}

/// With QoS 1, since the session cannot remember a live delivery.
void retained_reader::on_kept(bool is_stored, nanos now) {
  const kept_item& one = kept_.front();
  if (!is_stored)
    deliveries_.deliver_retained({one.subject, one.headers, one.body}, 1, one.subscription_id, now);
  kept_.pop_front();
}

} // namespace troupe::mqtt
