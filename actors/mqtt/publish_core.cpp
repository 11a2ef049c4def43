#include "actors/mqtt/publish_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/channel/account_channel.hpp"
#include "actors/mqtt/delivery_core.hpp"
#include "actors/session/reserved_subjects.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/line_word.hpp"
#include "protocol/mqtt/retained_format.hpp"
#include "protocol/mqtt/sparkplug.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::mqtt {

namespace {

std::optional<uint32_t> expiry_in(const properties& props) {
  const auto found = props.find(property_id::message_expiry);
  return found ? std::optional(found->number) : std::nullopt;
}

} // namespace

publish_core::extras& publish_core::more() {
  if (!extras_) extras_ = std::make_unique<extras>();
  return *extras_;
}

void publish_core::resume(std::vector<packet_id> unreleased) {
  std::ranges::sort(unreleased);
  if (!unreleased.empty()) more().unreleased = std::move(unreleased);
}

flaw publish_core::on_publish(publish_packet& packet) {
  workspace& space = context_.space;
  std::string_view block;
  if (!packet.props.empty())
    if (const flaw bad = resolve_alias(packet)) return bad;
  if (const flaw bad = convert(packet, space.subject, space.headers, block)) return bad;
  waits_for_acks_ = packet.qos > 0;
  if (packet.qos == 2) {
    std::vector<packet_id>& ids = more().unreleased;
    const auto place = std::ranges::lower_bound(ids, packet.id);
    if (place != ids.end() && *place == packet.id) return acknowledge(packet, reason::success);
    if (context_.level == version::v5 && ids.size() >= own_receive_maximum)
      return {reason::receive_maximum_exceeded,
              "more than 1024 messages with QoS 2 are not released"};
    ids.insert(place, packet.id);
  }
  ++in_msgs_;
  in_bytes_ += packet.payload.size();
  volume_ += space.subject.size() + block.size() + packet.payload.size();
  if (const auto expiry_s = packet.props.empty() ? std::nullopt : expiry_in(packet.props)) {
    add_expiry(space.headers.block, context_.port.unix_ms() + int64_t{*expiry_s} * 1000);
    block = space.headers.block;
  }
  const std::optional<reason> code =
      route(space.subject, {{{}, space.headers.reply, block, packet.payload},
                            packet.id,
                            packet.qos,
                            packet.retain,
                            packet.qos == 2 && context_.is_durable ? packet.id : packet_id{}});
  return code && packet.qos > 0 ? acknowledge(packet, *code) : flaw{};
}

flaw publish_core::resolve_alias(publish_packet& packet) {
  const auto alias = packet.props.find(property_id::topic_alias);
  if (!alias) return {};
  if (alias->number == 0 || alias->number > most_topic_aliases)
    return {reason::topic_alias_invalid, "the topic alias is 0, or above 64"};
  std::vector<std::string>& topics = more().aliases;
  topics.resize(std::max<size_t>(topics.size(), alias->number));
  std::string& topic = topics[alias->number - 1];
  if (!packet.topic.empty()) topic = packet.topic;
  else if (topic.empty()) return violation("the topic alias has not been set");
  packet.topic = topic;
  return {};
}

/// `block` is the header block: that of `headers`, or a constant.
flaw publish_core::convert(const publish_packet& packet, std::string& subject,
                           converted_message& headers, std::string_view& block) const {
  if (packet.qos == 2 && context_.options().reject_qos2_publish)
    return {reason::qos_not_supported, "QoS 2 is refused, since reject_qos2_publish is set"};
  if (!to_subject(packet.topic, subject))
    return {packet.topic.empty() ? reason::protocol_error : reason::topic_name_invalid,
            "the topic is empty, or has a wildcard or a control character"};
  headers.reply.clear();
  block = plain_block(packet.qos);
  size_t expiry_bytes = 0;
  if (packet.retain || !packet.props.empty()) {
    if (const flaw bad = to_headers(packet, headers)) return bad;
    block = headers.block;
    if (expiry_in(packet.props)) expiry_bytes = expiry_line_bytes;
  }
  if (subject.size() + headers.reply.size() > context_.settings().max_control_line)
    return {reason::topic_name_invalid, "the topic is longer than max_control_line"};
  const int64_t most = context_.max_payload();
  if (most >= 0 && block.size() + expiry_bytes + packet.payload.size() > static_cast<size_t>(most))
    return {reason::packet_too_large, "maximum payload exceeded"};
  return {};
}

