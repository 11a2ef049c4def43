// JetStream on routes and gateways: what INFO says of it, and what stays on this side of a link to
// a foreign JetStream.
//
// Pure.
#pragma once

#include <string_view>

#include "actors/session/link_census.hpp"
#include "protocol/peer/documents.hpp"
#include "protocol/peer/handover_group.hpp"

namespace troupe::links {

/// Leaves `jetstream` false, by which nats-server would count this server in its meta group.
void announce_jetstream(peer_info& self, const config::server_options& options);
bool has_same_jetstream(const peer_info& a, const peer_info& b);
/// From a later INFO of the same server.
void update_jetstream(peer_info& known, const peer_info& news);
linked_server linked_server_of(const peer_info& info);

constexpr bool is_api_subject(std::string_view subject) { return subject.starts_with("$JS.API."); }

/// Whether interest of the other server counts, and a message for it leaves. A gateway speaks for
/// its whole cluster, in which Troupe servers may replicate with this one.
constexpr bool may_cross_outward(api_border border, std::string_view subject,
                                 std::string_view queue) {
  return border != api_border::closed || !is_api_subject(subject) || is_handover_group(queue);
}

/// Whether a message leaves for this queue group of the other server.
constexpr bool may_reach_group(api_border border, std::string_view queue) {
  return border != api_border::own_gates || !queue.starts_with(gate_group);
}

/// Whether the other server hears this interest, and a message of it is taken.
constexpr bool may_cross_inward(api_border border, std::string_view subject) {
  return border == api_border::open || border == api_border::own_gates || !is_api_subject(subject);
}

} // namespace troupe::links
