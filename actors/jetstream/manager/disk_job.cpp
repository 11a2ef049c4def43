#include "actors/jetstream/manager/disk_job.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/imported/held_copies.hpp"
#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/jetstream/members/forked_files.hpp"
#include "actors/jetstream/members/regrouping.hpp"
#include "actors/jetstream/replica/stream_replica.hpp"
#include "actors/jetstream/report/stream_tally.hpp"
#include "actors/jetstream/stream/single_role.hpp"
#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/log_writer.hpp"
#include "actors/raft/store_lineage.hpp"
#include "protocol/invariant.hpp"
#include "protocol/jetstream/cold_rules.hpp"
#include "storage/files/memory_file_system.hpp"

namespace troupe::jetstream {
namespace {

/// For a change that may free space: on a full disk it gets the room of the spare file.
result<void> with_reserve(node_storage& node,
                          const std::function<result<void>(storage::store_directory&)>& change) {
  auto done = change(*node.directory);
  if (!storage::is_no_space(done)) return done;
  node.commits->on_no_space();
  return change(*node.directory);
}

std::function<void(const error&)> read_failure_listener(const storage::stream_meta& meta) {
  return [account = meta.account, name = meta.name](const error& why) {
    observe::incident event;
    event.kind = observe::incident_kind::read_failed;
    event.account = account;
    event.reason = event.stream = name;
    event.detail = why.context;
    observe::record_incident(std::move(event));
  };
}

template <class Role>
std::unique_ptr<stream_role> make_role(const role_parts& parts) {
  return std::make_unique<Role>(parts);
}

void choose_role(stream_setup& setup) {
  if (setup.group) setup.make_role = make_role<stream_replica>;
  else setup.make_role = make_role<single_role>;
  setup.make_observer = [](stream_setup& of) -> std::unique_ptr<stream_observer> {
    return std::make_unique<stream_tally>(of);
  };
  if (setup.group && setup.group->stored.checkpoint && setup.store.kind == storage::medium::disk)
    setup.store.synced = promised_by(*setup.group->stored.checkpoint).last();
}

void join_group(const manager_parts& parts, const disk_job& job, stream_setup& setup) {
  const storage::stream_meta& meta = job.stream.meta;
  const cluster_tools& cluster = *parts.tools->cluster;
  group_setup& group = setup.group.value();
  group.id = raft::group_id{meta.group};
  for (const std::uint64_t peer : meta.peers)
    group.peers.push_back(raft::node_id{peer});
  if (job.carried.founds) group.peers = {cluster.self};
  group.is_sound = job.stream.is_sound || job.carried.founds;
  if (meta.id != 0 || !group.is_sound) group.stored = cluster.log->load(group.id);
  if (meta.id == 0 || meta.group == meta.id) return;
  group.report_empty_start = [watch = parts.storage->watch, meta,
                              directory = setup.store.directory] {
    if (auto ok = watch->add_empty_start(meta, directory); !ok)
      log::error("Stream '{} > {}' starts empty, and cannot record that: {}", meta.account,
                 meta.name, ok.error().context);
  };
}

result<void> open_and_spawn(const manager_parts& parts, disk_job& job) {
  stream_setup setup = std::move(job.setup);
  if (const auto* restored = std::get_if<slot_orders::end_restore>(&job.order)) {
    job.carried.files = restored->memory;
    setup.awaits_catalog = restored->awaits_catalog;
  }
  if (std::holds_alternative<release_copy>(job.order)) setup.awaits_catalog = true;
  // An import or an earlier release may have stored such a configuration.
  if (storage::stream_meta meta = job.stream.meta;
      meta.id != 0 && !std::exchange(meta.has_cold, true) && is_tiered_stream(setup.config)) {
    if (auto ok = parts.storage->directory->update(meta); !ok) return ok;
    job.done.stored = job.stream.meta = std::move(meta);
  }
  const auto place = place_of(*parts.storage, job.stream.meta, setup.config, job.carried.files);
  if (!place) return place.error();
  job.files = setup.files = place->files;
  setup.store = place->store;
  if (setup.store.kind == storage::medium::disk) setup.store.opener = parts.storage->opener;
  if (auto ok = quarantine_forked_stream(*parts.storage, job.stream.meta, setup.store); !ok)
    return ok;
  if (setup.group) join_group(parts, job, setup);
  setup.prepared = std::move(job.carried.prepared);
  choose_role(setup);
  job.carried = {};
  auto spawned = spawn_stream(parts.front->gate_of(job.account, job.name).home(), std::move(setup),
                              job.suspended);
  if (!spawned) return spawned.error();
  job.spawned = std::move(*spawned);
  job.done.actor_id = job.spawned.handle.id();
  return {};
}

result<void> remove_stream_folder(node_storage& node, std::uint64_t id) {
  return with_reserve(node, [id](auto& store) { return store.remove(id); });
}

/// The catalog notes the prefixes of its own streams, and a dropped replica deletes nothing.
bool ends_objects(const slot_order& order) {
  const auto* restored = std::get_if<slot_orders::end_restore>(&order);
  return restored != nullptr ? !restored->is_recovery
                             : std::holds_alternative<slot_orders::remove>(order);
}

result<void> quarantine_stream(node_storage& node, const disk_job& job) {
  const local_stream& local = job.stream;
  const auto* assigned = std::get_if<slot_orders::assign>(&job.order);
  if (assigned != nullptr && local.is_held_copy() && local.heir == assigned->stream->id
      && is_as_imported(node, local))
    return remove_stream_folder(node, local.meta.id);
  const auto moved = node.directory->quarantine(local.meta.id, job.step.reason);
  if (!moved) return moved.error();
  log::error("Stream '{} > {}': {}", job.account, job.name, *moved);
  node.watch->on_quarantined();
  return {};
}

/// It may have ended before its member was in doubt, and the next start would count as old again.
void settle_removed_group(const node_storage& node, const disk_job& job) {
  const step_kind kind = job.step.kind;
  const std::uint64_t group =
      (kind == step_kind::drop_group ? job.step.meta : job.stream.meta).group;
  if (node.lineage && group != 0
      && (kind == step_kind::drop_group || kind == step_kind::regroup
          || std::holds_alternative<slot_orders::quarantine>(job.order)))
    node.lineage->settle(raft::group_id{group});
}

template <class T, class Place>
result<void> keep_value(result<T> made, Place& in) {
  if (!made) return made.error();
  in = std::move(*made);
  return {};
}

result<void> run_step(const manager_parts& parts, disk_job& job) {
  node_storage& node = *parts.storage;
  const storage::stream_meta& meta = job.step.meta;
  switch (job.step.kind) {
  case step_kind::create_folder:
    return keep_value(node.directory->create(meta), job.done.stored);
  case step_kind::store_restored:
  case step_kind::replace_config:
    return node.directory->update(meta);
  case step_kind::store_config:
    return with_reserve(node, [&](auto& store) { return store.update(meta); });
  case step_kind::record_empty_start:
    return node.watch->add_empty_start(meta, node.directory->directory_of(meta.id));
  case step_kind::remove_folder:
    if (!ends_objects(job.order)) return remove_stream_folder(node, meta.id);
    return with_reserve(node, [&](auto&) { return node.delete_stream(meta); });
  case step_kind::quarantine:
    return quarantine_stream(node, job);
  case step_kind::open_files:
    return open_and_spawn(parts, job);
  case step_kind::regroup:
    return regroup_stream(parts, job.done.stored.emplace(job.stream.meta), meta, job.carried);
  case step_kind::drop_group:
    return reset_group(*node.log, raft::group_id{meta.group});
  case step_kind::read_consumers:
    return keep_value(
        held_consumers(node, job.stream, std::get<hand_over_copy>(job.order).asked.after),
        job.consumers);
  default:
    invariant(job.step.kind == step_kind::complete_copy);
    return keep_value(complete_held_copy(node, job.stream,
                                         std::move(std::get<release_copy>(job.order).consumers)),
                      job.done.stored);
  }
}

} // namespace

void carry_out(const manager_parts& parts, disk_job& job) {
  if (std::exchange(job.follows_failure, false)) {
    parts.storage->commits->drain();
    parts.tools->reopenings->await(parts.storage->directory->directory_of(job.stream.meta.id));
  }
  job.done.how = run_step(parts, job);
  if (job.done.how) settle_removed_group(*parts.storage, job);
  job.done.has_more_consumers = job.consumers.has_more;
}

result<stream_place> place_of(const node_storage& node, const storage::stream_meta& meta,
                              const stream_config& config,
                              std::shared_ptr<storage::file_system> memory) {
  stream_place out{node.disk, {}};
  out.store.stream_id = meta.id;
  out.store.key = meta.key;
  out.store.segment_bytes = node.setup.segment_bytes;
  out.store.recent_bytes = node.setup.recent_bytes;
  out.store.group_size = node.setup.group_size;
  out.store.withholds_page = node.setup.withholds_page;
  out.store.first = stream_seq{std::max<std::uint64_t>(config.first_seq, 1)};
  if (meta.id != 0) {
    if (out.store.segment_bytes == 0) out.store.segment_bytes = node.setup.file_segment_bytes;
    out.store.directory = node.directory->directory_of(meta.id);
    out.store.on_lost = node.watch->listener(meta, out.store.directory);
    out.store.on_read_failure = read_failure_listener(meta);
    if (node.setup.pages) out.store.cache = node.setup.cache;
    if (node.cold) out.store.cold = cold_access_for(node.cold, {meta.account, meta.name});
    out.store.on_bad_index = [](const std::string& path) {
      log::warn("JetStream: the index file \"{}\" is damaged or missing, and is built anew", path);
    };
    return out;
  }
  out.files = memory ? std::move(memory) : std::make_shared<storage::memory_file_system>();
  out.store.kind = storage::medium::memory;
  out.store.directory = "/";
  if (auto ok = out.files->make_directory(out.store.directory); !ok) return ok.error();
  return out;
}

} // namespace troupe::jetstream
