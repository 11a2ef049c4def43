#include "actors/jetstream/stream/stream_actor.hpp"

#include <algorithm>
#include <exception>
#include <string>
#include <utility>

#include "actors/jetstream/meta/cluster_subjects.hpp"
#include "actors/jetstream/replica/stream_replica.hpp"
#include "actors/jetstream/stream/read_clock.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

stream_actor::stream_actor(caf::actor_config& cfg, stream_setup setup, stream_files files)
    : pinned(cfg), setup_(std::move(setup)),
      turns_(home(), ctrl(), setup_.account->name(), *setup_.tools->readers, [this] { work(); }),
      alarm_(home(), [this] { turns_.soon(); }),
      bus_(*setup_.account, turns_, client_id{setup_.tools->next_id->fetch_add(1)},
           setup_.group ? stream_queue(value(setup_.group->id)) : std::string()),
      life_({setup_.tools->most_waiting_messages, setup_.tools->most_waiting_bytes},
            !is_in_memory() || setup_.group),
      service_({setup_, bus_, turns_, alarm_, life_, *this}), log_(std::move(files.consumers)),
      noted_hole_(files.hole) {
  core_.emplace(setup_.config, std::move(files.messages), std::move(setup_.usage));
  for (const known_id& one : std::exchange(setup_.inherited_ids, {}))
    core_->add_older_id(one);
}

stream_actor::~stream_actor() = default;

stream_actor::behavior_type stream_actor::make_behavior() {
  return {
      [this](const open_stream&) {
        open();
        return describe_once_known();
      },
      [this](const change_stream_ptr& what) {
        change(*what);
        return describe_once_known();
      },
      [this](const report_stream& what) { return report(what); },
      [this](const consumer_limits& limits) { setup_.limits = limits; },
      [this](const inspect_stream& what) -> caf::result<caf::unit_t> {
        const consumer_set* consumers = service_.consumers();
        if (consumers == nullptr)
          return caf::make_error(caf::sec::runtime_error, "the stream is not served here");
        what.call({core_->store(), replica_ ? replica_->committed() : commits_->committed(),
                   [this] { return describe(); }, [consumers] { return consumers->stored(); }});
        return caf::unit;
      },
      [this](const work_done& what) {
        what.then();
        turns_.soon();
        finish_if_done();
      },
      [this](const finish_stream& how) -> caf::result<caf::unit_t> {
        finishing_ = make_response_promise<caf::unit_t>();
        if (how.legacy) bequeath(*how.legacy);
        finish(how.deleted);
        return *finishing_;
      },
  };
}

// Start and end.

void stream_actor::open() {
  if (setup_.group)
    replica_ = std::make_unique<stream_replica>(
        replica_parts{setup_, bus_, turns_, alarm_, service_, *core_},
        std::bind_front(&stream_actor::work_on_files, this));
  start_parts();
  if (!replica_) service_.open();
  alarm_.not_after(home().now());
}

void stream_actor::start_parts() {
  const std::vector<storage::stored_consumer> stored = log_->take_consumers();
  const bool is_whole = log_->notes().empty();
  commit_core::policy policy{setup_.tools->sync_interval,
                             core_->config().persist == persist_mode::async};
  if (replica_) {
    policy = {stream_replica::checkpoint_interval};
  } else if (is_in_memory()) {
    policy.sync_interval = {};
    log_.reset();
  }
  commits_.emplace(core_->store(), log_.get(), policy);
  upkeep_.emplace(core_->store(), setup_.store.kind, core_->usage().server(),
                  is_in_memory() ? *setup_.tools->memory_space : *setup_.tools->disk_space,
                  steady_now());
  if (replica_) replica_->use_files(*log_, *commits_, noted_hole_);
  else service_.load(*core_, *commits_, log_.get(), stored, is_whole);
  checkpoint_unit_ = 0;
  lane_ = std::make_shared<write_lane>();
  lane_->on_unit_done = [this, back = turns_.courier()](commit_unit unit, const result<void>& how) {
    back([this, unit = std::move(unit), how] {
      --units_under_way_;
      on_written(unit, how);
    });
  };
}

void stream_actor::change(const change_stream& what) {
  setup_.place = what.place;
  if (what.tier) core_->usage().move_to(what.tier);
  if (setup_.facts.cluster) setup_.facts.cluster->is_in_catalog = what.place.id != 0;
  setup_.config = what.config;
  if (replica_) replica_->on_change();
  else service_.change(what.config);
}

