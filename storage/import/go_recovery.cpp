#include "storage/import/go_recovery.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "storage/import/go_consumer_replay.hpp"
#include "storage/import/go_stream.hpp"
#include "storage/import/go_stream_log.hpp"

namespace troupe::storage {
namespace {

bool has_files(file_system& files, const std::string& folder) {
  const auto entries = files.list(folder);
  return entries && !entries->empty();
}

std::string go_label(const std::string& account, const std::string& stream,
                     const std::string& consumer = {}) {
  return account + " > " + stream + ": "
         + (consumer.empty() ? "" : "consumer " + go_quote(consumer) + ": ");
}

/// A stream with one replica stages an atomic batch in a folder, and then copies it.
bool ends_within_batch(file_system& files, const go_folder& folder) {
  if (!has_files(files, folder.path + "/batches")) return false;
  bool is_within = false;
  const auto note = [&](const message_view& m) {
    is_within =
        find_header(m.headers, "Nats-Batch-Id") && !find_header(m.headers, "Nats-Batch-Commit");
  };
  return read_go_messages(files, folder.path, folder.name, {note, {}}) && is_within;
}

} // namespace

struct go_recovery::survey {
  std::vector<std::string> lines;
  std::set<const go_placement*> held;
  /// The store does not name its server, which is a peer of all that it holds.
  std::optional<std::set<std::string>> own_peer;

