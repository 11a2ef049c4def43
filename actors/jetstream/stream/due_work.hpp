// The terms in which the pure parts of a stream describe work that they do later, or in steps.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/result.hpp"
#include "storage/message.hpp"

namespace troupe::jetstream {

/// Due times are nanoseconds since 1970; 0 is at once.
inline constexpr std::int64_t millisecond_ns = 1'000'000, second_ns = 1'000'000'000;

/// Waits for the disk, so another thread has to call it. May outlive the stream.
using blocking_work = std::function<void()>;

/// The read succeeds once another thread has read the message.
inline bool would_wait(const result<storage::message_view>& read) {
  return !read && read.error().code == errc::unavailable;
}

/// Notices a message that stays unreadable although another thread has read it again and again.
class read_attempts {
public:
  /// Call it with the outcome of each attempt.
  bool is_hopeless(std::optional<stream_seq> missing) {
    const stream_seq seq = missing.value_or(stream_seq{});
    failures_ = seq == last_ && seq != stream_seq{} ? failures_ + 1 : 0;
    last_ = failures_ == max_failures ? stream_seq{} : seq;
    return failures_ == max_failures;
  }

private:
  static constexpr unsigned max_failures = 100;

  stream_seq last_{};
  unsigned failures_ = 0;
};

/// The messages or subjects that one step looks at: about a millisecond of work.
inline constexpr std::size_t items_per_step = 2048;

class step_budget {
public:
  explicit operator bool() const { return left_ > 0; }
  void spend(std::size_t items = 1) { left_ -= std::min(items, left_); }
  /// Large messages count as several.
  void spend(const result<storage::message_view>& read) {
    spend(1 + (read ? (read->headers.size() + read->body.size()) / 1024 : 0));
  }

private:
  std::size_t left_ = items_per_step;
};

} // namespace troupe::jetstream
