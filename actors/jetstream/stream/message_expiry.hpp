// Finds the messages of a stream that have outlived `max_age` or their own `Nats-TTL`.
//
// `max_age` stops at the first young message, also if a step of the clock has given later ones
// earlier times. A cold segment goes as a whole, with its newest message.
//
// Pure. Keeps 16 bytes for each message with a TTL; the stream rebuilds them from its messages.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "actors/jetstream/stream/due_work.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

class message_expiry {
public:
  /// Removes an expired message, or returns the store's miss. The view lives until the next call to
  /// the store.
  using remover = std::function<std::optional<stream_seq>(const storage::message_view&)>;

  /// Times do not fall from this message on. Before it they may.
  void set_ordered_from(stream_seq seq) { ordered_from_ = seq; }
  /// Some message reaches `max_age` at this time.
  void check_age_at(std::int64_t time) { age_due_ = std::min(age_due_, time); }
  void add_ttl(const storage::stream_store& store, const storage::message_view& m,
               std::int64_t seconds);

  std::int64_t next_due() const { return std::min(age_due_, ttl_due()); }
  /// One step. Returns the message that it needs from the disk.
  std::optional<stream_seq> expire(const stream_config& config, storage::stream_store& store,
                                   std::int64_t now, const remover& remove);

private:
  std::int64_t ttl_due() const { return ttls_.empty() ? never : ttls_.front().first; }
  std::optional<stream_seq> expire_ttls(storage::stream_store& store, std::int64_t now,
                                        const remover& remove);
  std::optional<stream_seq> expire_cold(std::chrono::nanoseconds max_age,
                                        storage::stream_store& store, std::int64_t now);
  std::optional<stream_seq> cut_off_old(std::chrono::nanoseconds max_age,
                                        storage::stream_store& store, std::int64_t now) const;
  std::optional<stream_seq> expire_old(std::chrono::nanoseconds max_age,
                                       storage::stream_store& store, std::int64_t now,
                                       const remover& remove);

  std::vector<std::pair<std::int64_t, stream_seq>> ttls_; // a heap, the earliest first
  std::int64_t age_due_ = 0;
  stream_seq ordered_from_{};
  stream_seq mortal_from_{}; // the messages before it have the TTL `never`
};

} // namespace troupe::jetstream
