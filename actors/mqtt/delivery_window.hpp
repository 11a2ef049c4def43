// A client's deliveries with QoS 1 and 2: those that it has not acknowledged, and those that wait
// for room among them. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "actors/mqtt/store/store_wire.hpp"
#include "actors/mqtt/workspace.hpp"

namespace troupe::mqtt {

struct delivery {
  kept_message_ptr message; // nullptr: it is never sent again
  std::string subscription_ids;
  uint8_t qos = 0;
  bool retain = false, dup = false;
  uint64_t stored = 0; // its serial in the session store; 0: it is live

  /// With what it costs to list it.
  size_t bytes() const {
    return message ? sizeof(kept_message) + message->view().bytes() + subscription_ids.size() : 0;
  }
};

class delivery_window {
public:
  /// The upper half of the packet ids; the lower one is for stored sessions.
  static constexpr uint32_t id_count = 32'768;

  struct in_flight {
    in_flight(delivery&& sent, std::chrono::nanoseconds now, uint64_t number, packet_id with)
        : what(std::move(sent)), sent_at(now), serial(number), id(with) {}

    delivery what;
    std::chrono::nanoseconds sent_at{};
    uint64_t serial = 0; // of the live deliveries before it
    packet_id id{};
    bool is_received = false;  // PUBREC has come, and the store has yet to commit that
    bool is_released = false;  // PUBREL has left
    bool wants_repeat = false; // from the store
  };
  using place = std::deque<in_flight>::iterator;

  bool empty() const { return flying_.empty() && queue_.empty(); }
  /// `most_bytes` bounds the copies that are kept for a repetition.
  bool has_room(size_t most, size_t most_bytes) const {
    return flying_.size() < std::min<size_t>(most, id_count) && kept_bytes_ < most_bytes;
  }
  /// There must be room. `serial` counts the ids that the session has used.
  packet_id begin(delivery&& what, std::chrono::nanoseconds now, uint64_t& serial) {
    if (const uint64_t stored = what.stored; stored != 0)
      return flying_.emplace_back(std::move(what), now, serial, packet_id_of(stored)).id;
    // A delivery that stays unacknowledged keeps its id when the others have gone round.
    while (!flying_.empty() && serial - flying_.front().serial >= id_count
           && find(id_of(serial)) != end())
      ++serial;
    kept_bytes_ += what.bytes();
    flying_.emplace_back(std::move(what), now, serial, id_of(serial));
    return id_of(serial++);
  }
  /// Its PUBLISH has left on an earlier connection.
  void begin_released(uint64_t stored, packet_id id, std::chrono::nanoseconds now,
                      uint64_t serial) {
    flying_.emplace_back(delivery{nullptr, {}, 2, false, false, stored}, now, serial, id)
        .is_released = true;
  }
  in_flight* find_stored(uint64_t stored) {
    const auto found = std::ranges::find_if(
        flying_, [&](const in_flight& one) { return one.what.stored == stored; });
    return found == flying_.end() ? nullptr : &*found;
  }
  bool has_queued(uint64_t stored) const {
    return std::ranges::find(queue_, stored, &delivery::stored) != queue_.end();
  }
  /// Searches from the oldest, which clients acknowledge first.
  place find(packet_id id) {
    if (!flying_.empty() && flying_.front().id == id) [[likely]]
      return flying_.begin();
    return std::find_if(flying_.begin(), flying_.end(),
                        [id](const in_flight& one) { return one.id == id; });
  }
  place begin() { return flying_.begin(); }
  place end() { return flying_.end(); }
  void release(in_flight& one, std::chrono::nanoseconds now) {
    kept_bytes_ -= one.what.bytes();
    one.what.message = nullptr;
    one.is_released = true;
    one.sent_at = now;
  }
  void finish(const place& one) {
    kept_bytes_ -= one->what.bytes();
    if (one == flying_.begin()) flying_.pop_front();
    else flying_.erase(one);
  }

  size_t queued_bytes() const { return queued_bytes_; }
  void queue(delivery&& what) { queued_bytes_ += queue_.emplace_back(std::move(what)).bytes(); }
  /// There must be `queued_bytes`.
  delivery take_queued() {
    delivery next = std::move(queue_.front());
    queue_.pop_front();
    queued_bytes_ -= next.bytes();
    return next;
  }

private:
  static packet_id id_of(uint64_t serial) {
    return packet_id{static_cast<uint16_t>(id_count + serial % id_count)};
  }

  std::deque<in_flight> flying_;
  std::deque<delivery> queue_;
  size_t kept_bytes_ = 0, queued_bytes_ = 0;
};

} // namespace troupe::mqtt
