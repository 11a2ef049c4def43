// Carries out the meta actor's orders: opens, changes and removes this node's streams as the
// catalog of its cluster has them, and keeps the store's identity and the catalog's file.
//
// Files are deleted on a tombstone, once the catalog has this node as leaving, or once it has the
// heir of an imported copy. Any other stream that it does not want here moves to the quarantine.
//
// Thread: the manager's. Waits for the disk and for reactors.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/imported/held_copies.hpp"
#include "actors/jetstream/manager/stream_supervisor.hpp"
#include "actors/jetstream/meta/local_orders.hpp"

namespace troupe::jetstream {

class assigned_streams {
public:
  assigned_streams(const manager_parts& parts, stream_supervisor& supervisor)
      : parts_(parts), catalog_(*parts.catalog), supervisor_(supervisor),
        copies_(parts, supervisor) {}

  void carry_out(const local_order& order);

private:
  result<stored_meta> open(const open_domain& order);
  result<void> begin_domain(const open_domain& order);
  result<void> set_identity(raft::domain_id domain, level_number level) const;
  result<void> save(const save_catalog& order) const;
  result<std::optional<catalog_snapshot>> read_catalog(raft::domain_id domain) const;
  std::string catalog_path() const;

  plan_outcome apply(const apply_plan& plan);
  result<void> remove(const stream_tombstone& tombstone);
  /// Adds the stream to `unopened` if it is new here, or a plan that failed has left it so.
  result<void> place(const stream_assignment& stream, const apply_plan& plan,
                     std::vector<stream_ref>& unopened);
  /// The rest of `place`, for a stream that this node has.
  result<void> align(stream_ref which, const stream_assignment& stream, const apply_plan& plan,
                     std::vector<stream_ref>& unopened);
  result<void> leave(const stream_assignment& stream);
  /// Gives it the catalog's version of configuration, peers and wish.
  result<void> refresh(account_entry& of, stream_entry& local, const stream_assignment& stream,
                       const apply_plan& plan);
  /// Those whose names are free here, side by side. `place` repeats a failure, and reports it.
  void create_new(const apply_plan& plan);
  /// Any thread, several at a time.
  result<void> create(account_entry& of, const stream_assignment& stream, const apply_plan& plan);
  result<void> report_empty_start(const storage::stream_meta& meta) const;
  void forget_group(raft::group_id group) const;
  /// Those of streams that neither the whole catalog nor this node has.
  void forget_other_groups(const apply_plan& plan) const;
  offer_call unlisted(raft::domain_id domain);
  node_report report(const report_call& wanted) const;

  const manager_parts& parts_;
  stream_catalog& catalog_;
  stream_supervisor& supervisor_;
  held_copies copies_;
};

} // namespace troupe::jetstream
