#include "actors/mqtt/delivery_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/channel/account_channel.hpp"
#include "actors/mqtt/channel/channel_member.hpp"
#include "actors/mqtt/packet_trace.hpp"
#include "protocol/mqtt/sparkplug.hpp"

namespace troupe::mqtt {

void delivery_core::limit(const properties& connect) {
  using enum property_id;
  max_packet_bytes_ = std::min(connect.number_or(maximum_packet_size, max_varint), max_varint);
  receive_maximum_ = static_cast<uint16_t>(connect.number_or(receive_maximum, UINT16_MAX));
  alias_maximum_ = static_cast<uint16_t>(
      std::min<uint32_t>(connect.number_or(topic_alias_maximum, 0), most_topic_aliases));
}

feed_terms delivery_core::terms_for_store() const {
  constexpr int64_t most_bytes = int64_t{1} << 20;
  return {std::min(context_.options().window(), receive_maximum_),
          static_cast<uint32_t>(
              std::clamp<int64_t>(context_.settings().max_pending / 8, 1, most_bytes)),
          feed_level::all, context_.port.read_rights()};
}

void delivery_core::follow_terms(nanos now) {
  context_.member->set_terms(terms_for_store());
  if (window_) send_queued(now);
}

// -- the kinds of messages

std::optional<message_view> delivery_core::view_of(const message_parts& from,
                                                   std::string_view reply, delivery& how,
                                                   buffer*& owner, bool by_import) {
  workspace& space = context_.space;
  const std::string* const topic = space.topic_of(from.subject);
  if (!topic) {
    context_.port.note_loss(loss::no_topic, from.subject);
    return std::nullopt;
  }
  message_view message{.topic = *topic, .payload = from.body};
  if (!reply.empty() || !is_plain_block(from.headers)) {
    message.expires_ms = expiry_of(from.headers);
    if (is_expired(message)) return std::nullopt;
    if (context_.level == version::v5) {
      const workspace::converted_headers& converted = space.properties_of(from.headers, reply);
      if (!converted.is_whole) context_.port.note_loss(loss::header, from.subject);
      message.properties = converted.properties;
      context_.port.allow_response(from.headers, by_import);
    }
  }
  const sparkplug_kind kind = sparkplug_kind_of(from.subject);
  how.retain |= kind == sparkplug_kind::certificate && how.qos == 0;
  if (kind == sparkplug_kind::death
      && with_timestamp(from.body, context_.port.unix_ms(), space.body)) {
    message.payload = space.body;
    owner = nullptr;
  }
  return message;
}

size_t delivery_core::deliver(const routing::message& m, delivery_terms& terms, nanos now) {
  const std::string_view block = m.headers();
  const publish_flags flags = flags_of(block);
  delivery how{nullptr, std::move(terms.subscription_ids), std::min(flags.qos, terms.qos),
               flags.retain && terms.retain_as_published};
  buffer* owner = m.owner;
  const auto message =
      view_of({m.subject, block, m.payload.substr(block.size())}, m.reply, how, owner, m.by_import);
  if (!message) return 0;
  if (!held_) [[likely]]
    return offer(*message, std::move(how), owner, now);
  how.message = context_.space.keep(*message);
  const size_t bytes = held_->all.emplace_back(std::move(how)).bytes();
  held_->bytes += bytes;
  return bytes;
}

void delivery_core::hold() {
  if (!held_) held_ = std::make_unique<held_messages>();
}

void delivery_core::end_hold(nanos now) {
  const std::unique_ptr<held_messages> held = std::move(held_);
  for (; held && !held->all.empty(); held->all.pop_front()) {
    const kept_message_ptr kept = held->all.front().message;
    if (!is_expired(kept->view())) offer(kept->view(), std::move(held->all.front()), nullptr, now);
  }
}

void delivery_core::deliver_retained(const message_parts& retained, uint8_t qos,
                                     uint32_t subscription_id, nanos now) {
  delivery how{nullptr, {}, qos, true};
  if (subscription_id != 0)
    append_property(how.subscription_ids, {property_id::subscription_id, subscription_id});
  buffer* owner = nullptr;
  if (const auto message = view_of(retained, {}, how, owner))
    dequeued_bytes_ += static_cast<int64_t>(offer(*message, std::move(how), nullptr, now));
}

std::optional<message_view> delivery_core::view_of(const stored_delivery& what,
                                                   const subscription_set& subscriptions,
                                                   delivery& how, buffer*& owner) {
  const message_parts& from = what.message;
  delivery_terms terms = subscriptions.terms_for(from.subject, what.how.queue);
  how = {nullptr,
         std::move(terms.subscription_ids),
         std::clamp<uint8_t>(what.how.qos, 1, 2),
         what.how.retain || (terms.retain_as_published && flags_of(from.headers).retain),
         what.how.is_repeat,
         what.how.serial};
  owner = what.owner;
  return view_of(from, {}, how, owner);
}

bool delivery_core::deliver_stored(const stored_delivery& what,
                                   const subscription_set& subscriptions, nanos now) {
  const uint64_t serial = what.how.serial;
  // Another user may have resumed the session, and a reload may have taken a permission.
  const std::string_view subject = what.message.subject, queue = what.how.queue;
  if (!what.how.is_released && !context_.port.may_subscribe(subject, share_name_of(queue))) {
    const bool is_under_way = serial <= last_stored_ && window_
                              && (window_->find_stored(serial) || window_->has_queued(serial));
    last_stored_ = std::max(last_stored_, serial);
    if (is_under_way) return true;
    context_.member->decline(serial, subscriptions.has_match(subject, queue));
    return true;
  }
  if (serial <= last_stored_) {
    if (what.how.is_repeat) on_repetition(what, subscriptions);
    return what.how.is_repeat;
  }
  last_stored_ = serial;
  if (what.how.is_released) {
    begin_released(serial, packet_id_of(serial), now);
    return true;
  }
  delivery how;
  buffer* owner = nullptr;
  const auto message = view_of(what, subscriptions, how, owner);
  const size_t bytes = message ? offer(*message, std::move(how), owner, now) : 0;
  if (bytes == 0) finish_stored(serial);
  if (held_) dequeued_bytes_ += static_cast<int64_t>(bytes);
  return true;
}

void delivery_core::on_repetition(const stored_delivery& what,
                                  const subscription_set& subscriptions) {
  const uint64_t serial = what.how.serial;
  delivery_window::in_flight* const one = window_ ? window_->find_stored(serial) : nullptr;
  if (!one) {
    if (!window_ || !window_->has_queued(serial)) finish_stored(serial);
    return;
  }
  if (!std::exchange(one->wants_repeat, false) || what.how.is_released) return;
  delivery how;
  buffer* owner = nullptr;
  if (const auto message = view_of(what, subscriptions, how, owner)) {
    publish_head head = head_of(*message, how);
    head.id = one->id;
    write(head, message->payload, owner);
  }
}

void delivery_core::finish_stored(uint64_t serial) const {
  if (serial != 0 && context_.member) context_.member->acknowledge(serial, false);
}

void delivery_core::release_foreign(packet_id id, nanos now) { begin_released(0, id, now); }

void delivery_core::begin_released(uint64_t serial, packet_id id, nanos now) {
  window().begin_released(serial, id, now, serial_);
  if (context_.level != version::v5)
    resend_at_ = std::min(resend_at_, now + context_.options().resend_after());
  send_pubrel(id);
}

// -- the window

size_t delivery_core::offer(const message_view& message, delivery&& how, buffer* owner, nanos now) {
  publish_head head = head_of(message, how);
  const size_t bytes = head.packet_bytes();
  if (bytes > max_packet_bytes_) {
    context_.port.note_loss(loss::too_large, message.topic);
    return 0;
  }
  if (how.qos > 0) {
    if (window().queued_bytes() > 0 || !has_room()) {
      if (!how.message) how.message = context_.space.keep(message);
      const size_t queued = how.bytes();
      window_->queue(std::move(how));
      return queued;
    }
    begin(head, message, std::move(how), now);
  }
  write(head, message.payload, owner);
  return bytes;
}

delivery_window& delivery_core::window() {
  if (!window_) window_ = std::make_unique<delivery_window>();
  return *window_;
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
                    .dup = how.dup,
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

/// MQTT 5 repeats nothing on a live connection, and the store has its own messages. So only live
/// ones of 3.1.1 need a copy.
void delivery_core::begin(publish_head& head, const message_view& message, delivery&& how,
                          nanos now) {
  if (context_.level == version::v5 || how.stored != 0) how.message = nullptr;
  else if (!how.message) how.message = context_.space.keep(message);
  if (context_.level != version::v5)
    resend_at_ = std::min(resend_at_, now + context_.options().resend_after());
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

// -- acknowledgements

void delivery_core::send_pubrel(packet_id id, reason code) const {
  context_.send(encoded_ack(context_.level, packet_type::pubrel, id, code).view());
}

flaw delivery_core::on_ack(packet_type type, const ack_packet& ack, nanos now) {
  const auto one = window_ ? window_->find(ack.id) : delivery_window::place();
  const bool is_pubrec = type == packet_type::pubrec && !is_failure(ack.code);
  if (!window_ || one == window_->end()) { // a repeated delivery is acknowledged twice
    // The store may be about to repeat that one, and a PUBREL would make it a second message.
    const bool may_be_stored =
        context_.is_durable && static_cast<uint16_t>(ack.id) <= stored_id_count;
    if (is_pubrec && !may_be_stored) send_pubrel(ack.id, reason::packet_identifier_not_found);
    return {};
  }
  if ((type == packet_type::puback) != (one->what.qos == 1)
      || (type == packet_type::pubcomp && !one->is_released))
    return violation("the acknowledgement does not fit its delivery");
  if (!is_pubrec) {
    finish_stored(one->what.stored);
    window_->finish(one);
  } else if (one->what.stored == 0 || one->is_released) {
    window_->release(*one, now);
    send_pubrel(ack.id);
  } else if (!std::exchange(one->is_received, true) && context_.member) {
    context_.member->acknowledge(one->what.stored, true);
  }
  send_queued(now);
  return {};
}

void delivery_core::on_receipt_stored(uint64_t serial, nanos now) {
  delivery_window::in_flight* const one = window_ ? window_->find_stored(serial) : nullptr;
  if (!one) return;
  window_->release(*one, now);
  send_pubrel(one->id);
}

void delivery_core::send_queued(nanos now) {
  while (window_->queued_bytes() > 0 && has_room()) {
    delivery next = window_->take_queued();
    dequeued_bytes_ += static_cast<int64_t>(next.bytes());
    const kept_message_ptr kept = next.message;
    if (is_expired(kept->view())) {
      finish_stored(next.stored);
      continue;
    }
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

void delivery_core::on_deadline(nanos now) {
  resend_at_ = nanos::max();
  if (!window_) return;
  const nanos wait = context_.options().resend_after();
  bool asks_store = false;
  for (delivery_window::in_flight& one : *window_) {
    const bool is_due = one.sent_at + wait <= now;
    if (is_due) one.sent_at = now;
    resend_at_ = std::min(resend_at_, one.sent_at + wait);
    // Behind a full socket the first copy has yet to arrive.
    if (!is_due || context_.port.is_blocked()) continue;
    if (one.is_released) {
      send_pubrel(one.id);
    } else if (one.what.message) {
      publish_head head = head_of(one.what.message->view(), one.what);
      head.id = one.id;
      head.dup = true;
      write(head, one.what.message->view().payload, nullptr);
    } else if (!one.is_received) {
      asks_store |= !std::exchange(one.wants_repeat, true);
    }
  }
  if (asks_store && context_.member) context_.member->ask_for_repetition();
  resend_at_ = std::max(resend_at_, now + wait / 8);
}

} // namespace troupe::mqtt
