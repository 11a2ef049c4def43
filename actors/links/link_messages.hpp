// The messages between a supervisor and its links that routes, leaf connections and gateways have
// in common.
#pragma once

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/error.hpp>
#include <caf/typed_actor.hpp>

#include <memory>
#include <string>

#include "actors/links/dialed_name.hpp"
#include "actors/links/link_values.hpp"
#include "actors/observe/cluster_snapshot.hpp"
#include "actors/reactor/listening_socket.hpp"
#include "actors/reactor/transport.hpp"
#include "actors/session/link_census.hpp"
#include "actors/session/migration_border.hpp"
#include "protocol/client/error_text.hpp"

namespace troupe::links {

/// A connected socket that has no actor yet.
struct open_socket {
  std::unique_ptr<transport> socket;
  peer_address address;
  dialed_name name{};
};
/// Another server has connected.
using open_socket_ptr = std::shared_ptr<open_socket>;

/// The link stops reading, sends what its directories still have for it, then `-ERR` unless the
/// text is empty, and exits.
struct close_link {
  closed_reason reason = closed_reason::client_closed;
  std::string err;
};
/// The supervisor has found a fault of the link: for the log, and as its last error.
struct link_complaint {
  std::string text;
};
struct status_query {};

/// A link at one moment.
struct link_status {
  bool is_open = false; // it was admitted, and is not closing
  reactor_index reactor = 0;
  uint64_t mailbox_depth = 0;
  peer_address address;
  observe::wall_time start{}, last_activity{};
  std::chrono::nanoseconds round_trip{}; // zero: not measured yet
  int64_t pending_bytes = 0;
  observe::link_traffic traffic;
  uint64_t dropped_msgs = 0;
  std::string compression, tls_version, tls_cipher_suite, last_error;
  /// After the end: how much longer than usual the next dial has to wait.
  std::chrono::nanoseconds penalty{};

  /// Fills in the fields that these values are for.
  void describe(observe::route_snapshot& to) const;
  /// With address, times and traffic.
  observe::connection_snapshot as_connection() const;
};
using link_status_ptr = std::shared_ptr<const link_status>;

/// A link's last message. Its `down_msg` follows.
struct link_ended {
  link_id link{};
  link_status_ptr status;
};
/// The link has sent many messages, and reads no more until it gets a `supervisor_ready`.
struct link_waits {
  caf::actor link;
};
struct supervisor_ready {};
using supervisor_handle = caf::typed_actor<caf::reacts_to<link_ended>, caf::reacts_to<link_waits>>;

/// The exit reason of a link's actor.
caf::error exit_reason_of(closed_reason why);
/// An end by an exception counts as a violation of the protocol.
closed_reason closed_reason_of(const caf::error& exit_reason);

// From the node to the supervisors.

/// The node takes no more clients and will end: the other servers send theirs elsewhere.
struct lame_duck_begins {};
/// The supervisor closes its links, and exits after the last one.
struct stop_links {};

/// To a supervisor: the borders in the census have changed.
struct borders_changed {};
/// To a link. It closes when a closed border opens, so that the other server repeats its interest.
struct set_border {
  api_border border = api_border::open;
  std::shared_ptr<const migration_border> migration{}; // for `migrating`
};

} // namespace troupe::links

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::borders_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::set_border)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::open_socket_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::close_link)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_complaint)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::status_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_status_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_waits)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::supervisor_ready)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::lame_duck_begins)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::stop_links)
