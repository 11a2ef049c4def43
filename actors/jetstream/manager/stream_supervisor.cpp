#include "actors/jetstream/manager/stream_supervisor.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <exception>
#include <utility>

#include "actors/jetstream/api/stream_link.hpp"
#include "actors/jetstream/manager/ask_streams.hpp"
#include "actors/jetstream/manager/in_parallel.hpp"
#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/jetstream/replica/stream_replica.hpp"
#include "actors/jetstream/report/stream_tally.hpp"
#include "actors/jetstream/stream/single_role.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/log_writer.hpp"
#include "actors/reactor/machine_port.hpp"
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

catalog_place place_in_catalog(const stream_entry& stream, const stream_tools& tools) {
  if (!tools.cluster || stream.meta.domain == 0) return {};
  catalog_place out{stream.id(), stream.meta.version, {}, stream.wish};
  for (const std::uint64_t peer : stream.meta.peers)
    out.holders.push_back(raft::node_id{peer});
  return out;
}

/// Empty if the stream can run on this node.
std::string obstacle_to(const stream_entry& stream, const stream_config& config,
                        const stream_tools& tools) {
  if (stream.held) return stream.held->failure;
  // In a cluster it may be waiting for servers.
  if (stream.meta.group == 0)
    return config.num_replicas > 1 && stream.meta.domain == 0 && !tools.cluster
               ? "unsupported configuration: replicas"
               : "";
  if (!tools.cluster)
    return "it is replicated, and this server has no cluster, server_name or system account";
  if (std::ranges::count(stream.meta.peers, value(tools.cluster->self)) == 0)
    return "it is the replica of another server";
  return {};
}

template <class Role>
std::unique_ptr<stream_role> make_role(const role_parts& parts) {
  return std::make_unique<Role>(parts);
}

void choose_role(stream_setup& setup) {
  setup.make_role = setup.group ? make_role<stream_replica> : make_role<single_role>;
  setup.make_observer = [](stream_setup& of) -> std::unique_ptr<stream_observer> {
    return std::make_unique<stream_tally>(of);
  };
  if (setup.group && setup.group->stored.checkpoint)
    setup.store.synced = promised_by(*setup.group->stored.checkpoint).last();
}

} // namespace

stream_supervisor::stream_supervisor(const manager_parts& parts,
                                     std::function<void(stream_failed)> on_failure)
    : parts_(parts), catalog_(*parts.catalog), on_failure_(std::move(on_failure)) {
  storage::store_directory& directory = *parts_.storage->directory;
  for (const storage::stream_meta& meta : directory.streams()) {
    if (meta.config.empty() && meta.unsupported.empty()) {
      log::warn("Stream '{} > {}': removing an unfinished restore", meta.account, meta.name);
      if (auto ok = directory.remove(meta.id); !ok) log::error("{}", ok.error().context);
      continue;
    }
    storage::stream_meta& known = catalog_.accounts[meta.account].streams[meta.name].meta;
    if (known.id != 0) {
      log::error("Stream '{} > {}' is stored twice, in {} and {}: only the newer one is opened",
                 meta.account, meta.name, directory.directory_of(known.id),
                 directory.directory_of(meta.id));
      const storage::stream_meta& older = known.created < meta.created ? known : meta;
      parts_.storage->watch->add_stored_twice(older, directory.directory_of(older.id));
    }
    if (known.id == 0 || known.created < meta.created) known = meta;
  }
}

void stream_supervisor::set_offline(stream_entry& stream, const std::string& reason,
                                    errc kind) const {
  log::error("Stream '{} > {}' is offline: {}", stream.meta.account, stream.meta.name, reason);
  const std::lock_guard lock(catalog_.mutex);
  stream.actor = nullptr;
  stream.offline = reason;
  stream.is_unsupported = kind == errc::unsupported;
}

