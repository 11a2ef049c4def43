#include "actors/jetstream/stream/stream_service.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "actors/jetstream/cold/stream_offloader.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/jetstream/stream/read_clock.hpp"
#include "actors/observe/logger.hpp"
#include "actors/routing/message_trace.hpp"
#include "protocol/jetstream/cold_rules.hpp"

namespace troupe::jetstream {
namespace {

/// An ack or a pull is lost if its server has not heard of the consumers' new group by then.
constexpr std::chrono::seconds announce_consumer_queue_for{1};

std::set<std::string> direct_get_filters(const std::string& stream) {
  return {"$JS.API.DIRECT.GET." + stream, "$JS.API.DIRECT.GET." + stream + ".>"};
}

published_message published(const routing::message& m) {
  return {m.shown_subject(), m.reply, m.headers(), m.payload.substr(m.headers().size())};
}

} // namespace

stream_service::stream_service(const service_parts& parts)
    : setup_(parts.setup), bus_(parts.bus), turns_(parts.turns), alarm_(parts.alarm),
      life_(parts.life), host_(parts.host),
      inlet_(
          setup_, bus_, turns_,
          [this](const routing::message& m) {
            if (is_diverted_) [[unlikely]]
              return is_pausing() ? pause_->take_publish(m, bus_.shard().stamp()) : divert_(m);
            contain([&] { take_message(m, bus_.shard().stamp()); });
          },
          [this](const routing::message& m, const publish_stamp& stamp) {
            take_imported(m, stamp);
          },
          [this](const routing::message& m) { trace(m); }),
      direct_gets_(
          bus_, [this](const routing::message& m) { requests_.take_direct_get(m); },
          direct_get_queue),
      source_inboxes_(bus_, [this](const routing::message& m) { contain([&] { take_copy(m); }); }),
      leader_marker_(bus_, [](const routing::message&) {}), requests_(setup_, bus_, turns_),
      supervisor_(setup_, bus_, turns_,
                  [this](std::string_view reply) {
                    commits_->after_consumers().add(answer_kind::plain, reply, {}, {});
                    turns_.soon();
                  }),
      held_(*setup_.tools->hubs.at(home().index())) {
  setup_.facts.complete = [this](stream_info& info) {
    if (sources_) sources_->describe(info, info.ts.unix_ns());
  };
}

stream_service::~stream_service() = default;

// Start and end.

void stream_service::load(stream_core& core, commit_log& commits, storage::consumer_log* log,
                          const storage::log_content& stored, bool is_whole) {
  core_ = &core;
  commits_ = &commits;
  inlet_.load(commits, setup_.group ? log : nullptr, stored.metadata, divert_ != nullptr);
  const stream_seq last = core.store().totals().last;
  if (std::exchange(sealed_, last) == last && pause_) intake_->fast().outlast_store();
  if (!intake_) intake_.emplace(core, setup_.facts, setup_.account->name());
  supervisor_.follow_role();
  if (bus_.present_consumer_queue() != bus_.consumer_queue())
    consumers_regroup_at_ = home().now() + announce_consumer_queue_for;
  consumers_.emplace(core, log, supervisor_.settings(), bus_, supervisor_);
  consumers_->set_time(read_time());
  if (setup_.group) consumers_->keep_activities(stored);
  consumers_->load_redrives(stored);
  sources_.emplace(
      source_host{core, bus_, setup_.account->name(), setup_.facts.domain, setup_.tools->formats},
      log);
  sources_->configure();
  if (const auto checkpoint = stored.metadata.find_text(storage::metadata_kind::sources))
    sources_->load(*checkpoint);
  for (const storage::stored_consumer& one : stored.consumers)
    consumers_->load(one);
  if (setup_.tools->cluster && setup_.store.kind == storage::medium::memory)
    keeper_ = std::make_unique<consumer_keeper>(
        keeper_parts{setup_, turns_, alarm_, *consumers_, commits, log}, stored.metadata);
  requests_.wait_for(keeper_.get());
  consumers_->fit_to_stream();
  for (const auto& [name, one] : consumers_->offline())
    log::error("{}: consumer '{}' is offline: {}", label_of(setup_), name, one.reason);
  // A crash may have interrupted a sweep. Damage may have cost a consumer, whose messages stay.
  const bool is_owed = std::exchange(owes_sweep_, false);
  if (is_whole && (is_owed || !consumers_->all().empty())) consumers_->sweep();
  setup_.manager->set_consumers(consumers_->public_count());
  announced_ = commits.committed();
  if (const tenant_factory& make = setup_.tools->make_tenant)
    tenant_ = make({setup_, core, commits, bus_, turns_});
  follow_cold_rules();
}

void stream_service::follow_cold_rules() {
  if (offloader_) return offloader_->on_change();
  if (!is_tiered_stream(core_->config()) && core_->store().cold_end() == stream_seq{}
      && core_->store().cold_orders().empty())
    return;
  if (setup_.tools->cold)
    offloader_ = std::make_unique<stream_offloader>(
        offloader_parts{setup_, *core_, *commits_, turns_, alarm_});
  else
    log::error("{} uses cold storage, and this server has none. Its messages stay on the disk, and "
               "readers of cold ones wait. Add `jetstream.cold_storage` and restart",
               label_of(setup_));
}

void stream_service::unload() {
  snapshots_.refuse_unconfirmed();
  close_tenant();
  tenant_.reset();
  offloader_.reset();
  requests_.wait_for(nullptr);
  keeper_.reset();
  consumers_.reset();
}

void stream_service::close_tenant() {
  if (tenant_) tenant_->close();
}

void stream_service::save_progress() {
  sources_->checkpoint(never);
  consumers_->save_positions();
  if (tenant_) tenant_->flush();
}

void stream_service::open() {
  is_open_ = true;
  subscribe();
  setup_.manager->attach(requests_);
  setup_.manager->set_consumers(consumers_->public_count());
  if (pause_) resume_clients();
}

void stream_service::subscribe() {
  const stream_config& config = core_->config();
  inlet_.set_subjects(config.subjects);
  std::set<std::string> gets;
  if (config.allow_direct) gets = direct_get_filters(config.name);
  if (sources_->serves_direct_gets()) gets.merge(direct_get_filters(config.mirror->name));
  takes_gets_.reset();
  direct_gets_.set(gets);
  source_inboxes_.set(sources_->inboxes());
  if (setup_.place.id != 0)
    leader_marker_.set_private({leader_subject(setup_.place.id, setup_.tools->cluster->self)});
}

void stream_service::change(const stream_config& config) {
  const bool other_retention = config.retention != core_->config().retention;
  core_->change(config, read_time());
  if (other_retention) consumers_->on_new_retention();
  if (other_retention && (core_->awaits_resident_store() || !life_.is_sound())) owes_sweep_ = true;
  consumers_->fit_to_stream();
  sources_->configure();
  follow_cold_rules();
  subscribe();
  turns_.soon();
}

std::vector<carried_pull> stream_service::list_pulls() {
  const std::int64_t now = core_->clock().steady(read_time());
  std::vector<carried_pull> all;
  for (const auto& [name, consumer] : consumers_->all())
    for (const waiting_pull& one : consumer.pulls().all())
      all.push_back({consumer.name(), one.reply, consumer.mark(), one.rest(now)});
  return all;
}

void stream_service::resume_pull(std::string_view consumer, std::string_view reply,
                                 const pull_rest& rest) {
  if (consumer_core* core = consumers_->find(consumer))
    supervisor_.actor_of(*core).resume_pull(reply, rest);
  else bus_.post({std::string(reply), status_headers(pull_statuses::leadership_change)});
}

void stream_service::end_requests(bool is_deleted) {
  inlet_.set_subjects({});
  if (consumers_)
    consumers_->end_requests(is_deleted ? pull_statuses::consumer_deleted
                                        : pull_statuses::server_shutdown);
  if (sources_ && is_deleted) sources_->on_stream_deleted();
}

void stream_service::close() {
  is_open_ = false;
  setup_.manager->detach();
  requests_.give_back_all(setup_.group || pause_);
  if (pause_ && !pause_->has_begun()) {
    pause_->begin(*intake_, supervisor_);
    sealed_ = core_->store().totals().last;
    is_diverted_ = true;
    check_pause();
  }
  if (pause_) inlet_.pause();
  else inlet_.close();
  for (bus_subscriptions* one : {&source_inboxes_, &leader_marker_})
    one->set({});
  if (!setup_.group && !pause_) direct_gets_.set({});
  if (!pause_) bus_.settle_consumer_queue();
  consumers_regroup_at_ = nanos::max();
  close_tenant();
  supervisor_.stop_all();
  held_.release();
}

void stream_service::release() {
  if (pause_ && consumers_) pause_->keep_pulls(list_pulls());
  sources_.reset();
  unload();
  if (!pause_) intake_.reset();
  set_awaits_successor(false);
  waiting_messages_ = 0;
  owes_sweep_ = false;
}

// A change of role.

std::optional<std::vector<storage::stored_consumer>> stream_service::list_entries() {
  if (!consumers_) return std::nullopt;
  std::vector<storage::stored_consumer> all = consumers_->stored(true);
  sources_->add_checkpoint_to(all);
  if (keeper_) keeper_->add_marker_to(all);
  return all;
}

void stream_service::resume_clients() {
  pause_->resume_consumers([this](std::string_view name) { return find_consumer(name); });
  pause_->replay_publishes(
      [this](const routing::message& m, const publish_stamp& stamp) { take_diverted(m, stamp); });
  forget_pause();
}

void stream_service::forget_pause() {
  pause_.reset();
  is_diverted_ = divert_ != nullptr;
}

void stream_service::end_pause() {
  if (!is_pausing()) return;
  if (consumers_) pause_->keep_pulls(list_pulls());
  pause_->give_up();
  forget_pause();
  close();
  takes_gets_.reset();
  take_gets_as_follower(nullptr);
  if (!consumers_) intake_.reset();
}

void stream_service::check_pause() {
  if (!is_pausing()) return;
  if (home().now() < pause_->ends_at()) return alarm_.not_after(pause_->ends_at());
  log::warn("{} is still changing its replicas, and its clients stop waiting. Check the disk",
            label_of(setup_));
  end_pause();
}

void stream_service::settle_consumer_queue() {
  if (home().now() < consumers_regroup_at_) return alarm_.not_after(consumers_regroup_at_);
  consumers_regroup_at_ = nanos::max();
  bus_.settle_consumer_queue();
  supervisor_.for_each([](consumer_actor& one) { one.subscribe(); });
}

// Messages.

std::int64_t stream_service::read_time() { return read_clock(core_->clock(), home()); }

void stream_service::trace(const routing::message& m) {
  if (is_pausing()) return m.trace->reached_stream(setup_.config.name, m.subject, false, {});
  const api_error why = failure();
  const publish_forecast what = life_.is_sound() ? intake_->forecast(published(m), read_time())
                                                 : publish_forecast{.error = why.description};
  m.trace->reached_stream(setup_.config.name, what.subject, what.is_skipped, what.error);
}

template <class F>
void stream_service::contain(F step) {
  if (thrown_) return;
  try {
    step();
  } catch (const std::exception&) {
    thrown_ = std::current_exception();
    turns_.soon();
  }
}

void stream_service::take_diverted(const routing::message& m, const publish_stamp& stamp) {
  contain([&] { take_message(m, stamp); });
}

/// Takes a message or a probe of an import. While the service is diverted it drops the stamped
/// ones, which their senders repeat.
void stream_service::take_imported(const routing::message& m, const publish_stamp& stamp) {
  if (is_diverted_ && stamp.number != 0) return;
  if (is_diverted_) return is_pausing() ? pause_->take_publish(m, {}) : divert_(m);
  if (!m.subject.empty()) return take_diverted(m, stamp);
  // The stamps of a sender are finished in their order.
  if (!intake_->has_backlog()) contain([&] { inlet_.take_over(stamp); });
  turns_.soon();
}

std::optional<api_error> stream_service::refusal_of(const routing::producer_ref& publisher) const {
  if (!life_.is_sound() && !core_->is_on_hold()) return failure();
  if (tenant_ && !tenant_->shares_stream()) return make_api_error(api_errc::stream_sealed);
  if (life_.is_overrun(backlog(), publisher.is_remote()) || intake_->is_backlog_full())
    return make_api_error(api_errc::stream_too_many_requests);
  return std::nullopt;
}

/// Unwritten messages count twice against the volume, for the log and for a segment. A burst would
/// use up a room that it fits into. Leaders on other nodes do not see them yet, and would together
/// overrun a small limit.
bool stream_service::outruns_budget() const {
  constexpr std::int64_t least = 128 << 10;
  const auto unwritten = static_cast<std::int64_t>(core_->unwritten());
  if (unwritten <= least) return false;
  const storage_meter& node = core_->usage().server();
  const std::int64_t limit = node.limit.load(std::memory_order_relaxed);
  return (node.volume && unwritten > node.volume->room() / 16)
         || (setup_.group && limit >= 0 && unwritten > limit / 16);
}

void stream_service::take_message(const routing::message& m, const publish_stamp& stamp) {
  held_answers& out = commits_->after_messages();
  turns_.soon();
  if (m.subject.starts_with(probe_prefix)) {
    // The answer would bring repeats, for which there is no room.
    const std::optional<api_error> why = refusal_of(m.producer);
    if (!why || !is(*why, api_errc::stream_too_many_requests)) inlet_.on_probe(stamp);
    return;
  }
  if ((life_.is_sound() || core_->is_on_hold()) && !has_room()) held_.hold(m.producer);
  const std::optional<api_error> why = refusal_of(m.producer);
  published_message taken = published(m);
  if (stamp.number != 0) {
    // Its sender repeats it. Repeats come all at once, and no pause of a publisher slows them.
    const bool is_put_off =
        why
        && (intake_->has_backlog()
            || (stamp.tag != 0 && is(*why, api_errc::stream_too_many_requests)));
    if (is_put_off || !inlet_.accept(stamp)) return;
    taken.senders = inlet_.senders().get();
    taken.stamp = stamp;
    taken.is_imported = m.by_import;
  } else {
    inlet_.on_unstamped(m);
  }
  if (why) return intake_->refuse(taken, *why, out);
  host_.check_disk();
  ++waiting_messages_;
  const std::int64_t now = read_time();
  consumers_->set_time(now);
  intake_->publish(taken, now, out);
}

void stream_service::take_copy(const routing::message& m) {
  // The source notices the gap, and asks again.
  if (!life_.is_sound() || core_->awaits_resident_store() || life_.is_overrun(backlog(), false)
      || host_.holds_publishers())
    return;
  host_.check_disk();
  const std::int64_t now = read_time();
  consumers_->set_time(now);
  sources_->on_message(m.subject, published(m), now, commits_->after_messages());
  turns_.soon();
}

void stream_service::take_snapshot(const begin_snapshot& order, stream_info info,
                                   stream_snapshots::on_head answer) {
  snapshot_head head{.info = std::move(info), .source_positions = sources_->positions()};
  if (order.with_consumers) head.consumers = consumers_->stored();
  snapshots_.begin(order, std::move(head), core_->store(), *commits_, std::move(answer));
  commits_->touch_readers(home().now());
  turns_.soon();
}

// A handover.

bool stream_service::is_in_mid_work() const {
  bool is_busy = intake_->has_atomic_batches() || requests_.awaits_catalog();
  supervisor_.for_each([&](const consumer_actor& one) { is_busy |= one.has_waiting_acks(); });
  return is_busy;
}

std::set<std::string> stream_service::consumer_filters() const {
  std::set<std::string> all;
  supervisor_.for_each([&](const consumer_actor& one) { one.subscriptions().add_filters_to(all); });
  return all;
}

// Direct gets on a follower.

void stream_service::take_gets_as_follower(const stream_config* config) {
  const bool takes = config != nullptr && config->allow_direct;
  if (pause_ || std::exchange(takes_gets_, takes) == takes) return;
  direct_gets_.set(takes ? direct_get_filters(config->name) : std::set<std::string>{});
  if (!takes) requests_.pass_gets_on();
}

void stream_service::serve_gets_as_follower(stream_core& core, commit_log& files,
                                            std::uint64_t up_to) {
  core_ = &core;
  if (!blocked_.requests && newest_get() != 0)
    follow(requests_.serve_gets(core, files, up_to, read_time()), blocked_.requests);
}

// The end of a turn.

void stream_service::check() const {
  if (thrown_) std::rethrow_exception(thrown_);
}

bool stream_service::work() {
  const std::int64_t now = worked_at_ = read_time();
  if (core_->is_on_hold()) {
    seal_receipts();
    return false;
  }
  consumers_->set_time(now);
  if (offloader_ && is_open_) offloader_->work(now);
  advance_intake(now);
  seal_receipts();
  if (!divert_) alarm_.not_after(inlet_.advance());
  if (consumers_regroup_at_ != nanos::max()) settle_consumer_queue();
  if (keeper_) keeper_->begin_turn();
  if (requests_.has_redrive()) host_.check_disk();
  // A small request may have a large answer, which a leader has to hold. After a hold, a request
  // must not overtake the publishes before it.
  if (!blocked_.requests && commits_->takes_deliveries() && !intake_->is_catching_up())
    follow(requests_.serve_some(*core_, *consumers_, *commits_, now), blocked_.requests);
  if (keeper_) alarm_.not_after(requests_.release_parked());
  if (!blocked_.sources) {
    if (sources_->has_backlog()) host_.check_disk();
    const request_step copying = sources_->drain_backlog(now, commits_->after_messages());
    const request_step rest = sources_->advance(now);
    follow(copying.what == request_step::outcome::done ? rest : copying, blocked_.sources);
    for (const auto& [inbox, is_wanted] : sources_->inbox_changes())
      source_inboxes_.set_one(inbox, is_wanted);
  }
  if (sources_->take_change()) subscribe();
  if (tenant_) run_tenant(now);
  if (commits_->holds_output()) on_committed(0, 0); // answers leave before their turn's deliveries
  run_consumers(now);
  if (!blocked_.retention) follow(consumers_->clean(), blocked_.retention);
  if (keeper_) keeper_->end_turn();
  const bool has_checkpoint = sources_->checkpoint(now);
  if (has_checkpoint) commits_->tie_log();
  for (const std::string& text : core_->take_warnings(now))
    log::warn("{} {}", label_of(setup_), text);
  seal_receipts(); // an answer may have led to a publish
  return has_checkpoint;
}

void stream_service::seal_receipts() {
  const stream_seq last = core_->store().totals().last;
  inlet_.seal(std::exchange(sealed_, last) != last || life_.phase() != stream_phase::full);
}

void stream_service::set_alarm() {
  if (core_->is_on_hold()) return;
  if (!blocked_.intake) alarm_.not_after(intake_->next_due(), worked_at_);
  if (!blocked_.sources) alarm_.not_after(sources_->next_deadline(), worked_at_);
  if (tenant_) alarm_.not_after(tenant_->next_due(), worked_at_);
}

void stream_service::run_tenant(std::int64_t now) {
  host_.check_disk();
  follow(tenant_->work(now, blocked_.tenant), blocked_.tenant);
}

void stream_service::follow(const request_step& step, bool& blocked) {
  if (step.what == request_step::outcome::again) turns_.next_turn();
  if (step.what != request_step::outcome::needs_read) return;
  blocked = true;
  turns_.read_elsewhere(core_->store(), step.sequence, [&blocked] { blocked = false; });
}

void stream_service::advance_intake(std::int64_t now) {
  if (blocked_.intake || now < intake_->next_due()) return;
  // If the lane is full, the work stays due and the alarm tries again.
  if (blocking_work work = intake_->advance(now, commits_->after_messages()))
    blocked_.intake = turns_.fill_cache(std::move(work), [this] { blocked_.intake = false; });
}

void stream_service::run_consumers(std::int64_t now) {
  if (!supervisor_.has_work() || !commits_->takes_deliveries()) return;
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

// Commits.

void stream_service::on_committed(std::uint64_t taken, std::uint64_t finished) {
  const stream_seq committed = commits_->committed(), last = core_->store().totals().last;
  if (waiting_messages_ > 0) waiting_messages_ = last - committed;
  if (!held_.empty() && life_.releases_publishers(backlog()) && has_room()) held_.release();
  supervisor_.on_answered(taken, finished, requests_.parked_consumers());
  const stream_seq readable = commits_->holds_output() ? last : committed;
  if (std::exchange(announced_, readable) == readable) return;
  consumers_->set_committed(readable);
  supervisor_.on_committed();
  if (supervisor_.has_work()) turns_.soon();
}

void stream_service::send(const held_answers& answers) {
  const bool is_broken = !life_.is_sound();
  const std::string refusal = is_broken ? intake_->refusal(failure()) : std::string();
  answers.for_each(
      [&](answer_kind kind, std::string_view to, std::string_view headers, std::string_view body) {
        if (kind == answer_kind::receipt) return inlet_.send_receipt(body, refusal);
        if (is_broken && kind == answer_kind::only_if_committed) return;
        if (kind == answer_kind::keeper_signal) [[unlikely]]
          return keeper_ ? keeper_->on_committed() : void();
        if (kind == answer_kind::snapshot_signal) [[unlikely]]
          return snapshots_.on_signal(body, !is_broken);
        if (kind == answer_kind::cold_signal) [[unlikely]]
          return offloader_ && !is_broken ? offloader_->on_committed() : void();
        bus_.answer(to, headers, is_broken && kind == answer_kind::stored ? refusal : body);
      });
  if (is_broken) refuse_calls(answers, failure());
  else if (requests_.has_held_calls())
    answers.for_each_call([this](api_call, std::string_view to, std::string_view body) {
      requests_.on_held_response(to, body, body);
    });
}

/// A double ack has no form for an error: its client asks again.
void stream_service::refuse_calls(const held_answers& answers, const api_error& why) {
  answers.for_each([this](answer_kind kind, auto, auto, std::string_view body) {
    if (kind == answer_kind::snapshot_signal) snapshots_.on_signal(body, false);
  });
  answers.for_each_call([&](api_call call, std::string_view to, std::string_view held) {
    const std::string response = error_response(call, why);
    requests_.on_held_response(to, held, response);
    bus_.answer(to, {}, response);
  });
}

api_error stream_service::failure() const {
  return life_.lacks_space() ? make_api_error(api_errc::insufficient_resources)
                             : make_api_error(api_errc::stream_store_failed, "the disk failed");
}

void stream_service::refuse_waiting(const api_error& why) {
  if (!intake_ || !intake_->has_backlog()) return;
  if (const std::size_t count = intake_->refuse_waiting(why, commits_->after_messages()))
    log::warn("{} refuses {} messages that were waiting: {}", label_of(setup_), count,
              why.description);
  inlet_.seal();
}

void stream_service::on_failure() {
  close_tenant();
  supervisor_.stop_all();
  held_.release();
}

} // namespace troupe::jetstream
