#include "actors/jetstream/stream/stream_actor.hpp"

#include <algorithm>
#include <exception>
#include <string>
#include <utility>

#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/jetstream/stream/read_clock.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/invariant.hpp"

namespace troupe::jetstream {
namespace {

/// Any thread.
void send_outcome(const caf::actor_addr& to, file_outcome outcome) {
  weak_handle<stream_handle>{to}(std::make_shared<file_outcome>(std::move(outcome)));
}

std::string queue_of(const stream_setup& setup) {
  return setup.group ? stream_queue(value(setup.group->id)) : std::string();
}

lifecycle_core lifecycle_of(const stream_setup& setup) {
  return {{setup.tools->most_waiting_messages, setup.tools->most_waiting_bytes},
          setup.store.kind != storage::medium::memory || setup.group};
}

} // namespace

stream_actor::stream_actor(caf::actor_config& cfg, stream_setup setup, stream_files files)
    : pinned(cfg), setup_(std::move(setup)), turns_(home(), ctrl(), setup_, [this] { work(); }),
      alarm_(home(), [this] { turns_.soon(); }),
      bus_(*this, *setup_.account, turns_, client_id{setup_.tools->next_id->fetch_add(1)},
           queue_of(setup_), setup_.tools->max_payload),
      life_(lifecycle_of(setup_)), service_({setup_, bus_, turns_, alarm_, life_, *this}),
      log_(std::move(files.consumers)), noted_hole_(files.hole) {
  core_.emplace(setup_.config, std::move(files.messages), std::move(setup_.usage));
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
      [this](const consumer_limits& limits) {
        setup_.limits = limits;
        turns_.soon();
      },
      [this](const begin_snapshot& order) { return take_snapshot(order); },
      [this](const read_snapshot& order) {
        check_snapshots();
        if (order.has_failed) look_for_damage(order.from);
        return std::make_shared<snapshot_piece>(service_.snapshots().read(order));
      },
      [this](const end_snapshot& order) { service_.snapshots().end(order.id); },
      [this](const file_outcome_ptr& outcome) {
        std::visit([this](auto& what) { take(what); }, outcome->what);
        after_message();
      },
      [this](const job_done& job) {
        turns_.on_job_done(job);
        after_message();
      },
      [this](const job_failed& job) {
        fail(std::make_exception_ptr(std::runtime_error(job.reason)));
      },
      [this](raft::log_result& what) {
        if (role_) role_->on_log_result(what);
        after_message();
      },
      [this](const take_turn&) { after_message(); },
      [this](const clock_changed&) {
        watched_trust_ = clock_trust::system; // it may have changed back since
        after_message();
      },
      [this](const finish_stream& how) -> caf::result<order_done> {
        const auto answer = finishing_.emplace(make_response_promise<order_done>());
        if (role_) finish(how.deleted);
        else finish_if_done();
        return answer; // `finish_if_done` may have emptied `finishing_`
      },
      [this](const suspend_stream&) -> caf::result<unfiled_state_ptr> {
        suspending_ = make_response_promise<unfiled_state_ptr>();
        const bool is_flushed = core_->awaits_resident_store() && core_->is_on_hold();
        if (life_.is_sound() || is_flushed) service_.pause();
        finish(false);
        return *suspending_;
      },
      [this](const resume_stream_ptr& next) {
        on_resume(*next);
        return describe_once_known();
      },
  };
}

void stream_actor::after_message() {
  turns_.soon();
  finish_if_done();
}

// Start and end.

void stream_actor::open() {
  invariant(!role_);
  read_clock(core_->clock(), home());
  role_ = setup_.make_role({setup_, bus_, turns_, alarm_, service_, *core_, life_, *this});
  start_parts();
  alarm_.not_after(home().now());
}

