#include "actors/jetstream/stream/stream_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/stream/read_clock.hpp"
#include "actors/observe/logger.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/session/client_hub.hpp"

namespace troupe::jetstream {
namespace {

published_message published(const routing::message& m) {
  return {m.shown_subject(), m.reply, m.headers(), m.payload.substr(m.headers().size())};
}

} // namespace

std::string label_of(const stream_setup& stream) {
  return "Stream '" + stream.account->name() + " > " + stream.config.name + "'";
}

stream_actor::stream_actor(caf::actor_config& cfg, stream_setup setup, stream_files files)
    : pinned(cfg), setup_(std::move(setup)),
      turns_(home(), ctrl(), *setup_.tools->readers, [this] { work(); }),
      alarm_(home(), [this] { turns_.soon(); }),
      bus_(*setup_.account, turns_, client_id{setup_.tools->next_id->fetch_add(1)}),
      subjects_(bus_, [this](const routing::message& m) { take(&stream_actor::take_message, m); }),
      direct_gets_(
          bus_, [this](const routing::message& m) { requests_.take_direct_get(m); },
          direct_get_queue),
      source_inboxes_(bus_,
                      [this](const routing::message& m) { take(&stream_actor::take_copy, m); }),
      requests_(setup_, bus_, turns_),
      supervisor_(setup_, bus_, turns_,
                  [this](std::string_view reply) {
                    commits_->after_consumers().add(answer_kind::plain, reply, {}, {});
                    turns_.soon();
                  }),
      life_({setup_.tools->most_waiting_messages, setup_.tools->most_waiting_bytes},
            !is_in_memory()),
      log_(std::move(files.consumers)) {
  core_.emplace(setup_.config, std::move(files.messages), std::move(setup_.usage));
  intake_.emplace(*core_, setup_.facts);
  subjects_.trace_by([this](const routing::message& m) {
    const api_error why = failure();
    const std::int64_t now = read_clock(core_->clock(), home());
    const publish_forecast what = life_.is_sound() ? intake_->forecast(published(m), now)
                                                   : publish_forecast{.error = why.description};
    m.trace->reached_stream(setup_.config.name, what.subject, what.is_skipped, what.error);
  });
  setup_.facts.complete = [this](stream_info& info) {
    if (sources_) sources_->describe(info, info.ts.unix_ns());
  };
}

stream_actor::behavior_type stream_actor::make_behavior() {
  return {
      [this](const open_stream&) {
        open();
        return describe_once_known();
      },
      [this](const change_stream_ptr& what) {
        change(what->config);
        return describe_once_known();
      },
      [this](const report_stream& what) { return report(what.with_consumers); },
      [this](const consumer_limits& limits) { setup_.limits = limits; },
      [this](const inspect_stream& what) -> caf::result<caf::unit_t> {
        if (!consumers_) return caf::make_error(caf::sec::runtime_error, "the stream is not open");
        what.call({core_->store(), commits_->committed(), [this] { return describe(); },
                   [this] { return consumers_->stored(); }});
        return caf::unit;
      },
      [this](const work_done& what) {
        what.then();
        turns_.soon();
        finish_if_done();
      },
      [this](const finish_stream& how) -> caf::result<caf::unit_t> {
        finishing_ = make_response_promise<caf::unit_t>();
        life_.finish();
        if (consumers_)
          consumers_->end_requests(how.deleted ? pull_statuses::consumer_deleted
                                               : pull_statuses::server_shutdown);
        if (sources_ && how.deleted) sources_->on_stream_deleted();
        stop_serving();
        if (consumers_ && life_.is_sound()) {
          sources_->checkpoint(never);
          if (!how.deleted) commits_->flush();
          write();
        }
        turns_.next_turn();
        return *finishing_;
      },
  };
}

// Start and end.

void stream_actor::open() {
  start_parts();
  subscribe();
  setup_.manager->attach(requests_);
  alarm_.not_after(home().now());
}

void stream_actor::start_parts() {
  const stream_config& config = core_->config();
  std::vector<storage::stored_consumer> stored = log_->take_consumers();
  const bool is_whole = log_->notes().empty();
  if (is_in_memory()) log_.reset();
  commits_.emplace(core_->store(), log_.get(),
                   commit_core::policy{is_in_memory() ? nanos{} : setup_.tools->sync_interval,
                                       config.persist == persist_mode::async});
  upkeep_.emplace(core_->store(), setup_.store.kind, core_->usage().server(),
                  is_in_memory() ? *setup_.tools->memory_space : *setup_.tools->disk_space,
                  steady_now());
  consumers_.emplace(*core_, log_.get(), supervisor_.settings(), bus_, supervisor_);
  consumers_->set_time(read_clock(core_->clock(), home()));
  sources_.emplace(
      source_host{*core_, bus_, setup_.account->name(), setup_.facts.domain, setup_.tools->formats},
      log_.get());
  sources_->configure();
  for (const storage::stored_consumer& one : stored) {
    if (one.name == source_set::checkpoint_name) sources_->load(one);
    else consumers_->load(one);
  }
  for (const auto& [name, one] : consumers_->offline())
    log::error("{}: consumer '{}' is offline: {}", label_of(setup_), name, one.reason);
  // A crash may have interrupted a sweep. Damage may have cost a consumer, whose messages stay.
  if (is_whole && !consumers_->all().empty()) consumers_->sweep();
  setup_.manager->set_consumers(consumers_->public_count());
  announced_ = commits_->committed();
  checkpoint_unit_ = 0;
  lane_ = std::make_shared<write_lane>();
  lane_->on_unit_done = [this, back = turns_.courier(),
                         of = ++generation_](commit_unit unit, const result<void>& how) {
    back([this, of, unit = std::move(unit), how] {
      if (of == generation_) on_written(unit, how);
    });
  };
}

void stream_actor::subscribe() {
  const stream_config& config = core_->config();
  subjects_.set({config.subjects.begin(), config.subjects.end()});
  std::set<std::string> gets;
  const auto serve = [&gets](const std::string& stream) {
    gets.insert({"$JS.API.DIRECT.GET." + stream, "$JS.API.DIRECT.GET." + stream + ".>"});
  };
  if (config.allow_direct) serve(config.name);
  if (sources_->serves_direct_gets()) serve(config.mirror->name);
  direct_gets_.set(gets);
  source_inboxes_.set(sources_->inboxes());
}

void stream_actor::change(const stream_config& config) {
  const bool other_retention = config.retention != core_->config().retention;
  core_->change(config, read_clock(core_->clock(), home()));
  if (other_retention) consumers_->sweep();
  sources_->configure();
  subscribe();
  turns_.soon();
}

void stream_actor::stop_serving() {
  setup_.manager->detach();
  requests_.give_back_all();
  for (bus_subscriptions* one : {&subjects_, &direct_gets_, &source_inboxes_})
    one->set({});
  supervisor_.stop_all();
  release_publishers();
}

/// In a message handler only: no message may be handled after the files are gone.
void stream_actor::finish_if_done() {
  if (!finishing_ || !life_.may_end(commits_ && !commits_->is_idle())) return;
  bus_.flush_notices();
  home().publish_now(); // before the node closes the clients
  release_files();
  std::exchange(finishing_, std::nullopt)->deliver(caf::unit);
  quit(caf::exit_reason::user_shutdown);
}

void stream_actor::release_files() {
  turns_.stop();
  alarm_.cancel();
  sources_.reset();
  consumers_.reset();
  upkeep_.reset();
  commits_.reset();
  intake_.reset();
  core_.reset();
  log_.reset();
  lane_.reset();
}

void stream_actor::on_exit() {
  stop_serving();
  release_files();
  // CAF forgets the promises of an actor that ends.
  const caf::error gone = caf::make_error(caf::sec::request_receiver_down);
  for (auto& promise : std::exchange(awaiting_info_, {}))
    promise.deliver(gone);
  for (auto& [report, promise] : std::exchange(reports_, {}))
    promise.deliver(gone);
  if (finishing_) std::exchange(finishing_, std::nullopt)->deliver(gone);
}

stream_info stream_actor::describe() {
  if (consumers_) setup_.facts.consumers = static_cast<std::int64_t>(consumers_->public_count());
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

caf::result<stream_snapshot_ptr> stream_actor::report(bool with_consumers) {
  stream_report next(describe());
  if (!with_consumers || !consumers_ || next.add_some(*consumers_)) return next.take();
  turns_.next_turn();
  return reports_.emplace_back(std::move(next), make_response_promise<stream_snapshot_ptr>())
      .second;
}

void stream_actor::advance_reports() {
  if (reports_.empty()) return;
  turns_.next_turn();
  if (std::exchange(report_turn_, turns_.number()) == turns_.number()) return;
  auto& [report, promise] = reports_.front();
  if (!report.add_some(*consumers_)) return;
  promise.deliver(report.take());
  reports_.erase(reports_.begin());
}

// Messages.

void stream_actor::take(void (stream_actor::*how)(const routing::message&),
                        const routing::message& m) {
  if (thrown_) return;
  try {
    (this->*how)(m);
  } catch (const std::exception&) {
    thrown_ = std::current_exception();
    turns_.soon();
  }
}

void stream_actor::take_message(const routing::message& m) {
  held_answers& out = commits_->after_messages();
  turns_.soon();
  if (!life_.is_sound()) return intake_->refuse(m.reply, failure(), out);
  const stream_backlog waiting = backlog();
  if (life_.holds_publisher(waiting) || upkeep_->holds_publishers()) hold_publisher(m.producer);
  if (life_.is_overrun(waiting, m.producer.is_remote()))
    return intake_->refuse(m.reply, make_api_error(api_errc::stream_too_many_requests), out);
  check_disk();
  ++waiting_messages_;
  const std::int64_t now = read_clock(core_->clock(), home());
  consumers_->set_time(now);
  intake_->publish(published(m), now, out);
}

void stream_actor::take_copy(const routing::message& m) {
  // The source notices the gap, and asks again.
  if (!life_.is_sound() || life_.is_overrun(backlog(), false) || upkeep_->holds_publishers())
    return;
  check_disk();
  const std::int64_t now = read_clock(core_->clock(), home());
  consumers_->set_time(now);
  sources_->on_message(m.subject, published(m), now, commits_->after_messages());
  turns_.soon();
}

void stream_actor::hold_publisher(const routing::producer_ref& who) {
  if (std::find(held_.rbegin(), held_.rend(), who) != held_.rend()) return;
  held_.push_back(who);
  setup_.tools->hubs[home().index()]->hold_producer_of(who);
}

void stream_actor::release_publishers() {
  for (const routing::producer_ref& who : std::exchange(held_, {}))
    setup_.tools->hubs[home().index()]->release_producer_of(who);
}

// The end of a turn.

void stream_actor::work() {
  if (life_.is_ending() || !consumers_) return;
  try {
    if (thrown_) std::rethrow_exception(thrown_);
    if (life_.is_sound()) work_sound();
    else work_broken();
    advance_reports();
    bus_.flush_notices();
  } catch (const std::exception&) {
    stop_serving();
    turns_.stop();
    end_with(error_of(std::current_exception()));
  }
}

void stream_actor::work_sound() {
  const std::int64_t now = read_clock(core_->clock(), home());
  consumers_->set_time(now);
  advance_intake(now);
  if (!blocked_.requests)
    follow(requests_.serve_some(*core_, *consumers_, *commits_, now), blocked_.requests);
  advance_sources(now);
  run_consumers(now);
  if (!blocked_.retention) follow(consumers_->clean(), blocked_.retention);
  const bool has_checkpoint = sources_->checkpoint(now);
  if (has_checkpoint) commits_->tie_log();
  for (const std::string& text : core_->take_warnings(now))
    log::warn("{} {}", label_of(setup_), text);
  upkeep_->advance(*commits_, !is_in_memory() && setup_.tools->reserve->is_full(), home().now());
  write();
  if (has_checkpoint) checkpoint_unit_ = commits_->taken();
  if (!life_.is_sound()) return;
  compact();
  alarm_.not_after(std::min({commits_->next_due(), upkeep_->next_due(), life_.next_due()}));
  if (!blocked_.intake) alarm_.not_after(intake_->next_due(), now);
  if (!blocked_.sources) alarm_.not_after(sources_->next_deadline(), now);
}

void stream_actor::follow(const request_step& step, bool& blocked) {
  if (step.what == request_step::outcome::again) turns_.next_turn();
  if (step.what != request_step::outcome::needs_read) return;
  blocked = true;
  turns_.read_elsewhere(core_->store(), step.sequence, [&blocked] { blocked = false; });
}

void stream_actor::advance_intake(std::int64_t now) {
  if (blocked_.intake || now < intake_->next_due()) return;
  // If the pool is full, the work stays due and the alarm tries again.
  if (blocking_work work = intake_->advance(now, commits_->after_messages()))
    blocked_.intake = turns_.elsewhere(*setup_.tools->readers, std::move(work),
                                       [this] { blocked_.intake = false; });
}

void stream_actor::advance_sources(std::int64_t now) {
  if (!blocked_.sources) follow(sources_->advance(now), blocked_.sources);
  if (sources_->take_change()) subscribe();
}

void stream_actor::run_consumers(std::int64_t now) {
  if (!supervisor_.has_work()) return;
  const nanos began = steady_now();
  const std::int64_t granted =
      share_.budget({value(core_->store().totals().last), consumers_->wanted_messages(),
                     waiting_messages_, supervisor_.ready()},
                    began);
  if (granted == 0) return alarm_.not_after(share_.resumes_at());
  if (std::exchange(budget_turn_, turns_.number()) != turns_.number()) budget_ = granted;
  supervisor_.run(*consumers_, budget_, now);
  share_.delivered(began, steady_now());
  commits_->touch_log(home().now());
  setup_.manager->set_consumers(consumers_->public_count());
  if (supervisor_.has_work()) turns_.next_turn();
}

// Writing.

void stream_actor::write() {
  std::optional<commit_unit> unit = commits_->take_unit(home().now());
  if (unit && is_in_memory()) return on_written(*unit, unit->messages->run());
  if (unit) setup_.tools->commits->submit(lane_, std::move(*unit));
  after_commit();
}

void stream_actor::on_written(const commit_unit& unit, const result<void>& how) {
  if (!life_.is_sound()) return;
  if (!how) return on_failure(how.error());
  commits_->on_committed(unit, home().now());
  upkeep_->on_committed(unit, home().now());
  check_disk();
  after_commit();
}

void stream_actor::after_commit() {
  const stream_seq committed = commits_->committed();
  if (life_.phase() == stream_phase::full) check_disk();
  if (waiting_messages_ > 0) waiting_messages_ = core_->store().totals().last - committed;
  if (!held_.empty() && life_.releases_publishers(backlog()) && !upkeep_->holds_publishers())
    release_publishers();
  send_answers(commits_->take_ready());
  deliver_infos();
  supervisor_.on_answered(commits_->taken(), commits_->finished());
  if (std::exchange(announced_, committed) == committed) return;
  consumers_->set_committed(committed);
  supervisor_.on_committed();
  if (supervisor_.has_work()) turns_.soon();
}

void stream_actor::send_answers(const held_answers& answers) {
  const bool is_broken = !life_.is_sound();
  const std::string refusal = is_broken ? intake_->refusal(failure()) : std::string();
  answers.for_each(
      [&](answer_kind kind, std::string_view to, std::string_view headers, std::string_view body) {
        if (is_broken && kind == answer_kind::only_if_committed) return;
        bus_.answer(to, headers, is_broken && kind == answer_kind::stored ? refusal : body);
      });
  // A double ack has no form for an error: its client asks again.
  const auto refuse = [&](api_call call, std::string_view to) {
    const api_error why = is_broken ? failure() : make_api_error(api_errc::insufficient_resources);
    bus_.answer(to, {}, error_response(call, why));
  };
  if (is_broken) answers.for_each_call(refuse);
  commits_->take_refused().for_each_call(refuse);
}

void stream_actor::compact() {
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

void stream_actor::check_disk() {
  const bool is_full =
      !is_in_memory() && (setup_.tools->reserve->is_full() || commits_->is_log_full());
  if (life_.on_disk_state(is_full, home().now())) report_disk();
}

void stream_actor::report_disk() {
  const bool is_full = life_.phase() == stream_phase::full;
  core_->set_disk_full(is_full);
  if (!is_full) return setup_.manager->set_write_error("");
  setup_.manager->set_disk_full();
  log::error("{} refuses messages: {}", label_of(setup_), disk_full_text);
}

api_error stream_actor::failure() const {
  return life_.lacks_space() ? make_api_error(api_errc::insufficient_resources)
                             : make_api_error(api_errc::stream_store_failed, "the disk failed");
}

void stream_actor::on_failure(const error& why) {
  log::error("{}: writing failed: {}", label_of(setup_), why.context);
  life_.on_failure(why.code, home().now());
  if (life_.lacks_space()) setup_.manager->set_disk_full();
  else setup_.manager->set_write_error(why.context);
  upkeep_->on_failure();
  core_->store().rest(); // closes files
  supervisor_.stop_all();
  release_publishers();
  send_answers(commits_->give_up());
  deliver_infos();
  turns_.soon();
  if (life_.phase() == stream_phase::stopped)
    log::error("{} is stopped: the system's memory may differ from the disk. Restart the server "
               "when the disk is sound",
               label_of(setup_));
}

void stream_actor::work_broken() {
  requests_.refuse_all(failure());
  send_answers(commits_->give_up());
  if (life_.begin_reopen(home().now())) {
    const auto opened =
        std::make_shared<result<stream_files>>(error{errc::unavailable, "no thread is free"});
    const auto open = [opened, files = setup_.files, options = setup_.store,
                       config = core_->config(), label = label_of(setup_)] {
      *opened = open_stream_files(*files, options, config, label);
    };
    const auto then = [this, opened] { on_reopened(*opened); };
    if (!turns_.elsewhere(*setup_.tools->compactors, open, then)) then();
  }
  alarm_.not_after(life_.next_due());
}

void stream_actor::on_reopened(result<stream_files>& files) {
  if (!files) log::error("{} cannot be opened again: {}", label_of(setup_), files.error().context);
  send_answers(commits_->give_up());
  if (!life_.on_reopened(static_cast<bool>(files), home().now())) return;
  const std::vector<storage::stored_consumer> before = consumers_->stored();
  consumers_.reset();
  core_->replace(std::move(files->messages));
  log_ = std::move(files->consumers);
  start_parts();
  for (const storage::stored_consumer& one : before)
    if (one.number == storage::consumer_number{}) consumers_->load(one);
  report_disk();
  log::info("{} goes on with message {}", label_of(setup_), value(announced_) + 1);
}

} // namespace troupe::jetstream
