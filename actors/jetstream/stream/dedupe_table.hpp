// The message ids that a stream has seen lately: a message with one of them is not stored again.
//
// Pure; times are steady ones. Ids are forgotten in the order in which they came, a few at a time.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

class dedupe_table {
public:
  explicit dedupe_table(std::chrono::nanoseconds window) : window_(window) {}

  void set_window(std::chrono::nanoseconds window) { window_ = window; }
  /// Which message had this id within the window. It finds a `storage::hashed_id` by its text.
  std::optional<stream_seq> find(std::string_view id, std::int64_t now) const;
  /// Does nothing if the id is known for this message or a later one.
  void add(std::string_view id, stream_seq seq, std::int64_t now);
  /// As `add`, but before all others, so that the ids of staged messages stay the newest.
  void add_older(std::string_view id, stream_seq seq, std::int64_t time);
  /// Frees up to `at_most` ids that are older than the window.
  void forget_old(std::int64_t now, std::size_t at_most);
  /// Forgets the newest ids, as long as their messages are behind `last`.
  void forget_after(stream_seq last);
  /// f(id, sequence, time) for about `bytes` of the table, backwards from the position `before`.
  /// Returns the position to go on from, or 0. An id keeps its position while others come and go.
  template <class F>
  std::uint64_t for_page(std::uint64_t before, std::size_t bytes, F f) const {
    std::uint64_t at = std::min<std::uint64_t>(before, front_ + size());
    for (std::size_t seen = 0; at > front_ && seen < bytes;) {
      const entry& one = by_time_[--at - front_];
      f(one.id, one.seq, one.time);
      seen += sizeof one + one.id.size();
    }
    return at > front_ ? at : 0;
  }
  /// When forget_old() is worth a call.
  std::int64_t next_due() const;
  std::size_t size() const { return by_time_.size(); }
  /// The highest sequence whose id has become too old.
  stream_seq expired() const { return expired_; }

private:
  struct entry {
    std::string id;
    stream_seq seq;
    std::int64_t time;
  };

  std::optional<stream_seq> find_exactly(std::string_view id, std::int64_t now) const;
  /// False: the id has an entry that is as new.
  bool index(const entry& added);

  std::chrono::nanoseconds window_;
  stream_seq expired_{};
  std::int64_t newest_hashed_ = INT64_MIN; // a time
  std::deque<entry> by_time_;
  std::uint64_t front_ = UINT64_MAX / 2; // the position of the first entry; it moves both ways
  std::unordered_map<std::string_view, const entry*> by_id_; // the newest entry of each id
};

} // namespace troupe::jetstream
