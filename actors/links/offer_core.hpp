// The subjects of an account's service imports and mappings, which this server asks its leaf
// connections for: the other end has no copy of these rules.
//
// Pure. Each server of a leaf cluster has its own uplink, and the call of an imported service
// reaches the whole cluster. A server with peers therefore asks its hubs as a member of a queue
// group, and calls services only for messages that name the group. The group is named after a
// server and not after the cluster, since separate sites often share a cluster name.
//
// The source of a mapping is plain interest as well: each server maps for its own subscribers, or a
// publisher's messages would take ways of different length. The group is for services and queue
// groups behind it.
//
// The servers of a hub learn of the group one by one. A server that was alone therefore keeps its
// plain interest for a *handover*, and announces a *witness* behind the group: a group with no
// other member. A message that names the witness was routed by a server that knew the group too.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "actors/links/interest_core.hpp"

namespace troupe::links {

/// For whom this server calls imported services with a message from a hub.
enum class offer_scope : uint8_t {
  none,    // the hub has picked a peer
  server,  // it asked alone, with plain interest
  cluster, // the hub has picked it from the group
};

class offer_core {
public:
  using subject_set = std::set<std::string, std::less<>>;
  /// For so long messages that a hub sent for an earlier group, or for none, still count.
  static constexpr nanos handover_time = std::chrono::seconds(2);

  offer_core(interest_core& interest, std::string account, std::string_view server_id);

  void set_subjects(subject_set services, subject_set mapped, nanos now);
  /// Call after a peer has joined or left.
  void follow_peers(nanos now);
  /// `queues`: the groups that the message names.
  offer_scope scope_of(std::span<const std::string_view> queues, nanos now) const;
  nanos deadline() const { return deadline_; }
  void on_deadline(nanos now);

private:
  struct former_group {
    std::string name;
    nanos until;
  };

  void announce(nanos now);
  bool hands_over() const { return deadline_ != nanos::max(); }

  interest_core& interest_;
  const std::string account_, server_hash_;
  subject_set subjects_, mapped_; // all, and the sources of mappings among them
  std::string group_;             // empty without peers
  std::string witness_;           // of `group_`
  std::vector<former_group> former_;
  nanos deadline_ = nanos::max(); // the next step of the handover
  bool has_probed_ = false;
  interest_source to_leafs_{.kind = source_kind::offer_to_leafs};
  interest_source to_hubs_{.kind = source_kind::offer_to_hubs};
};

} // namespace troupe::links
