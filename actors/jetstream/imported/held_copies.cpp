#include "actors/jetstream/imported/held_copies.hpp"

#include <utility>

#include "actors/jetstream/imported/copy_choice.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "storage/consumer_log.hpp"
#include "storage/tools/inspection.hpp"

namespace troupe::jetstream {
namespace {

/// A consumer may be ahead of the messages of its own copy.
constexpr stream_seq keeps_all_deliveries{INT64_MAX};

/// The import has left each with the configuration for a server alone.
void restore_replicas(storage::stored_consumer& consumer, const storage::copy_origin& origin) {
  const auto wanted = origin.consumer_replicas.find(consumer.name);
  if (wanted == origin.consumer_replicas.end()) return;
  if (auto config = read_consumer_config(consumer.config)) {
    config->num_replicas = wanted->second;
    consumer.config = to_json(*config);
  }
}

std::string folder_of_copy(const node_storage& store, const local_stream& stream) {
  return store.directory->directory_of(stream.meta.id);
}

result<consumers_by_name> consumers_of(const node_storage& store, const local_stream& stream) {
  const auto log = storage::consumer_log::open(*store.disk, folder_of_copy(store, stream),
                                               keeps_all_deliveries, stream.meta.key);
  if (!log) return log.error();
  for (const std::string& note : (*log)->notes())
    log::error("Stream '{} > {}': {}", stream.meta.account, stream.meta.name, note);
  consumers_by_name out;
  for (storage::stored_consumer& one : (*log)->take_entries()) {
    if (!storage::outlasts(one, storage::stream_passage::import)) continue;
    restore_replicas(one, stream.held->origin);
    std::string name = one.name;
    out.emplace(std::move(name), std::move(one));
  }
  return out;
}

result<void> store_consumers(const node_storage& store, const local_stream& stream,
                             std::vector<storage::stored_consumer> theirs) {
  auto all = consumers_of(store, stream);
  if (!all) return all.error();
  for (storage::stored_consumer& one : theirs)
    merge_consumer(*all, std::move(one));
  const auto opened = storage::consumer_log::open(*store.disk, folder_of_copy(store, stream),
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

result<void> load_origin(const node_storage& store, bool is_clustered, local_stream& stream) {
  auto origin = storage::read_origin(*store.disk, folder_of_copy(store, stream), store.keys);
  if (!origin) return origin.error();
  std::optional<storage::copy_origin>& found = *origin;
  if (!found) return {};
  const bool has_all = std::ssize(found->servers) >= found->replicas;
  if (!is_clustered) {
    if (!has_all)
      log::warn("Stream '{} > {}' had {} replicas in nats-server. This server is in no cluster, "
                "and serves it without the messages and consumers that only the others had",
                stream.meta.account, stream.meta.name, found->replicas);
    return storage::remove_origin(*store.disk, folder_of_copy(store, stream));
  }
  stream.held = std::make_shared<const import_hold>(import_hold{std::move(*found)});
  if (!has_all) return {};
  auto completed = complete_held_copy(store, stream, {});
  if (!completed) return completed.error();
  stream.meta = std::move(*completed);
  stream.held.reset();
  return {};
}

} // namespace

void load_import_hold(const node_storage& store, bool is_clustered, local_stream& stream) {
  if (stream.meta.domain != 0) return;
  if (const result<void> loaded = load_origin(store, is_clustered, stream); !loaded)
    stream.held = std::make_shared<const import_hold>(
        import_hold{{}, loaded.error().context + "; import it into an empty folder again"});
}

result<consumer_page> held_consumers(const node_storage& store, const local_stream& stream,
                                     const std::string& after) {
  constexpr std::size_t page_bytes = 2 << 20;
  auto all = consumers_of(store, stream);
  if (!all) return all.error();
  consumer_page out;
  auto next = all->upper_bound(after);
  for (std::size_t bytes = 0; next != all->end() && bytes < page_bytes; ++next) {
    const storage::stored_consumer& one = out.consumers.emplace_back(std::move(next->second));
    bytes += sizeof one + one.config.size()
             + one.state.pending.size() * sizeof(storage::pending_message);
  }
  out.has_more = next != all->end();
  return out;
}

result<storage::stream_meta> complete_held_copy(const node_storage& store,
                                                const local_stream& stream,
                                                std::vector<storage::stored_consumer> theirs) {
  auto config = read_stream_config(stream.meta.config);
  if (!config) return config.error();
  config->num_replicas = stream.held->origin.replicas;
  storage::stream_meta changed = stream.meta;
  changed.config = to_json(*config);
  if (auto done = store_consumers(store, stream, std::move(theirs)); !done) return done.error();
  if (auto done = store.directory->update(changed); !done) return done.error();
  if (auto done = storage::remove_origin(*store.disk, folder_of_copy(store, stream)); !done)
    return done.error();
  return changed;
}

bool is_as_imported(const node_storage& store, const local_stream& stream) {
  storage::dry_run_file_system unchanged{*store.disk};
  storage::inspected_stream files{stream.meta, folder_of_copy(store, stream), nullptr, {}, {}};
  return storage::open_inspected(unchanged, files)
         && value(files.store->totals().last) <= stream.held->origin.extent.last;
}

} // namespace troupe::jetstream
