// The output of a leader, held until its group has confirmed the turn that made it.
//
// A turn's answers and deliveries wait for the turn's entry. Without an entry they wait for the
// entries before it, and answers also for a round of acks: a deposed leader must not refuse a
// compare-and-set or report a state. Plain acks alone make an entry only after a delay.
//
// Pure; times are those of the steady clock. Lives as long as one leadership.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/commit/held_messages.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

/// The output of one turn. The answers leave first.
struct turn_output {
  held_answers answers;
  held_messages messages;
};

class replicated_log final : public commit_log {
public:
  /// `files` writes the stream's files. All messages up to `last` are committed. `end_entry`
  /// proposes the staged changes of the store, and returns false if they must not be committed.
  replicated_log(commit_log& files, stream_seq last, std::function<bool()> end_entry = {})
      : files_(files), end_entry_(std::move(end_entry)), committed_(last) {}

  held_answers& after_messages() override { return open_.answers; }
  held_answers& after_consumers() override { return open_.answers; }
  held_messages& messages() { return open_.messages; }
  void touch_log(nanos now) override;
  void touch_readers(nanos now) override { files_.touch_readers(now); }
  void tie_log() override { entry_at_ = nanos::min(); }
  void stage_alone(const std::function<void()>& change) override;
  stream_seq committed() const override { return committed_; }
  bool holds_output() const override { return true; }
  bool takes_deliveries() const override;
  bool is_log_full() const override { return files_.is_log_full(); }
  /// Another reactor cannot take more deliveries for now.
  void set_paused(bool is_paused) { is_paused_ = is_paused; }

  // The end of a turn.

  /// Whether staged changes of consumers are worth an entry. Changes of messages always are.
  bool wants_consumer_entry(nanos now) const;
  /// If the turn has no entry.
  bool needs_round() const { return !open_.answers.empty(); }
  struct turn_end {
    raft::log_index after{}; // the last entry so far
    bool has_entry = false;
    std::uint64_t round = 0;
    stream_seq last{}; // of the stream
  };
  void seal(const turn_end& end, nanos now);

  /// The oldest turn, if it is confirmed.
  std::optional<turn_output> take_ready(raft::log_index committed, std::uint64_t round, nanos now);
  /// The leadership ends: all answers that wait.
  held_answers give_up();

  bool is_empty() const { return turns_.empty(); }
  bool has_uncommitted_entries() const;
  /// Since when turns wait without one of them leaving; nanos::max() if none waits.
  nanos stalled_since() const { return turns_.empty() ? nanos::max() : progress_at_; }
  nanos next_due() const { return entry_at_; }

private:
  struct waiting_turn {
    turn_end end;
    turn_output output;
  };

  commit_log& files_;
  std::function<bool()> end_entry_;
  stream_seq committed_;
  turn_output open_;
  std::deque<waiting_turn> turns_;
  std::size_t held_bytes_ = 0;
  nanos entry_at_ = nanos::max(), progress_at_{};
  bool is_paused_ = false;
};

} // namespace troupe::jetstream