result<stream_place>
stream_supervisor::place_of(const storage::stream_meta& meta, const stream_config& config,
                            std::shared_ptr<storage::file_system> memory) const {
  stream_place out{parts_.storage->disk, {}};
  out.store.stream_id = meta.id;
  out.store.key = meta.key;
  out.store.segment_bytes = parts_.storage->setup.segment_bytes;
  out.store.recent_bytes = parts_.storage->setup.recent_bytes;
  out.store.first = stream_seq{std::max<std::uint64_t>(config.first_seq, 1)};
  if (meta.id != 0) {
    out.store.directory = parts_.storage->directory->directory_of(meta.id);
    out.store.on_lost = parts_.storage->watch->listener(meta, out.store.directory);
    return out;
  }
  out.files = memory ? std::move(memory) : std::make_shared<storage::memory_file_system>();
  out.store.kind = storage::medium::memory;
  out.store.directory = "/";
  if (auto ok = out.files->make_directory(out.store.directory); !ok) return ok.error();
  return out;
}

result<void> stream_supervisor::spawn(opening& what) const {
  const storage::stream_meta& meta = what.stream->meta;
  auto link =
      std::make_shared<stream_link>(parts_.front, meta.account, meta.name, what.of->consumers);
  const stream_config& config = *what.of->registry.find(meta.name);
  stream_succession before = std::exchange(what.stream->successor, {});
  const auto place = place_of(meta, config, what.files ? what.files : before.files);
  if (!place) return place.error();
  stream_setup p;
  p.tools = parts_.tools;
  p.account = what.of->it;
  p.manager = link;
  what.stream->files = p.files = place->files;
  p.inherited_ids = std::move(before.legacy.ids);
  p.store = place->store;
  p.config = config;
  const std::int64_t replicas = what.stream->replicas();
  p.limits = limits_of(*what.of, replicas);
  p.usage =
      std::make_unique<stream_usage>(catalog_.usage, what.of->usage.at(replicas), config.storage);
  p.facts = parts_.facts;
  p.facts.created = api_time::at(meta.created);
  p.place = place_in_catalog(*what.stream, *parts_.tools);
  p.facts.cluster->is_in_catalog = p.place.id != 0;
  if (meta.group != 0) join_group(*what.stream, p);
  if (p.group && before.founds) {
    p.group->peers = {parts_.tools->cluster->self};
    p.group->is_sound = true;
  }
  choose_role(p);
  auto spawned = spawn_stream(link->gate().home(), std::move(p));
  if (!spawned) return spawned.error();
  what.open_now = std::move(spawned->open_now);
  stream_handle& actor = spawned->handle;
  actor->attach_functor([tell = on_failure_, system = parts_.system, account = meta.account,
                         name = meta.name, id = actor.id()](const caf::error& why) {
    if (why != caf::exit_reason::user_shutdown) tell({account, name, system->render(why), id});
  });
  const std::lock_guard lock(catalog_.mutex);
  what.stream->actor = std::move(actor);
  what.stream->link = std::move(link);
  what.stream->offline.clear();
  what.stream->is_unsupported = false;
  what.stream->started = std::chrono::steady_clock::now();
  return {};
}

void stream_supervisor::join_group(stream_entry& stream, stream_setup& setup) const {
  group_setup& group = setup.group.emplace();
  group.id = raft::group_id{stream.meta.group};
  for (const std::uint64_t peer : stream.meta.peers)
    group.peers.push_back(raft::node_id{peer});
  group.standing = stream.standing;
  group.is_sound = std::exchange(stream.is_sound, false);
  if (stream.meta.id != 0) group.stored = parts_.tools->cluster->log->load(group.id);
  if (stream.meta.id == 0 || stream.meta.group == stream.meta.id) return;
  group.report_empty_start = [watch = parts_.storage->watch, meta = stream.meta,
                              directory = setup.store.directory] {
    if (auto ok = watch->add_empty_start(meta, directory); !ok)
      log::error("Stream '{} > {}' starts empty, and cannot record that: {}", meta.account,
                 meta.name, ok.error().context);
  };
}

