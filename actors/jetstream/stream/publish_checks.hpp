// Decides whether a stream takes a message, with the errors of nats-server and in its order.
//
// Pure, and changes nothing but the message: a counter gets its value, a schedule its rollup. All
// messages of an atomic batch can therefore be checked before the first one is stored.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

#include "actors/jetstream/stream/dedupe_table.hpp"
#include "actors/jetstream/stream/incoming_message.hpp"
#include "actors/jetstream/stream/stream_clock.hpp"
#include "actors/jetstream/stream/usage_meter.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

/// Of the subject and of the headers in a stored record.
inline constexpr std::size_t max_field_bytes = 65'535;

/// 0 if the configuration sets no limit.
constexpr std::uint64_t limit_of(std::int64_t n) {
  return n > 0 ? static_cast<std::uint64_t>(n) : 0;
}

/// The messages of a batch that have passed the checks and are not stored yet. Points into them.
struct batch_prefix {
  struct of_subject {
    std::uint64_t messages = 0;
    const incoming_message* last = nullptr;
  };
  std::uint64_t messages = 0, bytes = 0;
  std::unordered_map<std::string_view, of_subject> subjects;
  std::unordered_set<std::string_view> ids;

  void add(const incoming_message& m, const storage::stream_store& store);
};

/// The parts of a stream that the checks read.
struct checked_stream {
  const stream_config& config;
  const storage::stream_store& store;
  const stream_usage& usage;
  const dedupe_table& ids;
  const stream_clock& clock;
  std::string_view last_id;
  bool disk_is_full;
};

/// `batch`: null unless the message is part of an atomic or fast batch.
objection check_publish(const checked_stream& stream, incoming_message& m,
                        const batch_prefix* batch, std::int64_t now);
/// The checks that a message of a batch passes on arrival: seal, resources and size.
objection check_batch_arrival(const checked_stream& stream, incoming_message& m);

} // namespace troupe::jetstream
