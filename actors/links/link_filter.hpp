// The rules of one kind of link that apply where messages are routed: permissions, and the interest
// modes of gateways.
//
// Each proxy of a link has a filter of its own, and calls it on the directory's reactor. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "actors/routing/live_marker.hpp"
#include "protocol/peer/encoder.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe::links {

/// The interest mode of a gateway in one account.
struct interest_mode {
  bool is_announced = false;  // inbound: the account's interest was sent
  bool is_optimistic = false; // outbound
  size_t refused_subjects = 0;
};

/// As it is, it lets everything pass.
class link_filter {
public:
  virtual ~link_filter() = default;

  /// False: the next three are not asked.
  virtual bool is_restricted() const { return false; }
  virtual bool may_announce(std::string_view /*filter*/) const { return true; }
  virtual bool may_send(std::string_view /*account*/, std::string_view /*subject*/,
                        std::string_view /*queue*/) const {
    return true;
  }
  virtual bool may_trace_to(std::string_view /*subject*/) const { return true; }

  /// Whether permissions may stop a client's message, in either direction.
  virtual bool has_permissions() const { return is_restricted(); }
  /// A live marker promises that its member gets each message, which such a link cannot keep.
  bool stops_group(std::string_view queue) const {
    return routing::is_marker_group(queue) && has_permissions();
  }

  /// Whether routing applies this operation of the other server. It may be rewritten.
  virtual bool takes_interest(peer_op& /*change*/) { return true; }
  /// Whether interest that came under an earlier filter stays.
  virtual bool keeps_interest(std::string_view /*filter*/, std::string_view /*queue*/) const {
    return true;
  }
  /// Lines that have to leave before this one.
  virtual std::string lines_before(const peer_interest& /*interest*/) { return {}; }
  /// The header block as the other server is to get it; nothing: as it is.
  virtual std::optional<std::string> headers_for_peer(std::string_view /*block*/) const {
    return std::nullopt;
  }
  /// Whether the link has to know the reply subjects that it sends.
  virtual bool tracks_replies() const { return false; }
  virtual interest_mode mode_in(std::string_view /*account*/) const { return {}; }
};

} // namespace troupe::links
