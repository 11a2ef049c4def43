// Keeps the deadlines of all issuers: starts their fetches, releases waiting logins, and has the
// sessions renewed when a key is withdrawn. A failed fetch is an incident, and does not end it.
//
// Thread: reactor 0. The node restarts it.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/node/issuer_setup.hpp"
#include "actors/reactor/pinned_actor.hpp"

namespace troupe {

/// An issuer has effects, or another deadline.
struct issuers_due {};

class key_refresh_actor final : public pinned<caf::event_based_actor> {
public:
  key_refresh_actor(caf::actor_config& cfg, issuer_service* issuers);

  const char* name() const override { return "issuers"; }

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  void advance();

  issuer_service& issuers_;
  timer timer_;
  const nanos started_ = steady_now();
};

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::issuers_due)
