// Requests to many streams at once, from a thread that may wait: the monitor's or a snapshot's.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/scoped_actor.hpp>

#include <cstddef>
#include <deque>
#include <span>

#include "actors/jetstream/stream/stream_messages.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/workers/own_thread.hpp"

namespace troupe::jetstream {

/// Calls `on_answer(index, answer)` in the order of `streams`, leaving out those that have ended.
/// False: one did not answer in time, and the rest was given up.
template <class Answer, class Question, class F>
bool ask_streams(caf::actor_system& system, std::span<const stream_handle> streams,
                 const Question& question, caf::duration patience, F on_answer) {
  // Keeps all reactors busy, and their turns short.
  constexpr std::size_t window = 64;
  if (streams.empty()) return true;
  caf::scoped_actor self{system};
  std::deque<decltype(self->request(streams[0], patience, question))> pending;
  bool in_time = true;
  for (std::size_t done = 0; done < streams.size() && in_time; ++done) {
    while (pending.size() < window && done + pending.size() < streams.size())
      pending.push_back(self->request(streams[done + pending.size()], patience, question));
    yield_until_answered(self, pending.size());
    pending.front().receive([&](const Answer& answer) { on_answer(done, answer); },
                            [&](const caf::error& e) { in_time = e != caf::sec::request_timeout; });
    pending.pop_front();
  }
  return in_time;
}

} // namespace troupe::jetstream
