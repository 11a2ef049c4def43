// The rules for streams that exist before the catalog has them. Pure. Part of `meta_core`.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/meta/meta_catalog.hpp"

namespace troupe::jetstream {

/// Why the cluster cannot take the stream yet; empty if it can.
std::string obstacle_to_adoption(const meta_catalog& catalog, const stream_assignment& stream);

/// A stream of the catalog has one of its subjects.
bool has_taken_subject(const meta_catalog& catalog, const stream_assignment& stream);

/// The streams that wait on their nodes, as of the last offers. Each has the reason in
/// `unsupported`.
class waiting_streams {
public:
  /// False: the node had just these before.
  bool set(raft::node_id node, std::vector<stream_assignment> streams);
  void erase_if(const std::function<bool(raft::node_id, const stream_assignment&)>& is_over);
  const catalog_account& account(std::string_view name) const { return account_in(merged_, name); }

private:
  void merge();

  std::map<raft::node_id, std::vector<stream_assignment>> by_node_;
  catalog_accounts merged_;
};

} // namespace troupe::jetstream
