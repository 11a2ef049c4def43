// The actors that `troupe fail` can reach. The list is the process's, and stays empty unless
// `allow_actor_failures` was called.
//
// By default a target ends with an error, as after an exception in a message handler. An actor that
// catches its exceptions has `inject_failure()`, which takes that path instead. With
// `fault_label()` an actor names itself; an empty label says that it does not serve now.
#pragma once

#include <caf/actor_addr.hpp>

#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"

namespace troupe {

class reactor;

struct injected_failure : std::runtime_error {
  injected_failure() : std::runtime_error("injected by troupe fail") {}
};

struct fault_target {
  caf::actor_addr actor;
  std::string kind;        // the actor's `name()`
  reactor* home = nullptr; // runs the next two; nullptr: the actor is not pinned, and has neither
  std::string (*label)(caf::abstract_actor&) = nullptr;
  void (*inject)(caf::abstract_actor&) = nullptr;
};

/// Call it before the node starts.
void allow_actor_failures();
/// Empties the list, for a process that outlives its nodes.
void forbid_actor_failures();
bool are_actor_failures_allowed();
/// Any thread. Does nothing unless failures are allowed.
void add_fault_target(fault_target target);

template <class Actor>
fault_target fault_target_of(Actor& actor, reactor& home) {
  fault_target out{actor.address(), actor.name(), &home};
  if constexpr (requires { actor.fault_label(); })
    out.label = [](caf::abstract_actor& it) { return static_cast<Actor&>(it).fault_label(); };
  if constexpr (requires { actor.inject_failure(); })
    out.inject = [](caf::abstract_actor& it) { static_cast<Actor&>(it).inject_failure(); };
  return out;
}

/// Fails one running actor of these kinds whose label has `name` as whole words: the first in the
/// order of the labels. Returns its label. Waits for reactors, so call it on another thread.
result<std::string> fail_actor(const std::vector<std::string_view>& kinds, std::string_view name);
/// On a reactor: fails those of its running actors that `is_chosen` picks. Returns their number.
std::size_t fail_actors_here(std::string_view kind, const std::function<bool()>& is_chosen);

} // namespace troupe