void stream_supervisor::open(std::span<opening> streams, node_phase phase) {
  for_each_in_parallel(streams.size(), [&](std::size_t i) {
    try {
      if (auto ok = spawn(streams[i]); !ok)
        set_offline(*streams[i].stream, ok.error().context, ok.error().code);
    } catch (const std::exception& e) {
      set_offline(*streams[i].stream, e.what());
    }
  });
  std::vector<stream_handle> actors;
  std::vector<opening*> asked;
  for (opening& one : streams) {
    if (!one.stream->actor) continue;
    if (phase == node_phase::running) {
      actors.push_back(one.stream->actor);
      asked.push_back(&one);
      continue;
    }
    one.open_now();
  }
  ask_streams<stream_info_ptr>(
      *parts_.system, actors, open_stream{}, caf::infinite,
      [&](std::size_t i, const stream_info_ptr& info) { asked[i]->info = info; });
}

void stream_supervisor::open_all(std::span<account_entry* const> accounts, node_phase phase) {
  std::vector<stream_ref> streams;
  for (account_entry* of : accounts)
    for (auto& [name, stream] : of->streams)
      streams.push_back({of, &stream});
  open_entries(streams, phase);
}

void stream_supervisor::enroll(account_entry& of, stream_entry& stream,
                               const stream_config& config) const {
  std::unique_lock lock(catalog_.mutex);
  of.registry.put(config);
  stream.tier = std::max<std::int64_t>(config.num_replicas, 1);
  const bool is_new_tier =
      of.usage.try_emplace(stream.replicas(), std::make_shared<usage_meter>()).second;
  lock.unlock();
  if (is_new_tier) update_limits(of);
}

void stream_supervisor::open_entries(std::span<const stream_ref> streams, node_phase phase) {
  std::vector<opening> able;
  for (const auto& [of, stream] : streams) {
    const auto config = read_stream_config(stream->meta.config);
    const std::string fault = config ? stream->meta.unsupported : config.error().context;
    if (!fault.empty()) {
      enroll(*of, *stream, outline_stream_config(stream->meta.name, stream->meta.config));
      set_offline(*stream, unsupported_text(fault), errc::unsupported);
      continue;
    }
    if (config->name != stream->meta.name) {
      set_offline(*stream, "unsupported configuration: it names another stream");
      continue;
    }
    enroll(*of, *stream, *config);
    if (const std::string why = obstacle_to(*stream, *config, *parts_.tools); !why.empty()) {
      set_offline(*stream, why);
    } else if (stream->held) {
      const std::lock_guard lock(catalog_.mutex);
      stream->offline = awaits_copies_text;
    } else {
      able.push_back({of, stream});
    }
  }
  open(able, phase);
}

void stream_supervisor::finish(std::span<const stream_handle> streams, bool deleted) const {
  order_streams(*parts_.system, streams, finish_stream{deleted});
}

void stream_supervisor::close_all(std::span<account_entry* const> accounts) {
  std::vector<stream_handle> actors;
  for (account_entry* of : accounts) {
    const std::lock_guard lock(catalog_.mutex);
    for (auto& [name, stream] : of->streams)
      if (stream.actor) actors.push_back(std::exchange(stream.actor, nullptr));
    std::erase_if(of->streams, [](const auto& one) {
      return (one.second.meta.id == 0 && !one.second.is_listed) || one.second.restoring;
    });
    of->registry = {};
    // A node that stops passes requests on while its streams hand over.
    if (!parts_.tools->cluster || !parts_.tools->cluster->is_stopping) of->share.clear();
  }
  finish(actors, false);
}

void stream_supervisor::update_limits(const account_entry& of) const {
  for (const auto& [replicas, meter] : of.usage) {
    // Without a tier, stored streams can be read and take no more. A plain limit counts each
    // replica.
    const jetstream_limits* limits = limits_for(of.share, replicas);
    const std::int64_t copies = of.share.contains("") ? replicas : 1;
    const auto part = [copies](std::int64_t limit) { return limit < 0 ? limit : limit / copies; };
    meter->memory.limit = limits != nullptr ? part(limits->max_memory) : 0;
    meter->disk.limit = limits != nullptr ? part(limits->max_storage) : 0;
  }
  for (const auto& [name, stream] : of.streams)
    if (stream.actor) caf::anon_send(stream.actor, limits_of(of, stream.replicas()));
}

