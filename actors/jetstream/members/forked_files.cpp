#include "actors/jetstream/members/forked_files.hpp"

#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/jetstream/members/group_files.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/store_lineage.hpp"

namespace troupe::jetstream {
namespace {

/// Keeps the vote and the members. The member then needs a transfer.
result<void> drop_forked_entries(raft::log_writer& log, raft::group_id group) {
  storage::checkpoint_record empty;
  empty.is_in_doubt = empty.is_receiving = true;
  log.write({.group = group, .drops_entries = true, .checkpoint = empty}, nullptr);
  if (log.load(group).checkpoint == empty) return {};
  const std::string why = log.health().failure;
  return error{errc::io_failed, "the log cannot be written: " + (why.empty() ? "no space" : why)};
}

/// The log may have confirmed messages that the files lack.
result<void> complete_forked_files(node_storage& node, raft::group_id group,
                                   storage::store_options options) {
  options.on_lost = nullptr;
  auto files = group_files::open(*node.disk, options, true, {}); // this copy needs no ids
  if (!files) return files.error();
  return files->apply_log(*node.log, group);
}

result<void> replace_forked_folder(node_storage& node, const storage::stream_meta& meta,
                                   const storage::store_options& options) {
  const raft::group_id group{meta.group};
  // An earlier attempt may have moved it.
  const auto present = node.disk->open(options.directory + "/meta");
  if (!present && present.error().code != errc::not_found) return present.error();
  if (present) {
    if (auto ok = complete_forked_files(node, group, options); !ok) {
      if (ok.error().code == errc::limit_exceeded)
        return ok; // the log keeps them for a later start
      log::warn("Stream '{} > {}': its copy in the quarantine may lack the last messages: {}",
                meta.account, meta.name, ok.error().context);
    }
    if (auto ok = drop_forked_entries(*node.log, group); !ok) return ok;
  }
  const auto folder = node.disk->list(options.directory);
  if (!folder && folder.error().code != errc::not_found) return folder.error();
  // An earlier attempt may have moved the folder, and failed before its sync and report.
  if (present || !folder) {
    const auto moved = node.directory->quarantine(
        meta.id, "this replica has forked, and may have confirmed messages that the stream lacks");
    if (moved) {
      log::error("Stream '{} > {}': {}", meta.account, meta.name, *moved);
      node.watch->on_quarantined();
    } else if (present || moved.error().code != errc::not_found) {
      return moved.error();
    }
  }
  if (auto ok = node.disk->make_directory(options.directory); !ok) return ok;
  return node.directory->update(meta);
}

} // namespace

result<void> quarantine_forked_stream(node_storage& node, const storage::stream_meta& meta,
                                      const storage::store_options& options) {
  const raft::group_id group{meta.group};
  if (!node.lineage || !node.lineage->has_forked(group)) return {};
  // The recorded vote of a memory replica is of the other history.
  auto ok = meta.id != 0 ? replace_forked_folder(node, meta, options)
                         : drop_forked_entries(*node.log, group);
  if (!ok) return ok;
  node.lineage->end_fork(group);
  return {};
}

result<void> quarantine_forked_catalog(node_storage& node, const std::string& path) {
  if (!node.lineage->has_forked(raft::meta_group)) return {};
  const std::string& root = node.directory->path();
  if (auto ok = node.disk->rename(path, root + "/quarantine/catalog-forked");
      !ok && ok.error().code != errc::not_found)
    return ok;
  if (auto ok = node.disk->sync_directory(root + "/quarantine"); !ok) return ok;
  if (auto ok = node.disk->sync_directory(root); !ok) return ok;
  if (auto ok = drop_forked_entries(*node.log, raft::meta_group); !ok) return ok;
  node.lineage->end_fork(raft::meta_group);
  return {};
}

} // namespace troupe::jetstream
