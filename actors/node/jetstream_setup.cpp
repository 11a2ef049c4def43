#include "actors/node/jetstream_setup.hpp"

#include <caf/actor_cast.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <atomic>
#include <chrono>
#include <future>
#include <set>
#include <utility>

#include "actors/auth/operator_accounts.hpp"
#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/manager/low_store.hpp"
#include "actors/jetstream/manager/manager.hpp"
#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/jetstream/members/server_dismissal.hpp"
#include "actors/jetstream/meta/meta_actor.hpp"
#include "actors/jetstream/meta/remote_streams.hpp"
#include "actors/jetstream/migrate/migration_node.hpp"
#include "actors/jetstream/operator/cold_commands.hpp"
#include "actors/jetstream/operator/operator_bus.hpp"
#include "actors/node/jetstream_parts.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/replication_snapshot.hpp"
#include "actors/observe/store_snapshot.hpp"
#include "actors/observe/units.hpp"
#include "actors/raft/floor_watch.hpp"
#include "actors/raft/raft_network.hpp"
#include "actors/workers/own_thread.hpp"
#include "config/version.hpp"
#include "protocol/auth/nkey.hpp"
#include "storage/files/posix_file_system.hpp"
#include "storage/files/sync_meter.hpp"
#include "storage/files/thread_progress.hpp"
#include "storage/tools/import_record.hpp"