void stream_actor::start_parts() {
  std::vector<storage::stored_consumer> entries = log_->take_entries();
  // After a failed scale-up, the log may lack the consumers that were only in memory.
  if (const auto unfiled = std::exchange(unfiled_, nullptr); unfiled && !setup_.group)
    entries = unfiled->complete(std::move(entries), setup_.store.kind);
  const storage::log_content stored(std::move(entries));
  const bool is_whole = log_->notes().empty();
  if (!role_->logs_consumers()) log_.reset();
  commits_.emplace(core_->store(), log_.get(), role_->commit_policy());
  upkeep_.emplace(core_->store(), setup_.store.kind, core_->usage().server(),
                  is_in_memory() ? *setup_.tools->memory_space : *setup_.tools->disk_space,
                  steady_now());
  lane_ = std::make_shared<write_lane>();
  lane_->owner = owner_of(setup_);
  lane_->jobs.is_replica = setup_.group.has_value();
  lane_->on_unit_done = [to = address()](commit_unit unit, const result<void>& how) {
    send_outcome(to, {unit_written{std::move(unit), how}});
  };
  role_->use_files({*commits_, log_.get(), stored, is_whole, noted_hole_});
}

void stream_actor::change(const change_stream& what) {
  setup_.place = what.place;
  if (what.tier) core_->usage().move_to(what.tier);
  if (setup_.facts.cluster) setup_.facts.cluster->is_in_catalog = what.place.id != 0;
  setup_.config = what.config;
  role_->on_change();
}

void stream_actor::on_resume(resume_stream& next) {
  stream_setup& setup = next.setup;
  core_->usage().move_to(std::exchange(setup.usage, nullptr)->tier());
  setup.facts.complete = setup_.facts.complete;
  setup.facts.alternates = setup_.facts.alternates;
  setup_ = std::move(setup);
  bus_.set_queue(queue_of(setup_));
  life_ = lifecycle_of(setup_);
  noted_hole_ = next.files.hole;
  log_ = std::move(next.files.consumers);
  core_->follow_outdated(setup_.config);
  // Only a stream that has served knows all ids.
  free_elsewhere(core_->replace(std::move(next.files.messages),
                                service_.is_paused() && noted_hole_ == storage::hole_kind::none));
  core_->lead(nullptr);
  core_->set_disk_full(false);
  open();
}

void stream_actor::finish(bool is_deleted) {
  turns_.next_turn();
  role_->finish(is_deleted);
  if (role_->has_finished()) finish_files(is_deleted);
}

void stream_actor::finish_files(bool is_deleted) {
  if (life_.is_sound() && !role_->may_flush()) life_.on_deposed(home().now());
  life_.finish();
  turns_.next_turn();
  if (!life_.is_sound()) return;
  if (!is_deleted) commits_->flush();
  write();
}

/// In a message handler only: no message may be handled after the files are gone.
void stream_actor::finish_if_done() {
  if (!is_finishing() || units_under_way_ > 0 || !life_.may_end(commits_ && !commits_->is_idle()))
    return;
  if (suspending_) return suspend();
  service_.end_pause();
  bus_.flush_notices();
  release_files();
  home().publish_now(); // before the node closes the clients
  std::exchange(finishing_, std::nullopt)->deliver(order_done{});
  quit(caf::exit_reason::user_shutdown);
}

void stream_actor::suspend() {
  bus_.flush_notices();
  unfiled_ = std::make_shared<const unfiled_state>(role_->unfiled());
  for (auto& [report, promise] : std::exchange(reports_, {}))
    promise.deliver(report.take());
  drop_role();
  turns_.cancel_calls();
  service_.unblock();
  fetches_first_time_ = false;
  life_.suspend();
  core_->store().rest(); // closes files
  std::exchange(suspending_, std::nullopt)->deliver(unfiled_);
}

void stream_actor::drop_role() {
  observer_->update(nullptr);
  service_.snapshots().end_all();
  service_.release();
  role_.reset();
  upkeep_.reset();
  commits_.reset();
  log_.reset();
  lane_.reset();
}

void stream_actor::release_files() {
  turns_.stop();
  alarm_.cancel();
  drop_role();
  if (core_) free_elsewhere(core_->take_ids());
  core_.reset();
}

