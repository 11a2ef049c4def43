// The delivered messages that wait for their acks, and when each is due again.
//
// First deliveries come in the order of the stream, so the entries are a sorted array with holes.
// The heap of deadlines and the queue of redeliveries keep outdated items and check them on use;
// all three are rebuilt when they are half waste. About 50 bytes a message. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "storage/consumer_state.hpp"

namespace troupe::jetstream {

class pending_table {
public:
  using message = storage::pending_message;

  /// How long the first, second, ... delivery waits for its ack; the last one holds for all later
  /// ones. Empty: for ever.
  void set_waits(std::vector<std::chrono::nanoseconds> waits);
  std::chrono::nanoseconds wait_after(std::uint32_t deliveries) const;

  std::size_t size() const { return live_; }
  bool empty() const { return live_ == 0; }
  /// How many were delivered more than once.
  std::size_t redelivered() const { return redelivered_; }
  /// Pointers are valid until the next change.
  const message* first() const { return empty() ? nullptr : &entries_[head_].it; }
  const message* find(stream_seq seq) const;
  template <class F>
  void for_each(F&& visit) const {
    for (std::size_t i = head_; i < entries_.size(); ++i)
      if (entries_[i].is != phase::gone) visit(entries_[i].it);
  }

  /// O(1) if its sequence is higher than all others.
  void add(const message& first_delivery);
  /// The wait of a pending message begins anew at `time`.
  void restart(stream_seq seq, std::int64_t time, std::uint32_t deliveries);
  /// Remembers when the stream stored a pending message; a restart forgets it.
  void stamp(stream_seq seq, std::int64_t stored_at);
  /// Nothing if it is not pending, or has no stamp.
  std::optional<bool> has_stamp(stream_seq seq, std::int64_t stored_at) const;
  /// A pending message is due now.
  void make_due(stream_seq seq);
  void remove(stream_seq seq);
  void clear();

  /// A message whose wait has ended; the caller makes it due or removes it.
  const message* next_expired(std::int64_t now);
  /// Not later than the next end of a wait.
  std::int64_t next_deadline() const;
  /// The end of the longest wait. O(n).
  std::int64_t last_deadline() const;
  /// The message that became due first. It stays until restart() or remove().
  const message* next_due();
  std::size_t due() const { return due_count_; }

private:
  enum class phase : std::uint8_t { waiting, due, gone };
  struct entry {
    message it;
    phase is = phase::waiting;
    bool is_stamped = false;
    std::uint32_t stamp = 0; // the low bits of the time, which fit into the padding
  };
  struct deadline {
    std::int64_t at;
    stream_seq seq;
    bool operator>(const deadline& other) const {
      return at != other.at ? at > other.at : seq > other.seq;
    }
  };

  /// entries_.size() if it is not pending.
  std::size_t index_of(stream_seq seq) const;
  bool is_due(stream_seq seq) const;
  std::int64_t deadline_of(const message& m) const;
  void schedule(const message& m);
  void rebuild_deadlines();

  std::vector<std::chrono::nanoseconds> waits_;
  std::vector<entry> entries_;
  std::size_t head_ = 0; // the first live entry
  std::size_t live_ = 0, redelivered_ = 0, due_count_ = 0;
  std::vector<deadline> deadlines_;
  std::deque<stream_seq> due_;
};

} // namespace troupe::jetstream
