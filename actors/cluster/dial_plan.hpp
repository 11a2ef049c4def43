// When each address of a cluster is dialed: configured ones for ever, those that a peer told of for
// an hour.
//
// An address may be a load balancer or the name of several hosts, where each dial can reach another
// server, this one included. Such an address is searched: it is dialed until many dials in a row
// have brought no new route.
//
// Pure: the time and random numbers come in as values.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/cluster/topology.hpp"

namespace troupe::cluster {

struct dial_target {
  route_address to;
  bool configured = false;
  bool reached = false;          // it was a route once
  uint8_t gossip = gossip_usual; // as the peer said who told of it
  std::string server_id;         // who answered there last, or who is expected
  std::optional<link_id> link;   // dialed and not yet settled
  nanos next = nanos::max();     // when to dial again; max(): there is no need
  nanos delay{};                 // after the next failure
  int64_t failures = 0;          // in a row
  nanos given_up = nanos::max(); // when, if it does not answer until then
  bool shared = false;           // two running servers have answered there
  int64_t repeats = 0;           // answers in a row from `server_id`
  int64_t fruitless = 0;         // dials in a row that found no vacant place
  bool only_completes = false;   // adds routes to a connected server, and never reconnects it
  size_t hosts = 1;              // that its name stood for at the last connection
  bool has_silent_host = false;  // one of several has failed a dial
  bool finds_only_self = false;  // a search has ended with answers from this server

  bool is_searched() const { return shared || hosts > 1; }
  /// Returns whether the search has made all its quick dials.
  bool has_searched() const;
};

/// What a search has found so far.
struct search_state {
  size_t peers = 0;
  bool has_vacancy = false; // a known server still lacks a route
};

class dial_plan {
public:
  explicit dial_plan(const topology_settings& settings);

  void begin(nanos now);
  /// The settings name other routes now: dials the new ones and returns those that are gone.
  std::vector<dial_target> configure(nanos now);
  /// A peer told of a server. Does nothing if its address is configured or too many are known.
  void learn(std::string_view address, const peer_info& info, bool is_connected, nanos now);

  /// The next one whose time has come, nullptr: none.
  dial_target* due(nanos now);
  dial_target* dialed_by(link_id link);
  /// Which try in a row this is, and whether there was a route to the server once.
  std::pair<int64_t, bool> attempt_of(link_id link) const;
  bool is_configured(std::string_view server_id) const;
  /// Whether a dial to the server is under way or planned.
  bool is_dialing(std::string_view server_id) const;
  nanos deadline() const;

  /// `server_id` has answered. `predecessor_runs`: the server that answered before is still there.
  void note_answer(dial_target& target, std::string_view server_id, bool predecessor_runs);
  /// A server that has no route yet is said to be at this address.
  void suspect(std::string_view address, const std::function<bool(const dial_target&)>& is_taken,
               nanos now);
  /// Plans the next dial after this server has answered itself at an address where others may
  /// answer too.
  void reached_self(dial_target& target, const search_state& cluster, nanos jitter, nanos now);
  /// As `settle`, for a searched address.
  void search_on(dial_target& target, const search_state& cluster, nanos jitter, nanos now);
  /// The connection is a route, or needless: dials again only if `again`.
  void settle(dial_target& target, bool again, nanos now);
  /// The connection failed before that. `jitter` is added to the wait, as in `lost`.
  void fail(dial_target& target, nanos jitter, nanos now);
  /// A route to the server ended.
  void lost(std::string_view server_id, nanos jitter, nanos now);
  /// It is this server itself, or it leaves for good: never dials it again.
  void drop(dial_target& target);
  void drop_learned(std::string_view server_id);

  const std::vector<dial_target>& targets() const { return targets_; }

private:
  nanos patience(const dial_target& target, nanos now) const;

  const topology_settings& settings_;
  std::vector<dial_target> targets_;
};

} // namespace troupe::cluster
