// The messages between the actors of links and the directories.
//
// A message carries a read or a turn, never one NATS message. A directory applies those of one link
// in their order.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/links/link_filter.hpp"
#include "actors/links/link_input.hpp"
#include "actors/links/server_link.hpp"
#include "actors/links/socket_settings.hpp"
#include "actors/reactor/outbox.hpp"
#include "actors/routing/account_actor.hpp"
#include "actors/routing/silent_servers.hpp"
#include "actors/session/session_messages.hpp"

namespace troupe::links {

/// The results of one turn of a proxy, apart from its bytes.
struct output_facts {
  reactor_index from = 0;
  uint64_t msgs = 0, payload_bytes = 0;
  uint64_t dropped_msgs = 0;
  std::vector<std::string> replies; // only if the filter `tracks_replies`
  int64_t consumed_input = 0;       // in `link_input::bytes`
  uint32_t fences = 0;              // so many `link_fence` are answered
  uint32_t refused_subscriptions = 0;
  int32_t probe = 0;          // the number of a PING that is to follow these bytes
  bool is_congested = false;  // the link is not to read until an output says otherwise
  bool has_loop = false;      // the link has brought this server's loop detection subject
  bool has_overflow = false;  // the link is too slow for its backlog
  bool is_last = false;       // the link has left this directory
  std::exception_ptr failure; // at the link's input
};

struct link_output : output_facts {
  outbox bytes;
};
using link_output_ptr = std::shared_ptr<link_output>;
using output_handle = caf::typed_actor<caf::reacts_to<link_output_ptr>>;

/// A link's actor as a proxy on the same reactor calls it.
class output_port {
public:
  /// Empties `bytes`.
  virtual void take_output(const output_facts& facts, outbox& bytes) = 0;

protected:
  ~output_port() = default;
};

/// The limits of a link that its proxies apply.
struct proxy_limits {
  size_t max_backlog = 0;
  nanos write_deadline{};
  uint32_t max_control_line = 0;
  int64_t max_subscriptions = -1; // of a leaf connection; negative: no limit
  bool holds_nobody = false;
  bool operator==(const proxy_limits&) const = default;
};

/// The link takes part in routing, and is sent all interest that it is to know.
struct link_attached {
  link_gauges_ptr gauges;
  link_role role;
  proxy_limits limits;
  std::unique_ptr<link_filter> filter;
  output_handle actor;
  output_port* port = nullptr; // of `actor`, if that is on the directory's reactor
};
using link_attached_ptr = std::shared_ptr<link_attached>;
using link_input_ptr = std::shared_ptr<link_input>;

struct link_limited {
  link_number link{};
  proxy_limits limits;
};
/// The other server is told the difference.
struct link_restricted {
  link_number link{};
  std::unique_ptr<link_filter> filter;
};
using link_restricted_ptr = std::shared_ptr<link_restricted>;
/// All interest is sent again, since the other server now takes more of it.
struct interest_repeated {
  link_number link{};
};
/// Answered in the output behind everything that the directory had got before: by then the link's
/// input has reached the shards.
struct link_fence {
  link_number link{};
};
/// The link's socket has taken something.
struct link_drained {
  link_number link{};
};
/// From the link, or from its supervisor before a successor is admitted.
struct link_detached {
  link_number link{};
};

/// Where a report of remote interest goes on.
struct interest_place {
  size_t link = 0; // in `interest_slice::links`
  std::string account;
  size_t within = 0;
};
/// Asks for a part of the filters that these links have brought, or for their number.
struct interest_slice {
  std::shared_ptr<const std::vector<link_number>> links;
  bool list = false;
  interest_place from{};
};
/// One link in one account. A long list is continued in further rows, whose `count` is zero.
struct interest_row {
  size_t link = 0; // in `interest_slice::links`
  std::string account;
  size_t count = 0;
  interest_mode mode;
  leaf_support understands = leaf_support::none;
  std::vector<observe::sub_snapshot> filters; // subject and queue
};
struct interest_report {
  std::vector<interest_row> rows;
  std::optional<interest_place> next;
};
using interest_report_ptr = std::shared_ptr<interest_report>;

using directory_handle = routing::account_watcher::extend<
    caf::reacts_to<link_attached_ptr>, caf::reacts_to<link_input_ptr>, caf::reacts_to<link_limited>,
    caf::reacts_to<link_restricted_ptr>, caf::reacts_to<interest_repeated>,
    caf::reacts_to<link_fence>, caf::reacts_to<link_drained>, caf::reacts_to<link_detached>,
    caf::reacts_to<routing::silent_servers_ptr>,
    // For the monitoring pages.
    caf::replies_to<interest_slice>::with<interest_report_ptr>,
    caf::replies_to<describe_query>::with<actor_report_ptr>>;

} // namespace troupe::links

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_output_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_attached_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_input_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_limited)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_restricted_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::interest_repeated)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_fence)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_drained)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::link_detached)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::interest_slice)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::interest_report_ptr)
