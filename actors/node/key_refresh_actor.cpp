#include "actors/node/key_refresh_actor.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <algorithm>

#include "actors/session/session_messages.hpp"

namespace troupe {

/// The timer only sends a message: an exception in a timer would stop the node.
key_refresh_actor::key_refresh_actor(caf::actor_config& cfg, issuer_service* issuers)
    : pinned(cfg), issuers_(*issuers),
      timer_([](void* owner, nanos) { static_cast<issuer_service*>(owner)->wake(); }, issuers) {}

caf::behavior key_refresh_actor::make_behavior() {
  issuers_.wake_by(
      [self = caf::actor_cast<caf::actor>(ctrl())] { caf::anon_send(self, issuers_due{}); });
  advance();
  return {
      [this](const issuers_due&) { advance(); },
      [this](const describe_query&) {
        actor_report_ptr row = std::make_shared<observe::actor_snapshot>();
        row->kind = name();
        row->name = "keys of issuers";
        row->state = "running";
        row->uptime = steady_now() - started_;
        return row;
      },
  };
}

void key_refresh_actor::on_exit() {
  timer_.cancel();
  issuers_.wake_by(nullptr);
}

void key_refresh_actor::advance() {
  nanos next = nanos::max();
  for (const auto& entry : issuers_.running()) {
    const std::shared_ptr<issuer_slot>& issuer = entry.second;
    const key_refresh_core::effects todo = issuer->advance();
    if (todo.fetches) issuers_.start_fetch(entry.first, issuer);
    if (todo.renews_sessions) issuers_.renew_sessions();
    for (const key_refresh_core::waiter& login : todo.released)
      login.done(login.is_fresh);
    next = std::min(next, issuer->deadline());
  }
  home().timers().arm(timer_, next);
}

} // namespace troupe
