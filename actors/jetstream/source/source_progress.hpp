// The position of one mirror or source in one history of its origin.
//
// Each new consumer starts at the time of the last copy, so that it delivers that message again,
// or the first one of a new history. A `history_check` judges those deliveries, and the report of a
// Troupe origin. Until it has decided, the source confirms nothing.
//
// Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "actors/jetstream/source/replaced_sources.hpp"
#include "protocol/jetstream/history_check.hpp"
#include "protocol/jetstream/source_state.hpp"

namespace troupe::jetstream {

class source_progress {
public:
  source_progress(source_state state, const replaced_sources& replaced)
      : state(std::move(state)), replaced_(replaced) {}

  /// Returns whether an edit has moved the position back. The source then leaves out messages up to
  /// its anchor, so that anchor has to be checked.
  bool is_moved_back() const;
  /// Returns the position by which the next consumer checks the origin's history.
  history_position position_to_check() const;
  /// Begins the check of a consumer that starts behind this sequence. A durable one has kept its
  /// place, and its origin removes what the source confirms.
  void on_consumer(std::uint64_t starts_after, bool is_durable);
  /// Gives a delivery to the check.
  void on_message(const history_anchor& message);
  /// Returns whether the stream lacks this message of the origin.
  bool wants(const history_anchor& message, std::string_view subject) const;
  /// Moves the position behind a message that was copied or is not wanted.
  void pass(const history_anchor& message);
  /// Moves the position back after the verdict `rewound`. Returns whether the present consumer
  /// starts there.
  bool rewind();
  /// Forgets the position, since the origin was created anew.
  void start_over();

  source_state state;
  history_check check;

private:
  const replaced_sources& replaced_;
  std::uint64_t checked_ = 0;      // the position when `check` began
  std::uint64_t starts_after_ = 0; // of the consumer
  bool is_durable_ = false;
};

} // namespace troupe::jetstream
