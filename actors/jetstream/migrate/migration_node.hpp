// The parts of a node that the option `jetstream.migrate` switches on, and the thread of `troupe
// migrate`. Without the option it has no actor and no thread.
//
// Thread: see `migration_port`.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/meta/migration_port.hpp"
#include "actors/jetstream/migrate/run_journal.hpp"
#include "actors/jetstream/migrate/traffic_desk.hpp"
#include "actors/session/link_census.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe::jetstream {

class migration_node final : public migration_port,
                             public std::enable_shared_from_this<migration_node> {
public:
  struct parts : traffic_desk::parts {
    std::shared_ptr<const stream_catalog> local;
    std::function<link_census_ptr()> census;
  };

  explicit migration_node(parts own)
      : parts_(std::move(own)), desk_(std::make_shared<traffic_desk>(parts_, parts_.local)) {}

  const parts& shared() const { return parts_; }
  bool is_on() const override { return is_on_; }
  /// A route leads to a nats-server with JetStream.
  bool reaches_origin() const;
  void switch_to(bool is_on) override;
  void stop() override;
  void copy(restore_job& job) const override;
  std::unique_ptr<unmoved_streams> connect(const meta_context& context,
                                           api_router& router) override;
  void guard(api_gate& gate, const std::string& name,
             const routing::account_ptr& account) const override {
    desk_->guard(gate, name, is_on_ ? account : nullptr);
  }
  traffic_desk& desk() const { return *desk_; }
  /// Null until the option has been on.
  routing::internal_handle listener() const;

  void set_members(std::vector<cluster_member> members) override;
  std::vector<cluster_member> members() const;

  /// The run ends soon after nobody reads its journal any more.
  result<void> start(migration_options options);
  /// nullptr: there has been no run.
  std::shared_ptr<run_journal> journal() const;
  observe::migration_progress progress() const;

private:
  const parts parts_;
  const std::shared_ptr<traffic_desk> desk_;
  std::atomic<bool> is_on_{false};
  mutable std::mutex mutex_; // of the next three
  routing::internal_handle listener_;
  std::vector<cluster_member> members_;
  std::shared_ptr<run_journal> journal_;
  work_lane lane_{"migration"};
};

} // namespace troupe::jetstream
