// Actors with a thread of their own, which the system may refuse: a limit on threads or on memory.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/spawn_options.hpp>

#include <cstddef>
#include <system_error>
#include <thread>
#include <utility>

#include "actors/reactor/machine_port.hpp"

namespace troupe {

/// Spawns a hidden actor on a thread of its own; `parent` is an actor or the actor system.
/// Throws std::system_error when there is no thread for it. A machine takes the actor from CAF's
/// scheduler instead, and resumes it on a stack of its own.
template <caf::spawn_options Os = caf::no_spawn_options, class Parent, class F, class... Ts>
auto spawn_on_thread(caf::actor_system& system, Parent& parent, F f, Ts&&... xs) {
  if (machine_port::current != nullptr)
    return parent.template spawn<caf::hidden + Os>(f, std::forward<Ts>(xs)...);
  // CAF counts the thread before it asks for it, and its end would wait for that one too. What the
  // actor has taken then is lost, so one is asked for beforehand.
  std::thread([] {}).join();
  try {
    return parent.template spawn<caf::detached + caf::hidden + Os>(f, std::forward<Ts>(xs)...);
  } catch (const std::system_error&) {
    system.dec_detached_threads();
    throw;
  }
}

/// `yield_until` before a `receive`, with the number of open requests. On a machine none times out.
inline void yield_until_answered(caf::scoped_actor& self, std::size_t requests) {
  yield_until([&] {
    self->mailbox().flush_cache(); // answers that an earlier `receive` has passed over
    return self->mailbox().size() >= requests;
  });
}

} // namespace troupe
