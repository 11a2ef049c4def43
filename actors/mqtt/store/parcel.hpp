// The messages of a channel: a batch of any size travels in parcels that fit `max_payload`. Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "actors/mqtt/store/store_wire.hpp"

namespace troupe::mqtt {

enum class parcel_kind : uint8_t {
  hello = 0,
  operations = 1,
  goodbye = 2,
  welcome = 3,
  answers = 4,
  greet_again = 5, // the store has missed a parcel, or is a new leader
  unknown = 6,     // the store has given the channel up, or refuses its level
  page = 7,        // of retained messages
};

/// The same at all levels. A channel may cross domains, so it has a level of its own: the hello has
/// level 1, its `number` says how many further ones the channel speaks, and the welcome chooses.
/// Both sides refuse a level below `floor_level`.
struct parcel_head {
  level_number version = first_level; // of the body
  parcel_kind kind = parcel_kind::hello;
  channel_id channel{};
  uint64_t greeting = 0; // counts the channel's
  uint64_t life = 0;     // of the store on its present leader
  uint64_t number = 0;   // of the first operation; of the batch of answers; of the page
  // From a channel.
  uint64_t confirmed = 0;   // operations
  uint64_t heard_bytes = 0; // of answers since the greeting
  int64_t sent_ms = 0;      // by its steady clock

  uint32_t part = 0;
  bool is_last = true;
};
void fields(auto& io, parcel_head& x) {
  io(x.version, x.kind, x.channel, x.greeting, x.life, x.number, x.confirmed, x.heard_bytes,
     x.sent_ms, x.part, x.is_last);
}

struct parcel {
  parcel_head head;
  std::string_view body;

  field_reader reader() const { return field_reader(body, head.version); }
};

/// Nothing: it is malformed, or of a later level.
std::optional<parcel> read_parcel(std::string_view bytes);
/// Also of a later level: a new leader has to ask that channel for another greeting.
std::optional<parcel> read_any_parcel(std::string_view bytes);

/// The highest that both this release and the sender of the hello speak.
level_number level_for(const parcel_head& hello);

/// `$MQTT.node.<id>`: the subject of a channel's answers, and the front of its reply subjects.
std::string subject_of(channel_id id);
/// Of a reply subject, which a gateway may have prefixed.
std::optional<channel_id> channel_in(std::string_view reply);

/// The queue group in which a store takes the copies on `$MQTT.msgs.>`.
inline std::string copy_queue_of(uint64_t life) { return "$MQTT_store." + std::to_string(life); }

/// The body of a parcel where a message may have `max_payload` bytes.
constexpr uint32_t part_bytes_within(int64_t max_payload) {
  constexpr int64_t head_bytes = 96, least = 32, most = int64_t{512} * 1024;
  return static_cast<uint32_t>(max_payload < 0 ? most
                                               : std::clamp(max_payload - head_bytes, least, most));
}
/// Within the same bounds, for a size that a peer has named.
constexpr uint32_t part_bytes_of_both(uint32_t own, uint32_t named) {
  return std::min(own, std::max(named, part_bytes_within(0)));
}

/// Calls `send(bytes)` for each parcel.
template <class F>
void cut_into_parcels(parcel_head head, std::string_view body, size_t part_bytes, F&& send) {
  for (head.is_last = false; !head.is_last; ++head.part) {
    const std::string_view part = body.substr(0, part_bytes);
    body.remove_prefix(part.size());
    head.is_last = body.empty();
    send(encode_fields(head).append(part));
  }
}

class parcel_joiner {
public:
  /// The largest message, and what a batch may have before it.
  static constexpr size_t most_bytes = size_t{66} << 20;

  enum class outcome : uint8_t { waits, whole, broken };

  /// `whole`: `in.body` is the batch now, and valid while `keeper` is.
  outcome add(parcel& in, std::string& keeper);
  void clear() {
    std::string().swap(joined_);
    next_part_ = 0;
  }
  size_t bytes() const { return joined_.size(); }

private:
  std::string joined_;
  uint64_t number_ = 0;
  uint32_t next_part_ = 0;
};

} // namespace troupe::mqtt
