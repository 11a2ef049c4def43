// The searches of get and purge requests in a store. Each object keeps the progress of one search,
// so that a call does a bounded step; the store may change between the steps.
//
// Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/stream/due_work.hpp"
#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/message_requests.hpp"
#include "storage/match_search.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

/// The result of a step. With `needs_read`, the call is repeated once another thread has read that
/// message. With nothing set, it is repeated for the next step.
template <class T>
struct answer {
  std::optional<T> value{};
  std::optional<api_error> why{};
  std::optional<stream_seq> needs_read{};
};

inline stored_message as_stored_message(const storage::message_view& m) {
  return {m.subject, value(m.sequence), m.headers, m.body, api_time::at(m.time)};
}

/// The first message that is not older than `time`; behind the last one if there is none.
answer<stream_seq> sequence_at(const storage::stream_store& store, const api_time& time);

/// The messages that match a filter, in ascending order.
class next_search {
public:
  /// `wanted`: about how many.
  next_search(std::string filter, std::size_t wanted)
      : filters_({std::move(filter)}), matches_(std::min(wanted, items_per_step)) {}

  const storage::subject_filters& filters() const { return filters_; }
  /// Moves `from` to the next message that matches. The value is 0 if there is none.
  answer<stream_seq> step(const storage::stream_store& store, stream_seq& from);

private:
  storage::subject_filters filters_;
  storage::match_search matches_;
};

/// The oldest and the newest among the last messages of the matching subjects.
class lasts_range_search {
public:
  explicit lasts_range_search(std::vector<std::string> filters) : filters_(std::move(filters)) {}
  storage::step_result step(const storage::stream_store& store);
  /// The same if only oldest() is needed.
  storage::step_result step_to_oldest(const storage::stream_store& store);

  /// Not behind a message that has come during the search.
  stream_seq oldest() const { return oldest_; }
  /// 0 if no subject matches. It is in the store when step() ends.
  stream_seq newest() const { return newest_; }

private:
  storage::subject_filters filters_;
  storage::last_search lasts_;
  stream_seq oldest_{UINT64_MAX}, newest_{};
  std::string newest_subject_;
  std::size_t step_size_ = items_per_step; // grows with each new start, so that the search ends
};

/// The one message that a get request names; 0 if there is none.
class single_search {
public:
  answer<stream_seq> step(const storage::stream_store& store, const message_get_request& what);

private:
  stream_seq at_{};
  std::unique_ptr<lasts_range_search> lasts_;
  std::unique_ptr<next_search> next_;
};

/// The last message up to a sequence of each subject that matches one of several filters.
class last_per_subject_search {
public:
  /// The value is false if more than `at_most` subjects match.
  answer<bool> step(const storage::stream_store& store, const std::vector<std::string>& filters,
                    stream_seq up_to, std::size_t at_most);

  std::vector<stream_seq> found; // in no order

private:
  std::optional<storage::subject_filters> filters_;
  storage::last_search lasts_;
};

/// The oldest of the `keep` newest messages that match; 0 if there are fewer. Searches from the
/// end, so that removals between the steps cannot move the result into the messages that are to
/// stay.
class keep_search {
public:
  keep_search(stream_seq end, std::uint64_t keep) : low_(end), at_(end), high_(end), keep_(keep) {}
  answer<stream_seq> step(const storage::stream_store& store, std::string_view filter);

private:
  void move_window(const storage::stream_store& store);

  stream_seq low_, at_, high_; // a window, which is read forwards as the disk prefers
  std::uint64_t keep_;         // still to find in and before it
  std::vector<stream_seq> matches_;
};

} // namespace troupe::jetstream
