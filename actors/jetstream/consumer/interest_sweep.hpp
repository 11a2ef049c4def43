// Removes the messages of a filter that no consumer of an interest stream needs any more, in steps.
//
// A consumer needs each message of its subjects from its cursor on. The sweep therefore follows
// each subject only up to the first such message, which takes no read: its cost is that of the
// subjects and of the messages behind the cursors, not that of the backlog. Where there are far
// more subjects than messages to look at, or a subject has a wildcard, it reads the messages.
//
// Pure. Messages and consumers may change between the steps.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>

#include "actors/jetstream/consumer/filter_groups.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "storage/match_search.hpp"

namespace troupe::jetstream {

class interest_sweep {
public:
  /// Looks at the messages before `end`, at least at those that match `filter`.
  interest_sweep(std::string filter, stream_seq end, const storage::stream_store& store,
                 filter_groups& consumers);

  /// Looks at up to `at_most` messages or subjects.
  storage::step_result advance(stream_core& stream, filter_groups& consumers, std::size_t at_most);

private:
  /// The progress within one subject.
  struct subject_pass {
    storage::subject_filters subject;
    storage::match_search messages{1};
    stream_seq next{};
  };

  storage::step_result by_sequence(stream_core& stream, filter_groups& consumers,
                                   std::size_t at_most);
  storage::step_result by_subject(stream_core& stream, filter_groups& consumers,
                                  std::size_t at_most);
  /// Looks at the next message of pass_, and ends that if no later one can go. Returns the miss.
  std::optional<stream_seq> follow_subject(stream_core& stream, filter_groups& consumers);

  std::string filter_;
  stream_seq end_;
  bool reads_messages_ = false;
  stream_seq next_{}; // of by_sequence()

  std::string unlisted_; // where the listing of subjects goes on
  bool is_listed_ = false;
  std::deque<std::string> subjects_; // listed, and waiting for their pass
  std::optional<subject_pass> pass_;
};

} // namespace troupe::jetstream
