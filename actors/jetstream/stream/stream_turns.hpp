// Schedules the work of a stream on its reactor: at the end of a turn, outside of any match, and a
// bounded number of times per turn, so that streams which feed each other cannot starve sockets.
// Work that waits for the disk goes to a pool and comes back as a message.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/fetch/wait_pool.hpp"
#include "actors/jetstream/stream/stream_messages.hpp"
#include "actors/reactor/reactor.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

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

  /// Accounts take turns at the pools.
  stream_turns(reactor& home, caf::actor_control_block* stream, std::string account,
               wait_pool& readers, call work);

  reactor& home() const { return home_; }
  /// Counts the turns in which the stream has worked.
  std::uint64_t number() const { return number_; }

  void soon() {
    if (!queued) schedule();
  }
  void next_turn();
  /// Calls `then` once this turn's interest has left for the other reactors.
  void once_published(call then);
  /// `work` runs in the pool, `then` here afterwards, followed by a turn. False: the pool is full.
  bool elsewhere(wait_pool& pool, call work, call then);
  /// Brings a message into the system's memory. If that fails, `then` comes after a pause.
  void read_elsewhere(const storage::stream_store& store, stream_seq seq, call then);
  /// Any thread may call the result with a function that is to run here.
  std::function<void(call)> courier() const;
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

  reactor& home_;
  caf::actor_control_block* stream_;
  std::string account_;
  wait_pool& readers_;
  call work_;
  turn_end turn_end_{*this};
  // The reactor knows hooks by their address.
  caf::strong_actor_ptr until_worked_, until_turn_end_;
  std::vector<call> after_publishing_, after_pause_;
  alarm_timer pause_;
  std::uint64_t number_ = 1;
  unsigned runs_ = 0; // in this turn
  bool goes_on_ = false, stopped_ = false;
};

} // namespace troupe::jetstream
