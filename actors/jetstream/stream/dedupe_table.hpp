// The message ids that a stream has seen lately: a message with one of them is not stored again.
// Like the files, the table tells ids apart by their hashes, so an id and its `storage::hashed_id`
// are the same.
//
// Pure; times are steady ones. Ids are forgotten in the order in which they came, a few at a time.
// Only the destructor takes long with many ids.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "actors/jetstream/stream/id_index.hpp"
#include "actors/jetstream/stream/id_queue.hpp"
#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

class dedupe_table {
public:
  dedupe_table() = default;
  explicit dedupe_table(std::chrono::nanoseconds window) : window_(window) {}

  std::chrono::nanoseconds window() const { return window_; }
  void set_window(std::chrono::nanoseconds window) { window_ = window; }
  /// Moves the times of all ids, in O(1).
  void shift_times(std::chrono::nanoseconds by) { shift_ += by; }

  /// Returns the message that had this id within the window.
  std::optional<stream_seq> find(std::string_view id, std::int64_t now) const;
  /// Adds an id, unless it is known for this message or a later one.
  void add(std::string_view id, stream_seq seq, std::int64_t now) {
    add({seq, now, storage::hash_of_id(id)});
  }
  /// The same for an id whose hash is at hand.
  void add(storage::stored_id id);
  /// Frees up to `at_most` ids that are older than the window.
  void forget_old(std::int64_t now, std::size_t at_most);
  /// Forgets the newest ids, as long as their messages are behind `last`.
  void forget_after(stream_seq last);
  /// When forget_old() is worth a call.
  std::int64_t next_due() const;
  std::size_t size() const { return by_time_.end() - by_time_.first(); }
  /// The highest sequence whose id has become too old.
  stream_seq expired() const { return expired_; }

private:
  std::optional<std::uint64_t> position_of(const storage::id_hash& hash) const;
  std::int64_t expiry_at(std::uint64_t at) const {
    return later_by(later_by(by_time_[at].time, shift_), window_);
  }
  void unindex(std::uint64_t at);

  std::chrono::nanoseconds window_{};
  std::chrono::nanoseconds shift_{}; // the times in `by_time_` lack it
  stream_seq expired_{};
  id_queue by_time_;
  id_index by_hash_; // the low 32 bits of the position of each id's newest entry
};

} // namespace troupe::jetstream
