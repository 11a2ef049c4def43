// What channels and a session store say to each other. docs/internals/mqtt.md has the rules.
//
// Pure. Views point into the bytes that were read. All of it may come from a peer, so a reader
// checks each text before it stands in a protocol line. A new member needs a new level.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "protocol/codec/field_codec.hpp"
#include "protocol/mqtt/decoder.hpp"
#include "protocol/release.hpp"

namespace troupe::mqtt {

enum class channel_id : uint64_t {};
/// A connection within its channel; never 0, and never used again.
enum class member_id : uint64_t {};

/// Names a connection in the records of `$MQTT_rmsgs`. Channel ids are random.
constexpr uint64_t connection_number(channel_id channel, member_id member) {
  return static_cast<uint64_t>(channel) + static_cast<uint64_t>(member);
}

inline constexpr uint32_t never_expires = UINT32_MAX;
/// The store has the packet ids from 1 up to this one, the connection the others.
inline constexpr uint64_t stored_id_count = 32'767;

/// `serial` counts a session's deliveries from 1.
constexpr packet_id packet_id_of(uint64_t serial) {
  return packet_id{static_cast<uint16_t>(1 + (serial - 1) % stored_id_count)};
}

struct message_parts {
  std::string_view subject{}, headers{}, body{};

  size_t bytes() const { return subject.size() + headers.size() + body.size(); }
};
void fields(auto& io, message_parts& x) { io(x.subject, x.headers, x.body); }

struct stored_filter {
  std::string subject{}, queue{};
  subscription_options options{};
};
void fields(auto& io, stored_filter& x) {
  io(x.subject, x.queue, x.options.id, x.options.qos, x.options.no_local,
     x.options.retain_as_published);
}

struct stored_will {
  std::string subject{}, headers{}, body{};
  uint32_t delay_s = 0;
  std::optional<uint32_t> expiry_s{};
  size_t bytes() const { return subject.size() + headers.size() + body.size(); }
};
void fields(auto& io, stored_will& x) { io(x.subject, x.headers, x.body, x.delay_s, x.expiry_s); }

/// Which messages a connection takes for now.
enum class feed_level : uint8_t { all = 0, own_only = 1, nothing = 2 };

struct feed_terms {
  uint16_t messages = 1; // in flight
  uint32_t bytes = 1;    // one message may exceed them
  feed_level level = feed_level::all;
  std::optional<uint64_t> rights{}; // a hash of what its login may read
  bool operator==(const feed_terms&) const = default;
};
void fields(auto& io, feed_terms& x) {
  io(x.messages, x.bytes, x.level);
  io.since(2, x.rights);
}

// -- operations. Each has an outcome: `success`, unless a `refusal` names it.

/// With `once`, the session keeps that packet id until its release, and refuses a repetition.
struct publish_op {
  member_id member{};
  packet_id once{};
  message_parts message{};
};
void fields(auto& io, publish_op& x) { io(x.member, x.once, x.message); }

/// The login may not read a delivery.
struct denial {
  uint64_t rights = 0;
  bool is_subscribed = false; // a subscription that it may have matches
};
void fields(auto& io, denial& x) { io(x.rights, x.is_subscribed); }

/// PUBACK or PUBCOMP, or with `is_receipt` PUBREC.
struct ack_op {
  member_id member{};
  uint64_t serial = 0;
  bool is_receipt = false;
  std::optional<denial> denied{};
};
void fields(auto& io, ack_op& x) {
  io(x.member, x.serial, x.is_receipt);
  io.since(2, x.denied);
}

/// PUBREL.
struct release_op {
  member_id member{};
  packet_id id{};
};
void fields(auto& io, release_op& x) { io(x.member, x.id); }

enum class attach_kind : uint8_t {
  resumes = 0,    // takes the session that is there
  starts_new = 1, // ends it
  comes_late = 2, // of a connection that has begun without one: yields to any
};

/// Answered by `attach_answer`. A channel may repeat it.
struct attach_op {
  member_id member{};
  std::string client_id{}, user{};
  attach_kind kind = attach_kind::resumes;
  bool creates = false;
  uint32_t expiry_s = 0;
  int64_t since_ms = 0; // of the CONNECT, by the clock of `parcel_head::sent_ms`
  feed_terms feed{};
  std::optional<stored_will> will{};
  bool is_bound = false; // it is refused the session of another user
};
void fields(auto& io, attach_op& x) {
  io(x.member, x.client_id, x.user, x.kind, x.creates, x.expiry_s, x.since_ms, x.feed, x.will);
  io.since(2, x.is_bound);
}

struct detach_op {
  member_id member{};
  bool keeps_will = false;
  std::optional<uint32_t> expiry_s{}; // nothing: as it is
};
void fields(auto& io, detach_op& x) { io(x.member, x.keeps_will, x.expiry_s); }

struct filter_op {
  member_id member{};
  stored_filter filter{};
  bool removes = false;
};
void fields(auto& io, filter_op& x) { io(x.member, x.filter, x.removes); }

/// A message for this session alone.
struct keep_op {
  member_id member{};
  uint8_t qos = 1;
  bool retain = false;
  message_parts message{};
};
void fields(auto& io, keep_op& x) { io(x.member, x.qos, x.retain, x.message); }

/// With `repeats`, all that is in flight comes again. After a greeting, a session gets nothing
/// before such an operation.
struct feed_op {
  member_id member{};
  feed_terms feed{};
  bool repeats = false;
};
void fields(auto& io, feed_op& x) { io(x.member, x.feed, x.repeats); }

using operation =
    std::variant<publish_op, ack_op, release_op, attach_op, detach_op, filter_op, keep_op, feed_op>;

// -- answers

struct refused_op {
  uint64_t number = 0;
  reason code = reason::success;
};
void fields(auto& io, refused_op& x) { io(x.number, x.code); }

/// All operations up to `through` are committed.
struct outcomes {
  uint64_t through = 0;
  std::vector<refused_op> refused{};
};
void fields(auto& io, outcomes& x) { io(x.through, x.refused); }

/// A delivery names its message by the place among those of its batch.
struct delivery_answer {
  member_id member{};
  uint64_t serial = 0;
  uint32_t message = 0;
  uint8_t qos = 1;
  bool retain = false, is_repeat = false;
  bool is_released = false;    // a PUBREL, without a message
  bool has_more_first = false; // messages of `keep_op` follow
  std::string_view queue{};    // of a shared subscription
};
void fields(auto& io, delivery_answer& x) {
  io(x.member, x.serial, x.message, x.qos, x.retain, x.is_repeat, x.is_released, x.has_more_first,
     x.queue);
}

struct attach_answer {
  member_id member{};
  reason code = reason::success;
  bool is_kept = false; // the store has a session for it
  bool was_present = false;
  std::vector<stored_filter> filters{};
  std::vector<packet_id> unreleased{}; // of its publishes with QoS 2
};
void fields(auto& io, attach_answer& x) {
  io(x.member, x.code, x.is_kept, x.was_present, x.filters, x.unreleased);
}

/// Another connection wants the session.
struct eviction {
  member_id member{};
};
void fields(auto& io, eviction& x) { io(x.member); }

/// Follows each greeting. Publishers add `Nmqtt-Live` only while the store obeys it.
struct dealing_terms {
  bool obeys_marks = false;
};
void fields(auto& io, dealing_terms& x) { io(x.obeys_marks); }

using store_answer =
    std::variant<delivery_answer, message_parts, outcomes, attach_answer, eviction, dealing_terms>;

// -- greeting

struct hello_body {
  uint32_t part_bytes = 0;
  bool is_known = false; // it has been welcomed before
};
void fields(auto& io, hello_body& x) { io(x.part_bytes, x.is_known); }

struct welcome_body {
  uint32_t part_bytes = 0;
  outcomes done{};
};
void fields(auto& io, welcome_body& x) { io(x.part_bytes, x.done); }

} // namespace troupe::mqtt
