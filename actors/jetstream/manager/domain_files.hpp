// The files that tie a store to its JetStream cluster: its identity and the catalog.
//
// Waits for the disk. One thread at a time.
#pragma once

#include <string>

#include "actors/jetstream/manager/manager_parts.hpp"

namespace troupe::jetstream {

/// Refuses the store of another member of a JetStream cluster, whose place this server would take.
result<void> check_store_owner(node_storage& store, const std::string& server_name);

class domain_files {
public:
  explicit domain_files(const manager_parts& parts) : parts_(parts) {}

  /// An `open_domain`, a `save_dismissal` or an order for the catalog.
  order_outcome carry_out(const local_order& order);
  /// Returns the error as the type of outcome that such an order has.
  static order_outcome failure_of(const local_order& order, const error& why);

private:
  result<stored_meta> open(const open_domain& order);
  result<void> begin_domain(const open_domain& order);
  result<void> set_identity(raft::domain_id domain, level_number level) const;
  result<void> save(const save_catalog& order) const;

  const manager_parts& parts_;
};

} // namespace troupe::jetstream
