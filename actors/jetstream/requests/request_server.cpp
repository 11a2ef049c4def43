#include "actors/jetstream/requests/request_server.hpp"

#include <chrono>
#include <utility>

#include "actors/jetstream/requests/moves_call.hpp"
#include "actors/jetstream/requests/redrive_call.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/consumer_rules.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_stream_requests = 64 * 1024, most_request_bytes = 64 << 20;
// A slice has so many small direct gets, or fewer requests that search, answer much or are of other
// kinds.
constexpr std::int64_t request_slice = 1024, weight_of_api_call = 16;
constexpr std::int64_t steps_per_weight = 4, json_per_weight = 256, payload_per_weight = 4096;

/// A large call does not add its step to a turn that others, such as the meta actor, have made
/// long. It waits only for a few turns after its last step, so a busy reactor does not starve it.
bool waits_for_shorter_turn(const stream_request& call, const reactor& home,
                            std::uint64_t last_step) {
  constexpr std::size_t large_call_bytes = 16 << 10;
  constexpr std::uint64_t most_skipped_turns = 8;
  constexpr std::chrono::milliseconds long_turn{3};
  return call.body.size() >= large_call_bytes && home.turn_number() < last_step + most_skipped_turns
         && steady_now() - home.now() >= long_turn;
}

bool is_removal(api_call call) {
  return call == api_call::stream_purge || call == api_call::message_delete;
}

bool changes_consumer(api_call call) {
  return call == api_call::consumer_create || call == api_call::consumer_durable_create
         || call == api_call::consumer_delete || call == api_call::consumer_pause
         || call == api_call::consumer_reset;
}

} // namespace

stream_request* request_server::add(lane& to, std::size_t bytes) {
  if (gets_.requests.size() + calls_.requests.size() + parked_.size() + cold_waits_.size()
          >= most_stream_requests
      || waiting_bytes_ > most_request_bytes)
    return nullptr;
  stream_request& added = to.requests.emplace_back();
  added.number = ++arrived_;
  waiting_bytes_ += bytes;
  turns_.soon();
  return &added;
}

bool request_server::take_api_request(const api_request_ptr& request) {
  stream_request* added = add(calls_, request->headers.size() + request->body.size());
  if (added == nullptr) return false;
  added->call = parse_api_subject(request->subject).call;
  added->reply = request->reply;
  added->headers = request->headers;
  added->body = request->body;
  added->key.clear();
  note_call(*added, request);
  return true;
}

void request_server::note_call(const stream_request& added, const api_request_ptr& origin) {
  origins_.push_back(origin);
  if (added.call == api_call::stream_redrive) ++redrives_;
  if (is_removal(added.call)) removals_.push_back(added.number);
}

void request_server::set_aside(lane& from, stream_seq missing) {
  constexpr std::chrono::seconds cold_timeout{4}; // before that of a client
  stream_request& first = from.requests.front();
  const std::uint64_t number = first.number;
  cold_wait& wait = cold_waits_[number];
  wait.request = std::exchange(
      first,
      {.call = first.call, .number = number, .reply = {}, .headers = {}, .body = {}, .key = {}});
  wait.missing = missing;
  wait.deadline = turns_.home().now() + cold_timeout;
  if (&from == &calls_) {
    wait.origin = origins_.front();
    wait.progress = std::move(progress_);
  }
  cold_alarm_.not_after(wait.deadline);
  // Half of the places stay for requests of local messages.
  if (cold_waits_.size() > most_stream_requests / 2
      || !turns_.read_cold(*store_, missing, wait.ticket,
                           [this, number](bool has_worked) { end_wait(number, has_worked); }))
    end_wait(number, false);
}

void request_server::end_wait(std::uint64_t number, bool has_worked) {
  auto ended = cold_waits_.extract(number);
  if (!ended) return;
  cold_wait& wait = ended.mapped();
  stream_request& back = (wait.origin ? calls_ : gets_).requests.emplace_back();
  back = std::move(wait.request);
  back.number = ++arrived_;
  back.reads = wait.progress.reads = {};
  if (!has_worked) back.unreadable = wait.missing;
  if (wait.origin) note_call(back, wait.origin);
  if (is_consumer_call(back.call)) returning_.emplace(back.number, std::move(wait.progress));
  turns_.soon();
}

