#include "actors/jetstream/manager/assigned_streams.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include "actors/jetstream/api/stream_link.hpp"
#include "actors/jetstream/manager/ask_streams.hpp"
#include "actors/jetstream/manager/in_parallel.hpp"
#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/jetstream/members/regrouping.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/log_writer.hpp"
#include "protocol/auth/nkey.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::string_view catalog_magic = "TRPcat\r\n";

/// The stream is on this node, and its account of operator mode is not loaded.
bool awaits_claims(const stream_catalog& local, const stream_assignment& stream) {
  const auto at = local.accounts.find(stream.account);
  if (at == local.accounts.end()) return false;
  const account_entry& of = at->second;
  return of.share.empty() && of.streams.contains(stream.name) && !(of.it && of.it->rules()->claims)
         && is_public_nkey(stream.account, nkey_role::account);
}

/// Why the local stream is not the catalog's; empty if it is.
std::string_view reason_to_put_aside(const stream_entry& local, const stream_assignment& stream,
                                     raft::node_id self) {
  if (local.id() != stream.id) return "the cluster has another stream of that name";
  const bool fits =
      local.meta.group == stream.group() || stream.group() == 0 || stream.moves.founder == self;
  return fits && has_node(stream.peers, self) ? "" : "the stream has gone on without this replica";
}

std::shared_ptr<const peer_wish> wish_of(const stream_assignment& stream, const apply_plan& plan) {
  if (!stream.is_changing()) return nullptr;
  const peer_change& change = stream.moves.change;
  auto wish = std::make_shared<peer_wish>();
  wish->wanted = change.wanted;
  wish->shown.created = api_time::at(change.began);
  if (const auto at = plan.clusters.find(change.wanted.front()); at != plan.clusters.end())
    wish->shown.name = at->second;
  if (const auto origin = read_stream_config(change.origin_config))
    wish->shown.origin = {origin->num_replicas, origin->placement};
  wish->on_reached = [tell = plan.on_reached,
                      which = stream_version{stream.account, stream.name, stream.version}] {
    tell(which);
  };
  return wish;
}

/// The meta actor waits for `done`, so an exception has to become an outcome.
template <class Outcome, class F>
void finish_order(const std::function<void(Outcome)>& done, Outcome failed, F work) {
  try {
    failed = work();
  } catch (const std::exception& e) {
    log::error("JetStream manager: {}", e.what());
  }
  done(std::move(failed));
}

} // namespace

void assigned_streams::carry_out(const local_order& order) {
  const error thrown{errc::unavailable, "the manager has failed; see the log"};
  if (const auto* domain = std::get_if<open_domain>(&order))
    return finish_order(domain->done, result<stored_meta>(thrown), [&] { return open(*domain); });
  if (const auto* plan = std::get_if<apply_plan>(&order))
    return finish_order(plan->done, plan_outcome{{}, {}, true}, [&] { return apply(*plan); });
  if (const auto* asked = std::get_if<report_node>(&order))
    return finish_order(asked->done, node_report{}, [&] { return report(asked->wanted); });
  if (const auto* dismissal = std::get_if<save_dismissal>(&order))
    return finish_order(dismissal->done, result<void>(thrown),
                        [&] { return parts_.storage->mark_removed(); });
  if (const auto* wanted = std::get_if<hand_over_copy>(&order))
    return finish_order(wanted->done, result<consumer_page>(thrown),
                        [&] { return copies_.hand_over(wanted->asked); });
  if (const auto* chosen = std::get_if<release_copy>(&order))
    return finish_order(chosen->done, result<void>(thrown),
                        [&] { return copies_.release(*chosen); });
  const auto& catalog = std::get<save_catalog>(order);
  finish_order(catalog.done, result<void>(thrown), [&] { return save(catalog); });
}

// The domain.

std::string assigned_streams::catalog_path() const {
  return parts_.storage->directory->path() + "/catalog";
}

result<stored_meta> assigned_streams::open(const open_domain& order) {
  if (parts_.storage->directory->identity().domain != value(order.domain))
    if (auto ok = begin_domain(order); !ok) return ok.error();
  auto snapshot = read_catalog(order.domain);
  if (!snapshot) return snapshot.error();
  return stored_meta{parts_.tools->cluster->log->load(raft::meta_group), std::move(*snapshot)};
}

/// The identity comes last: a founder that has it always finds itself as the only voter.
result<void> assigned_streams::begin_domain(const open_domain& order) {
  const cluster_tools& cluster = *parts_.tools->cluster;
  if (auto ok = storage::remove_file(*parts_.storage->disk, catalog_path()); !ok) return ok;
  const raft::node_id voter = order.founds ? cluster.self : raft::node_id{};
  if (auto ok = reset_group(*cluster.log, raft::meta_group, voter); !ok) return ok;
  return set_identity(order.domain, order.level);
}