namespace troupe {
namespace {

using jetstream::node_phase;
using jetstream::node_storage;

/// An operator who swaps the binary must not take the missing streams for lost ones.
void warn_of_unimported_streams(const node_storage& storage) {
  const std::string &theirs = storage.place.nats_server_path, &ours = storage.place.path;
  storage::posix_file_system files{storage::file_access::read_only};
  const auto found = storage::find_unimported_streams(files, theirs, *storage.directory);
  if (!found) {
    storage.watch->set_unimported({0, theirs, ours, found.error().context});
    return log::warn("JetStream: cannot tell whether the streams of nats-server are imported: {}",
                     found.error().context);
  }
  const std::size_t missing = found->size();
  if (missing == 0) return;
  storage.watch->set_unimported({missing, theirs, ours, {}});
  log::error(
      "JetStream: {} streams of nats-server in \"{}\" are NOT served. Their files are untouched. "
      "To take them over, stop this server and run: troupe store import \"{}\"",
      missing, theirs, ours);
}

void log_store(const jetstream::manager_parts& parts) {
  const auto size = [](const auto& use) {
    return observe::format_bytes(static_cast<double>(use.limit.load()));
  };
  const std::string& directory = parts.storage->directory->path();
  log::info("  Max Memory:      {}", size(parts.catalog->usage->memory));
  log::info("  Max Storage:     {}", size(parts.catalog->usage->disk));
  log::info("  Store Directory: \"{}\"", directory);
  const std::chrono::nanoseconds interval = parts.tools->sync_interval;
  const auto& probe = parts.storage->probe;
  log::info("  Sync:            {}; {}",
            interval.count() == 0
                ? "before each PubAck (sync_interval: always)"
                : "every " + observe::format_span(interval) + ", after the PubAck (sync_interval)",
            probe ? "a sync takes " + observe::format_span(probe->time)
                        + (probe->gains_by_zeros ? "" : ", with or without zeros ahead")
                  : "its time is unknown: " + probe.error().context);
}

struct operator_tools {
  std::shared_ptr<jetstream::operator_bus> operators;
  std::shared_ptr<jetstream::migration_node> migration; // nullptr: the node cannot join a cluster
};

operator_tools plug_in_tools(const jetstream_service::environment& env,
                             jetstream::manager_parts& parts) {
  node_context& node = *env.context;
  operator_tools out;
  out.operators = std::make_shared<jetstream::operator_bus>(jetstream::operator_bus::parts{
      parts.front, [context = env.context] { return client_id{context->next_client_id++}; },
      [context = env.context, fetch = parts.fetch_account](const std::string& name) {
        routing::account_ptr known = context->accounts->find(name);
        if (!known) fetch(name);
        return known;
      }});
  if (parts.tools->cluster)
    out.migration = std::make_shared<jetstream::migration_node>(jetstream::migration_node::parts{
        {parts.front, parts.tools, node.roster.migration(), parts.fetch_account},
        parts.catalog,
        [context = env.context] { return context->census(); }});
  parts.migration = out.migration;
  parts.stop_commands = [bus = out.operators] { bus->stop(); };
  return out;
}

/// Sends without keeping the actor alive.
template <class Handle>
auto weak_sender(const Handle& actor) {
  return [address = actor.address()](auto message) {
    if (const auto to = caf::actor_cast<Handle>(address)) caf::anon_send(to, std::move(message));
  };
}

/// Waits for the actor, since the meta actor's last refusals need the gates.
template <class Handle, class Finish>
void end_actor(const caf::actor_addr& address, Finish finish) {
  const auto actor = caf::actor_cast<Handle>(address);
  if (!actor) return;
  const auto promise = std::make_shared<std::promise<void>>();
  const std::future<void> ended = promise->get_future();
  actor->attach_functor([promise] { promise->set_value(); });
  caf::anon_send(actor, finish);
  yield_until([&] { return ended.wait_for(std::chrono::seconds(0)) == std::future_status::ready; });
  ended.wait_for(std::chrono::seconds(5));
}

jetstream::meta_handle spawn_meta_of(const jetstream_service::environment& env,
                                     jetstream::manager_parts& parts,
                                     std::shared_ptr<jetstream::meta_board> board,
                                     const jetstream::cold_handle& cold) {
  jetstream::meta_setup setup;
  setup.cold = parts.storage->cold;
  if (cold) setup.to_cold = weak_sender(cold);
  setup.tools = parts.tools->cluster;
  setup.front = parts.front;
  setup.local = parts.catalog;
  setup.board = std::move(board);
  setup.migration = parts.migration;
  setup.census = [node = env.context] { return node->census(); };
  setup.set_members = [node = env.context](const auto& all) { node->roster.set_members(all); };
  setup.configured = [node = env.context] { return configured_facts(*node); };
  setup.domain = raft::domain_id{parts.storage->directory->identity().domain};
  jetstream::meta_handle meta = jetstream::spawn_meta(env.drivers->at(0), std::move(setup));
  parts.front->connect_router(weak_sender(meta));
  parts.to_meta = weak_sender(meta);
  parts.on_unlisted = [send = weak_sender(meta)] { send(jetstream::stream_unlisted{}); };
  parts.on_streams_closed = [address = meta.address()] {
    end_actor<jetstream::meta_handle>(address, jetstream::finish_meta{});
  };
  return meta;
}

void start_cold_actor(const jetstream::cold_handle& cold, jetstream::manager_parts& parts,
                      const jetstream::meta_handle& meta) {
  jetstream::start_cold setup{parts.storage->cold, parts.storage->claims, {}};
  if (meta) setup.to_meta = weak_sender(meta);
  caf::anon_send(cold, std::move(setup));
  parts.on_streams_closed = [address = cold.address(), then = std::move(parts.on_streams_closed)] {
    end_actor<jetstream::cold_handle>(address, jetstream::finish_cold{});
    if (then) then();
  };
}

template <class Order>
void order_manager(caf::actor_system& system, const jetstream::manager_handle& manager, Order order,
                   caf::duration patience) {
  caf::scoped_actor self{system};
  auto answer = self->request(manager, patience, std::move(order));
  yield_until_answered(self, 1);
  // The manager may open a large store. If it hangs, its own lanes show that.
  while (!self->await_data(std::chrono::high_resolution_clock::now() + std::chrono::seconds(1)))
    storage::note_progress();
  answer.receive([](jetstream::order_done) {}, [](const caf::error&) {});
}

result<void> check_system_account(const config::server_options& options) {
  for (const config::account_options& account : options.accounts)
    if (options.jetstream && account.jetstream && account.name == options.system_account)
      return error{errc::malformed, "Not allowed to enable JetStream on the system account"};
  return {};
}

} // namespace

struct jetstream_service::engine {
  void finish() {
    if (finishing.exchange(true)) return;
    caf::anon_send(manager, jetstream::finish_all{});
  }