/// Maps `subject`; it is empty afterwards if the message goes nowhere.
bool publish_core::is_allowed(std::string& subject, std::string_view reply) const {
  session_port& port = context_.port;
  const bool is_internal = subject[0] == '$' && subject.starts_with(internal_prefix);
  if (context_.rules.is_mapped && !is_internal)
    if (auto to = port.map_subject(subject)) subject = std::move(*to);
  if (subject.empty()) return true;
  if (is_internal || is_reserved_subject(subject, context_.rules.in_system_account)
      || !port.may_publish(subject)) {
    port.log_violation(subject, "Publish Violation - Subject " + go_quote(subject));
    return false;
  }
  if (reply.empty()
      || (!is_reserved_reply(reply) && !reply.starts_with(internal_prefix)
          && port.may_name_reply(reply)))
    return true;
  port.log_violation(reply, "Publish Violation - Reply " + go_quote(reply));
  return false;
}

bool publish_core::may_route(std::string_view subject) const {
  return is_line_word(subject) && is_valid_publish_subject(subject)
         && !subject.starts_with(internal_prefix)
         && !is_reserved_subject(subject, context_.rules.in_system_account)
         && context_.port.may_publish(subject);
}

std::optional<reason> publish_core::route(std::string& subject, queued_publish what) const {
  routed_publish& message = what.message;
  if (!is_allowed(subject, message.reply)) return reason::not_authorized;
  if (subject.empty()) return reason::no_matching_subscribers;
  message.subject = subject;
  std::string inbox;
  if (!message.reply.empty() && context_.member) [[unlikely]]
    if (const auto correlation = correlation_of(message.headers))
      message.reply = inbox = context_.member->inbox_for(message.reply, *correlation);
  if (what.retain || sparkplug_kind_of(subject) != sparkplug_kind::birth) [[likely]]
    return send_on(what);
  // Routing the birth may read other clients, and so overwrite the workspace.
  const std::string certificate = std::string(certificate_prefix) + subject;
  const std::string headers(message.headers), body(message.body);
  const std::optional<reason> code = send_on(what);
  send_on({.message = {certificate, {}, headers, body}, .qos = what.qos, .retain = true});
  return code;
}

std::optional<reason> publish_core::send_on(const queued_publish& what) const {
  routed_publish message = what.message;
  std::string marked;
  if (channel_member* const member = context_.member) {
    account_channel& channel = member->channel();
    if (what.retain || !member->steps.is_clear() || (what.qos > 0 && !channel.lacks_store())) {
      queued_publish named = what;
      if (what.retain) named.user = context_.port.user_name();
      member->steps.publish(named);
      return std::nullopt;
    }
    if (what.qos > 0) {
      marked = channel.mark_live_groups({message.subject, message.headers, message.body});
      if (!marked.empty()) message.headers = marked;
      channel.copy_for_others({message.subject, message.headers, message.body});
    }
  }
  return context_.port.publish(message) ? reason::success : reason::no_matching_subscribers;
}

flaw publish_core::acknowledge(const publish_packet& packet, reason code) {
  const packet_type type = packet.qos == 1 ? packet_type::puback : packet_type::pubrec;
  if (!context_.member || context_.member->steps.empty()) return answer(type, packet.id, code);
  context_.member->steps.answer(type, packet.id, code);
  return {};
}

