#include "actors/mqtt/mqtt_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/packet_trace.hpp"

namespace troupe::mqtt {

namespace {

/// The fixed header, the longest topic with its length, and a packet id.
constexpr size_t publish_overhead_bytes = 65'544;

reason code_of(closed_reason why, bool is_lame_duck) {
  switch (why) {
  case closed_reason::server_shutdown:
    return is_lame_duck ? reason::use_another_server : reason::server_shutting_down;
  case closed_reason::duplicate_client_id:
    return reason::session_taken_over;
  case closed_reason::kicked:
    return reason::administrative_action;
  case closed_reason::authentication_expired:
    return reason::maximum_connect_time;
  case closed_reason::authentication_failure:
  case closed_reason::credentials_revoked:
  case closed_reason::missing_account:
  case closed_reason::proxy_not_trusted:
  case closed_reason::proxy_required:
  case closed_reason::tls_handshake_failure:
    return reason::not_authorized;
  case closed_reason::max_connections_exceeded:
  case closed_reason::max_account_connections_exceeded:
  case closed_reason::max_subscriptions_exceeded:
    return reason::quota_exceeded;
  default:
    return reason::unspecified_error;
  }
}

closed_reason closed_reason_of(reason code) {
  if (code == reason::packet_too_large) return closed_reason::max_payload_exceeded;
  if (code == reason::not_authorized) return closed_reason::authentication_failure;
  if (code == reason::unsupported_protocol_version)
    return closed_reason::bad_client_protocol_version;
  return closed_reason::protocol_violation;
}

/// The client is gone, or would not read it.
bool takes_last_words(closed_reason why) {
  using enum closed_reason;
  return why != client_closed && why != read_error && why != write_error
         && why != slow_consumer_pending_bytes && why != slow_consumer_write_deadline;
}

} // namespace

struct mqtt_core::pending_connect {
  std::string body; // of the CONNECT
  connect_packet packet;
  connect_options who;
};

mqtt_core::mqtt_core(session_port& port, workspace& space, const session_rules& rules)
    : context_{port, space, rules}, subscriptions_(context_), publishes_(context_),
      deliveries_(context_) {}

mqtt_core::~mqtt_core() = default;

void mqtt_core::begin(nanos now) {
  const session_settings& settings = context_.settings();
  phase_ends_ = now + (settings.auth_required ? settings.auth_timeout : connect_patience);
  last_activity_ = now;
}

bool mqtt_core::reads(bool is_held) const {
  if (phase_ != phase::connected) return phase_ == phase::awaiting_connect;
  return !is_held || publishes_.is_read_while_held(awaits_acks());
}

session_figures mqtt_core::figures() const {
  return {publishes_.in_msgs(), publishes_.in_bytes(), {}, last_activity_};
}

// -- packets

size_t mqtt_core::max_packet_bytes() const {
  const int64_t payload = context_.max_payload();
  const size_t most = payload < 0 ? max_varint : static_cast<size_t>(payload);
  return std::min<size_t>(connect_received() ? most + publish_overhead_bytes : most, max_varint);
}

size_t mqtt_core::on_bytes(std::string_view in, nanos now) {
  size_t used = 0;
  needed_ = 0;
  last_heard_ = now;
  const bool was_held = context_.port.is_held();
  frame next;
  while (used < in.size() && !is_closed_ && reads(false)) {
    flaw bad = read_frame(in.substr(used), max_packet_bytes(), next);
    if (!connect_received() && next.type != packet_type::connect)
      bad = violation("the first packet is no CONNECT: this port speaks MQTT");
    if (!bad && !next.is_whole) {
      needed_ = static_cast<uint32_t>(next.bytes);
      break;
    }
    if (!bad) {
      used += next.bytes;
      if (context_.rules.is_traced) [[unlikely]]
        context_.port.trace(traced_packet(next, context_.level));
      bad = handle(next, now);
    }
    if (bad) fail(bad);
  }
  if (!was_held) publishes_.on_free_read();
  return used;
}

flaw mqtt_core::handle(const frame& in, nanos now) {
  switch (in.type) {
  case packet_type::publish: {
    last_activity_ = now;
    publish_packet packet;
    const flaw bad = decode_publish(in, context_.level, packet);
    return bad ? bad : publishes_.on_publish(packet);
  }
  case packet_type::puback:
  case packet_type::pubrec:
  case packet_type::pubrel:
  case packet_type::pubcomp: {
    ack_packet ack;
    if (const flaw bad = decode_ack(in, context_.level, ack)) return bad;
    if (in.type != packet_type::pubrel) return deliveries_.on_ack(in.type, ack, now);
    publishes_.on_pubrel(ack.id);
    return {};
  }
  case packet_type::subscribe:
  case packet_type::unsubscribe:
    last_activity_ = now;
    return on_filters(in);
  case packet_type::pingreq:
    if (!in.body.empty()) return malformed("PINGREQ has a body");
    context_.send(pingresp_packet);
    return {};
  case packet_type::disconnect:
    return on_disconnect(in);
  case packet_type::connect:
    return connect_received() ? violation("a second CONNECT") : on_connect(in, now);
  default:
    return violation("a packet that a client must not send");
  }
}

flaw mqtt_core::on_filters(const frame& in) {
  filter_packet packet;
  if (const flaw bad = decode_filters(in, context_.level, packet)) return bad;
  const auto type = packet.has_options ? packet_type::suback : packet_type::unsuback;
  context_.send(encode_filter_ack(context_.level, type, packet.id, subscriptions_.handle(packet)));
  return {};
}

flaw mqtt_core::on_disconnect(const frame& in) {
  disconnect_packet packet;
  if (const flaw bad = decode_disconnect(in, context_.level, packet)) return bad;
  if (!asked_for_expiry_ && packet.props.number_or(property_id::session_expiry, 0) != 0)
    return violation("DISCONNECT sets a session expiry, though CONNECT had none");
  if (packet.code == reason::success) publishes_.drop_will();
  close(closed_reason::client_closed, reason::success);
  return {};
}

size_t mqtt_core::deliver(const routing::subscription& sub, const routing::message& m, nanos now) {
  if (is_closed_ || !m.stream_subject.empty()) return 0;
  const std::string* topic = context_.space.topic_of(m.subject);
  const bool is_dollar_topic = (topic ? *topic : m.subject).starts_with('$');
  delivery_terms terms;
  if (!subscriptions_.takes(static_cast<const subscription&>(*sub.owner), m, is_dollar_topic,
                            terms))
    return 0;
  if (topic) return deliveries_.deliver(m, *topic, terms, now);
  context_.port.note_loss(loss::no_topic, m.subject);
  return 0;
}

// -- from CONNECT to CONNACK

flaw mqtt_core::on_connect(const frame& in, nanos now) {
  pending_ = std::make_unique<pending_connect>(pending_connect{std::string(in.body), {}, {}});
  connect_packet& packet = pending_->packet;
  frame own = in;
  own.body = pending_->body;
  const flaw bad = decode_connect(own, packet);
  context_.level = packet.level.value_or(version::v3_1_1);
  phase_ = phase::logging_in;
  phase_ends_ = nanos::max();
  last_activity_ = now;
  if (bad) return bad;
  if (const flaw refusal = check_connect(packet)) return refusal;
  client_id_ = packet.client_id.empty() ? context_.port.new_client_id() : packet.client_id;
  pending_->who.user = packet.user;
  pending_->who.pass = packet.password;
  if (const auth_outcome outcome = context_.port.authenticate(pending_->who); !outcome.pending)
    login_done(outcome, now);
  return {};
}

flaw mqtt_core::check_connect(const connect_packet& packet) const {
  const size_t longest = context_.settings().max_control_line;
  if (packet.client_id.size() > longest)
    return {reason::client_identifier_not_valid, "the client id is longer than max_control_line"};
  if (packet.client_id.empty() && !packet.clean_start && context_.level == version::v3_1_1)
    return {reason::client_identifier_not_valid, "a persistent session needs a client id"};
  if (packet.user.size() > longest)
    return {reason::bad_user_name_or_password, "the user name is longer than max_control_line"};
  if (packet.props.find(property_id::authentication_method))
    return {reason::bad_authentication_method, "authentication methods are not supported"};
  return {};
}

void mqtt_core::login_done(const auth_outcome& outcome, nanos now) {
  if (is_closed_ || phase_ != phase::logging_in) return;
  if (!outcome.ok) {
    if (outcome.err != err_text::authorization_violation) return end(outcome.err, outcome.reason);
    context_.port.refused(pending_->who, outcome);
    return close(outcome.reason, reason::not_authorized);
  }
  context_.port.connected(pending_->who);
  const connect_packet& packet = pending_->packet;
  if (!packet.clean_start && context_.level == version::v3_1_1) {
    context_.port.note_loss(loss::session, {});
    return fail({reason::server_unavailable,
                 "persistent sessions are not supported: connect with a clean session"});
  }
  if (packet.will)
    if (const flaw bad = publishes_.keep_will(*packet.will)) return fail(bad);
  if (context_.bounds.subscriptions(context_.settings()) == 0)
    return end(err_text::max_subscriptions, closed_reason::max_subscriptions_exceeded);
  take_id(std::nullopt, now);
}

void mqtt_core::take_id(std::optional<nanos> first_asked_at, nanos now) {
  const claim_outcome outcome = context_.port.claim_id(first_asked_at);
  if (outcome == claim_outcome::granted) return accept(now);
  if (outcome == claim_outcome::outdated)
    return close(closed_reason::duplicate_client_id, reason::success);
  const bool is_too_soon = outcome == claim_outcome::too_soon;
  phase_ = is_too_soon ? phase::pausing : phase::taking_over;
  phase_ends_ = now + (is_too_soon ? takeover_pause : takeover_patience);
}

void mqtt_core::on_id_free(nanos now) {
  if (!is_closed_ && phase_ == phase::taking_over) accept(now);
}

void mqtt_core::accept(nanos now) {
  using enum property_id;
  const std::unique_ptr<pending_connect> connect = std::move(pending_);
  const connect_packet& packet = connect->packet;
  phase_ = phase::connected;
  phase_ends_ = nanos::max();
  last_heard_ = now;
  keep_alive_s_ = packet.keep_alive_s;
  asked_for_expiry_ = packet.props.number_or(session_expiry, 0) != 0;
  deliveries_.limit(packet.props);
  std::string props;
  append_property(props, {receive_maximum, own_receive_maximum});
  append_property(props, {topic_alias_maximum, most_topic_aliases});
  // A packet of this size fits max_payload with its header block, unless it has many properties.
  const size_t headroom = publish_overhead_bytes + plain_block(0).size();
  append_property(props,
                  {maximum_packet_size,
                   static_cast<uint32_t>(std::max(max_packet_bytes(), headroom + 1) - headroom)});
  append_property(props, {retain_available, 0});
  if (asked_for_expiry_) append_property(props, {session_expiry, 0});
  if (context_.options().reject_qos2_publish) append_property(props, {maximum_qos, 1});
  if (packet.client_id.empty())
    append_property(props, {.id = assigned_client_id, .data = client_id_});
  context_.send(encode_connack(context_.level, reason::success, props));
}

// -- time

nanos mqtt_core::silence_deadline() const {
  if (keep_alive_s_ == 0) return nanos::max();
  return last_heard_ + std::chrono::milliseconds(int64_t{keep_alive_s_} * 1500);
}

nanos mqtt_core::deadline() const {
  if (is_closed_) return nanos::max();
  return std::min({phase_ends_, expires_at_, silence_deadline(), deliveries_.deadline()});
}

void mqtt_core::on_deadline(nanos now, bool is_excused) {
  if (is_closed_) return;
  session_port& port = context_.port;
  if (is_excused) last_heard_ = now;
  if (expires_at_ <= now) {
    port.log_debug(err_text::user_expired);
    return end({}, closed_reason::authentication_expired);
  }
  if (silence_deadline() <= now) {
    port.log_debug("No packet within 1.5 times the keep alive");
    return close(closed_reason::read_error, reason::keep_alive_timeout); // as nats-server names it
  }
  if (deliveries_.deadline() <= now) deliveries_.on_deadline(now);
  if (phase_ends_ > now) return;
  if (phase_ == phase::pausing) return take_id(phase_ends_ - takeover_pause, now);
  if (phase_ == phase::taking_over) return accept(now);
  port.log_debug("No CONNECT in time");
  end({}, closed_reason::authentication_timeout);
}

// -- the end

void mqtt_core::bound(const session_bounds& bounds) {
  context_.bounds = bounds;
  const int64_t most = bounds.subscriptions(context_.settings());
  if (most >= 0 && subscriptions().size() > static_cast<size_t>(most))
    end(err_text::max_subscriptions, closed_reason::max_subscriptions_exceeded);
}

void mqtt_core::end_if_barred() {
  if (phase_ == phase::connected && context_.bounds.subscriptions(context_.settings()) == 0)
    end(err_text::max_subscriptions, closed_reason::max_subscriptions_exceeded);
}

void mqtt_core::end(std::string_view why, closed_reason reason) {
  if (!is_closed_ && !why.empty()) context_.port.log_error(why);
  close(reason, reason::success);
}

void mqtt_core::fail(const flaw& what) {
  context_.port.log_error(std::string(what.text));
  close(closed_reason_of(what.code), what.code);
}

void mqtt_core::close(closed_reason reason, mqtt::reason code) {
  if (std::exchange(is_closed_, true)) return;
  closing_code_ = code;
  context_.port.close(reason);
}

void mqtt_core::shut(closed_reason reason, bool is_lame_duck) {
  is_closed_ = true;
  subscriptions_.clear();
  deliveries_.clear();
  pending_.reset();
  const bool has_code = closing_code_ != reason::success;
  if (!connect_received()) return;
  if (has_code || takes_last_words(reason)) {
    const mqtt::reason code = has_code ? closing_code_ : code_of(reason, is_lame_duck);
    if (phase_ != phase::connected) {
      // A CONNACK has no codes for a takeover, a shutdown or a kick.
      const bool is_refusal =
          has_code || code == reason::not_authorized || code == reason::quota_exceeded;
      const std::string connack =
          encode_connack(context_.level, is_refusal ? code : reason::server_unavailable);
      if (!connack.empty()) context_.send(connack);
    } else {
      publishes_.send_owed_acks();
      if (context_.level == version::v5) context_.send(encode_disconnect(code));
    }
  }
  if (phase_ == phase::connected) publishes_.publish_will();
}

} // namespace troupe::mqtt