void stream_actor::bequeath(stream_legacy& out) {
  consumer_set* consumers = service_.consumers();
  if (consumers == nullptr || !life_.is_sound()) return;
  out.ids = core_->ids_without_message(core_->store().totals().last, UINT64_MAX, SIZE_MAX).ids;
  service_.add_sources_to(out.consumers.emplace(consumers->stored()));
  consumers->end_requests(pull_statuses::leadership_change);
}

void stream_actor::finish(bool is_deleted) {
  turns_.next_turn();
  if (replica_) replica_->finish(is_deleted);
  if (!replica_ || replica_->has_finished()) finish_files(is_deleted);
}

void stream_actor::finish_files(bool is_deleted) {
  if (replica_ && life_.is_sound() && !replica_->may_flush()) life_.on_deposed(home().now());
  life_.finish();
  turns_.next_turn();
  if (!replica_) {
    service_.end_requests(is_deleted);
    service_.close();
  }
  if (!commits_ || !life_.is_sound()) return;
  if (!replica_) service_.save_progress();
  if (!is_deleted) commits_->flush();
  write();
}

/// In a message handler only: no message may be handled after the files are gone.
void stream_actor::finish_if_done() {
  if (!finishing_ || units_under_way_ > 0 || !life_.may_end(commits_ && !commits_->is_idle()))
    return;
  bus_.flush_notices();
  release_files();
  home().publish_now(); // before the node closes the clients
  std::exchange(finishing_, std::nullopt)->deliver(caf::unit);
  quit(caf::exit_reason::user_shutdown);
}

void stream_actor::release_files() {
  turns_.stop();
  alarm_.cancel();
  tally_.update(nullptr);
  service_.release();
  replica_.reset();
  upkeep_.reset();
  commits_.reset();
  core_.reset();
  log_.reset();
  lane_.reset();
}

void stream_actor::on_exit() {
  service_.close();
  release_files();
  // CAF forgets the promises of an actor that ends.
  const caf::error gone = caf::make_error(caf::sec::request_receiver_down);
  for (auto& promise : std::exchange(awaiting_info_, {}))
    promise.deliver(gone);
  for (auto& [report, promise] : std::exchange(reports_, {}))
    promise.deliver(gone);
  if (finishing_) std::exchange(finishing_, std::nullopt)->deliver(gone);
}

// Reports.

stream_info stream_actor::describe() {
  if (const consumer_set* consumers = service_.consumers())
    setup_.facts.consumers = static_cast<std::int64_t>(consumers->public_count());
  else if (replica_) setup_.facts.consumers = replica_->consumer_count();
  return make_stream_info(*core_, setup_.facts, read_clock(core_->clock(), home()));
}

caf::typed_response_promise<stream_info_ptr> stream_actor::describe_once_known() {
  turns_.once_published([this] {
    info_after_ = checkpoint_unit_;
    deliver_infos();
  });
  return awaiting_info_.emplace_back(make_response_promise<stream_info_ptr>());
}

void stream_actor::deliver_infos() {
  if (!info_after_ || (life_.is_sound() && commits_->finished() < *info_after_)) return;
  info_after_.reset();
  for (auto& promise : std::exchange(awaiting_info_, {}))
    promise.deliver(std::make_shared<const stream_info>(describe()));
}

caf::result<stream_snapshot_ptr> stream_actor::report(const report_stream& wanted) {
  stream_report next(describe(), replica_ ? replica_->report().snapshot() : nullptr,
                     wanted.only_busy);
  consumer_set* consumers = service_.consumers();
  if (wanted.with_consumers && !wanted.only_busy && consumers == nullptr && replica_)
    next.add(replica_->report().stored_consumers());
  if (consumers != nullptr && !wanted.consumer.empty()) {
    next.add_one(*consumers, wanted.consumer);
    return next.take();
  }
  if (!wanted.with_consumers || consumers == nullptr || next.add_some(*consumers))
    return next.take();
  turns_.next_turn();
  return reports_.emplace_back(std::move(next), make_response_promise<stream_snapshot_ptr>())
      .second;
}

void stream_actor::advance_reports() {
  if (reports_.empty()) return;
  turns_.next_turn();
  if (std::exchange(report_turn_, turns_.number()) == turns_.number()) return;
  auto& [report, promise] = reports_.front();
  if (service_.consumers() != nullptr && !report.add_some(*service_.consumers())) return;
  promise.deliver(report.take());
  reports_.erase(reports_.begin());
}