flaw publish_core::answer(packet_type type, packet_id id, reason code) {
  if (is_failure(code) && type != packet_type::pubcomp) [[unlikely]] {
    // 3.1.1 has no refusal. Its client would repeat a denied message for ever.
    if (context_.level != version::v5 && code != reason::not_authorized)
      return {reason::quota_exceeded, "JetStream refuses its message: see /statusz"};
    if (context_.level == version::v5 && type == packet_type::pubrec && extras_)
      std::erase(extras_->unreleased, id);
    if (code == reason::packet_too_large) code = reason::unspecified_error; // no code of an ack
  }
  const encoded_ack ack(context_.level, type, id, code);
  if (!owes_acks() && !context_.port.is_held()) context_.send(ack.view());
  else more().owed.push_back(ack);
  return {};
}

void publish_core::send_owed_acks() {
  if (!owes_acks()) return;
  on_free_read();
  for (const encoded_ack& ack : std::exchange(extras_->owed, {}))
    context_.send(ack.view());
}

bool publish_core::is_read_while_held(bool awaits_acks) const {
  constexpr size_t one_read_bytes = size_t{64} * 1024;
  if (context_.port.is_blocked() || !(awaits_acks || waits_for_acks_)) return false;
  const size_t most_bytes =
      awaits_acks ? static_cast<size_t>(context_.settings().max_pending / 16) : one_read_bytes;
  return volume_ <= most_bytes && !(extras_ && extras_->owed.size() > own_receive_maximum);
}

void publish_core::on_pubrel(packet_id id) {
  std::vector<packet_id>& ids = more().unreleased;
  const auto found = std::lower_bound(ids.begin(), ids.end(), id);
  const bool is_known = found != ids.end() && *found == id;
  if (is_known) ids.erase(found);
  if (context_.is_durable && context_.member) return context_.member->steps.release(id);
  context_.send(encoded_ack(context_.level, packet_type::pubcomp, id,
                            is_known ? reason::success : reason::packet_identifier_not_found)
                    .view());
}

flaw publish_core::keep_will(const publish_packet& packet) {
  auto kept = std::make_unique<will>();
  std::string_view block;
  if (const flaw bad = convert(packet, kept->subject, kept->headers, block)) return bad;
  if (kept->headers.block.empty()) kept->headers.block = block;
  if (std::string mapped = kept->subject; !is_allowed(mapped, kept->headers.reply)) {
    context_.port.note_loss(loss::will, kept->subject);
    return {};
  }
  kept->payload = packet.payload;
  kept->expiry_s = expiry_in(packet.props);
  kept->delay_s = packet.props.number_or(property_id::will_delay, 0);
  kept->qos = packet.qos;
  kept->retain = packet.retain;
  will_ = std::move(kept);
  return {};
}

std::optional<stored_will> publish_core::will_to_store() const {
  std::string subject = will_ ? will_->subject : std::string();
  if (!will_ || !is_allowed(subject, will_->headers.reply) || subject.empty()) return std::nullopt;
  std::string longest =
      retained_block(subject, will_->headers.block, true, {{}, context_.port.user_name()});
  longest.append(expiry_line_bytes + will_id_line_bytes, ' ');
  if (!context_.member->channel().port().terms().carries(longest, will_->payload))
    return std::nullopt;
  return stored_will{std::move(subject), will_->headers.block, will_->payload, will_->delay_s,
                     will_->expiry_s};
}

bool publish_core::may_publish_will() const {
  std::string subject = will_ ? will_->subject : std::string();
  return will_ && is_allowed(subject, will_->headers.reply);
}

void publish_core::publish_will() {
  const std::unique_ptr<will> last = std::move(will_);
  if (!last) return;
  if (last->expiry_s)
    add_expiry(last->headers.block, context_.port.unix_ms() + int64_t{*last->expiry_s} * 1000);
  if (last->retain && context_.member) context_.member->check_own_will();
  route(last->subject, {.message = {{}, last->headers.reply, last->headers.block, last->payload},
                        .qos = last->qos,
                        .retain = last->retain,
                        .is_will = true});
}

} // namespace troupe::mqtt
