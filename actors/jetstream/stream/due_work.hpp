// The terms in which the pure parts of a stream describe work that they do later, or in steps.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/result.hpp"
#include "storage/message.hpp"
#include "storage/store_outcomes.hpp"

namespace troupe::jetstream {

/// Due times are nanoseconds since 1970; 0 is at once.
inline constexpr std::int64_t millisecond_ns = 1'000'000, second_ns = 1'000'000'000;

/// Waits for the disk, so another thread has to call it. May outlive the stream.
using blocking_work = std::function<void()>;

/// The message is there, but the disk has to be waited for or has failed: let another thread read
/// it, then try again. Only a message that is removed or damaged may be passed over.
inline bool would_wait(const result<storage::message_view>& read) {
  return !read && read.error().code != errc::not_found && read.error().code != errc::malformed;
}

/// The message is there, but damaged or on a failing disk: a request for it gets an error at once.
inline bool is_unreadable(const result<storage::message_view>& read) {
  return !read && read.error().code != errc::not_found && read.error().code != errc::unavailable;
}

/// For clients, so without the server's paths.
inline std::string unreadable_text(stream_seq seq) {
  if (seq == storage::only_pages) return "the stream's index cannot be read from the disk";
  return "message " + std::to_string(value(seq)) + " cannot be read from the disk";
}

inline std::string cold_unreadable_text(stream_seq seq) {
  return "message " + std::to_string(value(seq)) + " cannot be read from the cold store";
}

/// Notices a message that stays unreadable although another thread has read it again and again.
class read_attempts {
public:
  /// Call it with the outcome of each attempt. One that has raised the store's page_waits() does
  /// not count: a search may need any number of pages, and names the same sequence for all.
  bool is_hopeless(std::optional<stream_seq> missing, std::int64_t now, bool awaits_page) {
    if (missing && awaits_page) return false;
    const stream_seq seq = missing.value_or(stream_seq{});
    failures_ = seq == last_ && seq != stream_seq{} ? failures_ + 1 : 0;
    if (failures_ == 0) since_ = now;
    const bool gives_up =
        failures_ == max_failures || (failures_ >= min_failures && now - since_ >= patience_ns);
    last_ = gives_up ? stream_seq{} : seq;
    return gives_up;
  }

private:
  static constexpr unsigned min_failures = 3, max_failures = 100;
  /// A pause follows each failed read, and the error has to come before the client's timeout.
  static constexpr std::int64_t patience_ns = 2 * second_ns;

  stream_seq last_{};
  unsigned failures_ = 0;
  std::int64_t since_ = 0;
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