/// No byte of a level is written before the store refuses the releases that lack it.
result<void> assigned_streams::set_identity(raft::domain_id domain, level_number level) const {
  cluster_tools& cluster = *parts_.tools->cluster;
  auto ok = parts_.storage->directory->set_identity({value(cluster.self), value(domain), level});
  if (ok) cluster.level.set(level);
  return ok;
}

result<void> assigned_streams::save(const save_catalog& order) const {
  node_storage& store = *parts_.storage;
  if (order.level > store.directory->identity().level) {
    if (auto ok = set_identity(order.snapshot.domain, order.level); !ok) return ok;
    log::info("JetStream cluster: this server uses protocol level {}", order.level);
  }
  const std::string content = encode_snapshot(order.snapshot, order.level);
  return storage::replace_file(*store.disk, catalog_path(),
                               storage::encode_sealed_file(catalog_magic, content, store.keys));
}

result<std::optional<catalog_snapshot>>
assigned_streams::read_catalog(raft::domain_id domain) const {
  using found = std::optional<catalog_snapshot>;
  node_storage& store = *parts_.storage;
  const auto bytes = storage::read_file(*store.disk, catalog_path());
  if (!bytes && bytes.error().code == errc::not_found) return found{};
  if (!bytes) return bytes.error();
  const auto content = storage::decode_sealed_file(catalog_magic, *bytes, store.keys);
  if (!content && content.error().code != errc::malformed)
    return error{content.error().code, catalog_path() + ": " + content.error().context};
  found snapshot = content ? decode_snapshot(*content) : std::nullopt;
  if (!snapshot || snapshot->domain != domain) return found{};
  // Written anew, so that a new `key` takes effect before `prev_key` is gone.
  if (!store.keys.key.empty())
    if (auto ok =
            storage::replace_file(*store.disk, catalog_path(),
                                  storage::encode_sealed_file(catalog_magic, *content, store.keys));
        !ok)
      log::warn("JetStream cannot store its catalog: {}", ok.error().context);
  return snapshot;
}

void assigned_streams::forget_group(raft::group_id group) const {
  // After an error the next start drops it.
  static_cast<void>(reset_group(*parts_.tools->cluster->log, group));
}

/// A crash may come between the removal of a stream and the drop of its group.
void assigned_streams::forget_other_groups(const apply_plan& plan) const {
  std::set<std::uint64_t> kept{value(raft::meta_group)};
  for (const assignment_ptr& stream : plan.streams)
    kept.insert(stream->group());
  for (const auto& [account, of] : catalog_.accounts)
    for (const auto& [name, stream] : of.streams)
      kept.insert(stream.meta.group);
  // Of a name that is stored twice, the node's catalog has only one stream.
  for (const storage::stream_meta& meta : parts_.storage->directory->streams())
    kept.insert(meta.group);
  raft::log_writer& log = *parts_.tools->cluster->log;
  for (const raft::group_id group : log.groups())
    if (!kept.contains(value(group))) log.write({.group = group, .drops_group = true}, nullptr);
}

// Streams.

plan_outcome assigned_streams::apply(const apply_plan& plan) {
  plan_outcome out;
  const auto check = [&out](const auto& of, const result<void>& how) {
    if (how) return true;
    log::error("Stream '{} > {}' is not as the cluster's catalog has it, and is tried again: {}",
               of.account, of.name, how.error().context);
    out.has_failed = true;
    return false;
  };
  for (const stream_tombstone& tombstone : plan.tombstones)
    if (check(tombstone, remove(tombstone))) out.removed.push_back(tombstone.id);
  create_new(plan);
  std::vector<stream_ref> unopened;
  for (const assignment_ptr& stream : plan.streams)
    if (!has_node(stream->moves.leaving, parts_.tools->cluster->self))
      check(*stream, place(*stream, plan, unopened));
    else if (check(*stream, leave(*stream)))
      out.left.push_back({stream->account, stream->name, stream->version});
  // A fetch may fail, and no client of the account may ever come to this node.
  for (const assignment_ptr& stream : plan.streams)
    out.has_failed = out.has_failed || awaits_claims(catalog_, *stream);
  supervisor_.open_entries(unopened, node_phase::running);
  if (plan.has_all_streams) forget_other_groups(plan);
  if (plan.wants_unlisted) out.unlisted = unlisted(plan.domain);
  return out;
}

