#include "actors/links/link_messages.hpp"

#include <caf/atom.hpp>

namespace troupe::links {
namespace {

constexpr caf::atom_value link_exit_category = caf::atom("link");

} // namespace

/// The code 0 would mean that nothing has happened.
caf::error exit_reason_of(closed_reason why) {
  return {static_cast<uint8_t>(static_cast<uint8_t>(why) + 1), link_exit_category};
}

closed_reason closed_reason_of(const caf::error& exit_reason) {
  if (!exit_reason || exit_reason.category() != link_exit_category)
    return closed_reason::protocol_violation;
  return static_cast<closed_reason>(exit_reason.code() - 1);
}

void link_status::describe(observe::route_snapshot& to) const {
  to.ip = address.ip;
  to.port = address.port;
  to.start = start;
  to.last_activity = last_activity;
  to.rtt = round_trip;
  to.pending_bytes = pending_bytes;
  to.in_msgs = traffic.in_msgs;
  to.in_bytes = traffic.in_bytes;
  to.out_msgs = traffic.out_msgs;
  to.out_bytes = traffic.out_bytes;
  to.dropped_msgs = dropped_msgs;
  to.compression = compression;
  to.reactor = reactor;
  to.mailbox_depth = mailbox_depth;
}

observe::connection_snapshot link_status::as_connection() const {
  observe::connection_snapshot out;
  out.type.clear();
  out.ip = address.ip;
  out.port = address.port;
  out.start = start;
  out.last_activity = last_activity;
  out.rtt = round_trip;
  out.pending_bytes = pending_bytes;
  out.in_msgs = static_cast<int64_t>(traffic.in_msgs);
  out.in_bytes = static_cast<int64_t>(traffic.in_bytes);
  out.out_msgs = static_cast<int64_t>(traffic.out_msgs);
  out.out_bytes = static_cast<int64_t>(traffic.out_bytes);
  return out;
}

} // namespace troupe::links
