// Keeps a `sender_table` in the consumer log of a replicated stream.
//
// Each record is the text of an entry of `stream_metadata`, a *slot*. A slot is used again once its
// sender has all its outcomes, so an entry costs its own changes however many are under way.
// Lives as long as one leadership.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>

#include "actors/jetstream/stream/sender_table.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::jetstream {

class sender_log {
public:
  using nanos = std::chrono::nanoseconds;
  /// Beyond them a sender overwrites its oldest outcomes.
  static constexpr std::size_t most_slots = 4096;

  explicit sender_log(storage::consumer_log& log) : log_(log) {}

  /// False: the log has no table.
  bool load(const storage::stream_metadata& stored, sender_table& into, nanos now);
  /// Stages the sender's changes since its last record.
  void save(const sender_table& table, std::uint64_t sender, nanos now);
  void forget(std::uint64_t sender);

private:
  struct slot {
    storage::metadata_writer entry;
    std::uint64_t taken = 0;
    std::size_t bytes = 0;
  };
  struct sender_slots {
    std::list<slot> used; // the oldest first
    std::uint64_t floor = 0;
  };

  void free_oldest(sender_slots& of);

  storage::consumer_log& log_;
  std::map<std::uint64_t, sender_slots> senders_;
  std::list<slot> free_;
  std::size_t slots_ = 0;
};

} // namespace troupe::jetstream
