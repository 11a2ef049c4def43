// A node's id comes from its `server_name` at its store's first start, and outlasts a renaming. The
// catalog has the last name. So a renamed server gets another id with an empty store.
//
// Pure.
#pragma once

#include <string>

#include "actors/jetstream/meta/meta_catalog.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {

/// The objection to a start under `name` on the store of `owner`, which has that catalog; or empty.
/// `members` come from its log, and may be newer.
inline std::string foreign_store_text(const meta_catalog& catalog, const raft::membership& members,
                                      raft::node_id owner, const std::string& name) {
  const auto own = catalog.nodes().find(owner);
  const bool is_known = own != catalog.nodes().end();
  const catalog_node* named = catalog.find_node(name);
  const raft::node_id other = named != nullptr ? named->id : raft::node_id_of(name);
  const bool is_taken = named != nullptr
                            ? !catalog.is_gone(other)
                            : members.contains(other) && !catalog.nodes().contains(other);
  if (!is_taken || other == owner || (is_known && own->second.name == name)) return {};
  return "belongs to the server "
         + (is_known ? go_quote(own->second.name) : "with the peer id " + raft::to_text(owner))
         + ", and this one is " + go_quote(name)
         + ", another member of its cluster. Start it with its own store or an empty one";
}

/// The node has begun with an empty store under the last name of `former`.
inline bool is_successor_of(const catalog_node& node, const catalog_node& former) {
  return node.id != former.id && node.name == former.name && node.cluster == former.cluster
         && node.id == raft::node_id_of(node.name);
}

/// This node is such a successor, and replicas have yet to move to it. Streams that have lost their
/// quorum with the former store do not count: they wait for an operator.
inline bool awaits_former_replicas(const meta_catalog& catalog, raft::node_id self) {
  const auto own = catalog.nodes().find(self);
  if (own == catalog.nodes().end()) return false;
  for (const auto& [id, former] : catalog.nodes()) {
    if (!is_successor_of(own->second, former) || catalog.load_of(id).streams == 0) continue;
    for (const auto& [account, in] : catalog.accounts())
      for (const auto& [name, stream] : in.streams) {
        const auto& peers = stream->is_changing() ? stream->moves.change.origin : stream->peers;
        if (peers.size() >= 3 && has_node(peers, id)) return true;
      }
  }
  return false;
}

} // namespace troupe::jetstream
