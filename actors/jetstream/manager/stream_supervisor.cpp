#include "actors/jetstream/manager/stream_supervisor.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <exception>
#include <set>

#include "actors/jetstream/api/stream_link.hpp"
#include "actors/jetstream/imported/held_copies.hpp"
#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/observe/removed_options.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/cold_rules.hpp"

namespace troupe::jetstream {
namespace {

catalog_place place_in_catalog(const stream_entry& stream, const stream_tools& tools) {
  if (!tools.cluster || stream.meta.domain == 0) return {};
  catalog_place out{stream.id(), stream.meta.version, {}, stream.wish};
  for (const std::uint64_t peer : stream.meta.peers)
    out.holders.push_back(raft::node_id{peer});
  return out;
}

stream_config config_of(const storage::stream_meta& meta) {
  auto config = read_stream_config(meta.config);
  if (config && meta.unsupported.empty()) return std::move(*config);
  return outline_stream_config(meta.name, meta.config);
}

void report_options(const storage::stream_meta& before, const storage::stream_meta& now) {
  if (before.config.empty() || before.created != now.created) return;
  if (before.config.find(option_prefix) == std::string::npos
      && now.config.find(option_prefix) == std::string::npos)
    return;
  const stream_config config = config_of(now);
  if (config.name != now.name) return; // it is unreadable
  observe::report_removed_options(now.account, now.name, {}, options_in_force(config_of(before)),
                                  config.metadata);
}

} // namespace

// The start.

stream_supervisor::stream_supervisor(const manager_parts& parts,
                                     std::function<void(stream_failed)> on_failure)
    : parts_(parts), catalog_(*parts.catalog), on_failure_(std::move(on_failure)) {
  for (const storage::stream_meta& meta : parts_.storage->directory->streams())
    enter_stored(meta);
  for (auto& [account, of] : catalog_.accounts)
    for (auto& [name, stream] : of.streams)
      load_import_hold(*parts_.storage, parts_.tools->cluster != nullptr, stream);
}

void stream_supervisor::enter_stored(const storage::stream_meta& meta) {
  storage::store_directory& directory = *parts_.storage->directory;
  if (meta.config.empty() && meta.unsupported.empty()) {
    log::warn("Stream '{} > {}': removing an unfinished restore", meta.account, meta.name);
    if (auto ok = parts_.storage->delete_stream(meta); !ok) log::error("{}", ok.error().context);
    return;
  }
  stream_entry& stream = catalog_.accounts[meta.account].streams[meta.name];
  stream.state = slot_state::closed;
  storage::stream_meta& known = stream.meta;
  if (known.id != 0) {
    log::error("Stream '{} > {}' is stored twice, in {} and {}: only the newer one is opened",
               meta.account, meta.name, directory.directory_of(known.id),
               directory.directory_of(meta.id));
    const storage::stream_meta& older = known.created < meta.created ? known : meta;
    parts_.storage->watch->add_stored_twice(older, directory.directory_of(older.id));
  }
  if (known.id == 0 || known.created < meta.created) known = meta;
}

void stream_supervisor::complete_orders() {
  while (!slots_.empty())
    on_job_done(*pool_.await());
}

void stream_supervisor::connect(std::function<void(disk_job_ptr)> to_manager,
                                stream_calls::sender to_streams) {
  invariant(is_idle());
  pool_.connect(std::move(to_manager));
  calls_.connect(std::move(to_streams));
  phase_ = node_phase::running;
}

// Orders.

void stream_supervisor::submit(const std::string& account, const std::string& name,
                               slot_order order, on_done then) {
  auto at = slots_.find({account, name});
  if (at == slots_.end()) {
    account_entry& of = catalog_.enter(account);
    const local_stream* stream = of.find(name);
    at = slots_
             .emplace(
                 std::pair(account, name),
                 slot{of, account, name, slot_core(stream != nullptr ? *stream : local_stream{})})
             .first;
  }
  slot& s = at->second;
  if (std::holds_alternative<slot_orders::restart>(order)) s.has_failed_actor = true;
  s.core.submit(++tickets_, std::move(order));
  if (then) waiting_.emplace(tickets_, std::move(then));
  drive(s);
}

void stream_supervisor::submit_to_all(const std::string& account, const slot_order& order,
                                      on_done then) {
  const std::vector<std::string> busy = busy_streams(account);
  std::set<std::string> names(busy.begin(), busy.end());
  for (const auto& [name, stream] : catalog_.enter(account).streams)
    names.insert(name);
  const auto all = std::make_shared<slot_result>();
  const continuation one_done =
      after_calls(names.size(), [all, then = std::move(then)] { then(*all); });
  for (const std::string& name : names)
    submit(account, name, order, [all, one_done](const slot_result& one) {
      if (!one.how) all->how = one.how;
      one_done();
    });
}

void stream_supervisor::when_settled(const std::string& account,
                                     const std::vector<std::string>& names, continuation then) {
  const continuation one_done = after_calls(names.size(), std::move(then));
  for (const std::string& name : names) {
    if (busy_slot(account, name) == nullptr) one_done();
    else
      submit(account, name, slot_orders::settle{}, [one_done](const slot_result&) { one_done(); });
  }
}

void stream_supervisor::create(account_entry& of, const stream_config& config, bool is_restore,
                               std::int64_t created, on_done then, std::uint64_t recovered) {
  slot_orders::create order;
  (config.storage == storage_type::memory ? order.memory_id : order.meta.id) =
      recovered != 0 ? recovered : random_seed() | std::uint64_t{1} << 63;
  order.meta.account = of.it->name();
  order.meta.name = config.name;
  order.meta.config = to_json(config);
  order.meta.created = created != 0 ? created : cluster_time();
  // An unfinished stream with this flag leaves its objects for deletion.
  order.meta.has_cold = recovered == 0 && is_tiered_stream(config);
  order.is_restore = is_restore;
  reserve(of, config, std::move(order), std::move(then));
}

void stream_supervisor::update(account_entry& of, const stream_config& config, on_done then) {
  stream_config larger = config;
  const stream_config* old = of.registry.find(config.name);
  if (old != nullptr && reserved_bytes_of(*old) > reserved_bytes_of(config)) {
    larger.max_bytes = reserved_bytes_of(*old);
    if (cold_rules_of(config).local_bytes)
      larger.metadata[std::string(local_bytes_key)] = std::to_string(larger.max_bytes);
  }
  reserve(of, larger, slot_orders::update{to_json(config), is_tiered_stream(config)},
          std::move(then));
}

void stream_supervisor::reserve(account_entry& of, const stream_config& config, slot_order order,
                                on_done then) {
  {
    const std::lock_guard lock(catalog_.mutex);
    of.registry.put(config);
  }
  submit(of.it->name(), config.name, std::move(order),
         [this, &of, name = config.name, then = std::move(then)](const slot_result& done) {
           if (stream_entry* stream = of.find(name); stream != nullptr && !done.how)
             enroll(of, *stream);
           then(done);
         });
}

void stream_supervisor::restart(const stream_failed& failure) {
  submit(failure.account, failure.stream, slot_orders::restart{failure.actor, failure.reason});
  calls_.on_failed(failure.actor);
}

std::vector<std::string> stream_supervisor::busy_streams(const std::string& account) const {
  std::vector<std::string> names;
  for (auto at = slots_.lower_bound({account, ""});
       at != slots_.end() && at->first.first == account; ++at)
    names.push_back(at->first.second);
  return names;
}

const slot_core* stream_supervisor::busy_slot(const std::string& account,
                                              const std::string& name) const {
  const auto at = slots_.find({account, name});
  return at == slots_.end() ? nullptr : &at->second.core;
}

bool stream_supervisor::is_stalled(const std::string& account, const std::string& name) const {
  const auto at = slots_.find({account, name});
  return at != slots_.end() && !at->second.is_driven
         && steady_now() - at->second.step_began > std::chrono::seconds(1);
}

// Effects.

void stream_supervisor::drive(slot& s) {
  if (s.is_driven) return;
  const std::shared_ptr<cluster_tools>& cluster = parts_.tools->cluster;
  while (true) {
    const slot_core::effect next =
        s.core.next({s.of.is_open, cluster ? cluster->self : raft::node_id{}, steady_now()});
    if (std::holds_alternative<std::monostate>(next)) break;
    s.is_driven = true;
    contain_failure([&] { publish(s); });
    if (const auto* outcome = std::get_if<slot_outcome>(&next)) {
      contain_failure([&] { finish_suspended(s); });
      slot_result done = std::exchange(s.gathered, {});
      done.how = outcome->how;
      for (const std::uint64_t ticket : outcome->tickets)
        if (const auto then = waiting_.extract(ticket))
          contain_failure([&] { then.mapped()(done); });
    } else {
      begin(s, std::get<slot_step>(next));
    }
    s.is_driven = false;
  }
  if (s.core.is_idle()) slots_.erase({s.account, s.name});
}

void stream_supervisor::publish(slot& s) {
  for (const slot_note& note : s.core.take_notes()) {
    if (note.is_error) log::error("{}", note.text);
    else log::info("{}", note.text);
  }
  local_stream now = s.core.stream();
  // These may be the last owners of a stream in memory, so they end after the lock.
  decltype(s.of.streams)::node_type removed;
  stream_handle ended;
  std::unique_lock lock(catalog_.mutex);
  if (s.core.take_was_removed()) {
    s.of.registry.erase(s.name);
    removed = s.of.streams.extract(s.name);
  }
  if (now.state == slot_state::absent) return;
  stream_entry& stream = s.of.streams[s.name];
  const bool is_enrolled =
      stream.meta.config == now.meta.config && s.of.registry.find(s.name) != nullptr;
  const auto before = is_enrolled ? std::nullopt : std::optional(stream.meta);
  static_cast<local_stream&>(stream) = std::move(now);
  if (stream.actor_id == 0) ended = std::exchange(stream.actor, nullptr);
  lock.unlock();
  if (!before) return;
  enroll(s.of, stream);
  report_options(*before, stream.meta);
}

/// Registers the configuration, and the meter of its tier.
void stream_supervisor::enroll(account_entry& of, stream_entry& stream) const {
  if (!of.is_open) return;
  const stream_config config = config_of(stream.meta);
  if (config.name != stream.meta.name) return;
  std::unique_lock lock(catalog_.mutex);
  of.registry.put(config);
  stream.tier = std::max<std::int64_t>(config.num_replicas, 1);
  const bool is_new_tier =
      of.usage.try_emplace(stream.replicas(), std::make_shared<usage_meter>()).second;
  lock.unlock();
  if (is_new_tier) update_limits(of);
}

void stream_supervisor::begin(slot& s, const slot_step& step) {
  s.step_began = steady_now();
  try {
    if (is_disk_job(step.kind)) begin_job(s, step);
    else if (step.kind == step_kind::start) start_actor(s);
    else if (step.kind == step_kind::change) change_actor(s);
    else if (step.kind == step_kind::suspend) suspend_actor(s);
    else finish_actor(s, step.kind);
  } catch (const std::exception& e) {
    if (phase_ == node_phase::starting) throw;
    s.core.on_step({error{errc::unavailable, e.what()}});
  }
}

// Disk jobs.

void stream_supervisor::begin_job(slot& s, const slot_step& step) {
  const auto job = std::make_shared<disk_job>();
  job->account = s.account;
  job->name = s.name;
  job->step = step;
  job->order = s.core.order();
  job->stream = s.core.stream();
  job->follows_failure = std::exchange(s.has_failed_actor, false);
  if (stream_entry* stream = s.of.find(s.name)) {
    if (step.kind == step_kind::open_files) job->setup = setup_of(s, *stream);
    job->suspended = s.suspended;
    job->carried = std::exchange(stream->successor, {});
  }
  pool_.submit(job);
}

stream_setup stream_supervisor::setup_of(slot& s, const stream_entry& stream) const {
  invariant(!stream.actor && s.of.it != nullptr);
  stream_setup out;
  out.tools = parts_.tools;
  out.account = s.of.it;
  out.manager = s.link =
      std::make_shared<stream_link>(parts_.front, s.account, s.name, s.of.consumers);
  out.config = config_of(stream.meta);
  out.limits = limits_of(s.of, stream.replicas());
  out.usage = std::make_unique<stream_usage>(catalog_.usage, s.of.usage.at(stream.replicas()),
                                             out.config.storage);
  out.facts = parts_.facts;
  out.facts.created = api_time::at(stream.meta.created);
  out.place = place_in_catalog(stream, *parts_.tools);
  out.facts.cluster->is_in_catalog = out.place.id != 0;
  if (stream.meta.group != 0) out.group.emplace().standing = stream.standing;
  return out;
}

void stream_supervisor::on_job_done(disk_job& job) {
  slot& s = slots_.at({job.account, job.name});
  if (stream_entry* stream = s.of.find(s.name)) {
    // A migration may have left its copy there while the job ran.
    if (!stream->successor.prepared) stream->successor = std::move(job.carried);
    if (job.spawned.handle) stream->files = job.files;
  }
  s.has_failed_actor |= job.follows_failure; // the job has not run
  if (job.spawned.resumes) s.suspended = nullptr;
  s.spawned = std::move(job.spawned);
  s.gathered.consumers = std::move(job.consumers);
  s.core.on_step(job.done);
  contain_failure([&] { pool_.release(job); });
  drive(s);
  pool_.end_spare_threads();
}

// Actors.

void stream_supervisor::start_actor(slot& s) {
  const stream_handle& actor = s.spawned.handle;
  const resume_stream_ptr resumes = std::exchange(s.spawned.resumes, nullptr);
  if (!resumes)
    actor->attach_functor([tell = on_failure_, system = parts_.system, account = s.account,
                           name = s.name, id = actor.id()](const caf::error& why) {
      if (why != caf::exit_reason::user_shutdown) tell({account, name, system->render(why), id});
    });
  const auto then = [this, &s](const stream_answer& answer) {
    stream_entry& stream = s.of.streams.at(s.name);
    {
      const std::lock_guard lock(catalog_.mutex);
      stream.actor = std::exchange(s.spawned, {}).handle;
      stream.link = std::move(s.link);
      stream.started = std::chrono::steady_clock::now();
    }
    // They may have changed since the setup.
    if (answer.info) caf::anon_send(stream.actor, limits_of(s.of, stream.replicas()));
    on_answer(s, answer, "the stream failed at its start");
  };
  if (resumes) return calls_.call(s.account, actor, resumes, then);
  if (phase_ == node_phase::running) return calls_.call(s.account, actor, open_stream{}, then);
  s.spawned.open_now();
  then({true});
}

void stream_supervisor::change_actor(slot& s) {
  const stream_entry& stream = s.of.streams.at(s.name);
  caf::anon_send(stream.actor, limits_of(s.of, stream.replicas()));
  calls_.call(s.account, stream.actor,
              std::make_shared<const change_stream>(
                  change_stream{config_of(stream.meta), place_in_catalog(stream, *parts_.tools),
                                s.of.usage.at(stream.replicas())}),
              [this, &s](const stream_answer& answer) {
                on_answer(s, answer, "the stream failed and is being restarted");
              });
}

void stream_supervisor::suspend_actor(slot& s) {
  stream_entry& stream = s.of.streams.at(s.name);
  stream.successor.files = stream.files.lock();
  calls_.call(s.account, stream.actor, suspend_stream{},
              [this, &s, &stream](const stream_answer& answer) {
                if (answer.has_come) s.suspended = stream.actor;
                stream.successor.unfiled = answer.unfiled;
                on_answer(s, answer, nullptr);
              });
}

void stream_supervisor::finish_suspended(slot& s) {
  if (stream_handle actor = std::exchange(s.suspended, nullptr))
    calls_.call(s.account, std::move(actor), finish_stream{}, [](const stream_answer&) {});
}

void stream_supervisor::finish_actor(slot& s, step_kind how) {
  calls_.call(s.account, s.of.streams.at(s.name).actor,
              finish_stream{how == step_kind::finish_deleted},
              [this, &s](const stream_answer& answer) { on_answer(s, answer, nullptr); });
}

void stream_supervisor::on_answer(slot& s, const stream_answer& answer, const char* failure) {
  s.gathered.info = answer.info;
  if (!answer.has_come) s.has_failed_actor = true;
  if (!answer.was_sent) failure = "out of memory";
  s.core.on_step(answer.has_come || failure == nullptr
                     ? step_result{}
                     : step_result{error{errc::unavailable, failure}});
  drive(s);
}

// Limits.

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

} // namespace troupe::jetstream
