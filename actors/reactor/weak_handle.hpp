// The way back from a job to its owner. It does not keep the owner alive. Thread: any.
#pragma once

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <utility>

namespace troupe {

template <class Handle>
struct weak_handle {
  /// Sends the message, or drops it if the actor has ended.
  template <class Message>
  void operator()(Message message) const {
    if (const auto actor = caf::actor_cast<Handle>(address))
      caf::anon_send(actor, std::move(message));
  }

  caf::actor_addr address;
};

} // namespace troupe
