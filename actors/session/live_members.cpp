#include "actors/session/live_members.hpp"

#include <string>
#include <utility>

#include "actors/auth/role_subjects.hpp"
#include "actors/routing/live_marker.hpp"
#include "protocol/mqtt/topic.hpp"

namespace troupe {

namespace {

/// Has no state, so all reactors share one.
struct live_marker_owner final : routing::subscriber {
  bool deliver(routing::subscription&, const routing::message&) override { return false; }
  void expired(routing::subscription&) override {}
  bool keeps_up(const routing::message&) const override { return false; }
  client_id id() const override { return client_id{}; }
  connection_kind kind() const override { return connection_kind::account; }
};

} // namespace

void live_members::add(routing::shard_actor& shard, const routing::subscription& member,
                       const permission_set* rules, bool has_roles) {
  update(shard, *markers_.try_emplace(&member, nullptr).first, rules, has_roles);
}

void live_members::remove(routing::shard_actor& shard, const routing::subscription& member) {
  const auto entry = markers_.find(&member);
  if (entry == markers_.end()) return;
  routing::subscription* const marker = entry->second;
  markers_.erase(entry);
  if (marker) shard.unsubscribe(marker);
}

void live_members::follow_rules(routing::shard_actor& shard, const permission_set* rules,
                                bool has_roles) {
  for (auto& entry : markers_)
    update(shard, entry, rules, has_roles);
}

void live_members::update(routing::shard_actor& shard, marker_table::value_type& entry,
                          const permission_set* rules, bool has_roles) const {
  static live_marker_owner owner;
  auto& [member, marker] = entry;
  std::string subject;
  shard.core().subject_of(*member, subject);
  const std::string_view queue = shard.core().queue_of(*member);
  const std::string_view group = is_mqtt_ ? mqtt::share_name_of(queue) : queue;
  const bool reads_all =
      !(has_roles && begins_with_wildcard(subject))
      && (!rules
          || (rules->subscribes(subject, group) && !rules->needs_delivery_filter(subject, group)));
  if (marker && !reads_all) shard.unsubscribe(std::exchange(marker, nullptr));
  else if (!marker && reads_all)
    marker = shard.subscribe(&owner, routing::with_marker_prefix(subject),
                             routing::with_marker_prefix(queue), "live");
}

} // namespace troupe
