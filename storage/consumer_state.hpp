// What is stored of a consumer: its configuration and how far it has come.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/sequence.hpp"

namespace troupe::storage {

/// Names a consumer in the log of its stream. Never given to another one while the log is open.
enum class consumer_number : uint32_t {};

/// Counts the deliveries of one consumer, repeated ones included. The first has 1.
enum class consumer_seq : uint64_t {};

constexpr uint64_t value(consumer_number n) { return static_cast<uint64_t>(n); }
constexpr uint64_t value(consumer_seq s) { return static_cast<uint64_t>(s); }

/// A place in the stream and in the order of deliveries.
struct consumer_position {
  consumer_seq consumer{};
  stream_seq stream{};
  bool operator==(const consumer_position&) const = default;
};

/// Delivered and not acknowledged.
struct pending_message {
  stream_seq stream{};
  consumer_seq consumer{}; // of its first delivery
  int64_t time = 0;        // of its last delivery, nanoseconds since 1970
  uint32_t deliveries = 0;
  bool operator==(const pending_message&) const = default;
};

/// Not delivered yet: it waits for an earlier message of its key, whose hash `time` is.
constexpr bool is_held(const pending_message& m) { return m.deliveries == 0 && m.time < 0; }

struct consumer_state {
  consumer_position delivered;
  consumer_position ack_floor;          // everything up to here is acknowledged
  std::vector<pending_message> pending; // sorted by stream sequence
  bool operator==(const consumer_state&) const = default;
};

struct stored_consumer {
  consumer_number number{};
  std::string name;
  std::string config; // JSON
  int64_t created = 0;
  consumer_state state;
  bool operator==(const stored_consumer&) const = default;
};

} // namespace troupe::storage
