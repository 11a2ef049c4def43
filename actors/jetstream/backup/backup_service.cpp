#include "actors/jetstream/backup/backup_service.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "actors/jetstream/backup/snapshot_sender.hpp"
#include "actors/jetstream/manager/ask_streams.hpp"
#include "actors/jetstream/meta/adoption.hpp"
#include "actors/jetstream/meta/migration_port.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::string_view too_many_transfers = "too many snapshots and restores are under way";
constexpr std::string_view server_departs =
    "the server that took the backup is being removed; repeat the restore";

/// The cluster may have the stream, or get it when this server starts again.
api_error uncertain_restore(std::string cause) {
  return make_api_error(api_errc::stream_restore,
                        std::move(cause) + "; repeat the restore unless the stream exists");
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
  return {parts_.front, request, std::string(stream), observe::wall_nanoseconds(),
          &threads_.stopping()};
}

bool backup_service::run(const account_entry& of, std::function<void()> work) {
  std::erase_if(running_, [](const auto& one) { return one.second.expired(); });
  if (running_.size() >= most_transfers
      || running_.count(of.it->name()) >= most_transfers_per_account)
    return false;
  auto shared = std::make_shared<std::function<void()>>(std::move(work));
  running_.emplace(of.it->name(), shared);
  return threads_.run([shared = std::move(shared)]() mutable {
    try {
      (*std::exchange(shared, nullptr))();
    } catch (const std::exception& e) {
      log::error("A snapshot or restore failed: {}", e.what());
    }
  });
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
  const bool begun = run(
      of, [system = parts_.system, actor = stream->actor, asked,
           what = make_transfer(request, name)] { send_snapshot(*system, actor, asked, what); });
  if (begun) return std::nullopt;
  return make_api_error(api_errc::stream_snapshot, too_many_transfers);
}

std::optional<api_error> backup_service::restore(const api_request_ptr& request, account_entry& of,
                                                 std::string_view name) {
  restore_request asked;
  if (auto why = read_request(request->body, catalog_.strictness(), asked)) return why;
  const jetstream_limits* limits = limits_for(of.share, asked.config.num_replicas);
  if (limits == nullptr) return make_api_error(api_errc::no_limits);
  stream_registry::rules by = catalog_.rules_for(*limits);
  // The meta leader has checked the counts and reservations.
  if (is_in_domain()) by.in_cluster = stream_registry::rules::others{};
  if (auto why = of.registry.check_restore(name, asked.config, by)) return why;
  if (of.find(name) != nullptr) return make_api_error(api_errc::stream_name_exist_restore_failed);
  const bool migrates = request->route.purpose == request_purpose::migration;
  if (migrates && !parts_.migration->is_on())
    return make_api_error(api_errc::stream_restore,
                          "the server that is to copy it lacks `migrate: true`");
  const auto created =
      migrates ? static_cast<std::int64_t>(request->route.version)
               : std::clamp<std::int64_t>(asked.created, 0, observe::wall_nanoseconds());
  const auto stream = supervisor_.reserve(of, asked.config, true, created);
  if (!stream) return make_api_error(api_errc::stream_restore, stream.error().context);
  auto job = std::make_shared<restore_job>();
  job->of = make_transfer(request, name);
  job->config = std::move(asked.config);
  job->meta = (*stream)->meta;
  job->limits = supervisor_.limits_of(of, (*stream)->replicas());
  job->max_payload = catalog_.max_payload;
  job->usage = std::make_unique<stream_usage>(catalog_.usage, of.usage.at((*stream)->replicas()),
                                              job->config.storage);
  const auto receive = [job, done = on_received_,
                        migration = migrates ? parts_.migration : nullptr] {
    try {
      if (migration) migration->copy(*job);
      else receive_restore(*job);
    } catch (const std::exception& e) {
      job->failure = make_api_error(api_errc::stream_restore, e.what());
    }
    done(job);
  };
  const auto place = supervisor_.place_of(job->meta, job->config);
  if (place) job->place = *place;
  if (place && run(of, receive)) {
    receiving_.push_back(std::move(job));
    return std::nullopt;
  }
  job->failure =
      make_api_error(api_errc::stream_restore,
                     place ? too_many_transfers : std::string_view(place.error().context));
  launch(*job);
  return job->failure;
}

