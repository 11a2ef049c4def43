#include "actors/jetstream/stream/single_role.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/jetstream/asset_options.hpp"

namespace troupe::jetstream {
namespace {

/// A damaged record does not tell whether it had an id, nor its time.
bool may_lack_ids(const storage::stream_store& store) {
  const auto is_damaged = [](const auto& in) { return in->is_damaged; };
  return store.ids().has_losses() || !store.suspects().empty()
         || std::ranges::any_of(store.segments(), is_damaged);
}

void record_lost_ids(const stream_setup& stream) {
  observe::incident event;
  event.kind = observe::incident_kind::ids_lost;
  event.account = stream.account->name();
  event.reason = stream.config.name;
  event.detail = "Files with ids are damaged or missing in " + stream.store.directory + ".";
  observe::record_incident(std::move(event));
}

} // namespace

commit_core::policy single_role::commit_policy() const {
  nanos interval =
      s_.setup.store.kind == storage::medium::disk ? s_.setup.tools->sync_interval : nanos{};
  if (interval == nanos{} && is_lazy_stream(s_.core.config())) interval = std::chrono::seconds{1};
  return {interval, s_.core.config().persist == persist_mode::async};
}

void single_role::on_change() {
  has_flushed_ = false; // it may have stored messages since
  s_.service.change(s_.setup.config);
  commits_->set_policy(commit_policy());
}

void single_role::use_files(const role_files& files) {
  const bool is_first = std::exchange(commits_, &files.commits) == nullptr;
  checkpoint_unit_ = 0;
  has_flushed_ = false;
  if (may_lack_ids(s_.core.store())) record_lost_ids(s_.setup);
  for (const std::uint64_t number : s_.core.store().suspects())
    log::warn("{}: \"{}/{}.seg\" is damaged, which may cost a message or its id. Check the disk",
              label_of(s_.setup), s_.setup.store.directory, number);
  s_.service.load(s_.core, files.commits, files.log, files.stored, files.is_whole);
  if (is_first) return s_.service.open();
  for (const storage::stored_consumer& one : std::exchange(carried_, {}))
    if (one.number == storage::consumer_number{}) s_.service.consumers()->load(one);
  log::info("{} goes on with message {}", label_of(s_.setup), value(commits_->committed()) + 1);
}

void single_role::on_failure(bool) {
  s_.service.on_failure();
  send_answers(commits_->give_up());
}

bool single_role::give_up_files() {
  if (!std::exchange(has_flushed_, true)) {
    // An ack behind the flush would be lost, and steady double acks would keep the files busy. A
    // wrong clock may come right before the files are given up, so the consumers go on then.
    if (s_.core.awaits_resident_store()) {
      s_.service.consumers()->end_requests(pull_statuses::leadership_change);
      s_.service.stop_consumers();
    }
    s_.service.save_progress();
    commits_->flush();
    s_.turns.next_turn();
    return false;
  }
  if (!commits_->is_idle()) return false;
  s_.service.consumers()->end_requests(pull_statuses::leadership_change);
  on_failure(false);
  return true;
}

retired_ids single_role::replace_store(opened_store next, storage::hole_kind) {
  carried_ = s_.service.consumers()->stored();
  s_.service.unload();
  return s_.core.replace(std::move(next), true);
}

void single_role::begin_turn() {
  has_staged_checkpoint_ = s_.life.is_sound() && s_.service.work();
  if (s_.core.take_sync_demand() && s_.setup.tools->sync_interval == nanos{}
      && is_lazy_stream(s_.core.config()))
    commits_->sync();
  if (s_.life.is_sound()) return;
  if (s_.core.is_on_hold()) s_.service.inlet().seal(); // senders wait while probes are answered
  else s_.service.refuse_requests();
  send_answers(commits_->give_up());
}

void single_role::write(std::optional<commit_unit> due) {
  if (due) s_.host.submit(std::move(*due));
  if (s_.life.is_sound()) after_commit();
}

void single_role::end_turn() {
  if (has_staged_checkpoint_) checkpoint_unit_ = commits_->taken();
  if (s_.life.is_sound()) s_.service.set_alarm();
}

void single_role::on_written(const commit_unit& unit) {
  if (unit.messages) check_extent(unit.messages->extent_outcome());
  if (unit.consumers) check_extent(unit.consumers->extent_outcome());
  after_commit();
}

void single_role::check_extent(const result<void>& written) {
  if (written || steady_now() < extent_warning_at_) return;
  extent_warning_at_ = steady_now() + std::chrono::hours{1};
  log::warn("{} cannot record how far its files reach: {}. Its data is stored, but a later loss of "
            "the newest part may go unnoticed. Check the file and the disk",
            label_of(s_.setup), written.error().context);
}

void single_role::after_commit() {
  if (s_.life.phase() == stream_phase::full) s_.host.check_disk();
  send_answers(commits_->take_ready());
  s_.service.on_committed(commits_->taken(), commits_->finished());
}

void single_role::send_answers(const held_answers& answers) {
  s_.service.send(answers);
  if (const held_answers refused = commits_->take_refused(); !refused.empty())
    s_.service.refuse_calls(refused, s_.life.is_sound()
                                         ? make_api_error(api_errc::insufficient_resources)
                                         : s_.service.failure());
}

void single_role::finish(bool is_deleted) {
  if (!s_.service.is_paused()) {
    s_.service.end_requests(is_deleted);
    s_.service.refuse_waiting(
        make_api_error(is_deleted ? api_errc::stream_not_found : api_errc::cluster_not_avail));
  }
  if (!s_.life.is_sound()) send_answers(commits_->give_up());
  s_.service.close();
  if (s_.life.is_sound()) s_.service.save_progress();
}

stream_report single_role::begin_report(stream_info info, const report_stream& wanted) const {
  return stream_report(std::move(info), nullptr, wanted.only_busy);
}

} // namespace troupe::jetstream
