// Copies of a node's store, as a snapshot of its volume takes them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "actors/raft/lineage_core.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/raft/names.hpp"
#include "storage/sealed_file.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::test {

using store_copy = std::map<std::string, std::string>; // by path
inline constexpr const char* peers_path = "/store/troupe/peers";

inline store_copy copy_store(cluster_simulation& world, size_t node) {
  storage::test::faulty_file_system& files = world.hosts[node].disk.files();
  store_copy copy;
  for (const std::string& path : files.paths())
    if (auto bytes = storage::read_file(files, path)) copy[path] = std::move(*bytes);
  return copy;
}

/// Kills the node first.
inline void put_store_back(cluster_simulation& world, size_t node, const store_copy& copy) {
  world.kill(node);
  world.hosts[node].disk = simulated_disk{world.below(UINT64_MAX)};
  storage::test::faulty_file_system& files = world.hosts[node].disk.files();
  for (const auto& [path, bytes] : copy)
    if (!files.make_directory(path.substr(0, path.rfind('/')))
        || !storage::replace_file(files, path, bytes))
      world.fail("cannot put back " + path);
}

inline raft::lineage_record lineage_in(const store_copy& copy) {
  if (!copy.contains(peers_path)) return {};
  const auto content = storage::decode_sealed_file("TRPper\r\n", copy.at(peers_path), {});
  if (!content) return {};
  return decode_fields<raft::lineage_record>(*content).value_or(raft::lineage_record{});
}

/// The disk of each other node has a run of this one that began after the copy.
inline bool is_known_as_old(cluster_simulation& world, size_t node, const store_copy& copy) {
  const raft::lineage_record own = lineage_in(copy);
  if (own.runs.empty()) return false;
  const auto is_later = [&](const raft::peer_mark& one) {
    return one.node == raft::node_id_of(host_of_node(node)) && one.mark.run > own.runs.back().run;
  };
  for (size_t other = 0; other < world.servers.size(); ++other)
    if (other != node && std::ranges::none_of(lineage_in(copy_store(world, other)).peers, is_later))
      return false;
  return true;
}

} // namespace troupe::test
