// The traffic of one account on one reactor while a migration is on: decides which messages wait,
// and notes the acks and the waiting readers that nats-server does not tell of.
//
// Pure; times are those of the steady clock. Its memory is bounded: an ack that is not noted shows
// as a surplus (position_core.hpp), and a reader that is not noted waits for its own timeout.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "actors/jetstream/migrate/span_set.hpp"
#include "protocol/subject/filter_set.hpp"

namespace troupe::jetstream {

class traffic_core {
public:
  using nanos = std::chrono::nanoseconds;
  static constexpr std::size_t most_readers = 65'536, most_ack_spans = 262'144;

  struct passing_message {
    std::string_view subject, reply, body;
    std::uint64_t client = 0;
  };
  /// A status that makes a reader ask again.
  struct wake_up {
    std::string subject, headers;
  };

  void watch(std::span<const moving_stream> streams);
  void hold() { is_holding_ = true; }
  /// Ends the watch and the hold.
  void end();

  bool is_held(std::string_view subject) const;
  /// For each message that is not held.
  void note(const passing_message& m, nanos now);

  std::vector<seen_acks> acks() const;
  /// For the readers of the watched streams, which it forgets.
  std::vector<wake_up> wake_readers(nanos now);

private:
  struct consumer_acks {
    span_set acked;
    bool is_void = false;
  };
  struct waiting_read {
    std::string subject;
    nanos ends{};
    std::int64_t batch = 0, max_bytes = 0;
  };
  /// Stream, consumer and client. No consumer: a mirror or a source.
  using reader = std::tuple<std::string, std::string, std::uint64_t>;

  void note_ack(const passing_message& m, nanos now);
  void note_pull(reader who, std::string_view reply, std::string_view request, nanos now);
  void note_reader(reader who, waiting_read read, nanos now);
  /// nullptr: the stream is not watched, or there is no room.
  consumer_acks* acks_of(std::string_view stream, std::string_view consumer);

  std::set<std::string, std::less<>> watched_;
  filter_set subjects_;
  bool is_holding_ = false;
  std::map<std::pair<std::string, std::string>, consumer_acks> acks_;
  std::size_t spans_ = 0;
  std::map<reader, std::vector<waiting_read>> readers_;
  nanos sweep_at_{};
};

} // namespace troupe::jetstream
