// A node's id comes from its `server_name` at the first start, so a member keeps its name. Release
// 0.1.0 allowed a new one; the catalog has the last.
//
// Pure. Each function returns the fault with its remedy, or nothing.
#pragma once

#include <string>

#include "actors/jetstream/meta/meta_catalog.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {

/// For a start under `name` on the store of `owner`, which has that catalog.
inline std::string foreign_store_text(const meta_catalog& catalog, raft::node_id owner,
                                      const std::string& name) {
  const auto known = catalog.nodes().find(owner);
  const bool is_known = known != catalog.nodes().end();
  if (owner == raft::node_id_of(name) || (is_known && known->second.name == name)) return {};
  return "belongs to the server "
         + (is_known ? go_quote(known->second.name) : "with the peer id " + raft::to_text(owner))
         + ", and this one is " + go_quote(name)
         + ". Start it with its own store or an empty one. A member of a JetStream cluster keeps "
           "its server_name";
}

/// A renamed server has got an empty store: its replicas still belong to its former id.
inline std::string namesake_text(const meta_catalog& catalog, raft::node_id self) {
  const auto own = catalog.nodes().find(self);
  if (own == catalog.nodes().end()) return {};
  for (const auto& [id, node] : catalog.nodes())
    if (id != self && node.name == own->second.name && node.cluster == own->second.cluster
        && !catalog.is_gone(id) && self == raft::node_id_of(node.name))
      return "the replicas of " + go_quote(node.name)
             + " belong to its former store, which began under another server_name. Run: nats "
               "server cluster peer-remove "
             + raft::to_text(id);
  return {};
}

} // namespace troupe::jetstream