void request_server::end_late_waits() {
  for (; !cold_waits_.empty(); end_wait(cold_waits_.begin()->first, false))
    if (const nanos due = cold_waits_.begin()->second.deadline; turns_.home().now() < due)
      return cold_alarm_.not_after(due);
}

void request_server::end_all_waits() {
  while (!cold_waits_.empty())
    end_wait(cold_waits_.begin()->first, true); // the next attempt meets its miss again
  cold_alarm_.cancel();
}

void request_server::take_direct_get(const routing::message& m) {
  if (m.reply.empty()) return;
  stream_request* added = add(gets_, m.payload.size());
  if (added == nullptr)
    return bus_.post({std::string(m.reply), status_headers({429, "Too Many Requests"})});
  added->call = api_call::direct_get;
  added->reply = m.reply;
  added->headers = m.headers();
  added->body = m.payload.substr(m.headers().size());
  added->key = parse_api_subject(m.subject).rest;
}

void request_server::end_removal(const stream_request& request) {
  if (!removals_.empty() && removals_.front() == request.number) removals_.pop_front();
}

void request_server::pop(lane& from) {
  const stream_request& request = from.requests.front();
  waiting_bytes_ -= request.headers.size() + request.body.size();
  end_removal(request);
  if (request.call == api_call::stream_redrive) --redrives_;
  if (!returning_.empty()) returning_.erase(request.number);
  from.requests.pop_front();
  from.missing.reset();
  if (&from == &gets_) return;
  origins_.pop_front();
  progress_ = {};
}

request_step request_server::serve_some(stream_core& core, consumer_set& consumers,
                                        commit_log& commits, std::int64_t now) {
  commits_ = &commits;
  confirms_gets_ = !gets_.requests.empty() && is_linearizable(core.config());
  if (!gets_.requests.empty() || !calls_.requests.empty())
    commits.touch_readers(turns_.home().now());
  const auto serve_one = [&] { return serve_first(core, consumers, now); };
  const bool has_no_gets = serve_lane(gets_, core, UINT64_MAX, serve_one);
  const auto serve_timed = [&] {
    if (waits_for_shorter_turn(calls_.requests.front(), turns_.home(), admitted_.turn)
        || !slices_->admit(turns_.home().turn_number(), admitted_))
      return request_step{request_step::outcome::again};
    const nanos began = steady_now();
    const request_step step = serve_one();
    slices_->on_step(steady_now() - began);
    return step;
  };
  if (serve_lane(calls_, core, UINT64_MAX, serve_timed) && has_no_gets) return {};
  const bool is_for_call =
      calls_.missing
      && (!gets_.missing || calls_.requests.front().number < gets_.requests.front().number);
  const auto missing = std::exchange((is_for_call ? calls_ : gets_).missing, std::nullopt);
  if (missing) return {request_step::outcome::needs_read, *missing};
  return {request_step::outcome::again};
}

request_step request_server::serve_gets(stream_core& core, commit_log& files, std::uint64_t up_to,
                                        std::int64_t now) {
  commits_ = &files;
  confirms_gets_ = false;
  files.touch_readers(turns_.home().now());
  const auto serve_one = [&] {
    return serve(gets_.requests.front(), core, setup_.facts, now, *this);
  };
  if (serve_lane(gets_, core, up_to, serve_one)) return {};
  if (const auto missing = std::exchange(gets_.missing, std::nullopt))
    return {request_step::outcome::needs_read, *missing};
  return {request_step::outcome::again};
}