result<void> assigned_streams::remove(const stream_tombstone& tombstone) {
  raft::group_id group{tombstone.id};
  if (const auto of = catalog_.accounts.find(tombstone.account); of != catalog_.accounts.end())
    if (const stream_entry* stream = of->second.find(tombstone.name);
        stream != nullptr && stream->id() == tombstone.id) {
      if (stream->meta.group != 0) group = raft::group_id{stream->meta.group};
      if (auto ok = supervisor_.remove(of->second, {tombstone.name}); !ok) return ok;
    }
  forget_group(group);
  return {};
}

result<void> assigned_streams::leave(const stream_assignment& stream) {
  if (const auto of = catalog_.accounts.find(stream.account); of != catalog_.accounts.end())
    if (stream_entry* local = of->second.find(stream.name);
        local != nullptr && local->id() == stream.id) {
      log::info("Stream {} has left this server, which deletes its replica", stream.label());
      supervisor_.suspend(*local); // its clients must not hear of a deletion
    }
  if (auto ok = remove({stream.id, stream.account, stream.name, {}}); !ok) return ok;
  // A later replica must not find the log of this one.
  return reset_group(*parts_.tools->cluster->log, raft::group_id{stream.group()});
}

result<void> assigned_streams::place(const stream_assignment& stream, const apply_plan& plan,
                                     std::vector<stream_ref>& unopened) {
  const bool is_here = std::ranges::count(stream.peers, parts_.tools->cluster->self) > 0;
  if (!is_here && !catalog_.accounts.contains(stream.account)) return {};
  std::unique_lock lock(catalog_.mutex);
  account_entry& of = catalog_.accounts[stream.account];
  lock.unlock();
  stream_entry* local = of.find(stream.name);
  const std::string_view reason =
      local != nullptr ? reason_to_put_aside(*local, stream, parts_.tools->cluster->self) : "";
  if (!reason.empty()) {
    const raft::group_id group{local->meta.group};
    if (auto ok = copies_.has_heir(*local, stream.id)
                      ? supervisor_.remove(of, {stream.name})
                      : supervisor_.put_aside(of, stream.name, reason);
        !ok)
      return ok;
    if (group != raft::group_id{}) forget_group(group);
    local = nullptr;
  }
  if (!is_here) return {};
  if (!of.it || of.share.empty()) parts_.fetch_account(stream.account);
  if (local == nullptr) {
    if (auto ok = create(of, stream, plan); !ok) return ok;
    local = &of.streams.at(stream.name);
  }
  local->is_listed = true;
  return align({&of, local}, stream, plan, unopened);
}

result<void> assigned_streams::align(stream_ref which, const stream_assignment& stream,
                                     const apply_plan& plan, std::vector<stream_ref>& unopened) {
  account_entry& of = *which.of;
  stream_entry& local = *which.stream;
  const bool knows_format = local.meta.unsupported.empty();
  if (knows_format && local.meta.config != stream.config
      && (!stream.unsupported.empty() || !read_stream_config(local.meta.config)))
    if (auto ok = supervisor_.replace_config(local, stream.config); !ok) return ok;
  // Otherwise its group, peers and version wait for a release that reads it.
  const bool is_supported = knows_format && stream.unsupported.empty();
  if (is_supported && local.meta.group != stream.group()) {
    result<void> how = regroup_stream(parts_, supervisor_, local, stream);
    if (how) how = refresh(of, local, stream, plan);
    // At once, since its clients are waiting.
    if (!of.share.empty() && !local.actor)
      supervisor_.open_entries({&which, 1}, node_phase::running);
    return how;
  }
  if (!of.share.empty() && !local.actor && local.offline.empty() && !local.restoring)
    unopened.push_back(which);
  return is_supported ? refresh(of, local, stream, plan) : result<void>{};
}

result<void> assigned_streams::refresh(account_entry& of, stream_entry& local,
                                       const stream_assignment& stream, const apply_plan& plan) {
  // A wish is not stored, so a start needs it anew.
  if (local.meta.domain == value(plan.domain) && local.meta.version == value(stream.version)
      && !stream.is_changing())
    return {};
  if (local.meta.domain != 0 && local.meta.version == 0)
    if (auto ok = report_empty_start(local.meta); !ok) return ok;
  const auto config = read_stream_config(stream.config);
  if (!config) return config.error();
  storage::stream_meta changed = local.meta;
  changed.domain = value(plan.domain);
  changed.version = value(stream.version);
  changed.peers = stored_peers_of(stream);
  local.wish = wish_of(stream, plan);
  const auto info = supervisor_.update(of, local, std::move(changed), *config);
  if (local.meta.version != value(stream.version)) local.wish.reset();
  if (info) return {};
  return info.error();
}