// The end of a turn.

void stream_actor::work() {
  if (life_.is_ending() || !commits_) return;
  try {
    service_.check();
    if (replica_) work_as_replica();
    else work_alone();
    if (life_.is_ending()) return;
    if (may_write()) compact();
    else if (!life_.is_sound()) reopen_if_due();
    alarm_.not_after(life_.next_due());
    if (may_write()) alarm_.not_after(std::min(commits_->next_due(), upkeep_->next_due()));
    advance_reports();
    tally_.update(service_.consumers());
    bus_.flush_notices();
  } catch (const std::exception&) {
    service_.close();
    turns_.stop();
    end_with(error_of(std::current_exception()));
  }
}

void stream_actor::work_alone() {
  if (!life_.is_sound()) {
    service_.refuse_requests();
    return send_answers(commits_->give_up());
  }
  const bool has_checkpoint = service_.work();
  advance_upkeep();
  write();
  if (has_checkpoint) checkpoint_unit_ = commits_->taken();
  if (life_.is_sound()) service_.set_alarm();
}

void stream_actor::work_as_replica() {
  replica_->begin_turn();
  check_replica_files();
  if (life_.is_sound()) check_disk();
  if (may_write()) {
    advance_upkeep();
    write();
  }
  replica_->end_turn();
  check_replica_files();
  if (finishing_ && replica_->has_finished()) finish_files(false);
}

void stream_actor::check_replica_files() {
  if (!life_.is_sound() || replica_->has_files()) return;
  life_.on_deposed(home().now());
  upkeep_->on_failure();
}

void stream_actor::advance_upkeep() {
  upkeep_->advance(*commits_, !is_in_memory() && setup_.tools->reserve->is_full(), home().now());
}

// Writing.

void stream_actor::write() {
  std::optional<commit_unit> unit = commits_->take_unit(home().now());
  if (!replica_) {
    if (unit) submit(std::move(*unit));
    if (life_.is_sound()) after_commit();
    return;
  }
  if (unit) replica_->hold(std::move(*unit));
  while ((unit = replica_->take_writable()))
    submit(std::move(*unit));
}

void stream_actor::submit(commit_unit unit) {
  if (!is_in_memory()) {
    ++units_under_way_;
    return setup_.tools->commits->submit(lane_, std::move(unit));
  }
  result<void> how = unit.messages ? unit.messages->run() : result<void>();
  if (how && unit.consumers) how = unit.consumers->run();
  on_written(unit, how);
}

void stream_actor::on_written(const commit_unit& unit, const result<void>& how) {
  if (!life_.is_sound()) return;
  if (!how) return on_failure(how.error());
  commits_->on_committed(unit, home().now());
  upkeep_->on_committed(unit, home().now());
  check_disk();
  if (!replica_) return after_commit();
  replica_->on_written(unit);
}

void stream_actor::after_commit() {
  if (life_.phase() == stream_phase::full) check_disk();
  send_answers(commits_->take_ready());
  deliver_infos();
  service_.on_committed(commits_->taken(), commits_->finished());
}

void stream_actor::send_answers(const held_answers& answers) {
  service_.send(answers);
  if (const held_answers refused = commits_->take_refused(); !refused.empty())
    service_.refuse_calls(refused, life_.is_sound()
                                       ? make_api_error(api_errc::insufficient_resources)
                                       : service_.failure());
}

bool stream_actor::may_write() const {
  return life_.is_sound() && (!replica_ || replica_->may_write());
}

bool stream_actor::work_on_files(stream_turns::call work, stream_turns::call then) {
  if (life_.is_compacting()) return false;
  const auto end = [this, then = std::move(then)] {
    life_.end_compaction();
    then();
  };
  if (turns_.elsewhere(*setup_.tools->readers, std::move(work), end)) life_.begin_compaction();
  return life_.is_compacting();
}

