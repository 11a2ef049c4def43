// Keeps the times of each consumer's last delivery and last ack for the next leader, as marks in
// `stream_metadata`.
//
// It also keeps the *fences*: a consumer that is reset or created again repeats its ack subjects,
// up to the highest sequence that was delivered under its name before.
//
// Pure; wall times. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "protocol/jetstream/consumer_info.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::jetstream {

enum class activity : std::uint8_t { delivery = 0, ack = 1 };

class activity_log {
public:
  /// Keeps nothing.
  activity_log() = default;
  /// `stored` is the content of the log, and `last` the stream's last sequence. Without `log` it
  /// only reads.
  activity_log(storage::consumer_log* log, const storage::log_content& stored,
               stream_seq last = {});

  /// Up to a second early; 0 if it is unknown.
  std::int64_t last(storage::consumer_number of, activity what) const;
  /// Sets the consumer's own `time` to `now`. Only the first event of each second is logged.
  void note(storage::consumer_number of, activity what, std::int64_t& time, std::int64_t now) {
    constexpr std::int64_t second = 1'000'000'000;
    if (log_ != nullptr && time / second != now / second) write(of, what, now);
    time = now;
  }
  void forget(storage::consumer_number of);
  /// Of all consumers. A reset makes the sequences of deliveries ambiguous.
  std::uint64_t resets() const { return static_cast<std::uint64_t>(resets_); }
  void count_reset();
  /// Returns a bound for the sequences that earlier consumers of that name have delivered.
  stream_seq fence(std::string_view name) const;
  /// Call it when a consumer is reset or removed.
  void raise_fence(std::string_view name, stream_seq delivered);

private:
  void write(storage::consumer_number of, activity what, std::int64_t now);
  void write_fence(stream_seq key, stream_seq fence);
  void create_entry();

  storage::consumer_log* log_ = nullptr;
  storage::metadata_writer entry_{storage::metadata_kind::active};
  std::int64_t resets_ = 0;
  std::map<stream_seq, std::int64_t> times_;
  std::map<stream_seq, stream_seq> fences_; // by their keys
};

/// For an info. `time` is 0 if it is unknown.
sequence_info shown_position(const storage::consumer_position& at, std::int64_t time);

} // namespace troupe::jetstream
