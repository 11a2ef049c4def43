#include "actors/jetstream/members/regrouping.hpp"
#include "actors/jetstream/manager/disk_job.hpp"

#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/jetstream/members/group_files.hpp"
#include "actors/jetstream/stream/stream_files.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

namespace {

result<void> store_group(const manager_parts& parts, storage::stream_meta& stored,
                         std::uint64_t group, std::vector<std::uint64_t> peers) {
  storage::stream_meta meta = stored;
  meta.group = group;
  meta.peers = std::move(peers);
  if (meta.id != 0)
    if (auto ok = parts.storage->directory->update(meta); !ok) return ok;
  stored = std::move(meta);
  return {};
}

} // namespace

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

result<void> regroup_stream(const manager_parts& parts, storage::stream_meta& meta,
                            const storage::stream_meta& wanted, stream_succession& carried) {
  const cluster_tools& cluster = *parts.tools->cluster;
  const auto config = read_stream_config(meta.config);
  if (!config) return config.error();
  const auto place = place_of(*parts.storage, meta, *config, carried.files);
  if (!place) return place.error();
  carried.files = place->files;
  const raft::group_id old{meta.group};
  storage::store_options options = place->store;
  options.extent = extent_rule_of(*config, options.kind, old != raft::group_id{});
  // After a failed write, the next opening has to go by the files.
  std::shared_ptr<prepared_store> prepared = std::move(carried.prepared);
  if (old != raft::group_id{}) prepared.reset(); // its entries need a resident store
  auto files = group_files::open(*place->files, options, old != raft::group_id{},
                                 config->duplicate_window, prepared);
  if (!files) return files.error();
  if (old != raft::group_id{}) {
    if (meta.id != 0 && value(old) != meta.id && files->lacks_beginning(cluster.log->load(old)))
      if (auto ok = parts.storage->watch->add_empty_start(meta, place->store.directory); !ok)
        return ok;
    if (auto ok = files->apply_log(*cluster.log, old); !ok) return ok;
    if (carried.unfiled)
      if (auto ok = files->apply(carried.unfiled->commands); !ok) return ok;
    carried.unfiled.reset();
    if (auto ok = store_group(parts, meta, 0, {}); !ok) return ok;
    if (auto ok = files->leave_group(); !ok) return ok;
    if (auto ok = reset_group(*cluster.log, old); !ok) return ok;
    log::info("Stream '{} > {}' goes on with this replica alone", meta.account, meta.name);
  }
  if (wanted.group == 0) return {};
  if (auto ok = files->begin_group(carried.unfiled ? *carried.unfiled : unfiled_state{}); !ok)
    return ok;
  if (meta.id != 0)
    if (auto ok = reset_group(*cluster.log, raft::group_id{wanted.group}, cluster.self); !ok)
      return ok;
  if (auto ok = store_group(parts, meta, wanted.group, wanted.peers); !ok) return ok;
  carried.founds = true;
  carried.prepared = std::move(prepared);
  log::info("Stream '{} > {}' begins a group from this replica", meta.account, meta.name);
  return {};
}

} // namespace troupe::jetstream