  jetstream::manager_parts parts;
  operator_tools tools;
  jetstream::manager_handle manager;
  jetstream::meta_handle meta; // null: the node cannot join a JetStream cluster
  jetstream::cold_handle cold; // null: it has no `cold_storage`
  std::shared_ptr<jetstream::meta_board> board = std::make_shared<jetstream::meta_board>();
  std::string directory; // of the files, one level below store_dir
  bool is_temporary = false;
  std::chrono::steady_clock::time_point started = std::chrono::steady_clock::now();
  std::atomic<bool> finishing{false};
  std::shared_ptr<std::atomic<bool>> finished = std::make_shared<std::atomic<bool>>(false);
};

struct jetstream_service::floor_wait {
  floor_wait(std::shared_ptr<jetstream::low_store> low, raft::network_setup setup,
             std::function<void()> on_rise)
      : store(std::move(low)), facts(setup.facts),
        watch(std::move(setup), store->members, std::move(on_rise)) {}

  observe::jetstream_snapshot_ptr report() const {
    const raft::floor_verdict verdict = watch.verdict();
    auto all = std::make_shared<observe::jetstream_snapshot>();
    all->directory = store->directory;
    all->store = std::make_shared<observe::store_snapshot>();
    all->replication = std::make_shared<observe::replication_snapshot>();
    observe::meta_snapshot& meta = all->meta.emplace();
    meta.group.name = facts.cluster;
    meta.awaited = verdict.may_rise ? "its store to open" : verdict.awaited;
    meta.failure = verdict.refusal;
    meta.is_below_floor = !verdict.refusal.empty();
    return all;
  }