void assigned_streams::create_new(const apply_plan& plan) {
  const raft::node_id self = parts_.tools->cluster->self;
  std::vector<std::pair<account_entry*, const stream_assignment*>> fresh;
  for (const assignment_ptr& stream : plan.streams)
    if (const auto of = catalog_.accounts.find(stream->account);
        of != catalog_.accounts.end() && of->second.find(stream->name) == nullptr
        && has_node(stream->peers, self) && !has_node(stream->moves.leaving, self))
      fresh.emplace_back(&of->second, stream.get());
  for_each_in_parallel(fresh.size(), [&](std::size_t n) {
    try {
      static_cast<void>(create(*fresh[n].first, *fresh[n].second, plan));
    } catch (const std::exception& e) {
      log::error("JetStream manager: {}", e.what());
    }
  });
}

result<void> assigned_streams::create(account_entry& of, const stream_assignment& stream,
                                      const apply_plan& plan) {
  const bool is_in_memory =
      outline_stream_config(stream.name, stream.config).storage == storage_type::memory;
  stream_entry entry;
  storage::stream_meta& meta = entry.meta;
  meta.account = stream.account;
  meta.name = stream.name;
  meta.config = stream.config;
  meta.created = stream.created;
  meta.domain = value(plan.domain);
  meta.version = value(stream.version);
  meta.group = stream.group();
  meta.peers = stored_peers_of(stream);
  entry.is_listed = true;
  entry.is_sound =
      stream.assigned > (is_in_memory ? plan.memory_sound_after : plan.files_sound_after);
  if (is_in_memory) {
    entry.memory_id = stream.id;
  } else {
    meta.id = stream.id;
    // It gets its version once the loss is on record, so that no crash can hide that.
    if (!entry.is_sound && meta.group == 0) meta.version = 0;
    auto made = parts_.storage->directory->create(meta);
    if (!made) return made.error();
    meta = std::move(*made);
  }
  const std::lock_guard lock(catalog_.mutex);
  of.streams.emplace(stream.name, std::move(entry));
  return {};
}

result<void> assigned_streams::report_empty_start(const storage::stream_meta& meta) const {
  const node_storage& store = *parts_.storage;
  return store.watch->add_empty_start(meta, store.directory->directory_of(meta.id));
}

offer_call assigned_streams::unlisted(raft::domain_id domain) {
  offer_call out;
  for (auto& [account, of] : catalog_.accounts)
    for (auto& [name, stream] : of.streams) {
      const storage::stream_meta& meta = stream.meta;
      if (stream.held) out.held.push_back({account, name, {}, meta.config});
      if (stream.held || stream.restoring || stream.is_listed) continue;
      if (meta.group != 0 && meta.domain != value(domain)) continue; // its peers are strangers
      const auto config = read_stream_config(meta.config);
      if (!config || config->name != name || !meta.unsupported.empty()) continue;
      offered_stream& one = out.streams.emplace_back();
      one.stream = {stream.id(), account, name, meta.config, meta.created, {}, {}, {}};
      one.stream.moves.group = meta.group;
      for (const std::uint64_t peer : meta.peers)
        one.stream.peers.push_back(raft::node_id{peer});
      if (meta.peers.empty()) one.stream.peers.push_back(parts_.tools->cluster->self);
      if (stream.actor)
        report_streams(*parts_.system, {&stream.actor, 1}, {false},
                       [&](std::size_t, const observe::stream_snapshot& s) {
                         one.last = s.info.state.last_seq;
                       });
    }
  return out;
}

node_report assigned_streams::report(const report_call& wanted) const {
  node_report out;
  const auto at = catalog_.accounts.find(wanted.account);
  if (at == catalog_.accounts.end()) return out;
  const account_entry& of = at->second;
  if (wanted.wants_usage) {
    out.usage = of.usage_rows();
    out.api_total = of.api->total;
    out.api_errors = of.api->errors;
  }
  std::vector<stream_handle> actors;
  std::vector<std::size_t> places; // of each actor, in out.streams
  for (const std::string& name : wanted.streams) {
    const auto stream = of.streams.find(name);
    if (stream == of.streams.end()) continue;
    out.streams.push_back({name, {}, stream->second.offline_reason(), stream->second.meta.version});
    if (!stream->second.actor) continue;
    actors.push_back(stream->second.actor);
    places.push_back(out.streams.size() - 1);
  }
  stream_config_request update;
  if (!wanted.update.empty() && !actors.empty()
      && !read_request(wanted.update, unknown_fields::ignored, update))
    out.consumers_beyond = supervisor_.consumers_beyond(actors[0], update.config);
  report_streams(*parts_.system, actors, {false},
                 [&](std::size_t i, const observe::stream_snapshot& s) {
                   out.streams[places[i]].info = to_json(s.info);
                 });
  return out;
}

} // namespace troupe::jetstream