void request_server::pass_gets_on() {
  end_all_waits();
  const stream_config& config = setup_.config;
  const std::string to =
      "$JS.API.DIRECT.GET."
      + (config.mirror && !config.allow_direct ? config.mirror->name : config.name);
  for (; !gets_.requests.empty(); pop(gets_)) {
    const stream_request& get = gets_.requests.front();
    if (get.batch && get.batch->sent > 0)
      bus_.post({get.reply, status_headers({500, "Stream Offline"})});
    else
      bus_.post(
          {get.key.empty() ? to : to + '.' + get.key, get.headers, get.body, get.reply, true});
  }
}

bool request_server::is_held_up(const lane& one) {
  if (one.missing) return true;
  if (removals_.empty() || gets_.requests.empty()) return false;
  const bool is_get_first = gets_.requests.front().number < removals_.front();
  if (&one == &gets_) return !is_get_first;
  return is_get_first && is_removal(calls_.requests.front().call);
}

template <class F>
bool request_server::serve_lane(lane& from, const stream_core& core, std::uint64_t up_to,
                                F serve_one) {
  serving_ = &from;
  store_ = &core.store();
  for (left_ = request_slice; !from.requests.empty() && from.requests.front().number <= up_to;
       pop(from)) {
    left_ -= &from == &calls_ ? weight_of_api_call : 1;
    if (left_ < 0 || is_held_up(from)) return false;
    const std::uint64_t before = store_->steps();
    const request_step step = serve_one();
    if (std::exchange(is_spoiled_, false)) return false;
    if (step.what == request_step::outcome::needs_read && store_->needs_cold_store(step.sequence)) {
      set_aside(from, step.sequence);
      continue;
    }
    if (step.what == request_step::outcome::needs_read) from.missing = step.sequence;
    if (step.what != request_step::outcome::done) return false;
    left_ -= static_cast<std::int64_t>(store_->steps() - before) / steps_per_weight;
    left_ -= std::ssize(from.requests.front().body) / json_per_weight * weight_of_api_call;
  }
  return true;
}

bool request_server::awaits_first_time(const stream_request& request) {
  if (request.call != api_call::stream_info
      || std::exchange(fetching_info_, request.number) == request.number)
    return false;
  const auto first = store_->untimed_first();
  return first && std::exchange(fetched_first_, *first) != *first;
}

request_step request_server::serve_first(stream_core& core, consumer_set& consumers,
                                         std::int64_t now) {
  stream_request& request = serving_->requests.front();
  setup_.facts.consumers = static_cast<std::int64_t>(consumers.public_count());
  if (is_step_down(request.call)) {
    answer({}, step_down(request, consumers), {});
    return {};
  }
  if (request.unreadable != stream_seq{} && serving_ == &calls_) {
    refuse_call(
        make_api_error(api_errc::stream_general_error, cold_unreadable_text(request.unreadable)));
    return {};
  }
  if (request.call == api_call::stream_redrive) return answer_redrive(core, consumers, now);
  if (request.call == api_call::stream_info && origins_.front()->route.is_operator())
    if (const auto order = find_header(request.headers, moves_header)) {
      answer({}, serve_moves(*order, setup_, consumers, bus_, now, core.clock().steady(now)),
             core.store().totals().last);
      return {};
    }
  if (awaits_first_time(request)) return {request_step::outcome::needs_read, fetched_first_};
  if (!is_consumer_call(request.call)) {
    consumers.set_purging(request.call == api_call::stream_purge);
    const request_step step = serve(request, core, setup_.facts, now, *this);
    consumers.set_purging(false);
    if (!request.purge || !request.purge->removal.done) return step;
    end_removal(request); // only the purge's answer waits until the store has settled
    if (step.what == request_step::outcome::done) {
      consumers.on_purged(request.purge->removal.filter);
      left_ -= setup_.facts.consumers / steps_per_weight;
    }
    return step;
  }
  if (commits_->is_log_full() && changes_consumer(request.call)) {
    refuse_call(make_api_error(api_errc::insufficient_resources));
    return {};
  }
  if (auto earlier = returning_.extract(request.number)) progress_ = std::move(earlier.mapped());
  const consumer_answer said =
      serve_consumer_call({parse_api_subject(origins_.front()->subject), request.headers,
                           request.body, setup_.facts, setup_.limits, now, progress_},
                          consumers);
  setup_.manager->set_consumers(consumers.public_count());
  if (core.store().needs_cold_store(said.step.sequence)) consumers.delay_answer(nullptr);
  if (said.step.what != request_step::outcome::done) return said.step;
  left_ -= std::ssize(said.body) / json_per_weight;
  if (request.call == api_call::consumer_names || request.call == api_call::consumer_list)
    left_ -= setup_.facts.consumers / steps_per_weight;
  commits_->touch_log(turns_.home().now());
  if (keeper_ != nullptr && changes_consumer(request.call) && park(said)) return {};
  note_response(origins_.front(), said.body);
  held_answers& out =
      said.confirms_change ? commits_->after_consumers() : commits_->after_messages();
  if (!request.reply.empty())
    out.add(answer_kind::only_if_committed, request.reply, said.headers, said.body, request.call);
  return {};
}