  void lacks(const std::string& label, const std::string& what) {
    lines.push_back(label + "only nats-server's Raft log has " + what);
  }
  void cannot_read(const std::string& label, const std::string& folder, const error& why) {
    lines.push_back(label + "the Raft log " + folder + " cannot be read: " + why.context);
  }
};

go_recovery::go_recovery(file_system& files, const go_store& store) : files_(files), store_(store) {
  const auto is_stale = [&](const std::string& folder) { return has_stale_index(files, folder); };
  has_crashed_ = std::ranges::any_of(store.streams, is_stale, &go_folder::path);
  if (store.meta_group.empty()) return;
  assignments_ = read_go_assignments(files, store.meta_group);
  const auto groups = files.list(store.meta_group.substr(0, store.meta_group.rfind('/')));
  if (!groups) {
    assignments_ = groups.error();
    return;
  }
  for (const directory_entry& group : *groups) {
    if (group.name.starts_with('.')) continue;
    groups_.insert(group.name);
    has_crashed_ = has_crashed_ || is_stale(log_folder(group.name));
  }
}

std::string go_recovery::log_folder(const std::string& group) const {
  return store_.meta_group.substr(0, store_.meta_group.rfind('/') + 1) + group;
}

const go_assignment* go_recovery::assignment_of(const go_folder& folder) const {
  if (!assignments_) return nullptr;
  const auto found = assignments_->find({folder.account, folder.name});
  return found == assignments_->end() ? nullptr : &found->second;
}

// Consumers.

result<go_stream_setup> go_recovery::read_setup(const go_folder& folder) const {
  auto setup = read_go_setup(files_, folder);
  const go_assignment* const assigned = assignment_of(folder);
  if (!has_crashed_ || !setup || assigned == nullptr || setup->replicas <= 1) return setup;
  for (go_consumer& consumer : setup->consumers)
    if (const auto at = assigned->consumers.find(consumer.name); at != assigned->consumers.end())
      (void)replay(at->second, consumer); // find_missing() names an unreadable log
  return setup;
}

/// An entry that was not committed does no harm: a client has sent that ack, and that delivery is
/// repeated.
result<void> go_recovery::replay(const go_placement& placed, go_consumer& consumer) const {
  if (placed.peers.size() <= 1 || !has_log(placed)) return {};
  go_consumer_replay log{consumer.config, consumer.state};
  bool has_reset = false;
  const auto apply = [&](go_op op, std::string_view data) {
    has_reset = has_reset || op == go_op::reset;
    return log.apply(op, data);
  };
  auto done = read_go_group(files_, log_folder(placed.group), apply);
  consumer.state = log.state();
  consumer.has_state = consumer.has_state || has_reset || consumer.state != consumer_state{};
  return done;
}

// What cannot be replayed.

std::vector<std::string> go_recovery::find_missing() const {
  survey found;
  const bool compares_assignments = has_crashed_ && assignments_ && !store_.meta_group.empty();
  if (has_crashed_ && !assignments_) found.cannot_read({}, store_.meta_group, assignments_.error());
  for (const go_folder& folder : store_.streams) {
    compare_messages(folder, found);
    if (compares_assignments) compare_assignments(folder, found);
  }
  if (compares_assignments) find_uncreated(found);
  return std::move(found.lines);
}

/// Damage of the stream's own files is left to its import.
void go_recovery::compare_messages(const go_folder& folder, survey& found) const {
  const std::string label = go_label(folder.account, folder.name);
  if (ends_within_batch(files_, folder))
    found.lines.push_back(label + "nats-server has stored only a part of its last atomic batch");
  const go_assignment* const assigned = assignment_of(folder);
  if (assigned == nullptr || !has_log(assigned->stream)) return;
  go_stream_log log;
  const std::string path = log_folder(assigned->stream.group);
  const auto add = [&](go_op op, std::string_view data) { return log.add_entry(op, data); };
  if (const auto done = read_go_group(files_, path, add); !done)
    return found.cannot_read(label, path, done.error());
  if (!has_crashed_ && !log.has_changes()) return;
  const auto add_acks = [&](go_op op, std::string_view data) {
    return log.add_worker_entry(op, data);
  };
  if (const auto config = read_stream_config(assigned->stream.config);
      config && config->retention == retention_policy::workqueue)
    for (const auto& [name, placed] : assigned->consumers)
      if (has_log(placed)) (void)read_go_group(files_, log_folder(placed.group), add_acks);
  const auto end = read_go_messages(files_, folder.path, folder.name,
                                    {[&](const message_view& m) { log.add_stored(m); }, {}});
  const std::string missing = end ? log.missing(end->last, end->last_time) : "";
  if (!missing.empty()) found.lacks(label, missing);
}

void go_recovery::compare_assignments(const go_folder& folder, survey& found) const {
  const go_assignment* const assigned = assignment_of(folder);
  if (assigned == nullptr)
    return found.lacks(go_label(folder.account, folder.name), "its deletion");
  compare_placement(go_label(folder.account, folder.name), folder.path, assigned->stream, found);
  auto setup = read_go_setup(files_, folder);
  if (!setup) return;
  for (go_consumer& consumer : setup->consumers) {
    const std::string label = go_label(folder.account, folder.name, consumer.name);
    const auto at = assigned->consumers.find(consumer.name);
    if (at == assigned->consumers.end()) {
      if (!consumer.config.direct) found.lacks(label, "its deletion");
      continue;
    }
    compare_placement(label, folder.path + "/obs/" + consumer.name, at->second, found);
    if (const auto done = replay(at->second, consumer); !done)
      found.cannot_read(label, log_folder(at->second.group), done.error());
  }
}

void go_recovery::compare_placement(const std::string& label, const std::string& path,
                                    const go_placement& placed, survey& found) const {
  found.held.insert(&placed);
  if (placed.storage == go_storage::memory) return;
  if (!found.own_peer) found.own_peer = placed.peers;
  std::erase_if(*found.own_peer, [&](const std::string& id) { return !placed.peers.contains(id); });
  if (placed.peers.size() > 1 && !has_log(placed))
    return found.lacks(label, "its new replicas, or a successor of the same name");
  if (const auto meta = read_file(files_, path + "/meta.inf"); meta && lacks_update(placed, *meta))
    found.lacks(label, "its last update");
}

void go_recovery::find_uncreated(survey& found) const {
  const auto is_uncreated = [&](const go_placement& placed) {
    if (placed.storage == go_storage::memory || found.held.contains(&placed)) return false;
    return has_log(placed)
           || (found.own_peer && std::ranges::includes(placed.peers, *found.own_peer));
  };
  for (const auto& [key, assigned] : *assignments_) {
    if (is_uncreated(assigned.stream)) found.lacks(go_label(key.first, key.second), "its creation");
    if (!found.held.contains(&assigned.stream)) continue;
    for (const auto& [name, placed] : assigned.consumers)
      if (placed.is_durable && is_uncreated(placed))
        found.lacks(go_label(key.first, key.second, name), "its creation");
  }
}

} // namespace troupe::storage
