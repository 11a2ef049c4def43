// Decides whether a domain can raise its protocol level, and when `troupe cluster upgrade` is done.
// Above the floor only that command raises the level, so until then each server can go back.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <optional>
#include <span>
#include <string>

#include "actors/jetstream/meta/placement.hpp"
#include "actors/observe/release_snapshot.hpp"
#include "actors/raft/peer_state.hpp"

namespace troupe::jetstream {

/// For a node that enters a domain: the highest that all founders speak, or the domain's.
/// It is never below the floor.
level_number level_to_begin(raft::domain_id domain, bool founds,
                            std::span<const raft::peer_state> heard);
/// The highest level that all members speak. A member that is down may come back with any release.
level_number common_level(const meta_catalog& catalog, const domain_view& view);
observe::release_snapshot releases_of(const meta_catalog& catalog, const domain_view& view);

/// One run of the command. Its owner sends a `level_call` to the meta leader until it has ended.
class upgrade_run {
public:
  static constexpr std::chrono::seconds timeout{8};

  /// The error names the members that are down or older than others.
  static result<upgrade_run> begin(const meta_catalog& catalog, const domain_view& view);
  /// The text for the operator once all members write at the new level; an error at the timeout.
  std::optional<result<std::string>> step(const meta_catalog& catalog,
                                          const domain_view& view) const;

private:
  upgrade_run(level_number from, level_number to, std::chrono::nanoseconds deadline)
      : from_(from), to_(to), deadline_(deadline) {}

  level_number from_, to_;
  std::chrono::nanoseconds deadline_;
};

} // namespace troupe::jetstream
