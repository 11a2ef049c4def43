#include "actors/jetstream/stream_actor.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/routing/shard_actor.hpp"

namespace troupe::jetstream {

namespace {

using namespace std::chrono_literals;

/// Requests that one turn works on, so that messages are not kept waiting.
constexpr std::size_t requests_per_turn = 256;
constexpr std::size_t most_requests = 64 * 1024;
/// Publishers are held back while more than this waits for the disk, until it is a quarter.
constexpr std::uint64_t hold_bytes = 8 << 20;
constexpr nanos rest_after = 1s;
constexpr nanos try_again_after = 1s;
/// Bounds how late a step of the wall clock makes the intake's work.
constexpr nanos longest_due_wait = 60s;

// What a subscription is for, as its sid.
constexpr std::string_view for_messages = "m", for_requests = "r";

} // namespace

stream_actor::stream_actor(caf::actor_config& cfg, stream_parts parts)
    : pinned(cfg), parts_(std::move(parts)), intake_(*parts_.core, parts_.facts),
      committed_(parts_.core->store().state().last), lane_(std::make_shared<write_lane>()),
      timer_(timer_fired, this), due_timer_(due_timer_fired, this) {}

stream_actor::behavior_type stream_actor::make_behavior() {
  return {
      [this](const job_done_ptr& what) { on_done(*what); },
      [this](const requests_wait&) {
        reading_ = false;
        work_at_turn_end();
      },
      [this](const intake_unblocked&) {
        intake_blocked_ = false;
        work_at_turn_end();
      },
      [this](const store_reopened_ptr& what) { on_reopened(*what); },
      [this](const change_stream_ptr& what) -> caf::result<stream_info_ptr> {
        const bool other_subjects =
            what->config.subjects != parts_.core->config().subjects
            || what->config.allow_direct != parts_.core->config().allow_direct;
        parts_.core->change(what->config, observe::wall_nanoseconds());
        work_at_turn_end();
        if (!other_subjects) return describe();
        unsubscribe(subjects_);
        unsubscribe(requests_here_);
        subscribe_subjects();
        subscribe_requests();
        auto promise = make_response_promise<stream_info_ptr>();
        once_known([this, promise]() mutable { promise.deliver(describe()); });
        return promise;
      },
      [this](const describe_stream&) { return describe(); },
      [this](const open_stream&) {
        open();
        auto promise = make_response_promise<stream_info_ptr>();
        once_known([this, promise]() mutable { promise.deliver(describe()); });
        return promise;
      },
      [this](const finish_stream&) -> caf::result<caf::unit_t> {
        unsubscribe(subjects_);
        unsubscribe(requests_here_);
        parts_.manager->detach();
        finishing_ = make_response_promise<caf::unit_t>();
        work_at_turn_end();
        return *finishing_;
      },
  };
}

void stream_actor::on_exit() {
  unsubscribe(subjects_);
  unsubscribe(requests_here_);
  release_publishers();
  timer_.cancel();
  due_timer_.cancel();
  lane_.reset();
  after_turn_.calls.clear();
  requests_.clear();
  parts_.manager->detach();
  for (const api_request_ptr& asked : std::exchange(asked_, {}))
    if (asked) parts_.manager->give_back(asked);
  parts_.reopen = nullptr;
}

void stream_actor::open() {
  const auto self = caf::actor_cast<stream_handle>(ctrl());
  lane_->on_done = [to = self.address()](std::shared_ptr<storage::write_job> job,
                                         const result<void>& how) {
    if (const auto stream = caf::actor_cast<stream_handle>(to))
      caf::anon_send(stream,
                     job_done_ptr(std::make_shared<const job_done>(job_done{std::move(job), how})));
  };
  subscribe_requests();
  subscribe_subjects();
  arm_due_timer();
}

std::string stream_actor::label() const {
  return "Stream '" + parts_.account->name() + " > " + parts_.core->config().name + "'";
}

stream_info_ptr stream_actor::describe() const {
  return std::make_shared<const stream_info>(
      make_stream_info(*parts_.core, parts_.facts, observe::wall_nanoseconds()));
}

// -- subscriptions
// ---------------------------------------------------------------------------------

void stream_actor::subscribe_subjects() {
  routing::shard_actor& shard = parts_.account->shard(home().index());
  for (const std::string& subject : parts_.core->config().subjects)
    if (auto* sub = shard.subscribe(this, subject, {}, for_messages)) subjects_.push_back(sub);
}

void stream_actor::subscribe_requests() {
  routing::shard_actor& shard = parts_.account->shard(home().index());
  const std::string& stream = parts_.core->config().name;
  parts_.manager->attach(*this);
  for (const std::string& of : {stream, stream + ".>"})
    if (auto* sub = shard.subscribe(this, "$JS.API.DIRECT.GET." + of, {}, for_requests))
      requests_here_.push_back(sub);
}

void stream_actor::unsubscribe(std::vector<routing::subscription*>& subs) {
  if (subs.empty()) return;
  parts_.account->shard(home().index()).unsubscribe_all(subs);
  subs.clear();
}

void stream_actor::after_turn::at_turn_end() {
  const caf::strong_actor_ptr alive = std::exchange(keeps, nullptr);
  for (const auto& call : std::exchange(calls, {}))
    call();
}

void stream_actor::once_known(std::function<void()> then) {
  after_turn_.calls.push_back(std::move(then));
  after_turn_.keeps = caf::strong_actor_ptr{ctrl()};
  home().flush_later(after_turn_);
}

// -- messages
// --------------------------------------------------------------------------------------

bool stream_actor::deliver(routing::subscription& sub, const routing::message& m) {
  if (m.origin == this || (m.trace && m.trace->only())) return false;
  ++sub.delivered;
  if (sub.sid() == for_requests) return take_request(m.subject, m);
  take_message(m);
  return true;
}

void stream_actor::take_message(const routing::message& m) {
  const std::uint64_t unwritten = parts_.core->unwritten();
  held_answers& out = answers_.open();
  work_at_turn_end();
  if (broken_)
    return intake_.refuse(m.reply, make_api_error(api_errc::stream_store_failed, broken_why_), out);
  if (unwritten > hold_bytes) hold_publisher(m.producer);
  if (waiting_messages_ >= parts_.tools->most_waiting_messages
      || unwritten >= parts_.tools->most_waiting_bytes)
    return intake_.refuse(m.reply, make_api_error(api_errc::stream_too_many_requests), out);
  ++waiting_messages_;
  intake_.publish({m.subject, m.reply, m.headers(), m.payload.substr(m.headers().size())},
                  observe::wall_nanoseconds(), out);
}

void stream_actor::hold_publisher(const routing::producer_ref& who) {
  if (std::ranges::find(held_, who) != held_.end()) return;
  held_.push_back(who);
  parts_.tools->hubs[home().index()]->hold_producer_of(who);
}

void stream_actor::release_publishers() {
  for (const routing::producer_ref& who : std::exchange(held_, {}))
    parts_.tools->hubs[home().index()]->release_producer_of(who);
}

// -- requests
// --------------------------------------------------------------------------------------

bool stream_actor::take_request(std::string_view subject, const routing::message& m) {
  if (requests_.size() >= most_requests) return false;
  const api_subject what = parse_api_subject(subject);
  if (m.reply.empty() && what.call == api_call::direct_get) return true;
  stream_request& request = requests_.emplace_back();
  asked_.emplace_back();
  request.call = what.call;
  request.reply = m.reply;
  request.headers = m.headers();
  request.body = m.payload.substr(m.headers().size());
  request.key = what.rest;
  work_at_turn_end();
  return true;
}

bool stream_actor::take_api_request(const api_request_ptr& asked) {
  const std::string payload = asked->headers + asked->body;
  routing::message m;
  m.reply = asked->reply;
  m.payload = payload;
  m.header_bytes = static_cast<std::int32_t>(asked->headers.size());
  if (!take_request(asked->subject, m)) return false;
  asked_.back() = asked;
  return true;
}

void stream_actor::work_off_requests() {
  for (std::size_t n = 0; !requests_.empty() && !reading_ && !broken_; ++n) {
    if (n == requests_per_turn) {
      reading_ = true; // goes on in the next turn
      caf::anon_send(caf::actor_cast<stream_handle>(ctrl()), requests_wait{});
      return;
    }
    stream_request& request = requests_.front();
    const request_step step =
        serve(request, *parts_.core, parts_.facts, observe::wall_nanoseconds(), *this);
    if (step.what == request_step::outcome::needs_read) return read_elsewhere(step.sequence);
    if (step.what == request_step::outcome::done) {
      requests_.pop_front();
      asked_.pop_front();
    }
  }
}

/// Another thread waits for the disk; afterwards the message is in the system's memory.
void stream_actor::read_elsewhere(stream_seq seq) {
  const auto where = parts_.core->store().place_of(seq);
  reading_ = true;
  const auto self = caf::actor_cast<stream_handle>(ctrl());
  const auto read = [self, where] {
    std::string buffer;
    if (where) static_cast<void>(where->read(buffer, storage::wait_mode::may_wait));
    caf::anon_send(self, requests_wait{});
  };
  if (!parts_.tools->readers->run(read)) read();
}

void stream_actor::answer(std::string_view headers, std::string_view body, stream_seq depends_on) {
  stream_request& request = requests_.front();
  if (asked_.front()) parts_.manager->answered(asked_.front(), body);
  if (request.reply.empty()) return;
  const bool changes =
      request.call == api_call::stream_purge || request.call == api_call::message_delete;
  if (depends_on > committed_ || changes || request.is_held) {
    request.is_held = true;
    answers_.open().add(answer_kind::only_if_committed, request.reply, headers, body);
  } else {
    publish(request.reply, headers, body);
  }
}

// -- writing
// ---------------------------------------------------------------------------------------

void stream_actor::work_at_turn_end() {
  until_turn_end_ = caf::strong_actor_ptr{ctrl()};
  home().publish_later(*this);
}

void stream_actor::at_turn_end() {
  const caf::strong_actor_ptr alive = std::exchange(until_turn_end_, nullptr);
  advance_intake();
  work_off_requests();
  if (broken_) send_answers(answers_.give_up(), nullptr);
  else write();
  arm_due_timer();
  finish_if_done();
}

void stream_actor::write() {
  using storage::stream_store;
  stream_store& store = parts_.core->store();
  const bool lazy = parts_.tools->sync_interval > nanos{}
                    && home().now() - last_sync_ < parts_.tools->sync_interval;
  waiting_messages_ = store.state().last - committed_;
  const auto job =
      store.take_job(lazy ? stream_store::durability::later : stream_store::durability::now);
  if (!job) return send_answers(answers_.begin_without_job(), nullptr);
  answers_.begin(job->number());
  last_write_ = home().now();
  if (!lazy) last_sync_ = last_write_;
  if (std::exchange(rested_, false) || !timer_.armed())
    home().timers().arm(timer_, home().now() + rest_after);
  if (!is_in_memory()) return parts_.tools->commits->submit(lane_, job);
  on_done({job, job->run()});
}

void stream_actor::on_done(const job_done& what) {
  if (broken_) return;
  if (!what.how) return on_failure(what.how.error());
  storage::stream_store& store = parts_.core->store();
  store.committed(*what.job);
  committed_ = what.job->last();
  parts_.core->set_disk_full(what.job->disk_is_full());
  waiting_messages_ = store.state().last - committed_;
  if (!held_.empty() && store.state().unwritten < hold_bytes / 4) release_publishers();
  send_answers(answers_.done(what.job->number()), nullptr);
  if (!requests_.empty() || finishing_) work_at_turn_end();
}

void stream_actor::on_failure(const error& why) {
  log::error("{}: writing failed: {}", label(), why.context);
  broken_ = true;
  const bool is_full = why.code == errc::limit_exceeded;
  broken_why_ = is_full ? "no space left on the disk" : "the disk failed";
  const api_error answer = is_full ? make_api_error(api_errc::insufficient_resources)
                                   : make_api_error(api_errc::stream_store_failed, broken_why_);
  send_answers(answers_.give_up(), &answer);
  release_publishers();
  waiting_messages_ = 0;
  if (why.code == errc::io_failed || !parts_.reopen) {
    log::error("{} is stopped: what the system has in memory may differ from what the disk has. "
               "Restart the server when the disk is sound",
               label());
    return finish_if_done();
  }
  home().timers().arm(timer_, home().now() + try_again_after);
}

void stream_actor::reopen_elsewhere() {
  const auto self = caf::actor_cast<stream_handle>(ctrl());
  const auto open = [self, reopen = parts_.reopen] {
    caf::anon_send(self, std::make_shared<result<opened_store>>(reopen()));
  };
  if (!parts_.tools->readers->run(open))
    home().timers().arm(timer_, home().now() + try_again_after);
}

void stream_actor::on_reopened(result<opened_store>& what) {
  if (!what) {
    log::error("{} cannot be opened again: {}", label(), what.error().context);
    home().timers().arm(timer_, home().now() + try_again_after);
    return;
  }
  parts_.core->replace(std::move(*what));
  committed_ = parts_.core->store().state().last;
  auto lane = std::make_shared<write_lane>();
  lane->on_done = lane_->on_done;
  lane_ = std::move(lane);
  broken_ = false;
  log::info("{} goes on with message {}", label(), value(committed_) + 1);
  work_at_turn_end();
}

void stream_actor::send_answers(const held_answers& answers, const api_error* failure) {
  const std::string text = failure ? intake_.refusal(*failure) : std::string();
  answers.for_each(
      [&](answer_kind kind, std::string_view to, std::string_view headers, std::string_view body) {
        if (failure && kind == answer_kind::only_if_committed) return;
        if (failure && kind == answer_kind::stored) body = text;
        publish(to, headers, body);
      });
}

void stream_actor::publish(std::string_view to, std::string_view headers, std::string_view body) {
  routing::message m;
  m.subject = to;
  m.payload = body;
  std::string whole;
  if (!headers.empty()) {
    if (body.empty() || headers.data() + headers.size() == body.data())
      m.payload = {headers.data(), headers.size() + body.size()};
    else m.payload = whole.append(headers).append(body);
    m.header_bytes = static_cast<std::int32_t>(headers.size());
  }
  m.producer = {home().index(), parts_.id};
  m.origin = this;
  parts_.account->shard(home().index()).publish(m, nullptr);
  home().run_early_flushes();
}

void stream_actor::finish_if_done() {
  if (!finishing_ || (!broken_ && (!answers_.idle() || waiting_messages_ > 0))) return;
  std::exchange(finishing_, std::nullopt)->deliver(caf::unit);
  quit(caf::exit_reason::user_shutdown);
}

// -- time
// ------------------------------------------------------------------------------------------

void stream_actor::advance_intake() {
  const std::int64_t due = intake_.next_due();
  if (due == never_due || broken_ || intake_blocked_ || finishing_) return;
  const std::int64_t now = observe::wall_nanoseconds();
  if (now < due) return;
  // If the pool is full, the work stays due and the timer tries again.
  if (blocking_work work = intake_.advance(now, answers_.open()))
    intake_blocked_ = parts_.tools->readers->run(
        [self = caf::actor_cast<stream_handle>(ctrl()), work = std::move(work)] {
          work();
          caf::anon_send(self, intake_unblocked{});
        });
}

void stream_actor::arm_due_timer() {
  const std::int64_t due = intake_.next_due();
  if (due >= armed_for_ || broken_ || intake_blocked_ || !lane_) return;
  armed_for_ = due;
  const std::int64_t now = observe::wall_nanoseconds();
  const nanos wait = std::min(nanos(std::max(due, now) - now), longest_due_wait);
  home().timers().arm(due_timer_, home().now() + wait);
}

void stream_actor::due_timer_fired(void* self, nanos) {
  auto& stream = *static_cast<stream_actor*>(self);
  stream.armed_for_ = never_due;
  stream.work_at_turn_end();
}

void stream_actor::timer_fired(void* self, nanos now) {
  static_cast<stream_actor*>(self)->on_timer(now);
}

void stream_actor::on_timer(nanos now) {
  if (broken_) return reopen_elsewhere();
  stream_core& core = *parts_.core;
  core.set_disk_full(false); // the next message tries again
  if (!rested_ && now - last_write_ >= rest_after) {
    core.store().rest();
    rested_ = true;
  }
  if (!rested_) home().timers().arm(timer_, now + rest_after);
  work_at_turn_end();
}

} // namespace troupe::jetstream