/// nullptr: the job has a failure, and nothing of it is left.
stream_info_ptr backup_service::launch(restore_job& job) {
  job.usage.reset();
  account_entry& of = catalog_.accounts.at(job.meta.account);
  stream_entry* stream = of.find(job.meta.name);
  const bool is_reserved =
      stream != nullptr && stream->restoring && stream->meta.created == job.meta.created;
  if (is_reserved && !job.failure) {
    const auto info = supervisor_.launch(of, *stream, job.place.files);
    if (info) return *info;
    job.failure = make_api_error(api_errc::stream_restore, info.error().context);
    return nullptr;
  }
  if (!job.failure)
    job.failure = make_api_error(api_errc::stream_restore, "the stream was deleted meanwhile");
  result<void> removed;
  if (is_reserved) removed = supervisor_.remove(of, {job.meta.name});
  if (job.meta.id != 0) removed = parts_.storage->directory->remove(job.meta.id);
  if (!removed) log::error("Stream {}: {}", job.of.label(), removed.error().context);
  return nullptr;
}

bool backup_service::is_in_domain() const {
  return parts_.tools->cluster && parts_.storage->directory->identity().domain != 0;
}

void backup_service::complete(const restore_job_ptr& job) {
  std::erase(receiving_, job);
  if (is_departing_ && !job->failure)
    job->failure = make_api_error(api_errc::stream_restore, server_departs);
  stream_info_ptr info = launch(*job);
  if (info && is_in_domain()) unlisted_.push_back({job, std::move(info)});
  else answer(*job, info);
}

void backup_service::answer_adopted() {
  for (restored_stream& one : std::exchange(unlisted_, {}))
    if (!answer_if_done(one)) unlisted_.push_back(std::move(one));
}

bool backup_service::answer_if_done(restored_stream& restored) {
  restore_job& job = *restored.job;
  account_entry& of = catalog_.accounts.at(job.meta.account);
  const stream_entry* stream = of.find(job.meta.name);
  if (stream == nullptr || stream->meta.created != job.meta.created) {
    job.failure = restored.was_adopted
                      ? uncertain_restore("the stream was deleted or moved meanwhile")
                      : make_api_error(api_errc::stream_name_exist_restore_failed);
  } else if (stream->is_listed) {
    restored.was_adopted = true;
    if (stream->actor)
      report_streams(*parts_.system, {&stream->actor, 1}, {false},
                     [&](std::size_t, const observe::stream_snapshot& s) {
                       restored.info = std::make_shared<const stream_info>(s.info);
                     });
    if (stream->wish && !awaits_only_absent_servers(*restored.info)) return false;
    if (const stream_config& now = restored.info->config;
        now.subjects != job.config.subjects
        && now.metadata.contains(std::string(dropped_subjects_key)))
      job.failure = make_api_error(
          api_errc::stream_restore,
          "the stream has its messages, but another one has taken subjects of it meanwhile");
  } else if (is_departing_) {
    job.failure = make_api_error(api_errc::stream_restore, server_departs);
    // It may have confirmed publishes since its start.
    if (const auto ok = supervisor_.put_aside(of, job.meta.name, "this server is being removed");
        !ok)
      log::error("Stream {}: {}", job.of.label(), ok.error().context);
  } else {
    return false;
  }
  answer(job, restored.info);
  return true;
}

void backup_service::stop() {
  threads_.stop();
  for (const restore_job_ptr& job : std::exchange(receiving_, {})) {
    const bool has_run = job->failure || !job->reply.empty();
    if (!job->failure)
      job->failure = make_api_error(api_errc::stream_restore, "JetStream is stopping");
    if (!has_run)
      parts_.front->respond(job->of.request,
                            error_response(api_call::stream_restore, *job->failure));
    complete(job);
  }
  for (const restored_stream& one : std::exchange(unlisted_, {})) {
    one.job->failure = uncertain_restore("JetStream stopped on the server that took the backup");
    answer(*one.job, nullptr);
  }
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
  if (job.failure) {
    log::warn("Restore failed for stream {}: {}", of.label(), go_quote(job.failure->description));
    return of.publish(job.reply, {}, {}, error_response(api_call::stream_create, *job.failure));
  }
  log::info("Completed restore of {} bytes for stream {}", job.bytes, of.label());
  of.advise("STREAM.CREATED", "stream_action",
            [](json_writer& w) { w.member("action", "create"); });
  of.publish(job.reply, {}, {}, stream_create_response(*info));
}

} // namespace troupe::jetstream