void stream_actor::free_elsewhere(retired_ids ids) {
  if (std::max(ids.table.size(), ids.ledger.page_count()) <= items_per_step) return;
  // The job empties the box, whichever thread lets go of the box last.
  const auto box = std::make_shared<std::optional<retired_ids>>(std::move(ids));
  setup_.tools->memory_compactors->run({owner_of(setup_), [box] { box->reset(); }, nullptr});
}

void stream_actor::on_exit() {
  service_.close();
  service_.end_pause();
  release_files();
  // CAF forgets the promises of an actor that ends.
  const caf::error gone = caf::make_error(caf::sec::request_receiver_down);
  for (auto& promise : std::exchange(awaiting_info_, {}))
    promise.deliver(gone);
  for (auto& [report, promise] : std::exchange(reports_, {}))
    promise.deliver(gone);
  if (finishing_) std::exchange(finishing_, std::nullopt)->deliver(gone);
  if (suspending_) std::exchange(suspending_, std::nullopt)->deliver(gone);
}

// Reports.

stream_info stream_actor::describe() {
  if (const consumer_set* consumers = service_.consumers())
    setup_.facts.consumers = static_cast<std::int64_t>(consumers->public_count());
  else setup_.facts.consumers = role_->consumer_count();
  fetch_first_time();
  return make_stream_info(*core_, setup_.facts, read_clock(core_->clock(), home()));
}

void stream_actor::fetch_first_time() {
  if (fetches_first_time_ || !life_.is_sound()) return;
  const auto first = core_->store().untimed_first();
  if (!first) return;
  fetches_first_time_ = turns_.try_read_elsewhere(core_->store(), *first, [this] {
    fetches_first_time_ = false;
    // The cache may have dropped the record by the next report.
    if (life_.is_sound()) static_cast<void>(core_->store().untimed_first());
  });
}

