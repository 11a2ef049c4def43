#include "actors/jetstream/members/regrouping.hpp"

#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/jetstream/members/group_files.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

namespace {

result<void> store_group(const manager_parts& parts, stream_entry& local, std::uint64_t group,
                         std::vector<std::uint64_t> peers) {
  storage::stream_meta meta = local.meta;
  meta.group = group;
  meta.peers = std::move(peers);
  if (meta.id != 0)
    if (auto ok = parts.storage->directory->update(meta); !ok) return ok;
  const std::lock_guard lock(parts.catalog->mutex);
  local.meta = std::move(meta);
  return {};
}

} // namespace

std::vector<std::uint64_t> stored_peers_of(const stream_assignment& stream) {
  std::vector<std::uint64_t> out;
  for (const raft::node_id peer : stream.peers)
    if (stream.group() != 0) out.push_back(value(peer));
  return out;
}

result<void> reset_group(raft::log_writer& log, raft::group_id group, raft::node_id sole_voter) {
  const bool begins = sole_voter != raft::node_id{};
  // The members are written first, so a crash may have left nothing else.
  if (const storage::stored_group old = log.load(group); old.checkpoint || old.newest_members)
    log.write({.group = group, .drops_group = true}, nullptr);
  if (begins) {
    storage::log_write first{.group = group};
    first.newest_members = first.checkpoint.emplace().members = {{sole_voter}, {}};
    log.write(std::move(first), nullptr);
  }
  const storage::stored_group stored = log.load(group);
  const std::string why = log.health().failure;
  if (why.empty() && stored.checkpoint.has_value() == begins
      && stored.newest_members.has_value() == begins)
    return {};
  return error{errc::io_failed, "the log cannot be written: " + (why.empty() ? "no space" : why)};
}

result<void> regroup_stream(const manager_parts& parts, stream_supervisor& supervisor,
                            stream_entry& local, const stream_assignment& stream) {
  const cluster_tools& cluster = *parts.tools->cluster;
  const auto config = read_stream_config(local.meta.config);
  if (!config) return config.error();
  supervisor.suspend(local);
  const auto place = supervisor.place_of(local.meta, *config, local.successor.files);
  if (!place) return place.error();
  local.successor.files = place->files;
  const raft::group_id old{local.meta.group};
  auto files = group_files::open(*place->files, place->store, old != raft::group_id{});
  if (!files) return files.error();
  if (old != raft::group_id{}) {
    if (local.meta.id != 0 && value(old) != stream.id
        && files->lacks_beginning(cluster.log->load(old)))
      if (auto ok = parts.storage->watch->add_empty_start(local.meta, place->store.directory); !ok)
        return ok;
    if (auto ok = files->apply_log(*cluster.log, old); !ok) return ok;
    if (auto ok = store_group(parts, local, 0, {}); !ok) return ok;
    local.successor.legacy.consumers.reset(); // a group has logged them all
    if (auto ok = files->leave_group(); !ok) return ok;
    if (auto ok = reset_group(*cluster.log, old); !ok) return ok;
    log::info("Stream {} goes on with this replica alone", stream.label());
  }
  if (stream.group() == 0) return {};
  if (auto ok = files->begin_group(local.successor.legacy); !ok) return ok;
  if (local.meta.id != 0)
    if (auto ok = reset_group(*cluster.log, raft::group_id{stream.group()}, cluster.self); !ok)
      return ok;
  if (auto ok = store_group(parts, local, stream.group(), stored_peers_of(stream)); !ok) return ok;
  local.successor.founds = true;
  log::info("Stream {} begins a group from this replica", stream.label());
  return {};
}

} // namespace troupe::jetstream
