#include "actors/mqtt/delivery_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/packet_trace.hpp"

namespace troupe::mqtt {

void delivery_core::limit(const properties& connect) {
  using enum property_id;
  max_packet_bytes_ = std::min(connect.number_or(maximum_packet_size, max_varint), max_varint);
  receive_maximum_ = static_cast<uint16_t>(connect.number_or(receive_maximum, UINT16_MAX));
  alias_maximum_ = static_cast<uint16_t>(
      std::min<uint32_t>(connect.number_or(topic_alias_maximum, 0), most_topic_aliases));
}

size_t delivery_core::deliver(const routing::message& m, std::string_view topic,
                              delivery_terms& terms, nanos now) {
  const std::string_view block = m.headers();
  const publish_flags flags = flags_of(block);
  message_view message{.topic = topic, .payload = m.payload.substr(block.size())};
  if ((!block.empty() && block != plain_block(flags.qos)) || !m.reply.empty()) {
    message.expires_ms = expiry_of(block);
    if (is_expired(message)) return 0;
    if (context_.level == version::v5) {
      const workspace::converted_headers& converted = context_.space.properties_of(block, m.reply);
      if (!converted.is_whole) context_.port.note_loss(loss::header, m.subject);
      message.properties = converted.properties;
    }
  }
  delivery how{nullptr, std::move(terms.subscription_ids), std::min(flags.qos, terms.qos),
               flags.retain && terms.retain_as_published};
  publish_head head = head_of(message, how);
  const size_t bytes = head.packet_bytes();
  if (bytes > max_packet_bytes_) {
    context_.port.note_loss(loss::too_large, m.subject);
    return 0;
  }
  if (how.qos > 0) {
    if (!window_) window_ = std::make_unique<delivery_window>();
    if (window_->queued_bytes() > 0 || !has_room()) {
      how.message = context_.space.keep(message);
      const size_t queued = how.bytes();
      window_->queue(std::move(how));
      return queued;
    }
    begin(head, message, std::move(how), now);
  }
  write(head, message.payload, m.owner);
  return bytes;
}

bool delivery_core::has_room() const {
  return window_->has_room(std::min(context_.options().window(), receive_maximum_),
                           static_cast<size_t>(context_.settings().max_pending / 4 + 1));
}

bool delivery_core::is_expired(const message_view& message) const {
  return message.expires_ms && *message.expires_ms < context_.port.unix_ms();
}

publish_head delivery_core::head_of(const message_view& message, const delivery& how) {
  publish_head head{.level = context_.level,
                    .qos = how.qos,
                    .retain = how.retain,
                    .topic = message.topic,
                    .properties = message.properties,
                    .payload_bytes = message.payload.size()};
  if (head.level != version::v5 || (how.subscription_ids.empty() && !message.expires_ms))
    return head;
  std::string& all =
      context_.space.properties.assign(message.properties).append(how.subscription_ids);
  if (message.expires_ms) {
    const int64_t left_ms = std::clamp<int64_t>(*message.expires_ms - context_.port.unix_ms(), 0,
                                                int64_t{UINT32_MAX} * 1000);
    append_property(all,
                    {property_id::message_expiry, static_cast<uint32_t>((left_ms + 999) / 1000)});
  }
  head.properties = all;
  return head;
}

/// MQTT 5 repeats nothing on a live connection, so only 3.1.1 needs a copy.
void delivery_core::begin(publish_head& head, const message_view& message, delivery how,
                          nanos now) {
  if (context_.level == version::v5) {
    how.message = nullptr;
  } else {
    if (!how.message) how.message = context_.space.keep(message);
    resend_at_ = std::min(resend_at_, now + context_.options().resend_after());
  }
  head.id = window_->begin(std::move(how), now, serial_);
}

void delivery_core::write(publish_head head, std::string_view payload, buffer* owner) {
  if (context_.rules.is_traced) [[unlikely]]
    context_.port.trace(traced_delivery(head));
  if (alias_maximum_ > 0) use_alias(head);
  context_.port.send_publish(head, payload, owner);
}

/// The first topics get the aliases, and keep them.
void delivery_core::use_alias(publish_head& head) {
  constexpr size_t most_added_bytes = 5; // the property, and a longer length in two places
  constexpr size_t longest_topic = 256;
  if (head.packet_bytes() + most_added_bytes > max_packet_bytes_
      || head.topic.size() > longest_topic)
    return;
  if (!aliases_) aliases_ = std::make_unique<decltype(aliases_)::element_type>();
  auto found = aliases_->find(head.topic);
  if (found != aliases_->end()) head.topic = {};
  else if (aliases_->size() >= alias_maximum_) return;
  else found = aliases_->emplace(head.topic, static_cast<uint16_t>(aliases_->size() + 1)).first;
  std::string& all = context_.space.properties;
  if (head.properties.data() != all.data()) all.assign(head.properties);
  append_property(all, {property_id::topic_alias, found->second});
  head.properties = all;
}

flaw delivery_core::on_ack(packet_type type, const ack_packet& ack, nanos now) {
  const auto one = window_ ? window_->find(ack.id) : delivery_window::place();
  const bool is_pubrec = type == packet_type::pubrec && !is_failure(ack.code);
  if (!window_ || one == window_->end()) { // a repeated delivery is acknowledged twice
    if (is_pubrec)
      context_.send(encoded_ack(context_.level, packet_type::pubrel, ack.id,
                                reason::packet_identifier_not_found)
                        .view());
    return {};
  }
  if ((type == packet_type::puback) != (one->what.qos == 1)
      || (type == packet_type::pubcomp && !one->is_released))
    return violation("the acknowledgement does not fit its delivery");
  if (is_pubrec) {
    window_->release(one);
    one->sent_at = now;
    context_.send(encoded_ack(context_.level, packet_type::pubrel, ack.id).view());
  } else {
    window_->finish(one);
  }
  send_queued(now);
  return {};
}

void delivery_core::send_queued(nanos now) {
  while (window_->queued_bytes() > 0 && has_room()) {
    delivery next = window_->take_queued();
    dequeued_bytes_ += static_cast<int64_t>(next.bytes());
    const kept_message_ptr kept = next.message;
    if (is_expired(kept->view())) continue;
    publish_head head = head_of(kept->view(), next);
    begin(head, kept->view(), std::move(next), now);
    write(head, kept->view().payload, nullptr);
  }
  if (!window_->empty()) return;
  window_.reset();
  resend_at_ = nanos::max();
}

int64_t delivery_core::progress(int64_t socket_bytes, size_t outbox_bytes) {
  const int64_t from_socket = socket_bytes - std::exchange(socket_bytes_, socket_bytes);
  const int64_t from_queue = std::exchange(dequeued_bytes_, 0);
  return progress_ += queued_bytes() > outbox_bytes ? from_queue : from_socket;
}

void delivery_core::resend(const delivery_window::in_flight& one) {
  if (one.is_released)
    return context_.send(encoded_ack(context_.level, packet_type::pubrel, one.id()).view());
  publish_head head = head_of(one.what.message->view(), one.what);
  head.id = one.id();
  head.dup = true;
  write(head, one.what.message->view().payload, nullptr);
}

void delivery_core::on_deadline(nanos now) {
  resend_at_ = nanos::max();
  if (!window_) return;
  const nanos wait = context_.options().resend_after();
  for (delivery_window::in_flight& one : *window_) {
    if (one.sent_at + wait <= now) {
      one.sent_at = now;
      // Behind a full socket the first copy has yet to arrive.
      if (!context_.port.is_blocked()) resend(one);
    }
    resend_at_ = std::min(resend_at_, one.sent_at + wait);
  }
  resend_at_ = std::max(resend_at_, now + wait / 8);
}

} // namespace troupe::mqtt