caf::typed_response_promise<stream_info_ptr> stream_actor::describe_once_known() {
  turns_.once_published([this] {
    info_after_ = role_->unit_of_change();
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
  if (!role_) return caf::make_error(caf::sec::runtime_error, "the stream is not open yet");
  stream_report next = role_->begin_report(describe(), wanted);
  consumer_set* consumers = service_.consumers();
  if (consumers != nullptr && !wanted.consumer.empty()) {
    const std::optional<stream_seq> missing = next.add_one(*consumers, wanted.consumer);
    if (missing && life_.is_sound()) // the next report tries again
      static_cast<void>(turns_.try_read_elsewhere(core_->store(), *missing, [] {}));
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

// Snapshots.

caf::typed_response_promise<snapshot_head_ptr>
stream_actor::take_snapshot(const begin_snapshot& order) {
  auto promise = make_response_promise<snapshot_head_ptr>();
  auto answer = [promise](snapshot_head head) mutable {
    promise.deliver(std::make_shared<snapshot_head>(std::move(head)));
  };
  if (service_.consumers() == nullptr || !life_.is_sound() || is_finishing())
    answer({service_.snapshots().refusal()});
  else service_.take_snapshot(order, describe(), std::move(answer));
  return promise;
}

void stream_actor::check_snapshots() {
  constexpr std::chrono::milliseconds interval{100};
  if (service_.sends_snapshot()
      && service_.snapshots().check(life_.is_sound(), core_->usage().server()))
    alarm_.not_after(home().now() + interval);
}

void stream_actor::look_for_damage(stream_seq seq, unsigned attempts) {
  turns_.soon(); // a replica repairs the damage
  if (!life_.is_sound() || attempts == 0) return;
  if (const auto m = core_->store().read(seq); !m && m.error().code == errc::unavailable)
    turns_.read_elsewhere(core_->store(), seq,
                          [this, seq, attempts] { look_for_damage(seq, attempts - 1); });
}

// The end of a turn.

void stream_actor::work() {
  if (service_.is_paused()) [[unlikely]] {
    service_.check_pause();
    if (!role_) bus_.flush_notices();
  }
  if (life_.is_ending() || !commits_) return;
  const busy_scope busy(*this);
  try {
    service_.check();
    check_clock();
    role_->begin_turn();
    check_role_files();
    if (core_->awaits_resident_store()) give_up_files();
    if (may_write()) {
      advance_upkeep();
      write();
    }
    role_->end_turn();
    if (!core_->clock().is_trusted() && core_->clock().trust() != watched_trust_) turns_.soon();
    check_role_files();
    if (is_finishing() && role_->has_finished()) finish_files(false);
    if (life_.is_ending()) return;
    if (may_write()) compact();
    else if (!life_.is_sound()) reopen_if_due();
    alarm_.not_after(life_.next_due());
    if (may_write()) alarm_.not_after(std::min(commits_->next_due(), upkeep_->next_due()));
    advance_reports();
    check_snapshots();
    observer_->update(service_.consumers());
    bus_.flush_notices();
  } catch (const std::exception&) {
    fail(std::current_exception());
  }
}

void stream_actor::fail(const std::exception_ptr& why) {
  service_.close();
  try {
    // A group's next leader takes care of the waiting pulls.
    const bool ends_pulls = service_.is_paused() || (service_.consumers() && !setup_.group);
    if (service_.is_paused()) service_.end_pause();
    else if (ends_pulls) service_.consumers()->end_requests(pull_statuses::leadership_change);
    if (ends_pulls) bus_.flush_notices();
  } catch (const std::exception& e) {
    log::error("{} cannot end its waiting pulls: {}", label_of(setup_), e.what());
  }
  turns_.stop();
  end_with(error_of(why));
}

std::string stream_actor::fault_label() const {
  return role_ && !is_finishing() ? setup_.account->name() + " > " + setup_.config.name : "";
}

void stream_actor::describe_load(observe::actor_facts& facts) {
  pinned::describe_load(facts);
  facts.name = setup_.config.name;
  facts.account = setup_.account->name();
  facts.queued_msgs += service_.uncommitted_messages();
}

void stream_actor::check_clock() {
  stream_clock& clock = core_->clock();
  if (!clock.is_trusted()) read_clock(clock, home());
  const clock_trust trust = clock.trust();
  if (std::exchange(watched_trust_, trust) != trust && trust < clock_trust::system)
    cluster_clock::of_process().on_change(trust,
                                          [send = turns_.to_stream()] { send(clock_changed{}); });
  if (clock.has_misread_files()) give_up_files();
}

void stream_actor::give_up_files() {
  if (!life_.is_sound() || !role_->give_up_files()) return;
  if (core_->awaits_resident_store())
    log::info("{} reads its whole index into memory, as its new configuration needs",
              label_of(setup_));
  life_.on_deposed(home().now());
  upkeep_->on_failure();
}

void stream_actor::check_role_files() {
  if (!life_.is_sound() || role_->has_files()) return;
  life_.on_deposed(home().now());
  upkeep_->on_failure();
}

void stream_actor::advance_upkeep() {
  upkeep_->advance(*commits_, !is_in_memory() && setup_.tools->reserve->is_full(),
                   core_->usage().account().limit.load(std::memory_order_relaxed), home().now());
}

// Writing.

void stream_actor::write() {
  role_->write(commits_->take_unit(home().now()));
  deliver_infos();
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

void stream_actor::take(const unit_written& what) {
  invariant(units_under_way_ > 0);
  --units_under_way_;
  on_written(what.unit, what.how);
}

void stream_actor::on_written(const commit_unit& unit, const result<void>& how) {
  if (!life_.is_sound()) return;
  if (!how) return on_failure(how.error());
  commits_->on_committed(unit, home().now());
  upkeep_->on_committed(unit, home().now());
  check_disk();
  role_->on_written(unit);
  deliver_infos();
}

bool stream_actor::may_write() const { return life_.is_sound() && role_->may_write(); }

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
  const stream_tools& tools = *setup_.tools;
  const auto run = [copy, to = address(), files = setup_.files, commits = tools.commits] {
    const result<void> how = copy->run();
    if (storage::is_no_space(how)) commits->on_no_space();
    send_outcome(to, {compaction_ended{copy, how}});
  };
  life_.begin_compaction();
  // The stream does not need the copy, and a restart would empty a memory stream.
  const auto discard = [copy, to = address()](const error& why) {
    send_outcome(to, {compaction_ended{copy, why}});
  };
  (is_in_memory() ? tools.memory_compactors : tools.compactors)
      ->run({owner_of(setup_), run, discard});
}

void stream_actor::take(const compaction_ended& what) {
  invariant(life_.is_compacting());
  life_.end_compaction();
  if (!life_.is_sound()) return;
  upkeep_->on_compacted(*what.copy, what.how, home().now());
  if (!what.how) log::warn("{} is not compacted: {}", label_of(setup_), what.how.error().context);
}

// Failures of the disk.

bool stream_actor::is_own_disk_full() const {
  return !is_in_memory()
         && (setup_.tools->reserve->is_full() || commits_->is_log_full() || role_->is_log_full());
}

void stream_actor::check_disk() {
  const bool is_full = is_own_disk_full() || role_->is_quorum_full();
  if (life_.on_disk_state(is_full, home().now())) report_disk();
}

void stream_actor::report_disk() {
  const bool is_full = life_.phase() == stream_phase::full;
  core_->set_disk_full(is_full);
  if (!is_full) return setup_.manager->set_write_error("");
  const bool is_elsewhere = role_->is_quorum_full() && !is_own_disk_full();
  const std::string_view of_majority =
      is_in_memory() ? "no space left within the max_memory_store of a majority of its replicas"
                     : "no space left on the disks of a majority of its replicas, or within their "
                       "max_file_store";
  const std::string_view why = is_elsewhere ? of_majority : disk_full_text;
  if (is_elsewhere) setup_.manager->set_write_error(why);
  else setup_.manager->set_disk_full();
  log::error("{} refuses messages: {}", label_of(setup_), why);
}

void stream_actor::on_failure(const error& why) {
  log::error("{}: writing failed: {}", label_of(setup_), why.context);
  life_.on_failure(why.code, home().now());
  core_->clock().on_failed_files();
  if (life_.lacks_space()) setup_.manager->set_disk_full();
  else setup_.manager->set_write_error(why.context);
  upkeep_->on_failure();
  role_->on_failure(life_.lacks_space());
  core_->store().rest(); // closes files
  deliver_infos();
  turns_.soon();
  if (life_.phase() == stream_phase::stopped)
    log::error("{} is stopped: the system's memory may differ from the disk. Restart the server "
               "when the disk is sound",
               label_of(setup_));
}

void stream_actor::reopen_if_due() {
  if (!life_.begin_reopen(home().now(), units_under_way_ > 0)) return;
  const reopening plan = role_->plan_reopening();
  const auto open = [to = address(), files = setup_.files, options = setup_.store,
                     config = core_->config(), label = label_of(setup_),
                     has_group = setup_.group.has_value(), mending = plan.mending,
                     listed = setup_.tools->reopenings->add(setup_.store.directory)] {
    const result<void> mended =
        mending ? storage::carry_out({files.get(), options.directory, options.key}, *mending)
                : result<void>();
    if (!mended) return send_outcome(to, {files_reopened{mended.error()}});
    send_outcome(to,
                 {files_reopened{open_stream_files(*files, options, config, label, has_group)}});
  };
  const auto taken = plan.lane->try_run(turns_.job(open));
  if (taken) return;
  files_reopened failed{taken.error()};
  take(failed);
}

void stream_actor::take(files_reopened& what) {
  result<stream_files>& files = what.files;
  if (!files) log::error("{} cannot be opened again: {}", label_of(setup_), files.error().context);
  if (!files) core_->clock().on_failed_files();
  read_clock(core_->clock(), home());
  role_->on_reopened(files ? nullptr : &files.error());
  if (!life_.on_reopened(static_cast<bool>(files), home().now())) {
    if (files)
      free_elsewhere({std::move(files->messages.ids), files->messages.store->ids().take_ledger()});
    return;
  }
  noted_hole_ = files->hole;
  free_elsewhere(role_->replace_store(std::move(files->messages), noted_hole_));
  log_ = std::move(files->consumers);
  start_parts();
  report_disk();
}

} // namespace troupe::jetstream
