// A session's live members of shared subscriptions, with their markers (`live_marker.hpp`).
// A member has a marker only while its permissions let it read all that it matches.
//
// Thread: the session's reactor, never within a match. `rules` is nullptr without permissions.
#pragma once

#include <unordered_map>

#include "actors/auth/permission_core.hpp"
#include "actors/routing/shard_actor.hpp"

namespace troupe {

class live_members {
public:
  /// `is_mqtt`: permissions name a group by its share name.
  explicit live_members(bool is_mqtt) : is_mqtt_(is_mqtt) {}

  /// Idempotent, as `remove` is.
  void add(routing::shard_actor& shard, const routing::subscription& member,
           const permission_set* rules, bool has_roles = false);
  /// Call it before the member is unsubscribed.
  void remove(routing::shard_actor& shard, const routing::subscription& member);
  void follow_rules(routing::shard_actor& shard, const permission_set* rules,
                    bool has_roles = false);

private:
  /// By member; nullptr while it has no marker.
  using marker_table = std::unordered_map<const routing::subscription*, routing::subscription*>;

  void update(routing::shard_actor& shard, marker_table::value_type& entry,
              const permission_set* rules, bool has_roles) const;

  marker_table markers_;
  bool is_mqtt_;
};

} // namespace troupe
