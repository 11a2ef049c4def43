// The messages between the actor of a leaf connection and the `leaf_actor`.
#pragma once

#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "actors/leaf/leaf_core.hpp"
#include "actors/leaf/leaf_rules.hpp"
#include "actors/links/link_messages.hpp"
#include "actors/reactor/peer_verifier.hpp"

namespace troupe::leaf {

using links::link_id;

// From a connection to its supervisor. After either of the first two the connection reads nothing
// until it is admitted or closed.

/// The CONNECT of an accepted connection.
struct leaf_login {
  link_id link{};
  leaf_peer_ptr peer;
  std::shared_ptr<const login_request> request;
  nanos until{}; // the connection gives up then
};
/// The server that was dialed has accepted this one's login.
struct leaf_welcomed {
  link_id link{};
  leaf_peer_ptr peer;
  bool is_websocket = false;
};
/// An INFO of a server that was dialed: the URLs of its cluster, for this kind of connection.
struct leaf_urls {
  link_id link{};
  std::vector<std::string> urls;
};
/// The peer's certificate was checked by OCSP.
struct leaf_peer_judged {
  peer_verdict_ptr verdict;
};
using leaf_events =
    links::supervisor_handle::extend<caf::reacts_to<leaf_login>, caf::reacts_to<leaf_welcomed>,
                                     caf::reacts_to<leaf_urls>, caf::reacts_to<leaf_peer_judged>>;

// From the supervisor to a connection.

using leaf_admission_ptr = std::shared_ptr<const leaf_admission>;
/// Before the admission, and whenever the user or the account may have changed.
struct leaf_limits {
  leaf_bounds bounds;
  int64_t max_subscriptions = no_limit;
};
/// New permissions of an accepted connection's user, which take nothing away.
struct leaf_widening {
  std::optional<config::permissions> user;
};
/// After a reload.
struct leaf_renewal {
  leaf_rules_ptr rules;
  const remote_rules* remote = nullptr; // within `rules`; nullptr: the connection was accepted
};
/// This server's INFO has changed.
using leaf_info_ptr = std::shared_ptr<const leaf_info>;
/// The connection closes a loop in this account.
struct leaf_loop_found {
  std::string account;
};
/// One message for them all: each kind of message takes memory in each connection's behavior.
using leaf_change =
    std::variant<leaf_limits, leaf_widening, leaf_renewal, leaf_info_ptr, leaf_loop_found>;

} // namespace troupe::leaf

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_login)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_welcomed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_urls)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_peer_judged)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_admission_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_change)