request_step request_server::answer_redrive(stream_core& core, consumer_set& consumers,
                                            std::int64_t now) {
  stream_request& request = calls_.requests.front();
  const auto refuse = [this](const api_error& why) {
    refuse_call(why);
    return request_step{};
  };
  const auto asked = decode_redrive_request(request.body);
  if (!asked || request.reply.empty() || !origins_.front()->route.is_operator())
    return refuse(make_api_error(api_errc::bad_request));
  const bool stores = std::holds_alternative<store_jobs>(*asked);
  if (stores && commits_->is_log_full())
    return refuse(make_api_error(api_errc::insufficient_resources));
  const std::uint64_t waits = core.store().page_waits();
  const auto said = serve_redrive(*asked, core, consumers, now, commits_->after_messages());
  if (said.needs_read
      && request.reads.is_hopeless(said.needs_read, now, core.store().page_waits() > waits))
    return refuse(
        make_api_error(api_errc::stream_general_error, unreadable_text(*said.needs_read)));
  if (said.why) return refuse(*said.why);
  if (!said.value) return request_step::after(said);
  left_ = 0;
  commits_->touch_log(turns_.home().now());
  const std::string body = encode_redrive(*said.value);
  note_response(origins_.front(), body);
  (stores ? commits_->after_consumers() : commits_->after_messages())
      .add(answer_kind::only_if_committed, request.reply, {}, body, request.call);
  return {};
}

bool request_server::park(const consumer_answer& said) {
  constexpr std::chrono::seconds catalog_timeout{4};
  const api_request_ptr& call = origins_.front();
  std::string name = progress_.changed;
  if (name.empty()) name = parse_api_subject(call->subject).consumer;
  if (call->reply.empty() || keeper_->is_kept(name, keeper_->last_change())) return false;
  waiting_bytes_ += said.body.size();
  parked_consumers_.insert(name);
  parked_.push_back({call, std::move(name), said.headers, said.body, keeper_->last_change(),
                     turns_.home().now() + catalog_timeout});
  return true;
}

nanos request_server::release_parked() {
  while (!parked_.empty()) {
    const parked_response& one = parked_.front();
    const bool is_kept = keeper_->is_kept(one.consumer, one.change);
    if (!is_kept && turns_.home().now() < one.deadline) return one.deadline;
    unpark(is_kept);
  }
  return nanos::max();
}

void request_server::unpark(bool is_kept) {
  parked_response& one = parked_.front();
  const api_call call = parse_api_subject(one.call->subject).call;
  waiting_bytes_ -= one.body.size();
  if (!is_kept)
    one.body = error_response(
        call, explained_error(api_errc::cluster_not_avail,
                              "the meta leader has not confirmed this change; repeat it"));
  note_response(one.call, one.body);
  commits_->after_consumers().add(answer_kind::only_if_committed, one.call->reply, one.headers,
                                  one.body, call);
  parked_consumers_.erase(parked_consumers_.find(one.consumer));
  parked_.pop_front();
}

