// The values that pass between a protocol's core and the shared parts of its connection. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "actors/session/session_settings.hpp"
#include "protocol/client/error_text.hpp"

namespace troupe {

/// How an authentication attempt ended, or that it goes on elsewhere.
struct auth_outcome {
  bool ok = false;
  bool pending = false; // the answer comes with `login_done`
  closed_reason reason = closed_reason::authentication_failure;
  std::string_view err = err_text::authorization_violation; // not ok: what the client reads
  /// Not ok: the account whose owner hears `why`; empty: the session's account hears the reason.
  std::string heard_by{}, why{};
};

/// Bounds of one session besides the node's; the narrower count.
struct session_bounds {
  int64_t max_payload = no_limit;
  int64_t max_subscriptions = no_limit;

  int64_t payload(const session_settings& node) const {
    return narrower_limit(max_payload, node.max_payload);
  }
  int64_t subscriptions(const session_settings& node) const {
    return narrower_limit(max_subscriptions,
                          node.max_subscriptions > 0 ? node.max_subscriptions : no_limit);
  }
};

/// What a core has counted and measured.
struct session_figures {
  uint64_t in_msgs = 0, in_bytes = 0;
  nanos rtt{}, last_activity{};
};

} // namespace troupe
