// A connection to another server as routing sees it: route, leaf node or gateway.
//
// `link_proxy` implements it for the link's actor, which may be on another reactor.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "actors/routing/message.hpp"
#include "protocol/peer/encoder.hpp"
#include "protocol/peer/pace_signal.hpp"

namespace troupe::links {

using nanos = std::chrono::nanoseconds;

enum class link_kind : uint8_t {
  route,
  leaf,             // a leaf connection of which this server is the hub
  hub,              // a leaf connection of which this server is the spoke
  outbound_gateway, // brings interest, takes messages
  inbound_gateway,  // takes interest, brings messages
};

constexpr bool is_leaf_connection(link_kind kind) {
  return kind == link_kind::leaf || kind == link_kind::hub;
}

/// What the handshake has settled.
struct link_role {
  link_kind kind = link_kind::route;
  uint64_t id = 0;       // the connection's number in traces
  std::string server_id; // of a route; the routes of one server share its interest
  std::string name;      // of the other server
  std::string cluster;   // at the other end of a leaf connection or a gateway, if there is one
  /// The only account on this link, which lines then do not name. Leaf connections have one.
  std::string account;
  /// Of a route in a pool: whether this server sends the account by it. Empty: all accounts.
  std::function<bool(std::string_view account)> carries;
  leaf_support understands = leaf_support::none; // of a route
  bool is_troupe = false;                        // understands pace signals and hop markers
  bool traces = false;                           // `proto` is at least `trace_protocol`
  bool headers = true;                           // false: they are cut off
  bool is_isolated = false;   // a leaf connection that hears no interest of other leaf nodes
  bool is_optimistic = false; // an outbound gateway that wants ">" in each account until RS- of it
  bool limits_groups = false; // a hub whose permissions for this server name queue groups
  bool drops_stamps = false;  // a gateway to nats-server: `publish_group.hpp`
};

/// The producer of a message that came by a link: bits 39 to 62 are the link's number in the
/// directory, 36 to 38 its kind, the rest the publisher's number there (`peer_publishers.hpp`).
inline constexpr int link_kind_shift = 36, link_number_shift = 39;
inline constexpr uint32_t link_number_mask = (1U << 24) - 1;
constexpr uint32_t link_number_of(client_id id) {
  return value(id) >> link_number_shift & link_number_mask;
}
constexpr link_kind link_kind_of(client_id id) {
  return link_kind(value(id) >> link_kind_shift & 7);
}
constexpr uint64_t link_publisher_of(client_id id) {
  return value(id) & ((uint64_t{1} << link_kind_shift) - 1);
}

struct directory_entry;

class server_link : public routing::producer {
public:
  virtual void send(std::string_view bytes) = 0;
  /// `line` is the encoding of `interest`. A connection leaves out a line with a flaw.
  virtual void send_interest(const peer_interest& /*interest*/, std::string_view line) {
    send(line);
  }
  /// False: the message is dropped, because its line has a flaw or the link is closing. `owner`
  /// holds the payload; nullptr: it is copied. The publisher of `source` may be paced.
  virtual bool send_message(const peer_message& line, std::string_view payload, buffer* owner,
                            const routing::message& source) = 0;
  /// From a reader here, for a publisher behind this link.
  virtual void notify_publisher(uint64_t number, const pace_notice& notice) = 0;
  /// Of a leaf connection: sends a PING behind the lines so far.
  virtual void probe() {}
  /// Until the PONG of the last probe: the message at hand may be older than those lines.
  virtual bool is_probing() const { return false; }
  /// Queue groups prefer the gateway with the shortest.
  virtual nanos round_trip() const { return {}; }

  // Permissions, asked only while `is_restricted`. The link checks what it reads by itself.

  /// The answer may change only within `link_directory::restrict`.
  virtual bool may_announce(std::string_view /*filter*/, std::string_view /*queue*/) const {
    return true;
  }
  /// `queue` is empty for plain subscriptions.
  virtual bool may_send(std::string_view /*account*/, std::string_view /*subject*/,
                        std::string_view /*queue*/) {
    return true;
  }
  /// Whether a message from the other server may have its trace published to this subject.
  virtual bool may_trace_to(std::string_view /*subject*/) { return true; }
  bool is_restricted() const { return is_restricted_; }
  /// Returns whether the failure detector counts the other server as silent.
  bool is_silent() const { return is_silent_; }

  /// For services that a leaf node asks: its account and name.
  routing::requester_text describe_requester(const routing::requester_view& how) const override;

  /// Valid from `link_directory::add` on.
  const link_role& role() const { return role_; }
  /// Holds the payload of the message that is being read; nullptr: it has to be copied.
  buffer* reading_from() const { return reading_from_; }
  client_id producer_of(std::string_view subject) const {
    return client_id{producer_bits_ | (publisher_ != 0 ? publisher_ : flow_of(subject))};
  }
  haste current_haste() const { return haste_; }

protected:
  ~server_link() = default;

  buffer* reading_from_ = nullptr;
  uint64_t publisher_ = 0; // of the message that is being read, if the other server has named it
  haste haste_ = haste::none;
  bool is_restricted_ = false;
  bool is_silent_ = false; // set by the directory

private:
  friend class link_directory;

  link_role role_;
  uint64_t producer_bits_ = 0;
  directory_entry* entry_ = nullptr; // while it is in the directory
};

} // namespace troupe::links
