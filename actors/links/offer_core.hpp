// The subjects of an account's service imports and mappings, which this server asks its leaf
// connections for: the other end has no copy of these rules.
//
// Pure. Each server of a leaf cluster has its own uplink, and an import or a mapping reaches the
// whole cluster. A server with peers therefore asks its hubs as a member of a queue group, and
// applies the rules only to messages that name the group. The group is named after a server and
// not after the cluster, since separate sites often share a cluster name.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "actors/links/interest_core.hpp"

namespace troupe::links {

/// For whom this server applies imports and mappings to a message from a hub.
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

  void set_subjects(subject_set subjects, nanos now);
  /// Call after a peer has joined or left.
  void follow_peers(nanos now);
  /// `queues`: the groups that the message names.
  offer_scope scope_of(std::span<const std::string_view> queues, nanos now) const;

private:
  struct former_group {
    std::string name;
    nanos until;
  };

  void announce(nanos now);

  interest_core& interest_;
  const std::string account_, server_hash_;
  subject_set subjects_;
  std::string group_; // empty without peers
  std::vector<former_group> former_;
  interest_source to_leafs_{.kind = source_kind::offer_to_leafs};
  interest_source to_hubs_{.kind = source_kind::offer_to_hubs};
};

} // namespace troupe::links
