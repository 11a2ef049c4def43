// Where the staged changes of a stream become committed, as those see it who stage them:
// `commit_core` for a stream with one replica, `replicated_log` for the leader of a group.
//
// Owned by the stream's reactor; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "actors/jetstream/commit/held_answers.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

class commit_log {
public:
  using nanos = std::chrono::nanoseconds;

  /// Answers that wait for the staged messages and removals, and those that wait for the changes of
  /// consumers too.
  virtual held_answers& after_messages() = 0;
  virtual held_answers& after_consumers() = 0;
  /// The consumer log may have staged changes.
  virtual void touch_log(nanos now) = 0;
  /// A request may have opened files and filled buffers, which the store frees a little later.
  virtual void touch_readers(nanos now) = 0;
  /// The staged changes of consumers are committed together with the messages.
  virtual void tie_log() = 0;
  /// Calls `change`, whose effects on the store become an entry of their own, as those of
  /// stream_store::store_cold() must. The changes staged before it are proposed first, so it never
  /// waits for a quiet turn. Call it within stream_service::work(), and between two of its steps.
  /// A leader that has met damage calls nothing, and ends after this turn.
  virtual void stage_alone(const std::function<void()>& change) { change(); }

  /// The last message that is committed.
  virtual stream_seq committed() const = 0;
  /// All that the stream sends waits for the commit of its turn, so consumers read staged messages.
  virtual bool holds_output() const = 0;
  /// False while too many deliveries wait.
  virtual bool takes_deliveries() const = 0;
  /// The consumer log has found no room, and tries again each second.
  virtual bool is_log_full() const = 0;

protected:
  ~commit_log() = default;
};

} // namespace troupe::jetstream
