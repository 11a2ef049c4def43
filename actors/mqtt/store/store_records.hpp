// The records of `$MQTT_store`. docs/internals/storage-format.md has the bytes; a change needs a
// new version. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "actors/mqtt/store/store_wire.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::mqtt {

/// The later one is that of `filter_record` and `withheld_record`.
inline constexpr uint8_t record_version = 1, later_record_version = 2;

/// The letter is the record's subject in the stream. So the stream's index has nine subjects, and
/// a removal needs no read.
enum class record_kind : char {
  message = 'm',
  own_message = 'o',
  will = 'w', // is being published; its client id follows the `message_record`
  session = 's',
  progress = 'p',
  group = 'g',
  channel = 'c',
  filter = 'f',
  withheld = 'h',
};

/// Of a session or a shared subscription; never 0.
using reader_number = uint64_t;

struct message_record {
  reader_number session = 0; // `message`: its publisher, if that has one; else its owner
  uint8_t qos = 1;
  bool retain = false; // of `own_message`; a `will` is routed, and only to be retained
  message_parts message{};
};
void fields(auto& io, message_record& x) { io(x.session, x.qos, x.retain, x.message); }

/// Follows the client id in the record of a will, unless release 0.1.0 wrote that.
struct will_progress {
  uint64_t id = 0;
  bool is_queued = true; // for stored subscriptions
};
void fields(auto& io, will_progress& x) { io(x.id, x.is_queued); }

struct session_filter {
  stored_filter what{};
  stream_seq first{}; // older messages are not for it
};
void fields(auto& io, session_filter& x) { io(x.what, x.first); }

struct filter_record {
  reader_number session = 0;
  session_filter filter{};
  stream_seq last{}; // unless 0, one with QoS 0 has replaced it, and later messages are not for it
};
void fields(auto& io, filter_record& x) { io(x.session, x.filter, x.last); }

struct session_record {
  reader_number number = 0;
  std::string client_id{}, user{};
  channel_id channel{};
  member_id member{};               // 0: the client is absent
  bool was_present = false;         // when that member came
  int64_t came_ms = 0, left_ms = 0; // Unix time
  uint32_t expiry_s = 0;
  std::optional<stored_will> will{};
  std::vector<session_filter> filters{};
};
void fields(auto& io, session_record& x) {
  io(x.number, x.client_id, x.user, x.channel, x.member, x.was_present, x.came_ms, x.left_ms,
     x.expiry_s, x.will, x.filters);
}

/// Follows a `session_record`, unless release 0.1.0 wrote that.
struct session_rights {
  std::optional<uint64_t> of_owner{};
  stream_seq changed_at{}; // the messages up to here came under other ones
  bool has_guest = false;  // its last login
};
void fields(auto& io, session_rights& x) { io(x.of_owner, x.changed_at, x.has_guest); }

using rights_set = std::vector<uint64_t>; // sorted

struct withheld_record {
  reader_number reader = 0;
  stream_seq message{};
  uint8_t qos = 1;
  rights_set denied{};
};
void fields(auto& io, withheld_record& x) { io(x.reader, x.message, x.qos, x.denied); }

template <class T>
inline constexpr uint8_t version_of_record =
    std::is_same_v<T, filter_record> || std::is_same_v<T, withheld_record> ? later_record_version
                                                                           : record_version;

/// A delivery that the client has not finished.
struct flight {
  uint64_t key = 0;        // its serial
  stream_seq seq{};        // 0: it is released, and needs its message no more
  reader_number group = 0; // that has dealt it
  uint32_t bytes = 0;      // not stored
  uint8_t qos = 1;
  uint8_t count = 1; // for `sequence_list`
};

struct progress_head {
  reader_number number = 0;
  stream_seq cursor{}, own_cursor{}; // it has passed the messages up to these
  uint64_t last_serial = 0;
  std::vector<packet_id> unreleased{}; // of its publishes with QoS 2, sorted
};
void fields(auto& io, progress_head& x) {
  io(x.number, x.cursor, x.own_cursor, x.last_serial, x.unreleased);
}

/// Flights follow the head of a progress record up to its end, each relative to the one before.
struct flight_step {
  uint64_t serials = 0, distance = 0;
  uint8_t qos = 1;
  reader_number group = 0;
};
void fields(auto& io, flight_step& x) { io(x.serials, x.distance, x.qos, x.group); }

struct group_record {
  reader_number number = 0;
  std::string subject{}, queue{};
  stream_seq cursor{};
  std::vector<stream_seq> returned{}; // by members that have left; the oldest last
};
void fields(auto& io, group_record& x) { io(x.number, x.subject, x.queue, x.cursor, x.returned); }

struct channel_record {
  channel_id id{};
  outcomes done{}; // with the refusals that the channel may not have heard
};
void fields(auto& io, channel_record& x) { io(x.id, x.done); }

} // namespace troupe::mqtt
