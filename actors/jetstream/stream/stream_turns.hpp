// Schedules the work of a stream on its reactor: at the end of a turn, outside of any match, and a
// bounded number of times per turn, so that streams which feed each other cannot starve sockets.
// Work that waits for the disk goes to a lane and comes back as a message.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/stream/stream_messages.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/reactor/weak_handle.hpp"
#include "actors/workers/work_lane.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

struct stream_setup;

/// A timer that is only moved forward; its owner checks what is due. It fires at least once a
/// minute, which bounds the effect of a step of the wall clock.
class alarm_timer {
public:
  alarm_timer(reactor& home, std::function<void()> ring);

  /// nanos::max() and `never` set nothing.
  void not_after(nanos steady);
  void not_after(std::int64_t wall, std::int64_t wall_now);
  void cancel() { timer_.cancel(); }

private:
  reactor& home_;
  std::function<void()> ring_;
  timer timer_;
  nanos at_{};
};

class stream_turns final : private turn_hook {
public:
  using call = std::function<void()>;

  stream_turns(reactor& home, caf::actor_control_block* stream, const stream_setup& setup,
               call work);

  reactor& home() const { return home_; }
  /// Counts the turns in which the stream has worked.
  std::uint64_t number() const { return number_; }

  void soon() {
    if (!queued) schedule();
  }
  void next_turn();
  /// Calls `then` once this turn's interest has left for the other reactors.
  void once_published(call then);
  /// Makes a job of this stream. An exception in it fails the stream.
  lane_job job(call work) const;
  /// Runs `work` in the lane, and afterwards `then` here, followed by a turn. Returns whether the
  /// lane has taken the job.
  [[nodiscard]] bool elsewhere(work_lane& lane, call work, call then);
  /// Runs `work` in the lane of reads, after a pause if that lane is full.
  void run_eventually(const call& work);
  /// Like `elsewhere` in the lane of reads, for work that only fills a cache. An exception must not
  /// empty a memory stream, so it only delays `then` by a pause.
  [[nodiscard]] bool fill_cache(call work, call then);
  void on_job_done(const job_done& job);
  /// Brings a message into the system's memory. If that fails, `then` comes after a pause.
  void read_elsewhere(const storage::stream_store& store, stream_seq seq, call then);
  /// Fetches a miss that `needs_cold_store`, once, unless `wanted` has expired by its turn. `then`
  /// hears whether that has worked. Returns whether the lane has taken the job.
  [[nodiscard]] bool read_cold(const storage::stream_store& store, stream_seq seq,
                               std::optional<std::weak_ptr<const void>> wanted,
                               std::function<void(bool)> then);
  /// Tries a read once, and says nothing of a failure. Returns whether the lane has taken the job.
  [[nodiscard]] bool try_read_elsewhere(const storage::stream_store& store, stream_seq seq,
                                        call then);
  weak_handle<stream_handle> to_stream() const { return {stream_->address()}; }
  /// Forgets all that was to be called later.
  void cancel_calls();
  /// Nothing is called from now on.
  void stop();

private:
  struct turn_end final : turn_hook {
    explicit turn_end(stream_turns& owner) : owner(owner) {}
    void at_turn_end() override { owner.end_turn(); }
    stream_turns& owner;
  };

  void schedule();
  void await_turn_end();
  void at_turn_end() override;
  void end_turn();
  void after_pause(call then);
  bool start_job(work_lane& lane, call work, call then, bool fails_stream);

  reactor& home_;
  caf::actor_control_block* stream_;
  const stream_setup& setup_;
  call work_;
  turn_end turn_end_{*this};
  // The reactor knows hooks by their address.
  caf::strong_actor_ptr until_worked_, until_turn_end_;
  std::vector<call> after_publishing_, after_pause_;
  std::map<job_id, call> after_jobs_;
  std::uint64_t jobs_ = 0;
  alarm_timer pause_;
  std::uint64_t number_ = 1;
  unsigned runs_ = 0; // in this turn
  bool goes_on_ = false, stopped_ = false;
};

} // namespace troupe::jetstream
