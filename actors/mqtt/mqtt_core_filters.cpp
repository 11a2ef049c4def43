// SUBSCRIBE and UNSUBSCRIBE, from the packet to the last retained message.
#include <utility>

#include "actors/mqtt/channel/account_channel.hpp"
#include "actors/mqtt/mqtt_core.hpp"
#include "protocol/invariant.hpp"

namespace troupe::mqtt {

flaw mqtt_core::on_filters(const frame& in, nanos now) {
  filter_packet packet;
  if (const flaw bad = decode_filters(in, context_.level, packet)) return bad;
  channel_member& member = *context_.member;
  filter_change change;
  if (member.steps.defers_filters()) {
    change.answer = packet.has_options ? packet_type::suback : packet_type::unsuback;
    change.packet = in.body;
  } else {
    change = change_filters(packet);
  }
  if (!change.edits.empty() || !member.steps.empty()) {
    member.steps.change(std::move(change));
    return {};
  }
  if (change.wants_retained) member.set_level(feed_level::own_only);
  on_filters_changed(change);
  if (retained_) advance_retained(now);
  return {};
}

filter_change mqtt_core::change_filters(const filter_packet& packet) {
  std::vector<std::string> subjects;
  filter_change change =
      subscriptions_.handle(packet, retained_ && retained_->is_full() ? nullptr : &subjects);
  change.wants_retained = !subjects.empty();
  if (change.wants_retained) read_retained(subjects);
  return change;
}

filter_change mqtt_core::take_filters(const filter_change& waiting) {
  frame in;
  in.type =
      waiting.answer == packet_type::suback ? packet_type::subscribe : packet_type::unsubscribe;
  in.body = waiting.packet;
  filter_packet packet;
  const flaw bad = decode_filters(in, context_.level, packet);
  invariant(!bad);
  return change_filters(packet);
}

void mqtt_core::on_filters_changed(const filter_change& change) {
  if (is_closed_) return;
  std::string codes = change.codes;
  for (const filter_change::edit& edit : change.edits) {
    if (edit.removes) continue;
    if (is_failure(static_cast<reason>(codes[edit.place]))) {
      const bool stays = context_.member->channel().lacks_store();
      subscriptions_.unstore(edit.filter, stays);
      if (stays) codes[edit.place] = static_cast<char>(edit.filter.options.qos);
    }
    subscriptions_.confirm(edit.filter);
  }
  context_.send(encode_filter_ack(context_.level, change.answer, change.id, std::move(codes)));
  if (change.wants_retained) retained_->on_subscribed();
}

void mqtt_core::on_page(parcel in) {
  if (!is_closed_ && retained_) retained_->on_page(in, context_.port.now());
}

bool mqtt_core::may_retain(std::string_view subject) {
  return is_closed_ || !retained_ || retained_->admits_write(subject, context_.port.now());
}

void mqtt_core::on_kept(bool is_stored) {
  if (!is_closed_ && retained_) retained_->on_kept(is_stored, context_.port.now());
}

void mqtt_core::on_store_found() {
  if (context_.member->channel().port().terms().is_linked && publishes_.may_publish_will())
    close_unless_stored("The client has to connect again, so that its will stays in order");
  const std::vector<std::string> subjects = subscriptions_.retained_subjects();
  if (is_closed_ || subjects.empty()) return;
  read_retained(subjects);
  retained_->on_subscribed();
}

void mqtt_core::read_retained(const std::vector<std::string>& subjects) {
  if (!retained_)
    retained_ =
        std::make_unique<retained_reader>(context_, subscriptions_, deliveries_, page_requests_);
  retained_->add(subjects);
  deliveries_.hold();
}

void mqtt_core::advance_retained(nanos now) {
  if (is_closed_) return;
  retained_->advance(now);
  if (retained_->is_stuck())
    return end("The session store does not send its retained messages",
               closed_reason::session_store_failure);
  if (!retained_->is_done()) return;
  retained_.reset();
  deliveries_.end_hold(now);
  context_.member->set_level(feed_level::all);
}

} // namespace troupe::mqtt
