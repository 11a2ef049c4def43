#include "actors/jetstream/stream/stream_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/session/client_hub.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

/// Publishers are held back while more than this waits for the disk, until it is a quarter.
constexpr std::uint64_t hold_bytes = 8 << 20;
constexpr nanos reopen_after = 1s, compact_after = 1s, compact_after_failure = 60s;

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
      subjects_(bus_, [this](const routing::message& m) { take_message(m); }),
      direct_gets_(
          bus_, [this](const routing::message& m) { requests_.take_direct_get(m); },
          direct_get_queue),
      source_inboxes_(bus_, [this](const routing::message& m) { take_copy(m); }),
      requests_(setup_, bus_, turns_),
      supervisor_(setup_, bus_, turns_,
                  [this](std::string_view reply) {
                    commits_->after_consumers().add(answer_kind::plain, reply, {}, {});
                    turns_.soon();
                  }),
      log_(std::move(files.consumers)) {
  core_.emplace(setup_.config, std::move(files.messages), std::move(setup_.usage));
  intake_.emplace(*core_, setup_.facts);
  subjects_.trace_by([this](const routing::message& m) {
    const publish_forecast what =
        broken_ ? publish_forecast{.error = broken_->description}
                : intake_->forecast(published(m), observe::wall_nanoseconds());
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
        if (consumers_)
          consumers_->end_requests(how.deleted ? pull_statuses::consumer_deleted
                                               : pull_statuses::server_shutdown);
        if (sources_ && how.deleted) sources_->on_stream_deleted();
        stop_serving();
        if (consumers_ && !broken_) {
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
  consumers_.emplace(*core_, log_.get(), supervisor_.settings(), bus_, supervisor_);
  consumers_->set_time(observe::wall_nanoseconds());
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
  core_->change(config, observe::wall_nanoseconds());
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
  if (!finishing_ || blocked_.files || (!broken_ && commits_ && !commits_->is_idle())) return;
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
  if (finishing_) std::exchange(finishing_, std::nullopt)->deliver(gone);
}

stream_info stream_actor::describe() {
  if (consumers_) setup_.facts.consumers = static_cast<std::int64_t>(consumers_->public_count());
  return make_stream_info(*core_, setup_.facts, observe::wall_nanoseconds());
}

caf::typed_response_promise<stream_info_ptr> stream_actor::describe_once_known() {
  turns_.once_published([this] {
    for (auto& promise : std::exchange(awaiting_info_, {}))
      promise.deliver(std::make_shared<const stream_info>(describe()));
  });
  return awaiting_info_.emplace_back(make_response_promise<stream_info_ptr>());
}

stream_snapshot_ptr stream_actor::report(bool with_consumers) {
  auto out = std::make_shared<observe::stream_snapshot>();
  out->info = describe();
  if (!with_consumers || !consumers_) return out;
  for (const auto& [name, one] : consumers_->all())
    if (!one.config().direct)
      out->consumers.push_back(consumers_->find(name)->info(out->info.ts.unix_ns()));
  return out;
}

// Messages.

void stream_actor::take_message(const routing::message& m) {
  held_answers& out = commits_->after_messages();
  turns_.soon();
  if (broken_) return intake_->refuse(m.reply, *broken_, out);
  const std::uint64_t unwritten = core_->unwritten();
  const stream_tools& tools = *setup_.tools;
  if (unwritten > hold_bytes || waiting_messages_ > tools.most_waiting_messages / 4)
    hold_publisher(m.producer);
  // Local publishers are held back in time; only other servers may go on regardless.
  if ((waiting_messages_ >= tools.most_waiting_messages && m.producer.is_remote())
      || unwritten >= tools.most_waiting_bytes)
    return intake_->refuse(m.reply, make_api_error(api_errc::stream_too_many_requests), out);
  ++waiting_messages_;
  const std::int64_t now = observe::wall_nanoseconds();
  consumers_->set_time(now);
  intake_->publish(published(m), now, out);
}

void stream_actor::take_copy(const routing::message& m) {
  // The source notices the gap, and asks again.
  if (broken_ || core_->unwritten() >= setup_.tools->most_waiting_bytes) return;
  const std::int64_t now = observe::wall_nanoseconds();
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
  if (finishing_ || !consumers_) return;
  try {
    if (broken_) work_broken();
    else work_sound();
    bus_.flush_notices();
  } catch (const std::exception&) {
    stop_serving();
    turns_.stop();
    end_with(error_of(std::current_exception()));
  }
}

void stream_actor::work_sound() {
  const std::int64_t now = observe::wall_nanoseconds();
  consumers_->set_time(now);
  advance_intake(now);
  if (!blocked_.requests)
    follow(requests_.serve_some(*core_, *consumers_, *commits_, now), blocked_.requests);
  advance_sources(now);
  run_consumers(now);
  if (!blocked_.retention) follow(consumers_->clean(), blocked_.retention);
  write();
  if (broken_) return;
  compact();
  alarm_.not_after(std::min(commits_->next_due(), blocked_.files ? nanos::max() : compact_at_));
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
  if (sources_->checkpoint(now)) commits_->touch_log(home().now());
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
  if (broken_) return;
  if (!how) return on_failure(how.error());
  commits_->on_committed(unit, home().now());
  if (unit.messages) {
    compact_at_ = compact_not_before_;
    const bool is_full = core_->store().is_disk_full();
    if (std::exchange(was_full_, is_full) != is_full) {
      if (is_full) setup_.manager->set_disk_full();
      else setup_.manager->set_write_error("");
      if (is_full) log::error("{} refuses messages: {}", label_of(setup_), disk_full_text);
    }
  }
  after_commit();
}

void stream_actor::after_commit() {
  const stream_seq committed = commits_->committed();
  core_->set_disk_full(commits_->is_disk_full());
  if (waiting_messages_ > 0) waiting_messages_ = core_->store().totals().last - committed;
  if (!held_.empty() && core_->unwritten() < hold_bytes / 4
      && waiting_messages_ <= setup_.tools->most_waiting_messages / 8)
    release_publishers();
  send_answers(commits_->take_ready());
  supervisor_.on_answered(commits_->taken(), commits_->finished());
  if (std::exchange(announced_, committed) == committed) return;
  consumers_->set_committed(committed);
  supervisor_.on_committed();
  if (supervisor_.has_work()) turns_.soon();
}

void stream_actor::send_answers(const held_answers& answers) {
  const std::string refusal = broken_ ? intake_->refusal(*broken_) : std::string();
  answers.for_each(
      [&](answer_kind kind, std::string_view to, std::string_view headers, std::string_view body) {
        if (broken_ && kind == answer_kind::only_if_committed) return;
        bus_.answer(to, headers, broken_ && kind == answer_kind::stored ? refusal : body);
      });
}

void stream_actor::compact() {
  if (blocked_.files || home().now() < compact_at_) return;
  compact_at_ = nanos::max(); // until the next write, which also puts a copy in place
  compact_not_before_ = home().now() + compact_after;
  const std::shared_ptr<storage::compaction> copy = core_->store().plan_compaction();
  if (!copy) return;
  const auto how = std::make_shared<result<void>>();
  const auto install = [this, copy, how] {
    blocked_.files = false;
    if (broken_) return;
    core_->store().compacted(*copy);
    if (!*how) log::warn("{} is not compacted: {}", label_of(setup_), how->error().context);
    compact_at_ = nanos::max();
    compact_not_before_ = home().now() + (*how ? nanos{} : compact_after_failure);
  };
  blocked_.files = turns_.elsewhere(
      *setup_.tools->compactors, [copy, how, files = setup_.files] { *how = copy->run(); },
      install);
}

// Failures of the disk.

void stream_actor::on_failure(const error& why) {
  log::error("{}: writing failed: {}", label_of(setup_), why.context);
  const bool is_full = why.code == errc::limit_exceeded;
  broken_ = is_full ? make_api_error(api_errc::insufficient_resources)
                    : make_api_error(api_errc::stream_store_failed, "the disk failed");
  if (is_full) setup_.manager->set_disk_full();
  else setup_.manager->set_write_error(why.context);
  supervisor_.stop_all();
  release_publishers();
  send_answers(commits_->give_up());
  turns_.soon();
  if (why.code != errc::io_failed && !is_in_memory()) reopen_at_ = home().now() + reopen_after;
  else
    log::error("{} is stopped: the system's memory may differ from the disk. Restart the server "
               "when the disk is sound",
               label_of(setup_));
}

void stream_actor::work_broken() {
  requests_.refuse_all(*broken_);
  send_answers(commits_->give_up());
  if (blocked_.files) return;
  if (reopen_at_ <= home().now()) {
    reopen_at_ = home().now() + reopen_after;
    const auto opened = std::make_shared<result<stream_files>>(stream_files{});
    const auto open = [opened, files = setup_.files, options = setup_.store,
                       config = core_->config(), label = label_of(setup_)] {
      *opened = open_stream_files(*files, options, config, label);
    };
    blocked_.files =
        turns_.elsewhere(*setup_.tools->compactors, open, [this, opened] { on_reopened(*opened); });
  }
  alarm_.not_after(reopen_at_);
}

void stream_actor::on_reopened(result<stream_files>& files) {
  blocked_.files = false;
  if (finishing_) return;
  if (!files)
    return log::error("{} cannot be opened again: {}", label_of(setup_), files.error().context);
  send_answers(commits_->give_up());
  const std::vector<storage::stored_consumer> before = consumers_->stored();
  consumers_.reset();
  core_->replace(std::move(files->messages));
  log_ = std::move(files->consumers);
  start_parts();
  for (const storage::stored_consumer& one : before)
    if (one.number == storage::consumer_number{}) consumers_->load(one);
  broken_.reset();
  reopen_at_ = nanos::max();
  // Otherwise a publisher that tries again would break it at once, before anybody can purge.
  core_->store().probe_disk();
  core_->set_disk_full(true);
  was_full_ = true;
  log::info("{} goes on with message {}", label_of(setup_), value(announced_) + 1);
}

} // namespace troupe::jetstream