std::string request_server::step_down(const stream_request& request,
                                      consumer_set& consumers) const {
  step_down_request asked;
  if (auto why = read_request(request.body, setup_.facts.strict, asked))
    return error_response(request.call, *why);
  if (request.call == api_call::consumer_leader_stepdown) {
    const consumer_core* one =
        consumers.find(parse_api_subject(origins_.front()->subject).consumer);
    if (one == nullptr)
      return error_response(request.call, make_api_error(api_errc::consumer_not_found));
    if (replicas_of(one->config(), setup_.config) == 1) return success_response(request.call);
  }
  if (setup_.facts.step_down)
    if (auto why = setup_.facts.step_down(asked.placement.value_or(stream_placement{})))
      return error_response(request.call, *why);
  return success_response(request.call);
}

void request_server::answer(std::string_view headers, std::string_view body,
                            stream_seq depends_on) {
  stream_request& request = serving_->requests.front();
  is_spoiled_ = setup_.group && !store_->suspects().empty();
  if (is_spoiled_) return;
  left_ -= std::ssize(body) / (serving_ == &calls_ ? json_per_weight : payload_per_weight);
  // A leader confirms each call with its group; its bus holds the answers to other gets.
  if (setup_.group) request.is_held = serving_ == &calls_ || confirms_gets_;
  else if (depends_on > commits_->committed() || is_removal(request.call)) request.is_held = true;
  if (serving_ == &calls_) note_response(origins_.front(), body, request.is_held);
  if (request.reply.empty()) return;
  if (request.is_held)
    commits_->after_messages().add(answer_kind::only_if_committed, request.reply, headers, body,
                                   serving_ == &calls_ ? request.call : api_call::unknown);
  else bus_.answer(request.reply, headers, body);
}

void request_server::note_response(const api_request_ptr& call, std::string_view body,
                                   bool is_held) {
  if (commits_->holds_output() && !call->reply.empty()) held_calls_.push_back(call);
  else if (is_held && call->route.audit)
    uncommitted_calls_.emplace(std::pair{call->reply, std::hash<std::string_view>{}(body)}, call);
  else setup_.manager->answered(call, body);
}

void request_server::on_held_response(std::string_view to, std::string_view held,
                                      std::string_view sent) {
  if (!held_calls_.empty()) {
    setup_.manager->answered(held_calls_.front(), sent);
    return held_calls_.pop_front();
  }
  const std::pair key{std::string(to), std::hash<std::string_view>{}(held)};
  const auto first = uncommitted_calls_.lower_bound(key);
  if (first != uncommitted_calls_.end() && first->first == key)
    setup_.manager->answered(uncommitted_calls_.extract(first).mapped(), sent);
}

void request_server::give_back_held() {
  for (const api_request_ptr& call : std::exchange(held_calls_, {})) {
    if (setup_.manager->may_repeat(*call)) {
      setup_.manager->give_back(call);
      continue;
    }
    const std::string response = error_response(parse_api_subject(call->subject).call,
                                                make_api_error(api_errc::cluster_not_avail));
    setup_.manager->answered(call, response);
    bus_.answer(call->reply, {}, response);
  }
}

void request_server::refuse_all(const api_error& why) {
  end_all_waits();
  for (; !gets_.requests.empty(); pop(gets_))
    bus_.post({gets_.requests.front().reply, status_headers({500, "Stream Offline"})});
  for (; !calls_.requests.empty(); pop(calls_))
    refuse_call(why);
}

void request_server::refuse_call(const api_error& why) {
  const stream_request& request = calls_.requests.front();
  const std::string response = error_response(request.call, why);
  setup_.manager->answered(origins_.front(), response);
  if (!request.reply.empty()) bus_.answer(request.reply, {}, response);
}

void request_server::give_back_all(bool keeps_gets) {
  end_all_waits();
  while (!parked_.empty())
    unpark(false);
  while (!keeps_gets && !gets_.requests.empty())
    pop(gets_);
  for (; !calls_.requests.empty(); pop(calls_))
    setup_.manager->give_back(origins_.front());
}

} // namespace troupe::jetstream
