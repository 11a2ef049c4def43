#include "actors/jetstream/manager/node_storage.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "actors/jetstream/cold/claim_file.hpp"
#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/manager/domain_files.hpp"
#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/log_writer.hpp"
#include "actors/raft/store_lineage.hpp"
#include "actors/reactor/processors.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/session/link_census.hpp"
#include "storage/files/posix_file_system.hpp"

namespace troupe::jetstream {
namespace {

/// A stream in a group commit has up to three files open; the rest is for permits.
constexpr std::size_t descriptors_per_lane = 8;

result<void> check_directories(const std::string& store_dir) {
  std::error_code ignored;
  for (const std::string& path : {store_dir, store_dir + "/troupe"})
    if (const auto is = std::filesystem::status(path, ignored); exists(is) && !is_directory(is))
      return error{errc::io_failed, "JetStream: storage directory is not a directory: " + path};
  return {};
}

std::size_t index_cache_bytes(std::int64_t configured) {
  return configured >= 0 ? static_cast<std::size_t>(configured) : fit_to_memory(64 << 20, 16);
}

/// A file may outlive the storage. The reactor closes a descriptor itself if `most` of them wait,
/// since those count against no budget.
storage::file_closer closer_for_reactors(const std::weak_ptr<node_storage>& weak,
                                         std::size_t most) {
  return [weak, most, ticket = std::make_shared<char>()](std::shared_ptr<void> descriptor) {
    if (reactor::current() == nullptr || std::cmp_greater(ticket.use_count(), most)) return;
    if (const auto node = weak.lock())
      node->closers.run(
          {{}, [held = std::move(descriptor), ticket]() mutable { held.reset(); }, {}});
  };
}

/// The disk may outlive the storage, and the sync helper refers to the storage's lane. So write
/// jobs may run only while the storage exists.
void tune_disk(storage::posix_file_system& disk, node_storage& node) {
  disk.allow_cached_opens(node.directory->path());
  disk.set_sync_helper(
      [&lane = node.syncers](std::function<void()> work) { lane.run({{}, std::move(work), {}}); });
  node.probe = storage::probe_sync_time(disk, node.directory->path());
  if (node.probe && !node.probe->gains_by_zeros) disk.refuse_zeros();
}

std::shared_ptr<storage::file_opener> make_opener(node_storage& node, std::size_t descriptors) {
  const std::size_t spares = std::max<std::size_t>(descriptors / 32, 4);
  const auto run = [&node](std::function<void()> work) {
    return static_cast<bool>(node.openers.try_run({{}, std::move(work), {}}));
  };
  return std::make_shared<storage::file_opener>(*node.disk, spares, run);
}

/// The usual sizes suit a volume of some GiB. On a smaller one, the log and the spare file take a
/// 16th of it each, so that they and the headroom fit beside the default `max_file`.
void fit_to_volume(node_storage& node, storage::log_options& log) {
  constexpr std::uint64_t least = 1 << 20, most = 32 << 20, page = 4096;
  std::error_code failure;
  const std::uint64_t size = std::filesystem::space(node.directory->path(), failure).capacity;
  if (failure || size == 0) return;
  storage_setup& sizes = node.setup;
  log.part_bytes = std::clamp(size / 128, least, most);
  sizes.file_segment_bytes = std::clamp(size / 32, least, most);
  sizes.journal_bytes = std::min(sizes.journal_bytes, std::max(size / 64, least));
  sizes.spare_step_bytes =
      std::min(sizes.spare_step_bytes, std::max(size / 512 / page * page, least / 16));
}

/// The log keeps eight parts; together they take at most a quarter of a small `max_file`.
result<void> open_log(node_storage& node, std::int64_t max_storage) {
  constexpr std::int64_t smallest_part = 1 << 20, parts_in_limit = 32;
  const std::string& path = node.directory->path();
  const auto mark = node.disk->open(path + node_storage::removed_file);
  if (!mark && mark.error().code != errc::not_found) return mark.error();
  node.was_removed = static_cast<bool>(mark);
  storage::log_options options{path + "/log", path + "/quarantine", node.keys,
                               node.directory->identity().domain != 0};
  options.volume = node.disk_space.volume = std::make_shared<storage::volume_gauge>([&node, path] {
    return storage::volume_gauge::reading{node.disk->free_bytes(path),
                                          node.disk_space.taken_bytes()};
  });
  options.on_full = [&node] { node.commits->on_no_space(); };
  if (!node.setup.disk) fit_to_volume(node, options);
  if (max_storage >= 0)
    options.part_bytes =
        std::min(options.part_bytes,
                 static_cast<std::size_t>(std::max(max_storage / parts_in_limit, smallest_part)));
  if (node.setup.log_part_bytes != 0) options.part_bytes = node.setup.log_part_bytes;
  deferral_limits& deferral = node.disk_space.deferral = node.setup.deferral;
  deferral.max_bytes = std::min(
      deferral.max_bytes, static_cast<std::int64_t>(options.part_bytes * options.parts_kept / 4));
  draft_limits& drafts = node.disk_space.drafts = node.setup.drafts;
  if (options.part_bytes * options.parts_kept < 4 * drafts.bytes) drafts.streams = 0;
  options.min_thin_bytes = drafts.large_write;
  options.on_damage = [watch = node.watch](const std::string& finding) {
    log::warn("JetStream: an entry of the log cannot be read: {}", finding);
    watch->on_quarantined();
  };
  auto opened = storage::node_log::open(*node.disk, std::move(options));
  if (!opened) return opened.error();
  for (const std::string& note : (*opened)->notes())
    log::warn("JetStream: {}", note);
  const bool was_damaged = (*opened)->was_damaged();
  if (was_damaged) node.watch->on_quarantined();
  node.members = (*opened)->load(raft::meta_group).newest_members.value_or(raft::membership{});
  const std::vector<raft::group_id> groups = (*opened)->groups();
  node.log = std::make_shared<raft::log_writer>(std::move(*opened));
  node.lineage = std::make_shared<raft::store_lineage>(node.disk, *node.directory, node.log, groups,
                                                       was_damaged);
  return {};
}

} // namespace

storage::store_keys store_keys_of(const config::jetstream_options& options) {
  const bool is_aes = options.cipher == config::store_cipher::aes;
  return {options.key, options.prev_key,
          is_aes ? storage::cipher_kind::aes : storage::cipher_kind::chacha};
}

result<std::shared_ptr<node_storage>> node_storage::open(const config::server_options& options,
                                                         const storage_setup& setup) {
  auto place = find_store_place(options.store_dir);
  if (!place) return place.error();
  auto out = std::make_shared<node_storage>();
  out->place = std::move(*place);
  out->setup = setup;
  if (!setup.cache)
    out->setup.cache =
        std::make_shared<storage::page_cache>(index_cache_bytes(options.js.index_cache));
  out->keys = store_keys_of(options.js);
  out->disk = setup.disk;
  std::size_t descriptors = storage::ample_descriptors;
  std::shared_ptr<storage::posix_file_system> posix;
  if (!setup.disk) {
    if (auto ok = check_directories(out->place.path); !ok) return ok.error();
    out->disk = posix = std::make_shared<storage::posix_file_system>();
    descriptors = out->descriptors.emplace(descriptors).size();
    posix->set_descriptors(descriptors);
    posix->set_closer(closer_for_reactors(out, descriptors / 16));
  }
  out->opener = make_opener(*out, descriptors);
  auto directory = storage::store_directory::open(*out->disk, out->place.path, out->keys);
  if (!directory)
    return error{directory.error().code,
                 "JetStream: " + directory.error().context + advice_on_owner(out->place)};
  for (const std::string& note : (*directory)->notes())
    log::warn("JetStream: {}", note);
  out->directory = std::move(*directory);
  if (posix) tune_disk(*posix, *out);
  out->watch = std::make_shared<store_watch>(out->disk, *out->directory);
  if (can_replicate(options))
    if (auto ok = open_log(*out, options.js.max_storage); !ok)
      return error{ok.error().code,
                   "JetStream: " + ok.error().context + advice_on_owner(out->place)};
  if (can_replicate(options))
    if (auto ok = check_store_owner(*out, options.server_name); !ok) return ok.error();
  if (options.cold) {
    auto cold = cold_tools::open(*options.cold, setup.cold);
    if (!cold) return cold.error();
    out->cold = std::move(*cold);
    auto claims = claim_file::open(out->disk, *out->directory);
    if (!claims) return error{claims.error().code, "JetStream: " + claims.error().context};
    out->claims = std::move(*claims);
  }
  out->journal = std::make_unique<storage::journal>(*out->disk, out->directory->path(),
                                                    out->setup.journal_bytes);
  out->reserve = std::make_unique<storage::disk_reserve>(*out->disk, out->directory->path(),
                                                         out->setup.spare_step_bytes);
  if (out->disk->sync_directory(out->directory->path()) && posix && !posix->syncs_directories())
    log::warn("JetStream: the file system of \"{}\" cannot sync folders, so a power cut may take "
              "new files with it",
              out->place.path);
  out->commits =
      std::make_unique<commit_thread>(*out->journal, *out->reserve, out->disk_space,
                                      std::max<std::size_t>(descriptors / descriptors_per_lane, 1));
  return out;
}

result<void> node_storage::mark_removed() const {
  return storage::replace_file(*disk, directory->path() + removed_file, {});
}

result<void> node_storage::delete_stream(const storage::stream_meta& meta) const {
  if (!claims || !meta.has_cold) return directory->remove(meta.id);
  if (auto ok = claims->apply(left_prefix{meta.id}); !ok) return ok;
  auto removed = directory->remove(meta.id);
  if (!removed) static_cast<void>(claims->apply(left_prefix{meta.id, prefix_stage::kept}));
  return removed;
}

void node_storage::close() {
  readers.stop();
  openers.stop();
  closers.stop();
  compactors.stop();
  memory_compactors.stop();
  if (log) log->stop(); // a full log calls the commit thread
  commits->stop();
  syncers.stop();
  if (lineage) lineage->close();
  watch->close();
  if (cold) cold->stop(); // late, since a share may hang
  descriptors.reset();
  directory.reset();
}

} // namespace troupe::jetstream