void stream_actor::compact() {
  if (life_.is_compacting()) return;
  const std::shared_ptr<storage::compaction> copy = upkeep_->plan(home().now());
  if (!copy) return;
  const auto how = std::make_shared<result<void>>(error{errc::unavailable, "no thread is free"});
  const auto run = [copy, how, files = setup_.files, commits = setup_.tools->commits] {
    *how = copy->run();
    if (storage::is_no_space(*how)) commits->on_no_space();
  };
  const auto install = [this, copy, how] {
    life_.end_compaction();
    if (!life_.is_sound()) return;
    upkeep_->on_compacted(*copy, *how, home().now());
    if (!*how) log::warn("{} is not compacted: {}", label_of(setup_), how->error().context);
  };
  life_.begin_compaction();
  const stream_tools& tools = *setup_.tools;
  if (!turns_.elsewhere(is_in_memory() ? *tools.memory_compactors : *tools.compactors, run,
                        install))
    install();
}

// Failures of the disk.

bool stream_actor::is_own_disk_full() const {
  return !is_in_memory()
         && (setup_.tools->reserve->is_full() || commits_->is_log_full()
             || (replica_ && replica_->is_log_full()));
}

void stream_actor::check_disk() {
  const bool is_full = is_own_disk_full() || (replica_ && replica_->is_quorum_full());
  if (life_.on_disk_state(is_full, home().now())) report_disk();
}

void stream_actor::report_disk() {
  const bool is_full = life_.phase() == stream_phase::full;
  core_->set_disk_full(is_full);
  if (!is_full) return setup_.manager->set_write_error("");
  const bool is_elsewhere = replica_ && replica_->is_quorum_full() && !is_own_disk_full();
  const std::string_view why =
      is_elsewhere ? "no space left on the disks of a majority of its replicas" : disk_full_text;
  if (is_elsewhere) setup_.manager->set_write_error(why);
  else setup_.manager->set_disk_full();
  log::error("{} refuses messages: {}", label_of(setup_), why);
}

void stream_actor::on_failure(const error& why) {
  log::error("{}: writing failed: {}", label_of(setup_), why.context);
  life_.on_failure(why.code, home().now());
  if (life_.lacks_space()) setup_.manager->set_disk_full();
  else setup_.manager->set_write_error(why.context);
  upkeep_->on_failure();
  if (replica_) replica_->on_failure(life_.lacks_space());
  core_->store().rest(); // closes files
  if (!replica_) {
    service_.on_failure();
    send_answers(commits_->give_up());
  }
  deliver_infos();
  turns_.soon();
  if (life_.phase() == stream_phase::stopped)
    log::error("{} is stopped: the system's memory may differ from the disk. Restart the server "
               "when the disk is sound",
               label_of(setup_));
}

void stream_actor::reopen_if_due() {
  if (!life_.begin_reopen(home().now(), units_under_way_ > 0)) return;
  const auto opened =
      std::make_shared<result<stream_files>>(error{errc::unavailable, "no thread is free"});
  const auto open = [opened, files = setup_.files, options = setup_.store, config = core_->config(),
                     label = label_of(setup_), is_replica = replica_ != nullptr,
                     mending = replica_ ? replica_->mending() : std::nullopt] {
    const result<void> mended =
        mending ? storage::carry_out({files.get(), options.directory, options.key}, *mending)
                : result<void>();
    if (mended) *opened = open_stream_files(*files, options, config, label, is_replica);
    else *opened = mended.error();
  };
  const auto then = [this, opened] { on_reopened(*opened); };
  // A replica that waited behind long compactions would be missed at the next election.
  if (!turns_.elsewhere(replica_ ? *setup_.tools->readers : *setup_.tools->compactors, open, then))
    then();
}

void stream_actor::on_reopened(result<stream_files>& files) {
  if (!files) log::error("{} cannot be opened again: {}", label_of(setup_), files.error().context);
  if (!replica_) send_answers(commits_->give_up());
  else if (!files) replica_->on_failure(files.error().code == errc::limit_exceeded);
  if (!life_.on_reopened(static_cast<bool>(files), home().now())) return;
  std::vector<storage::stored_consumer> before;
  if (!replica_) before = service_.consumers()->stored();
  service_.unload();
  noted_hole_ = files->hole;
  // The table lacks the ids of mended messages; a peer has those of the removed ones.
  core_->replace(std::move(files->messages), replica_ && noted_hole_ == storage::hole_kind::none);
  log_ = std::move(files->consumers);
  start_parts();
  for (const storage::stored_consumer& one : before)
    if (one.number == storage::consumer_number{}) service_.consumers()->load(one);
  report_disk();
  if (!replica_)
    log::info("{} goes on with message {}", label_of(setup_), value(commits_->committed()) + 1);
}

} // namespace troupe::jetstream