  const std::shared_ptr<jetstream::low_store> store;
  const raft::node_facts facts;
  raft::floor_watch watch;
};

std::shared_ptr<jetstream_service::floor_wait> jetstream_service::waiting() const {
  const std::lock_guard lock(mutex_);
  return waiting_;
}

void jetstream_service::set_waiting(std::shared_ptr<floor_wait> next) {
  const std::lock_guard lock(mutex_);
  waiting_.swap(next);
}

std::shared_ptr<jetstream_service::engine> jetstream_service::running() const {
  const std::lock_guard lock(mutex_);
  return engine_;
}

result<void> jetstream_service::open(const config::server_options& options) {
  return open(options, {});
}

result<void> jetstream_service::open(const config::server_options& options,
                                     const jetstream::storage_setup& setup) {
  if (auto ok = check_system_account(options); !ok) return ok;
  if (!options.jetstream || running() || waiting()) return {};
  auto low = jetstream::find_low_store(options, setup);
  if (!low) return low.error();
  if (std::optional<jetstream::low_store>& store = *low) {
    found_.low = std::make_shared<jetstream::low_store>(std::move(*store));
    return {};
  }
  auto storage = node_storage::open(options, setup);
  if (!storage) return storage.error();
  found_.opened = std::move(*storage);
  return {};
}

void jetstream_service::start(environment env) {
  env_ = std::move(env);
  begin(std::exchange(found_, {}), node_phase::starting);
}

void jetstream_service::begin(found_store store, node_phase phase) {
  if (store.opened) return switch_on(std::move(store.opened), phase);
  if (!store.low) return;
  raft::network_setup setup = make_network_setup(env_, store.low->identity);
  setup.facts.has_streams = true; // or an empty domain might seem the better one to a peer
  set_waiting(std::make_shared<floor_wait>(std::move(store.low), std::move(setup), env_.on_rise));
}

result<void> jetstream_service::raise_store() {
  std::shared_ptr<floor_wait> wait = waiting();
  if (!wait || !wait->watch.verdict().may_rise) return {}; // a reload has come between
  wait->store->lock.reset();
  auto storage = node_storage::open(*env_.context->policy()->options, {});
  if (!storage) return storage.error();
  storage::store_identity identity = (*storage)->directory->identity();
  const level_number before = identity.level;
  identity.level = std::max(before, floor_level);
  if (auto ok = (*storage)->directory->set_identity(identity); !ok) {
    (*storage)->close();
    return error{ok.error().code, "JetStream cannot raise its store: " + ok.error().context};
  }
  log::info("JetStream cluster: the store has risen from protocol level {} to {}", before,
            identity.level);
  wait->watch.stop();
  apply({std::move(*storage), nullptr});
  set_waiting(nullptr); // only now, so that /healthz never sees a node without JetStream
  return {};
}

void jetstream_service::switch_on(std::shared_ptr<node_storage> storage, node_phase phase) {
  *is_removed_ = storage->was_removed;
  if (storage->was_removed) {
    storage->close();
    return jetstream::log_dismissal();
  }
  log::info("Starting JetStream");
  const bool is_real_disk = !storage->setup.disk;
  if (is_real_disk) warn_of_unimported_streams(*storage);
  const auto operators = env_.operators.lock();
  std::set<std::string> owners;
  if (operators)
    for (const storage::stream_meta& meta : storage->directory->streams())
      owners.insert(meta.account);
  // The manager names accounts that are missing. A web server must not hold up the start.
  for (const std::string& account : owners)
    if (!operators->may_wait()) static_cast<void>(operators->fetch(account));
  auto made = std::make_shared<engine>();
  made->directory = storage->directory->path();
  made->is_temporary = storage->place.is_temporary;
  made->parts = make_manager_parts(env_, std::move(storage));
  made->tools = plug_in_tools(env_, made->parts);
  if (made->parts.storage->cold) made->cold = jetstream::spawn_cold(env_.drivers->at(0));
  if (made->parts.tools->cluster)
    made->meta = spawn_meta_of(env_, made->parts, made->board, made->cold);
  if (made->cold) start_cold_actor(made->cold, made->parts, made->meta);
  made->manager = jetstream::start_manager(made->parts, env_.context, phase);
  if (phase == node_phase::running)
    order_manager(*env_.system, made->manager, jetstream::policy_changed{}, caf::infinite);
  const auto disable = [weak = std::weak_ptr(made), is_removed = is_removed_] {
    *is_removed = true;
    if (const auto now = weak.lock()) now->finish();
  };
  if (made->meta)
    caf::anon_send(made->meta, jetstream::start_meta{weak_sender(made->manager), disable});
  made->parts.storage->commits->on_streams_opened();
  made->manager->attach_functor([finished = made->finished] { *finished = true; });
  if (is_real_disk) log_store(made->parts);
  {
    const std::lock_guard lock(mutex_);
    engine_ = std::move(made);
  }
  for (const std::string& account : owners)
    if (operators->may_wait()) operators->fetch_later(account, [](const auto&) {});
  for (const routing::account_ptr& account : env_.context->accounts->all())
    fetch_claims(account->name());
}

result<std::function<void()>> jetstream_service::prepare(const config::server_options& options) {
  if (auto ok = open(options); !ok) return ok.error();
  return std::function<void()>([this, store = std::exchange(found_, {})] { apply(store); });
}

void jetstream_service::apply(found_store store) {
  begin(std::move(store), node_phase::running);
  if (!env_.context->policy()->options->jetstream) {
    *is_removed_ = false;
    set_waiting(nullptr);
  }
  const auto now = running();
  if (!now) return;
  apply_feature_flags(*now->parts.tools->formats, *env_.context->policy()->options);
  if (const auto& cluster = now->parts.tools->cluster; cluster && !now->finishing)
    apply_catchup_limit(cluster->network->memory(), *env_.context->policy()->options);
  // Also after switching on: logins may have fetched accounts meanwhile.
  if (env_.context->policy()->options->jetstream)
    return order_manager(*env_.system, now->manager, jetstream::policy_changed{}, caf::infinite);
  {
    const std::lock_guard lock(mutex_);
    engine_ = nullptr;
  }
  order_manager(*env_.system, now->manager, jetstream::finish_all{}, caf::infinite);
  log::info("JetStream Shutdown");
}

void jetstream_service::account_changed(const std::string& name) const {
  const auto now = running();
  if (!now || now->finishing) return;
  if (reactor::current() != nullptr)
    return caf::anon_send(now->manager, jetstream::account_changed{name});
  order_manager(*now->parts.system, now->manager, jetstream::account_changed{name},
                caf::duration{std::chrono::seconds(1)});
}

void jetstream_service::fetch_claims(const std::string& name) const {
  const auto now = running();
  if (!now || now->finishing) return;
  const auto operators = env_.operators.lock();
  const routing::account_ptr account = env_.context->accounts->find(name);
  if (operators && account && !account->is_system() && !account->rules()->claims
      && is_nkey_id(name, nkey_role::account))
    operators->fetch_later(name, [](const auto&) {});
}

void jetstream_service::finish() {
  set_waiting(nullptr);
  if (const auto now = running()) now->finish();
}

bool jetstream_service::found_cluster() const {
  if (const auto wait = waiting()) {
    wait->watch.force();
    return true;
  }
  const auto now = running();
  if (!now || !now->meta) return false;
  caf::anon_send(now->meta, jetstream::found_domain{});
  return true;
}

bool jetstream_service::order_cluster(jetstream::operator_order order) const {
  const auto now = running();
  if (!now || !now->meta || now->finishing) return false;
  caf::anon_send(now->meta, std::move(order));
  return true;
}

result<std::string> jetstream_service::order_cold(const std::string& verb,
                                                  const std::string& target) const {
  const auto now = running();
  if (!now || !now->cold || now->finishing)
    return error{errc::unavailable, "the server has no jetstream.cold_storage"};
  return run_cold_command(now->parts, now->manager, now->cold, verb, target);
}

std::shared_ptr<jetstream::migration_node> jetstream_service::migration() const {
  const auto now = running();
  return now && !now->finishing ? now->tools.migration : nullptr;
}

std::shared_ptr<jetstream::operator_bus> jetstream_service::operator_bus() const {
  const auto now = running();
  return now && !now->finishing ? now->tools.operators : nullptr;
}

std::string jetstream_service::log_failure() const {
  const auto now = running();
  if (!now || now->finishing || !now->parts.storage->log) return {};
  return now->parts.storage->log->health().failure;
}

bool jetstream_service::stands_aside() const {
  if (waiting()) return true; // from the start, or a rollout might go on before the first beat
  const auto now = running();
  return now && !now->finishing && now->parts.tools->cluster
         && (now->parts.tools->cluster->network->stands_aside()
             || now->board->read().is_below_floor);
}

std::shared_ptr<jetstream::usage_meter> jetstream_service::usage() const {
  const auto now = running();
  return now ? now->parts.catalog->usage : nullptr;
}

bool jetstream_service::is_finished() const {
  if (waiting()) return false;
  const auto now = running();
  return !now || *now->finished;
}

void jetstream_service::close() {
  const std::lock_guard lock(mutex_);
  engine_ = nullptr;
  waiting_ = nullptr;
  env_ = {};
}

result<observe::jetstream_snapshot_ptr>
jetstream_service::report(const observe::jetstream_query& query) const {
  if (const auto wait = waiting()) return wait->report();
  const auto now = running();
  if (!now || is_removed()) return observe::jetstream_snapshot_ptr{};
  auto all = now->parts.catalog->report(*now->parts.system, query);
  if (!all) return all.error();
  jetstream::api_front& front = *now->parts.front;
  all->uptime = std::chrono::steady_clock::now() - now->started;
  all->directory = now->directory;
  all->is_temporary = now->is_temporary;
  if (now->meta) all->meta = now->board->read();
  if (const auto& cluster = now->parts.tools->cluster)
    jetstream::add_cluster(*all, query, *cluster);
  jetstream::store_watch& watch = *now->parts.storage->watch;
  if (query.depth == observe::jetstream_depth::consumers) all->store = watch.refreshed();
  else if (query.depth != observe::jetstream_depth::totals) all->store = watch.latest();
  all->api = {config::jetstream_api_level, front.counters().total, front.counters().errors,
              front.queue().waiting()};
  return std::make_shared<const observe::jetstream_snapshot>(std::move(*all));
}

} // namespace troupe
