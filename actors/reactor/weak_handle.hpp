// The way back from a job to its owner. It does not keep the owner alive. Thread: any.
#pragma once

#include <caf/actor_cast.hpp>
#include <caf/sec.hpp>
#include <caf/send.hpp>

#include <utility>

#include "protocol/result.hpp"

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

/// Returns a handler that ends the actor with a job's error, as if the actor itself had thrown.
inline auto fail_owner(caf::actor_addr owner) {
  return [send = weak_handle<caf::actor>{std::move(owner)}](const error& why) {
    send(caf::exit_msg{send.address, caf::make_error(caf::sec::runtime_error, why.context)});
  };
}

} // namespace troupe
