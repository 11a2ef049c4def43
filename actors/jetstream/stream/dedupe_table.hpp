// The message ids that a stream has seen lately: a message with one of them is not stored again.
//
// Pure; times are steady ones. Ids are forgotten in the order in which they came, a few at a time.
#pragma once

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
  /// Which message had this id within the window.
  std::optional<stream_seq> find(std::string_view id, std::int64_t now) const;
  void add(std::string_view id, stream_seq seq, std::int64_t now);
  /// Frees up to `at_most` ids that are older than the window.
  void forget_old(std::int64_t now, std::size_t at_most);
  /// Forgets the newest ids, as long as their messages are behind `last`.
  void forget_after(stream_seq last);
  /// f(id, sequence, time) for up to `count` ids, the oldest of them first.
  template <class F>
  void for_newest(std::size_t count, F f) const {
    for (std::size_t i = size() > count ? size() - count : 0; i < size(); ++i)
      f(by_time_[i].id, by_time_[i].seq, by_time_[i].time);
  }
  /// When forget_old() is worth a call.
  std::int64_t next_due() const;
  std::size_t size() const { return by_time_.size(); }

private:
  struct entry {
    std::string id;
    stream_seq seq;
    std::int64_t time;
  };

  std::chrono::nanoseconds window_;
  std::deque<entry> by_time_;
  std::unordered_map<std::string_view, const entry*> by_id_; // the newest entry of each id
};

} // namespace troupe::jetstream
