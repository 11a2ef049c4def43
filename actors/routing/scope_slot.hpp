// An account's JetStream, as connections under a role see it (protocol/jetstream/scope_header.hpp).
// JetStream's manager fills it in.
//
// Thread: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace troupe {
class role_rights;
}

namespace troupe::routing {

/// A reload has changed the rights of a session, or has ended it.
struct rights_change {
  std::string identity;
  std::shared_ptr<const role_rights> before, after; // `after` is nullptr if it has no roles left

  bool operator<(const rights_change& other) const {
    return std::tie(identity, before, after) < std::tie(other.identity, other.before, other.after);
  }
};

class scope_slot {
public:
  enum class state : std::uint8_t { absent, migrating, served };
  using revoker = std::function<void(rights_change)>;
  static constexpr std::string_view migration_text =
      "a role has no own consumers and no lists while `jetstream.migrate` is on";

  /// Empty: scoped messages may be sent. Otherwise the text for their 403. One atomic load.
  std::string_view objection() const {
    const state now = state_.load(std::memory_order_relaxed);
    if (now == state::served) return {};
    return now == state::migrating
               ? migration_text
               : "a role's own consumers and lists need JetStream for the account on this server";
  }

  /// Deletes the user's own consumers on each stream whose `read_text` differs, in the background.
  /// Call it also if the session stays with wider rights, since its `scope_owner` changes.
  void revoke(rights_change change) const {
    const std::lock_guard lock(mutex_);
    if (revoke_ && change.before && change.before != change.after) revoke_(std::move(change));
  }

  void set(state now, revoker revoke) {
    const std::lock_guard lock(mutex_);
    state_ = now;
    revoke_ = std::move(revoke);
  }

private:
  std::atomic<state> state_{state::absent};
  mutable std::mutex mutex_;
  revoker revoke_;
};

} // namespace troupe::routing