consumer_limits stream_supervisor::limits_of(const account_entry& of, std::int64_t replicas) const {
  const jetstream_limits* limits = limits_for(of.share, replicas);
  return {limits != nullptr ? *limits : jetstream_limits{}, catalog_.server_limits(),
          catalog_.options.default_max_consumers, parts_.front->identity().level};
}

std::string stream_supervisor::consumers_beyond(const stream_handle& stream,
                                                const stream_config& next) const {
  const auto& limits = next.consumer_limits;
  std::string names;
  const auto exceeds = [](auto value, auto limit) {
    return limit > decltype(limit){} && value > limit;
  };
  const auto check = [&](std::size_t, const observe::stream_snapshot& report) {
    for (const consumer_info& one : report.consumers)
      if (exceeds(one.config.inactive_threshold, limits.inactive_threshold)
          || exceeds(one.config.max_ack_pending, limits.max_ack_pending))
        names.append(names.empty() ? "" : ", ").append(one.name);
  };
  report_streams(*parts_.system, {&stream, 1}, {true}, check);
  return names;
}

result<stream_entry*> stream_supervisor::reserve(account_entry& of, const stream_config& config,
                                                 bool restoring, std::int64_t created) {
  storage::stream_meta meta;
  meta.account = of.it->name();
  meta.name = config.name;
  meta.created = created != 0 ? created : observe::wall_nanoseconds();
  const std::string json = to_json(config);
  if (config.storage != storage_type::memory) {
    auto made = parts_.storage->directory->create(meta.account, meta.name, restoring ? "" : json,
                                                  meta.created);
    if (!made) return made.error();
    meta = std::move(*made);
  }
  meta.config = json;
  std::unique_lock lock(catalog_.mutex);
  stream_entry& stream = of.streams[config.name];
  stream.meta = std::move(meta);
  stream.restoring = restoring;
  stream.memory_id = random_seed() | std::uint64_t{1} << 63;
  lock.unlock();
  enroll(of, stream, config);
  return &stream;
}

result<stream_info_ptr> stream_supervisor::launch(account_entry& of, stream_entry& stream,
                                                  std::shared_ptr<storage::file_system> files) {
  result<void> stored;
  if (stream.restoring) {
    if (stream.meta.id != 0) stored = parts_.storage->directory->update(stream.meta);
    const std::lock_guard lock(catalog_.mutex);
    stream.restoring = false;
  }
  opening one{&of, &stream, std::move(files)};
  if (stored) open({&one, 1}, node_phase::running);
  if (one.info && parts_.on_unlisted) parts_.on_unlisted();
  if (one.info) return one.info;
  error why = stored ? error{errc::unavailable, stream.offline} : stored.error();
  if (why.context.empty()) why.context = "the stream failed at its start";
  if (auto ok = remove(of, {stream.meta.name}); !ok) log::error("{}", ok.error().context);
  return why;
}

result<void> stream_supervisor::replace_config(stream_entry& stream,
                                               const std::string& config) const {
  suspend(stream);
  storage::stream_meta changed = stream.meta;
  changed.config = config;
  if (changed.id != 0)
    if (auto ok = parts_.storage->directory->update(changed); !ok) {
      set_offline(stream, "its configuration cannot be stored: " + ok.error().context);
      return ok;
    }
  const std::lock_guard lock(catalog_.mutex);
  stream.meta = std::move(changed);
  return {};
}

