// The requests under $JS.API.CONSUMER that a stream answers: all but MSG.NEXT. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/consumer/consumer_limits.hpp"
#include "actors/jetstream/consumer/consumer_set.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/history_check.hpp"

namespace troupe::jetstream {

struct consumer_listing {
  api_page page;
  std::vector<std::string> names, infos; // the infos as JSON
  std::size_t next = 0;                  // of the names
  std::size_t cost = 0;                  // of the configurations so far
};

/// The search for the first matching message from a start time on.
struct time_start_search {
  stream_seq from{}; // the first message that is not older
  stream_seq last{}; // of the stream, when the search began
  std::uint64_t steps = 0;
  storage::message_count count{stream_seq{}, storage::message_count::changes::unreported};
};

/// How far a call has come that takes several steps.
struct consumer_progress {
  // For the start of a new consumer.
  std::optional<lasts_range_search> lasts;
  std::optional<time_start_search> by_time;
  std::optional<history_report> history; // on the position of a mirror or source

  std::string changed; // this consumer is changed, and only the answer is left
  std::string headers; // of that answer
  stream_seq reset_to{};
  stream_seq front{}; // of the stream, when the call first waited for an exact count
  std::optional<create_consumer_request> asked;
  bool has_compared_filters = false;
  std::optional<storage::subject_filters> filters; // of `asked`
  std::optional<consumer_listing> listing;
  read_attempts reads;
};

/// A list with this header does not wait for the consumers to count their messages, so its
/// `num_pending` may be wrong. A migration reads its consumers in the pause, and a count may be
/// long.
inline constexpr std::string_view uncounted_header = "Troupe-Uncounted";

struct consumer_call {
  api_subject subject;
  std::string_view headers, body;
  const stream_facts& facts;
  const consumer_limits& limits;
  std::int64_t now;
  consumer_progress& progress;
};

struct consumer_answer {
  std::string body;
  /// It confirms a change, so it waits until the consumer log is committed.
  bool confirms_change = false;
  std::string headers{};
  /// Unless it is `done`, there is no answer yet: repeat the call with the same progress.
  request_step step{};
};

inline bool is_consumer_call(api_call call) {
  return call >= api_call::consumer_create && call <= api_call::consumer_leader_stepdown;
}

consumer_answer serve_consumer_call(const consumer_call& call, consumer_set& consumers);

} // namespace troupe::jetstream
