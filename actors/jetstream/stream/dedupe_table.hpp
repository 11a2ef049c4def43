// The message ids that a stream has seen lately: a message with one of them is not stored again.
// Like the files, the table tells ids apart by their hashes, so an id and its `storage::hashed_id`
// are the same.
//
// Pure; times are steady ones. Ids are forgotten in the order in which they came, a few at a time.
// Only the destructor takes long with many ids.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/stream/id_index.hpp"
#include "actors/jetstream/stream/id_queue.hpp"
#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

/// The form in which a table keeps new ids. Only peers of release 0.1.0 need the texts.
enum class id_form : std::uint8_t { hash, text };

class dedupe_table {
public:
  dedupe_table() = default;
  explicit dedupe_table(std::chrono::nanoseconds window, id_form form = id_form::hash)
      : window_(window), form_(form) {}

  std::chrono::nanoseconds window() const { return window_; }
  void set_window(std::chrono::nanoseconds window) { window_ = window; }
  void set_form(id_form form) { form_ = form; }
  /// Moves the times of all ids, in O(1).
  void shift_times(std::chrono::nanoseconds by) { shift_ += by; }

  /// Returns the message that had this id within the window.
  std::optional<stream_seq> find(std::string_view id, std::int64_t now) const;
  /// Adds an id, unless it is known for this message or a later one.
  void add(std::string_view id, stream_seq seq, std::int64_t now) {
    add({seq, now, storage::hash_of_id(id)}, id);
  }
  /// The same for an id whose hash is at hand. `text` may be empty.
  void add(const storage::stored_id& id, std::string_view text);
  /// As `add`, but before all others, so that the ids of staged messages stay the newest.
  void add_older(std::string_view id, stream_seq seq, std::int64_t time);
  /// Frees up to `at_most` ids that are older than the window.
  void forget_old(std::int64_t now, std::size_t at_most);
  /// Forgets the newest ids, as long as their messages are behind `last`.
  void forget_after(stream_seq last);
  /// Calls f(text or hashed id, sequence, time) for about `bytes` of ids, backwards from the
  /// position `before`. Returns the position to go on from, or 0.
  template <class F>
  std::uint64_t for_page(std::uint64_t before, std::size_t bytes, F f) const {
    constexpr std::size_t bytes_beside_id = 48;
    std::uint64_t at = std::min(before, by_time_.end());
    for (std::size_t seen = 0; at > by_time_.first() && seen < bytes;) {
      const std::string id = id_at(--at);
      f(id, by_time_[at].sequence, time_at(at));
      seen += bytes_beside_id + id.size();
    }
    return at > by_time_.first() ? at : 0;
  }
  /// When forget_old() is worth a call.
  std::int64_t next_due() const;
  std::size_t size() const { return by_time_.end() - by_time_.first(); }
  /// The highest sequence whose id has become too old.
  stream_seq expired() const { return expired_; }

private:
  enum class queue_end : std::uint8_t { front, back };

  std::optional<std::uint64_t> position_of(const storage::id_hash& hash) const;
  std::string id_at(std::uint64_t at) const;
  std::int64_t time_at(std::uint64_t at) const { return later_by(by_time_[at].time, shift_); }
  std::int64_t expiry_at(std::uint64_t at) const { return later_by(time_at(at), window_); }
  void insert(storage::stored_id id, std::string_view text, queue_end end);
  void unindex(std::uint64_t at);

  std::chrono::nanoseconds window_{};
  std::chrono::nanoseconds shift_{}; // the times in `by_time_` lack it
  id_form form_ = id_form::hash;
  stream_seq expired_{};
  id_queue by_time_;
  id_index by_hash_; // the low 32 bits of the position of each id's newest entry
};

} // namespace troupe::jetstream