result<stream_info_ptr> stream_supervisor::update(account_entry& of, stream_entry& stream,
                                                  storage::stream_meta changed,
                                                  const stream_config& config) {
  changed.config = to_json(config);
  if (changed.id != 0)
    if (auto ok = with_reserve(*parts_.storage, [&](auto& store) { return store.update(changed); });
        !ok)
      return ok.error();
  {
    const std::lock_guard lock(catalog_.mutex);
    stream.meta = std::move(changed);
  }
  if (!of.share.empty()) enroll(of, stream, config);
  if (!stream.actor) return stream_info_ptr{};
  caf::anon_send(stream.actor, limits_of(of, stream.replicas()));
  result<stream_info_ptr> out =
      error{errc::unavailable, "the stream failed and is being restarted"};
  ask_streams<stream_info_ptr>(
      *parts_.system, {&stream.actor, 1},
      std::make_shared<const change_stream>(change_stream{
          config, place_in_catalog(stream, *parts_.tools), of.usage.at(stream.replicas())}),
      caf::infinite, [&](std::size_t, const stream_info_ptr& info) { out = info; });
  return out;
}

result<void> stream_supervisor::remove(account_entry& of, const std::vector<std::string>& names) {
  std::vector<stream_handle> actors;
  for (const std::string& name : names)
    if (const stream_handle& actor = of.streams.at(name).actor) actors.push_back(actor);
  finish(actors, true);
  result<void> outcome;
  for (const std::string& name : names) {
    stream_entry& stream = of.streams.at(name);
    if (stream.meta.id != 0 && !stream.restoring)
      if (auto ok = with_reserve(*parts_.storage,
                                 [&](auto& store) { return store.remove(stream.meta.id); });
          !ok) {
        set_offline(stream, "it could not be deleted: " + ok.error().context);
        outcome = ok;
        continue;
      }
    const std::lock_guard lock(catalog_.mutex);
    of.registry.erase(name);
    of.streams.erase(name);
  }
  return outcome;
}

void stream_supervisor::suspend(stream_entry& stream) const {
  if (stream.actor) {
    stream.successor.files = stream.files.lock();
    const auto legacy = std::make_shared<stream_legacy>();
    order_streams(*parts_.system, {&stream.actor, 1}, finish_stream{false, legacy});
    stream.successor.legacy = std::move(*legacy);
  }
  const std::lock_guard lock(catalog_.mutex);
  stream.actor = nullptr;
  stream.offline.clear();
}

result<void> stream_supervisor::put_aside(account_entry& of, const std::string& name,
                                          std::string_view reason) {
  stream_entry& stream = of.streams.at(name);
  if (stream.meta.id == 0 || stream.restoring) {
    log::error("Stream '{} > {}' is dropped here: {}", stream.meta.account, name, reason);
    return remove(of, {name});
  }
  if (stream.actor) finish({&stream.actor, 1}, false);
  storage::store_directory& directory = *parts_.storage->directory;
  if (auto ok = directory.quarantine(stream.meta.id, reason); !ok) {
    set_offline(stream, std::string(reason));
    return ok;
  }
  log::error("Stream '{} > {}': {}", stream.meta.account, name, directory.notes().back());
  parts_.storage->watch->on_quarantined();
  const std::lock_guard lock(catalog_.mutex);
  of.registry.erase(name);
  of.streams.erase(name);
  return {};
}

void stream_supervisor::restart(const stream_failed& failure) {
  const auto of = catalog_.accounts.find(failure.account);
  stream_entry* stream = of == catalog_.accounts.end() ? nullptr : of->second.find(failure.stream);
  if (stream == nullptr || !stream->actor || stream->actor.id() != failure.actor) return;
  std::unique_lock lock(catalog_.mutex);
  stream_handle failed = std::exchange(stream->actor, nullptr);
  stream->last_error = failure.reason;
  const bool allowed = stream->restarts.spend(steady_now());
  lock.unlock();
  parts_.storage->commits->drain();
  failed = nullptr;
  if (!allowed) return set_offline(*stream, "it failed too often, last with: " + failure.reason);
  log::error("Stream '{} > {}' failed and is restarted {}: {}", failure.account, failure.stream,
             stream->meta.id == 0 && stream->meta.group == 0 ? "without its messages"
                                                             : "from storage",
             failure.reason);
  opening again{&of->second, stream};
  open({&again, 1}, node_phase::running);
}

} // namespace troupe::jetstream
