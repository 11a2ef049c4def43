#include "actors/jetstream/backup/backup_service.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "actors/jetstream/backup/snapshot_sender.hpp"
#include "actors/jetstream/meta/migration_port.hpp"
#include "actors/observe/audited_call.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/confinement.hpp"

namespace troupe::jetstream {
namespace {

/// Such chunks share their connection with Raft's heartbeats. No chunk is larger.
constexpr std::int64_t detoured_window_bytes = 1 << 20;
constexpr std::string_view too_many_transfers = "too many snapshots and restores are under way";
constexpr std::string_view jetstream_stops = "JetStream is stopping";
constexpr std::string_view server_departs =
    "the server that took the backup is being removed; repeat the restore";

/// The cluster may have the stream, or get it when this server starts again.
api_error uncertain_restore(std::string cause) {
  return make_api_error(api_errc::stream_restore,
                        std::move(cause) + "; repeat the restore unless the stream exists");
}

api_error stopped_restore() {
  return uncertain_restore("JetStream stopped on the server that took the backup");
}

/// Answers the request of a transfer that has not begun.
void refuse_restore(const restore_job& job) {
  job.of.front->respond(job.of.request,
                        error_response(api_call::stream_restore, job.failure.value()));
}

/// A majority of the wanted servers has the stream, and the others are down.
bool awaits_only_absent_servers(const stream_info& info) {
  if (!info.cluster || !info.cluster->desired || info.cluster->leader.empty()) return false;
  const cluster_info& group = *info.cluster;
  std::size_t copies = 0;
  for (const desired_replica& wanted : group.desired->replicas) {
    if (wanted.offline) continue;
    const auto peer = std::ranges::find(group.replicas, wanted.peer, &replica_info::peer);
    if (wanted.name != group.leader && (peer == group.replicas.end() || peer->pending))
      return false;
    ++copies;
  }
  return copies > group.desired->replicas.size() / 2 && copies < group.desired->replicas.size();
}

} // namespace

backup_service::backup_service(const manager_parts& parts, stream_supervisor& supervisor,
                               std::function<void(restore_job_ptr)> on_received)
    : parts_(parts), catalog_(*parts.catalog), supervisor_(supervisor),
      on_received_(std::move(on_received)) {}

transfer backup_service::make_transfer(const api_request_ptr& request,
                                       std::string_view stream) const {
  return {parts_.front, request, std::string(stream), cluster_time(), &lane_.stopping()};
}

std::shared_ptr<void> backup_service::admit(const account_entry& of) {
  std::erase_if(running_, [](const auto& one) { return one.second.expired(); });
  if (running_.size() >= most_transfers
      || running_.count(of.it->name()) >= most_transfers_per_account)
    return nullptr;
  std::shared_ptr<void> admission = std::make_shared<char>();
  running_.emplace(of.it->name(), admission);
  return admission;
}

bool backup_service::run(std::shared_ptr<void> admission, lane_job job) {
  if (!admission) return false;
  job.work = [admission = std::move(admission), work = std::move(job.work)] { work(); };
  if (machine_port::current == nullptr || is_stopped_)
    return static_cast<bool>(lane_.try_run(std::move(job)));
  ++fibers_;
  machine_port::current->run_on_thread([this, job = std::move(job)] {
    run_job("transfer", job);
    --fibers_;
  });
  return true;
}

std::optional<api_error> backup_service::snapshot(const api_request_ptr& request, account_entry& of,
                                                  std::string_view name) {
  snapshot_request asked;
  auto why = read_request(request->body, catalog_.strictness(), asked);
  if (why && is(*why, api_errc::bad_request)) return why;
  const stream_entry* stream = of.find(name);
  if (stream == nullptr) return make_api_error(api_errc::stream_not_found);
  if (why) return why;
  if (!stream->actor) return stream->offline_error();
  asked.chunk_size = std::min(asked.chunk_size, std::max<std::int64_t>(catalog_.max_payload, 1));
  if (request->route.sender == request_sender::detoured_command)
    asked.window_size = std::min(asked.window_size, detoured_window_bytes);
  const transfer what = make_transfer(request, name);
  const auto work = [system = parts_.system, actor = stream->actor, asked, what] {
    send_snapshot(*system, actor, asked, what);
  };
  const auto refuse = [what](const error& thrown) {
    const api_error failure = make_api_error(api_errc::stream_snapshot, thrown.context);
    what.front->respond(what.request, error_response(api_call::stream_snapshot, failure));
  };
  if (run(admit(of), {{of.it->name(), std::string(name)}, work, refuse})) return std::nullopt;
  return make_api_error(api_errc::stream_snapshot, too_many_transfers);
}

std::optional<api_error> backup_service::restore(const api_request_ptr& request, account_entry& of,
                                                 std::string_view name) {
  restore_request asked;
  if (auto why = read_request(request->body, catalog_.strictness(), asked)) return why;
  const jetstream_limits* limits = limits_for(of.share, asked.config.num_replicas);
  if (limits == nullptr) return make_api_error(api_errc::no_limits);
  stream_registry::rules by = catalog_.rules_for(of, *limits);
  // The meta leader has checked the counts and reservations.
  if (is_in_domain()) by.in_cluster = stream_registry::rules::others{};
  if (request->route.is_bounded_restore && !is_in_domain())
    if (auto why =
            of.registry.check_size(asked.config, restore_bound_factor * by.server.size_factor))
      return why;
  confine_stream(asked.config, request->headers);
  if (auto why = of.registry.check_restore(name, asked.config, by)) return why;
  if (of.find(name) != nullptr) return make_api_error(api_errc::stream_name_exist_restore_failed);
  const bool migrates = request->route.purpose == request_purpose::migration;
  if (migrates && !parts_.migration->is_on())
    return make_api_error(api_errc::stream_restore,
                          "the server that is to copy it lacks `migrate: true`");
  const auto created = migrates ? static_cast<std::int64_t>(request->route.version)
                                : std::clamp<std::int64_t>(asked.created, 0, cluster_time());
  const std::shared_ptr<void> admission = admit(of);
  if (!admission) return make_api_error(api_errc::stream_restore, too_many_transfers);
  auto job = std::make_shared<restore_job>();
  job->of = make_transfer(request, name);
  job->config = std::move(asked.config);
  job->max_payload = catalog_.max_payload;
  supervisor_.create(
      of, job->config, true, created, [this, job, admission](const slot_result& done) {
        if (done.how) return receive(job, admission);
        job->failure = make_api_error(api_errc::stream_restore, done.how.error().context);
        refuse_restore(*job);
      });
  return std::nullopt;
}

void backup_service::receive(const restore_job_ptr& job, const std::shared_ptr<void>& admission) {
  account_entry& of = catalog_.accounts.at(job->of.request->account->name());
  const stream_entry& stream = of.streams.at(job->config.name);
  job->meta = stream.meta;
  job->id = stream.id();
  job->limits = supervisor_.limits_of(of, stream.replicas());
  job->usage = std::make_unique<stream_usage>(catalog_.usage, of.usage.at(stream.replicas()),
                                              job->config.storage);
  const bool migrates = job->of.request->route.purpose == request_purpose::migration;
  const auto work = [job, done = on_received_, migration = migrates ? parts_.migration : nullptr] {
    if (migration) migration->copy(*job);
    else receive_restore(*job);
    done(job);
  };
  const auto fail = [job, done = on_received_](const error& why) {
    job->failure = make_api_error(api_errc::stream_restore, why.context);
    if (!job->has_begun) refuse_restore(*job);
    done(job);
  };
  const auto place = place_of(*parts_.storage, job->meta, job->config);
  if (place) job->place = *place;
  if (job->meta.id != 0) job->opener = parts_.storage->opener;
  job->cold = parts_.tools->cold;
  if (place && of.is_open && run(admission, {{of.it->name(), job->config.name}, work, fail}))
    return receiving_.push_back(job);
  const std::string_view why = of.is_open ? too_many_transfers : jetstream_stops;
  job->failure = make_api_error(api_errc::stream_restore,
                                place ? why : std::string_view(place.error().context));
  end_restore(job, [job](const stream_info_ptr&) { refuse_restore(*job); });
}

void backup_service::end_restore(const restore_job_ptr& job,
                                 std::function<void(stream_info_ptr)> then) {
  job->usage.reset();
  // A migration may have deleted the original, and holds its publishers only for a while.
  const bool awaits_catalog = !job->failure && is_in_domain()
                              && job->of.request->route.purpose != request_purpose::migration;
  slot_orders::end_restore order{job->id, !job->failure,
                                 job->meta.id == 0 ? job->place.files : nullptr, awaits_catalog};
  order.has_cold = job->meta.has_cold;
  stream_entry* const stream = catalog_.enter(job->meta.account).find(job->meta.name);
  if (auto prepared = std::move(job->prepared);
      prepared && !job->failure && stream != nullptr && stream->id() == job->id) {
    order.stays_closed = prepared->is_replica;
    stream->successor.files = order.memory;
    stream->successor.prepared = std::move(prepared);
  }
  supervisor_.submit(job->meta.account, job->meta.name, order,
                     [job, then = std::move(then)](const slot_result& done) {
                       if (!done.how && !job->failure)
                         job->failure =
                             make_api_error(api_errc::stream_restore, done.how.error().context);
                       if (job->failure) return then(nullptr);
                       then(done.info ? done.info : std::make_shared<const stream_info>());
                     });
}

bool backup_service::is_in_domain() const {
  return parts_.tools->cluster && parts_.storage->directory->identity().domain != 0;
}

void backup_service::complete(const restore_job_ptr& job) {
  if (std::erase(receiving_, job) == 0) return;
  if (is_departing_ && !job->failure)
    job->failure = make_api_error(api_errc::stream_restore, server_departs);
  // By now a migration may have deleted the original.
  if (const request_route& route = job->of.request->route;
      route.restore && route.purpose != request_purpose::migration && !job->failure)
    job->failure = route.restore->refusal();
  end_restore(job, [this, job](stream_info_ptr info) {
    if (info && parts_.on_unlisted) parts_.on_unlisted();
    if (!info || !is_in_domain()) return answer(*job, info);
    const auto restored = std::make_shared<restored_stream>(restored_stream{job, std::move(info)});
    unlisted_.push_back(restored);
    if (is_stopped_) answer_once(restored, stopped_restore());
  });
}

void backup_service::on_assigned(const std::string& account, const std::string& name) {
  for (const restored_ptr& one : std::vector(unlisted_))
    if (one->job->meta.name == name && one->job->meta.account == account) check(one);
}

void backup_service::check_unanswered() {
  for (const restored_ptr& one : std::vector(unlisted_))
    check(one);
}

void backup_service::set_departing(bool is_departing) {
  if (std::exchange(is_departing_, is_departing) != is_departing) check_unanswered();
}

void backup_service::check(const restored_ptr& restored) {
  if (std::exchange(restored->is_check_due, true)) return;
  const storage::stream_meta& meta = restored->job->meta;
  supervisor_.when_settled(meta.account, {meta.name}, [this, restored] {
    restored->is_check_due = false;
    if (std::ranges::count(unlisted_, restored) != 0) check_settled(restored);
  });
}

void backup_service::check_settled(const restored_ptr& restored) {
  const restore_job& job = *restored->job;
  const stream_entry* stream = catalog_.find(job.meta.account, job.meta.name);
  if (stream == nullptr || stream->id() != job.id)
    return answer_once(restored,
                       restored->was_adopted
                           ? uncertain_restore("the stream was deleted or moved meanwhile")
                           : make_api_error(api_errc::stream_name_exist_restore_failed));
  if (stream->is_listed) {
    restored->was_adopted = true;
    const auto then = [this, restored,
                       is_changing = stream->wish != nullptr](const stream_answer& got) {
      if (got.report) restored->info = std::make_shared<const stream_info>(got.report->info);
      if (!is_changing || awaits_only_absent_servers(*restored->info))
        answer_once(restored, std::nullopt);
    };
    return supervisor_.calls().call(job.meta.account, stream->actor, report_stream{}, then);
  }
  if (!is_departing_) return;
  // It may have confirmed publishes since its start.
  supervisor_.submit(
      job.meta.account, job.meta.name,
      slot_orders::quarantine{job.id, "this server is being removed"},
      [this, restored](const slot_result& done) {
        if (!done.how)
          log::error("Stream {}: {}", restored->job->of.label(), done.how.error().context);
        const stream_entry* left =
            catalog_.find(restored->job->meta.account, restored->job->meta.name);
        if (left == nullptr || !left->is_listed)
          answer_once(restored, make_api_error(api_errc::stream_restore, server_departs));
      });
}

void backup_service::answer_once(const restored_ptr& restored, std::optional<api_error> failure) {
  if (std::erase(unlisted_, restored) == 0) return;
  restored->job->failure = std::move(failure);
  answer(*restored->job, restored->info);
}

void backup_service::stop() {
  is_stopped_ = true;
  lane_.stop();
  yield_until([this] { return fibers_ == 0; });
  for (const restore_job_ptr& job : std::vector(receiving_)) {
    const bool has_run = job->failure || !job->reply.empty();
    if (!job->failure) job->failure = make_api_error(api_errc::stream_restore, jetstream_stops);
    if (!has_run) refuse_restore(*job);
    complete(job);
  }
  for (const restored_ptr& one : std::vector(unlisted_))
    answer_once(one, stopped_restore());
}

void backup_service::answer(const restore_job& job, const stream_info_ptr& info) {
  const transfer& of = job.of;
  of.request->route.close_restore();
  if (of.request->route.purpose == request_purpose::migration) {
    if (job.failure)
      log::warn("Stream {}: its copy from nats-server has ended: {}", of.label(),
                go_quote(job.failure->description));
    return;
  }
  of.advise_end("STREAM.RESTORE_COMPLETE", "restore_complete",
                [bytes = job.bytes](json_writer& w) { w.member("bytes", bytes); });
  const std::string response = job.failure ? error_response(api_call::stream_create, *job.failure)
                                           : stream_create_response(*info);
  if (const auto& audit = of.request->route.audit) audit->on_restored(response);
  if (job.failure) {
    log::warn("Restore failed for stream {}: {}", of.label(), go_quote(job.failure->description));
    return of.publish(job.reply, {}, {}, response);
  }
  log::info("Completed restore of {} bytes for stream {}", job.bytes, of.label());
  of.advise("STREAM.CREATED", "stream_action",
            [](json_writer& w) { w.member("action", "create"); });
  of.publish(job.reply, {}, {}, response);
}

} // namespace troupe::jetstream
