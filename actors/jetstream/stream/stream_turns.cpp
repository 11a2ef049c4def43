#include "actors/jetstream/stream/stream_turns.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/jetstream/stream/wall_time.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {
namespace {

constexpr unsigned runs_per_turn = 8;
constexpr nanos longest_alarm = std::chrono::minutes(1);
constexpr nanos pause_after_failed_read = std::chrono::seconds(1);

} // namespace

alarm_timer::alarm_timer(reactor& home, std::function<void()> ring)
    : home_(home), ring_(std::move(ring)),
      timer_([](void* self, nanos) { static_cast<alarm_timer*>(self)->ring_(); }, this) {}

void alarm_timer::not_after(nanos steady) {
  if (steady == nanos::max() || (timer_.armed() && at_ <= steady)) return;
  at_ = std::clamp(steady, home_.now(), home_.now() + longest_alarm);
  home_.timers().arm(timer_, at_);
}

void alarm_timer::not_after(std::int64_t wall, std::int64_t wall_now) {
  if (wall == never) return;
  not_after(home_.now() + std::min(nanos(std::max(wall, wall_now) - wall_now), longest_alarm));
}

stream_turns::stream_turns(reactor& home, caf::actor_control_block* stream,
                           const stream_setup& setup, call work)
    : home_(home), stream_(stream), setup_(setup), work_(std::move(work)), pause_(home, [this] {
        for (const call& then : std::exchange(after_pause_, {}))
          then();
        soon();
      }) {}

void stream_turns::schedule() {
  if (stopped_) return;
  if (runs_ >= runs_per_turn) return next_turn();
  until_worked_ = stream_;
  home_.publish_later(*this);
}

void stream_turns::await_turn_end() {
  if (turn_end_.queued) return;
  until_turn_end_ = stream_;
  home_.flush_later(turn_end_);
}

void stream_turns::next_turn() {
  goes_on_ = true;
  await_turn_end();
}

void stream_turns::once_published(call then) {
  after_publishing_.push_back(std::move(then));
  await_turn_end();
}

void stream_turns::at_turn_end() {
  const caf::strong_actor_ptr alive = std::exchange(until_worked_, nullptr);
  if (stopped_) return;
  ++runs_;
  await_turn_end();
  work_();
}

void stream_turns::end_turn() {
  const caf::strong_actor_ptr alive = std::exchange(until_turn_end_, nullptr);
  runs_ = 0;
  ++number_;
  for (const call& then : std::exchange(after_publishing_, {}))
    then();
  if (std::exchange(goes_on_, false) && !stopped_) to_stream()(take_turn{});
}

lane_job stream_turns::job(call work) const {
  return {owner_of(setup_), std::move(work),
          [send = to_stream()](const error& why) { send(job_failed{why.context}); }};
}

bool stream_turns::elsewhere(work_lane& lane, call work, call then) {
  return start_job(lane, std::move(work), std::move(then), true);
}

bool stream_turns::fill_cache(call work, call then) {
  return start_job(*setup_.tools->readers, std::move(work), std::move(then), false);
}

bool stream_turns::start_job(work_lane& lane, call work, call then, bool fails_stream) {
  const job_id id{++jobs_};
  lane_job whole = job([work = std::move(work), send = to_stream(), id] {
    work();
    send(job_done{id});
  });
  if (!fails_stream)
    whole.on_failure = [send = to_stream(), id](const error&) { send(job_done{id, true}); };
  if (!lane.try_run(std::move(whole))) return false;
  after_jobs_.emplace(id, std::move(then));
  return true;
}

void stream_turns::run_eventually(const call& work) {
  if (!setup_.tools->readers->try_run(job(work)))
    after_pause([this, work] { run_eventually(work); });
}

void stream_turns::on_job_done(const job_done& job) {
  const auto then = after_jobs_.extract(job.id);
  if (!then) return;
  if (job.has_thrown) after_pause(std::move(then.mapped()));
  else then.mapped()();
}

void stream_turns::read_elsewhere(const storage::stream_store& store, stream_seq seq, call then) {
  if (store.needs_cold_store(seq)) { // the board reports a failure
    const auto go_on = [this, then](bool has_worked) { has_worked ? then() : after_pause(then); };
    if (!read_cold(store, seq, std::nullopt, go_on)) after_pause(std::move(then));
    return;
  }
  const auto how = std::make_shared<result<void>>();
  const auto read = [how, fetch = store.prefetch(seq)] { *how = fetch(); };
  const auto go_on = [this, how, then] {
    if (*how) return then();
    log::error("JetStream cannot read a message, and tries again: {}", how->error().context);
    after_pause(then);
  };
  if (!fill_cache(read, go_on)) after_pause(std::move(then));
}

bool stream_turns::read_cold(const storage::stream_store& store, stream_seq seq,
                             std::optional<std::weak_ptr<const void>> wanted,
                             std::function<void(bool)> then) {
  const auto has_worked = std::make_shared<bool>(false);
  const auto read = [has_worked, wanted = std::move(wanted), fetch = store.prefetch(seq)] {
    *has_worked = (!wanted || !wanted->expired()) && fetch();
  };
  // Without a cold store the read fails at once.
  const stream_tools& tools = *setup_.tools;
  return start_job(
      tools.cold ? tools.cold->readers : *tools.readers, read,
      [has_worked, then = std::move(then)] { then(*has_worked); }, false);
}

bool stream_turns::try_read_elsewhere(const storage::stream_store& store, stream_seq seq,
                                      call then) {
  if (store.needs_cold_store(seq)) return false; // reports are not worth a request
  return fill_cache([fetch = store.prefetch(seq)] { static_cast<void>(fetch()); }, std::move(then));
}

void stream_turns::after_pause(call then) {
  after_pause_.push_back(std::move(then));
  pause_.not_after(home_.now() + pause_after_failed_read);
}

void stream_turns::stop() {
  stopped_ = true;
  cancel_calls();
}

void stream_turns::cancel_calls() {
  pause_.cancel();
  after_publishing_.clear();
  after_pause_.clear();
  after_jobs_.clear();
}

} // namespace troupe::jetstream
