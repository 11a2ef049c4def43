// Collects the parts of the `link_census` from the configuration, the supervisors of links and the
// system account, and logs each foreign JetStream once.
//
// Any thread. A read takes a lock and copies a pointer; a change takes time linear in the servers.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "actors/routing/silent_servers.hpp"
#include "actors/session/cut_off_accounts.hpp"
#include "actors/session/link_census.hpp"
#include "actors/session/migration_border.hpp"

namespace troupe {

class link_roster {
public:
  link_census_ptr census() const;
  const std::shared_ptr<migration_border>& migration() const { return migration_; }

  /// At the start and at each reload. Until a supervisor reports, all its addresses are awaited.
  void configure(const config::server_options& options);
  void set_routes(link_tally tally);
  void set_gateways(link_tally tally);
  /// Of the meta group.
  void set_members(const raft::membership& members);
  bool has_member(const std::string& server_name) const;
  /// A hub has admitted this server's remote in the system account.
  void set_uplink(bool is_extended);
  /// Nothing: the server has gone.
  void set_announced(const std::string& server_id, std::optional<announced_jetstream> word);
  /// `notify` is called after a border has changed, on the thread of the change. Set it before
  /// other threads use the roster.
  void watch_borders(std::function<void()> notify) { on_borders_ = std::move(notify); }
  /// Likewise for the failure detector's verdict, which `tell_silent` passes on.
  void watch_silent(std::function<void(const routing::silent_servers_ptr&)> notify) {
    on_silent_ = std::move(notify);
  }
  void tell_silent(const routing::silent_servers_ptr& all) const {
    if (on_silent_) on_silent_(all);
  }

  cut_off_accounts cut_off;

private:
  void recount(std::unique_lock<std::mutex> lock);

  mutable std::mutex mutex_;
  census_input known_;
  bool is_configured_ = false;
  link_census_ptr census_ = std::make_shared<const link_census>();
  std::function<void()> on_borders_;
  std::function<void(const routing::silent_servers_ptr&)> on_silent_;
  const std::shared_ptr<migration_border> migration_ = std::make_shared<migration_border>();
};

} // namespace troupe
