#include "actors/jetstream/imported/held_copies.hpp"

#include <mutex>
#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "storage/consumer_log.hpp"
#include "storage/tools/inspection.hpp"

namespace troupe::jetstream {
namespace {

/// A consumer may be ahead of the messages of its own copy.
constexpr stream_seq keeps_all_deliveries{INT64_MAX};

error no_held_copy() { return {errc::not_found, "the imported copy is no longer held"}; }

/// The import has left each with the configuration for a server alone.
void restore_replicas(storage::stored_consumer& consumer, const storage::copy_origin& origin) {
  const auto wanted = origin.consumer_replicas.find(consumer.name);
  if (wanted == origin.consumer_replicas.end()) return;
  if (auto config = read_consumer_config(consumer.config)) {
    config->num_replicas = wanted->second;
    consumer.config = to_json(*config);
  }
}

} // namespace

held_copies::held_copies(const manager_parts& parts, stream_supervisor& supervisor)
    : parts_(parts), catalog_(*parts.catalog), supervisor_(supervisor) {
  for (auto& [account, of] : catalog_.accounts)
    for (auto& [name, stream] : of.streams) {
      const result<void> loaded = stream.meta.domain == 0 ? load(stream) : result<void>{};
      if (loaded) continue;
      const std::lock_guard lock(catalog_.mutex);
      stream.held = std::make_shared<const import_hold>(
          import_hold{{}, loaded.error().context + "; import it into an empty folder again"});
    }
}

result<void> held_copies::load(stream_entry& stream) {
  const node_storage& store = *parts_.storage;
  auto origin = storage::read_origin(*store.disk, directory_of(stream), store.keys);
  if (!origin) return origin.error();
  std::optional<storage::copy_origin>& found = *origin;
  if (!found) return {};
  const bool has_all = std::ssize(found->servers) >= found->replicas;
  if (!parts_.tools->cluster) {
    if (!has_all)
      log::warn("Stream '{} > {}' had {} replicas in nats-server. This server is in no cluster, "
                "and serves it without the messages and consumers that only the others had",
                stream.meta.account, stream.meta.name, found->replicas);
    return storage::remove_origin(*store.disk, directory_of(stream));
  }
  {
    const std::lock_guard lock(catalog_.mutex);
    stream.held = std::make_shared<const import_hold>(import_hold{std::move(*found)});
  }
  return has_all ? complete(stream, {}) : result<void>{};
}

std::string held_copies::directory_of(const stream_entry& stream) const {
  return parts_.storage->directory->directory_of(stream.meta.id);
}

stream_ref held_copies::find(const held_copy& which) const {
  const auto of = catalog_.accounts.find(which.account);
  stream_entry* const stream =
      of == catalog_.accounts.end() ? nullptr : of->second.find(which.name);
  if (stream == nullptr || !stream->is_held_copy()) return {};
  return {&of->second, stream};
}

result<consumers_by_name> held_copies::consumers_of(const stream_entry& stream) const {
  const auto log = storage::consumer_log::open(*parts_.storage->disk, directory_of(stream),
                                               keeps_all_deliveries, stream.meta.key);
  if (!log) return log.error();
  for (const std::string& note : (*log)->notes())
    log::error("Stream '{} > {}': {}", stream.meta.account, stream.meta.name, note);
  consumers_by_name out;
  for (storage::stored_consumer& one : (*log)->take_consumers()) {
    restore_replicas(one, stream.held->origin);
    std::string name = one.name;
    out.emplace(std::move(name), std::move(one));
  }
  return out;
}

result<consumer_page> held_copies::hand_over(const consumers_call& asked) {
  constexpr std::size_t page_bytes = 2 << 20;
  stream_entry* const stream = find(asked.heir).stream;
  if (stream == nullptr) return no_held_copy();
  auto all = consumers_of(*stream);
  if (!all) return all.error();
  consumer_page out;
  auto next = all->upper_bound(asked.after);
  for (std::size_t bytes = 0; next != all->end() && bytes < page_bytes; ++next) {
    const storage::stored_consumer& one = out.consumers.emplace_back(std::move(next->second));
    bytes += sizeof one + one.config.size()
             + one.state.pending.size() * sizeof(storage::pending_message);
  }
  out.has_more = next != all->end();
  const storage::copy_extent& own = stream->held->origin.extent;
  const std::lock_guard lock(catalog_.mutex);
  if (!out.has_more && is_same_stream(own, asked.heir.extent) && own.last <= asked.heir.extent.last)
    stream->heir = asked.heir.id;
  return out;
}

result<void> held_copies::store_consumers(const stream_entry& stream,
                                          std::vector<storage::stored_consumer> theirs) const {
  auto all = consumers_of(stream);
  if (!all) return all.error();
  for (storage::stored_consumer& one : theirs)
    merge_consumer(*all, std::move(one));
  const auto opened = storage::consumer_log::open(*parts_.storage->disk, directory_of(stream),
                                                  keeps_all_deliveries, stream.meta.key);
  if (!opened) return opened.error();
  storage::consumer_log& log = **opened;
  for (const auto& [name, one] : *all) {
    const bool is_new = one.number == storage::consumer_number{};
    if (!is_new) log.update(one.number, one.config);
    log.reset(is_new ? log.create(name, one.config, one.created) : one.number, one.state);
  }
  const auto job = log.take_job();
  if (!job) return {};
  if (auto done = job->run(); !done) return done;
  if (job->disk_is_full()) return error{errc::limit_exceeded, "no space left on the disk"};
  return {};
}

result<void> held_copies::complete(stream_entry& stream,
                                   std::vector<storage::stored_consumer> theirs) {
  auto config = read_stream_config(stream.meta.config);
  if (!config) return config.error();
  config->num_replicas = stream.held->origin.replicas;
  storage::stream_meta changed = stream.meta;
  changed.config = to_json(*config);
  if (auto done = store_consumers(stream, std::move(theirs)); !done) return done;
  if (auto done = parts_.storage->directory->update(changed); !done) return done;
  if (auto done = storage::remove_origin(*parts_.storage->disk, directory_of(stream)); !done)
    return done;
  const std::lock_guard lock(catalog_.mutex);
  stream.meta = std::move(changed);
  stream.held.reset();
  stream.offline.clear();
  return {};
}

result<void> held_copies::release(const release_copy& order) {
  const stream_ref found = find(order.which);
  if (found.stream == nullptr || found.stream->meta.id != order.which.id) return no_held_copy();
  if (auto done = complete(*found.stream, order.consumers); !done) return done;
  if (!found.of->share.empty()) supervisor_.open_entries({&found, 1}, node_phase::running);
  if (parts_.on_unlisted) parts_.on_unlisted();
  return {};
}

bool held_copies::has_heir(const stream_entry& local, std::uint64_t id) const {
  if (!local.is_held_copy() || local.heir != id) return false;
  // A release that does not know the file `origin` may have served the stream.
  storage::dry_run_file_system unchanged{*parts_.storage->disk};
  storage::inspected_stream stream{local.meta, directory_of(local), nullptr, {}, {}};
  return storage::open_inspected(unchanged, stream)
         && value(stream.store->totals().last) <= local.held->origin.extent.last;
}

} // namespace troupe::jetstream
