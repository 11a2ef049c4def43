#include "actors/jetstream/consumer/consumer_core.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "actors/jetstream/consumer/wait_start.hpp"
#include "config/version.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/ack_body.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t expiries_at_once = 4096;
constexpr std::int64_t all_percent = 100;
/// A client needs a moment between two pull requests, however short the threshold is.
constexpr auto grace_between_pulls = 100ms;
/// September 2001. An ack subject with an earlier time was written by hand, and names no time.
constexpr std::int64_t earliest_stored_time = 1'000'000'000'000'000'000;

} // namespace

consumer_core::consumer_core(consumer_host& host, storage::consumer_log* log,
                             consumer_config config, storage::subject_filters filters,
                             const storage::stored_consumer& from, std::int64_t now)
    : host_(host), log_(log), number_(from.number), name_(from.name), created_(from.created),
      config_(std::move(config)), ledger_(log, from.number, from.state, host.clock),
      cursor_(host.store, std::move(filters)), pulls_(host.port),
      last_delivery_(host.activities.last(number_, activity::delivery)),
      last_ack_(host.activities.last(number_, activity::ack)), last_use_(steady(now)) {
  const std::int64_t latest_start = undelayed_start(now);
  for (const message& m : from.state.pending) {
    if (is_held(m)) continue;
    // A crash may have kept the removal of a message and lost its ack.
    if (!host.store.contains(m.stream)) ledger_.ack(m.stream);
    // A clock that was ahead of this one must not prolong the wait.
    else if (m.time > latest_start && is_undelayed_start(m.time))
      ledger_.restart_wait(m, steady(latest_start));
  }
  if (config_.replay == replay_policy::original) pace_.replay_until(host.store.totals().last);
  apply_config(now);
  // The log forgets a start behind the end of the stream.
  const stream_seq start{std::min(config_.opt_start_seq, highest_start)};
  seek(std::max(ledger_.delivered().stream + 1, start));
  apply_options();
}

void consumer_core::apply_config(std::int64_t now) {
  std::vector<std::chrono::nanoseconds> waits = config_.backoff;
  if (waits.empty() && config_.ack_wait > 0ns) waits.push_back(config_.ack_wait);
  ledger_.pending().set_waits(std::move(waits));
  pace_.limit_rate(config_.rate_limit_bps, host_.settings.max_payload);
  paced_until_ = 0;
  paused_until_ = config_.pause_until ? config_.pause_until->unix_ns() : 0;
  if (paused_until_ <= now) paused_until_ = 0;
  sample_percent_ = std::clamp<std::int64_t>(std::strtoll(config_.sample_freq.c_str(), nullptr, 10),
                                             0, all_percent);
  if (config_.priority != priority_policy::pinned_client) pin_ = {};
}

void consumer_core::apply_options() {
  consumer_options options = options_of(config_);
  naks_back_off_ = options.nak_backoff;
  is_confined_ = is_confined(config_.metadata);
  has_ignored_options_ = !options.ignored.empty();
  if (!options.order_by) order_.reset();
  else if (!order_ || order_->tokens() != *options.order_by)
    order_ = std::make_unique<key_order>(host_, ledger_, cursor_, *options.order_by);
  if (options.dead_letter.empty()) return letters_.reset();
  dead_letters::sender from{name_, std::move(options.dead_letter),
                            flow_control_prefix(current_ack_prefix()), config_.max_deliver,
                            [this](stream_seq seq) {
                              if (ledger_.ack(seq)) host_.release(seq);
                            }};
  if (letters_) letters_->redirect(std::move(from.subject), from.max_deliver);
  else letters_ = std::make_unique<dead_letters>(host_, ledger_, std::move(from));
}

void consumer_core::seek(stream_seq from) {
  const bool is_fresh = ledger_.delivered().consumer == storage::consumer_seq{};
  cursor_.seek(from, is_fresh && config_.deliver == deliver_policy::last_per_subject);
}

consumer_info consumer_core::info(std::int64_t now) {
  pulls_.drop_abandoned();
  consumer_info out;
  out.stream_name = host_.settings.stream;
  out.name = name_;
  out.created = api_time::at(created_);
  out.config = config_;
  add_server_metadata(out.config.metadata, config::compatible_version, config::jetstream_api_level);
  out.delivered = shown_position(ledger_.delivered(), last_delivery_);
  out.ack_floor = shown_position(ledger_.shown_floor(), last_ack_);
  out.num_ack_pending = static_cast<std::int64_t>(ledger_.pending().size());
  if (config_.max_deliver != 1)
    out.num_redelivered =
        static_cast<std::int64_t>(ledger_.pending().redelivered() + ledger_.exhausted());
  out.num_waiting = static_cast<std::int64_t>(pulls_.size());
  out.num_pending = undelivered();
  if (host_.settings.cluster_of) out.cluster = host_.settings.cluster_of(config_);
  out.push_bound = bound_;
  out.paused = now < paused_until_;
  if (out.paused) out.pause_remaining = std::chrono::nanoseconds(paused_until_ - now);
  out.ts = api_time::at(now);
  if (!config_.priority_groups.empty())
    out.priority_groups.push_back({config_.priority_groups.front(), pin_.id,
                                   pin_.id.empty() ? api_time{} : api_time::at(pin_.since)});
  return out;
}

storage::search_result consumer_core::oldest_message() {
  if (is_idle() && host_.exclusions.count(name_) > 0) return {};
  stream_seq oldest = holds_messages() ? ledger_.held().begin()->first : stream_seq{UINT64_MAX};
  if (const message* first = ledger_.pending().first()) oldest = std::min(oldest, first->stream);
  if (oldest == stream_seq{UINT64_MAX}) return cursor_.peek();
  return {storage::search_result::outcome::found, oldest};
}

storage::stored_consumer consumer_core::stored() const {
  return {number_, name_, to_json(config_), created_, ledger_.state()};
}

// Clients.

void consumer_core::on_pull(std::string_view reply, std::string_view body, std::int64_t now,
                            const worker_ptr& worker) {
  if (reply.empty()) return;
  const auto refuse = [&](const status_line& why) {
    host_.port.on_pull({reply});
    host_.port.post({std::string(reply), status_headers(why)});
  };
  if (config_.is_push()) return refuse(pull_statuses::push_based);
  pull_request request;
  std::optional<pull_refusal> wrong = read_pull_request(body, request);
  if (!wrong) wrong = check_pull_request(request, config_);
  if (wrong) return refuse({wrong->code, wrong->text});
  last_use_ = steady(now);
  if (config_.priority != priority_policy::prioritized) request.priority.priority = 0;
  host_.port.on_pull({reply, name_, mark(), &request});
  if (const auto why = refusal_of(request, now)) return refuse(*why);
  const auto is_full = [this] {
    return std::cmp_greater_equal(pulls_.size(), config_.max_waiting);
  };
  if (is_full() && later_by(last_sweep_, 1s) <= steady(now)) {
    last_sweep_ = steady(now);
    pulls_.drop_abandoned();
  }
  if (is_full()) {
    // A client with heartbeats would ask again at once; it notices their absence instead.
    if (request.idle_heartbeat <= 0ns) refuse(pull_statuses::exceeded_max_waiting);
    else host_.port.on_pull({reply});
    return;
  }
  pulls_.add(reply, std::move(request), worker, steady(now));
  wake();
}

void consumer_core::resume_pull(std::string_view reply, const pull_rest& rest, std::int64_t now,
                                const worker_ptr& worker) {
  if (config_.is_push() || std::cmp_greater_equal(pulls_.size(), config_.max_waiting))
    return host_.port.post({std::string(reply), status_headers(pull_statuses::leadership_change)});
  host_.port.on_pull({reply, name_, mark(), &rest.left});
  pulls_.resume(reply, rest, worker, steady(now));
  wake();
}

std::optional<status_line> consumer_core::refusal_of(const pull_request& request,
                                                     std::int64_t now) {
  if (!pin_.id.empty() && !request.priority.id.empty()) {
    if (request.priority.id != pin_.id) return pull_statuses::pin_mismatch;
    pin_.until = later_by(steady(now), config_.priority_timeout);
  }
  if (!request.no_wait) return std::nullopt;
  const std::uint64_t there = undelivered() + ledger_.pending().due();
  if (there == 0 && request.expires == 0ns) return pull_statuses::no_messages;
  if (there == 0 || pulls_.demand(there + 1) <= there) return std::nullopt;
  pulls_.drop_abandoned();
  if (pulls_.demand(there + 1) > there) return pull_statuses::requests_pending;
  return std::nullopt;
}

/// The short ack subject names no domain, but it has the time at which its message was stored.
consumer_core::ack_verdict consumer_core::judge_ack(stream_seq seq, std::int64_t stored_at) const {
  if (stored_at < earliest_stored_time) return ack_verdict::own;
  if (const auto is_same = ledger_.pending().has_stamp(seq, stored_at))
    return *is_same ? ack_verdict::own : ack_verdict::foreign;
  if (seq > host_.store.totals().last) return ack_verdict::foreign;
  const result<storage::message_view> stored = host_.store.read(seq);
  if (!stored)
    return stored.error().code == errc::unavailable ? ack_verdict::unread : ack_verdict::unknown;
  return stored->time == stored_at ? ack_verdict::own : ack_verdict::foreign;
}

ack_outcome consumer_core::on_ack(std::string_view subject, std::string_view reply,
                                  std::string_view body, std::int64_t now, ack_path path,
                                  const worker_ptr& worker) {
  const std::optional<ack_subject> about = parse_ack_subject(subject);
  // The filter of the short form also matches a long subject that names another stream.
  if (!about || about->stream_seq == 0 || about->consumer != name_
      || about->stream != host_.settings.stream)
    return ack_outcome::done;
  const stream_seq seq{about->stream_seq};
  const ack_verdict verdict =
      path == ack_path::closed ? ack_verdict::own : judge_ack(seq, about->time_ns);
  if (verdict == ack_verdict::foreign) return ack_outcome::done;
  const ack_body said = parse_ack(body);
  if (verdict == ack_verdict::unread) {
    const bool changes_nothing = config_.ack == ack_policy::explicit_acks
                                 && !ledger_.is_unacked(seq) && said.kind == ack_kind::ack
                                 && reply.empty();
    return changes_nothing ? ack_outcome::done : ack_outcome::needs_read;
  }
  // The removal needs the subject. If it came later than a committed ack, a crash or a failover in
  // between would leave the job in its queue for good.
  if (host_.is_work_queue && (!reply.empty() || host_.settings.logs_all) && ledger_.is_unacked(seq)
      && said.kind != ack_kind::nak && said.kind != ack_kind::progress
      && would_wait(host_.store.read(seq)))
    return ack_outcome::needs_read;
  // It may be valid, so it counts for its message; it may be foreign, so it touches no other.
  const bool is_doubtful = verdict == ack_verdict::unknown && path == ack_path::by_leaf;
  const message* pending = ledger_.pending().find(seq);
  const message named{seq, storage::consumer_seq{about->consumer_seq},
                      pending != nullptr ? host_.clock.wall(pending->time) : now,
                      static_cast<std::uint32_t>(about->deliveries)};
  const bool was_delivered = seq < cursor_.position();
  if (!config_.is_push()) last_use_ = steady(now);
  wake();
  if (said.kind == ack_kind::ack || said.kind == ack_kind::next) {
    sample_credit_ += pending != nullptr ? sample_percent_ : 0;
    if (sample_credit_ >= all_percent) {
      sample_credit_ -= all_percent;
      events(now).sampled(named);
    }
    if (was_delivered) acknowledge(seq, now, is_doubtful);
    if (said.kind == ack_kind::next && !is_doubtful) on_pull(reply, said.argument, now, worker);
  } else if (said.kind == ack_kind::term && was_delivered) {
    terminate(named, said.argument, now, is_doubtful);
  } else if (said.kind == ack_kind::progress && pending != nullptr) {
    ledger_.restart_wait(*pending, steady(undelayed_start(now)));
  } else if (said.kind == ack_kind::nak && pending != nullptr) {
    events(now).naked(named);
    on_nak(*pending, said.delay.value_or(0ns), now);
  }
  const bool confirms = !reply.empty() && was_delivered && said.kind != ack_kind::next;
  return confirms ? ack_outcome::confirm : ack_outcome::done;
}

bool consumer_core::may_be_newer_than_ack(const message& pending, const ack_subject& about,
                                          std::int64_t sent_at) const {
  // A message that was held for its key has the consumer sequence of that time.
  const bool is_other_delivery =
      about.deliveries == 1 && !order_ && about.consumer_seq != value(pending.consumer);
  // A removed ephemeral leaves no fence, nor does a stream before it is replicated.
  return is_other_delivery || about.deliveries > pending.deliveries
         || pending.stream <= host_.activities.fence(name_) || created_ > sent_at;
}

void consumer_core::fence_deliveries() {
  if (config_.ack != ack_policy::none && ledger_.delivered().consumer != storage::consumer_seq{})
    host_.activities.raise_fence(name_, ledger_.delivered().stream);
}

ack_outcome consumer_core::on_repeated_ack(std::string_view subject, std::string_view body,
                                           std::int64_t sent_at, std::int64_t now) {
  constexpr ack_path path = ack_path::by_leaf;
  const std::optional<ack_subject> about = parse_ack_subject(subject);
  const message* pending = about ? ledger_.pending().find(stream_seq{about->stream_seq}) : nullptr;
  if (pending == nullptr || may_be_newer_than_ack(*pending, *about, sent_at))
    return ack_outcome::done;
  // The message is pending, so no leader has committed this ack, or sent its advisory.
  const ack_body said = parse_ack(body);
  if (said.kind == ack_kind::term) return on_ack(subject, {}, body, now, path);
  if (said.kind == ack_kind::ack || said.kind == ack_kind::next)
    return on_ack(subject, {}, {}, now, path);
  // A NAK that has counted has led to another delivery or a new wait, or has left no trace.
  const std::int64_t waits_since = host_.clock.wall(pending->time);
  const std::chrono::nanoseconds delay = said.delay.value_or(0ns);
  if (said.kind != ack_kind::nak || about->deliveries != pending->deliveries
      || !is_undelayed_start(waits_since)
      || (naks_back_off_ && delay <= 0ns && waits_since > sent_at))
    return ack_outcome::done;
  const ack_verdict verdict = judge_ack(pending->stream, about->time_ns);
  if (verdict == ack_verdict::unread) return ack_outcome::needs_read;
  if (verdict == ack_verdict::foreign) return ack_outcome::done;
  on_nak(*pending, delay, now);
  wake();
  return ack_outcome::done;
}

void consumer_core::on_nak(message m, std::chrono::nanoseconds delay, std::int64_t now) {
  const auto usual = ledger_.pending().wait_after(m.deliveries);
  if (delay > 0ns) ledger_.restart_wait(m, steady(delayed_start(later_by(now, delay - usual))));
  else if (naks_back_off_ && !is_exhausted(m))
    ledger_.restart_wait(m, steady(undelayed_start(now)));
  else redeliver(m, now);
}

void consumer_core::terminate(const message& named, std::string_view reason, std::int64_t now,
                              bool alone) {
  if (!letters_) acknowledge(named.stream, now, alone);
  else if (const message* pending = ledger_.pending().find(named.stream)) give_up(*pending, reason);
  events(now).terminated(named, reason);
}

void consumer_core::give_up(message m, std::optional<std::string_view> termination) {
  ledger_.exhaust(m);
  if (order_) order_->on_done(m.stream);
  if (letters_) letters_->add(m.stream, termination);
}

bool consumer_core::forget(stream_seq seq) {
  if (!order_) return ledger_.ack(seq);
  if (!ledger_.is_unacked(seq)) return false; // a held one is not for a client to ack
  order_->on_done(seq);
  return ledger_.ack(seq);
}

void consumer_core::acknowledge(stream_seq seq, std::int64_t now, bool alone) {
  if (config_.ack == ack_policy::none) return;
  host_.activities.note(number_, activity::ack, last_ack_, now);
  if (alone || config_.ack == ack_policy::explicit_acks) {
    if (forget(seq)) host_.release(seq);
    return;
  }
  for (stream_seq first = ledger_.first_unacked(); first <= seq && ledger_.ack(first);
       first = ledger_.first_unacked())
    host_.release(first);
}

bool consumer_core::is_exhausted(const message& m) const {
  return config_.max_deliver > 0 && m.deliveries >= config_.max_deliver;
}

void consumer_core::redeliver(message m, std::int64_t now) {
  if (!is_exhausted(m)) return ledger_.pending().make_due(m.stream);
  give_up(m, std::nullopt);
  events(now).exhausted(m);
}

void consumer_core::on_flow_reply(std::string_view subject, std::string_view headers,
                                  std::int64_t now, std::string_view body) {
  if (letters_ && letters_->on_reply(subject, headers, body, steady(now))) return wake();
  if (!window_.confirm(subject)) return;
  wake();
  if (config_.ack != ack_policy::flow_control) return;
  const auto number = [headers](std::string_view name) {
    return parse_sequence_text(find_header(headers, name).value_or("0"));
  };
  // A source that counts more deliveries than there were speaks of an earlier history.
  if (number("Nats-Last-Consumer") > value(ledger_.delivered().consumer)) return;
  if (const std::uint64_t last = number("Nats-Last-Stream"); last != UINT64_MAX)
    acknowledge(stream_seq{last}, now);
}

void consumer_core::set_bound(bool bound, std::int64_t now) {
  if (std::exchange(bound_, bound) == bound) return;
  last_use_ = last_heartbeat_ = steady(now);
  window_ = {}; // the next client cannot answer for the last one
  wake();
}

// The API.

void consumer_core::update(consumer_config config, std::int64_t now) {
  const consumer_config old = std::exchange(config_, std::move(config));
  if (log_ != nullptr && old != config_) log_->update(number_, to_json(config_));
  apply_config(now);
  if (old.filters() != config_.filters()) {
    host_.exclusions.forget(name_); // the new filters may not count them
    const stream_seq position = cursor_.position();
    cursor_ = message_cursor(host_.store, storage::subject_filters{config_.filters()});
    seek(position);
  }
  apply_options();
  if (old.inactive_threshold != config_.inactive_threshold) last_use_ = steady(now);
  if (old.pause_until != config_.pause_until)
    events(now).paused(config_.pause_until.value_or(api_time{}));
  if (old.deliver_subject != config_.deliver_subject)
    for (const message& m : ledger_.state().pending)
      if (ledger_.pending().find(m.stream) != nullptr) redeliver(m, now);
  wake();
}

void consumer_core::reset(stream_seq from) {
  fence_deliveries();
  ledger_.reset(from - 1);
  host_.activities.count_reset();
  host_.exclusions.forget(name_);
  seek(from);
  order_.reset();
  letters_.reset();
  apply_options();
  window_ = {};
  last_delivery_ = last_ack_ = 0;
  host_.activities.forget(number_);
  wake();
}

void consumer_core::unpin(std::string_view reason, std::int64_t now) {
  const std::string group = std::exchange(pin_, {}).group;
  events(now).unpinned(group.empty() ? config_.priority_groups.front() : group, reason);
  wake();
}

void consumer_core::on_deleted(std::int64_t now) {
  if (config_.is_durable()) fence_deliveries();
  if (log_ != nullptr) log_->remove(number_);
  host_.activities.forget(number_);
  pulls_.end_all(pull_statuses::consumer_deleted);
  if (!config_.direct) events(now).deleted();
}

// The stream.

bool consumer_core::on_append(stream_seq seq, std::string_view subject) {
  cursor_.on_append(seq, subject);
  const bool has_thresholds = config_.priority == priority_policy::overflow;
  // With more messages left, it is awake or waits for something else.
  if (cursor_.remaining() == 1 || has_thresholds) wake();
  return has_thresholds;
}

void consumer_core::on_remove(stream_seq seq, std::string_view subject, bool advise,
                              std::int64_t now) {
  cursor_.on_remove(seq, subject);
  host_.exclusions.erase(name_, seq);
  if (seq >= cursor_.position()) return;
  if (order_ && order_->on_removed({&seq, 1}, subject)) wake();
  drop_pending(seq, advise, now);
}

void consumer_core::on_settled(std::string_view subject, std::span<const stream_seq> gone) {
  cursor_.on_settled(subject, gone);
  if (order_ && order_->on_removed(gone, subject)) wake();
}

void consumer_core::on_settled_span(const storage::message_span& gone) {
  cursor_.on_settled_span(gone);
  if (!ledger_.held().empty() && gone.last >= ledger_.held().begin()->first
      && gone.first < cursor_.position())
    is_order_outdated_ = true;
  wake();
}

void consumer_core::on_emptied() {
  cursor_.on_emptied();
  if (!holds_messages() || !order_) return;
  order_->on_emptied();
  wake();
}

void consumer_core::drop_pending(stream_seq seq, bool advise, std::int64_t now) {
  if (const message* m = ledger_.pending().find(seq); m != nullptr && advise)
    events(now).terminated(*m, "Unacknowledged message was deleted");
  if (letters_ && ledger_.all_exhausted().contains(seq)) letters_->on_removed(seq);
  if (forget(seq)) wake();
}

void consumer_core::on_remove_before(stream_seq seq, bool advise, std::int64_t now) {
  while (ledger_.first_unacked() < seq)
    drop_pending(ledger_.first_unacked(), advise, now);
}

void consumer_core::on_purged(std::string_view filter) {
  const storage::store_state left = host_.store.totals();
  on_remove_before(left.first, false, 0);
  const auto is_purged = [filter](const std::string& own) { return is_subset_match(own, filter); };
  const bool has_nothing_left = undelivered() == 0 && host_.exclusions.count(name_) == 0
                                && ledger_.first_unacked() > left.last
                                && std::ranges::all_of(cursor_.filters(), is_purged);
  if (has_nothing_left && cursor_.position() <= left.last) cursor_.seek(left.last + 1, false);
  ledger_.pass(has_nothing_left ? left.last : left.first - 1);
}

// Time.

bool consumer_core::on_time(std::int64_t now) {
  const std::int64_t steady_now = steady(now);
  for (std::size_t n = 0; n < expiries_at_once; ++n) {
    const message* late = ledger_.pending().next_expired(steady_now);
    if (late == nullptr) break;
    redeliver(*late, now);
  }
  if (letters_) letters_->on_time(steady_now);
  if (pulls_.next_deadline() <= steady_now) {
    last_use_ = steady_now;
    pulls_.on_time(steady_now, heartbeat(), has_most_pending());
  }
  if (pin_.until <= steady_now) unpin("timeout", now);
  if (paused_until_ != 0 && paused_until_ <= now)
    events(now).paused(api_time::at(std::exchange(paused_until_, 0)));
  if (saves_at_ <= steady_now) save_position();
  if (bound_) on_push_time(steady_now);
  return is_in_use(steady_now);
}

void consumer_core::on_push_time(std::int64_t steady_now) {
  const bool awaits_acks = config_.ack == ack_policy::flow_control && !ledger_.pending().empty();
  if (config_.idle_heartbeat > 0ns
      && later_by(last_heartbeat_, config_.idle_heartbeat) <= steady_now) {
    last_heartbeat_ = steady_now;
    host_.port.post({config_.deliver_subject, heartbeat()});
    if (awaits_acks) request_flow_control();
  }
  if (steady_now < burst_ends_) return;
  burst_ends_ = never;
  if (!awaits_acks || !window_.open_request().empty()) return;
  request_flow_control();
  last_heartbeat_ = steady_now; // the next one reports the request as stalled
}

std::string consumer_core::heartbeat() const {
  return heartbeat_headers(value(ledger_.delivered().consumer), value(cursor_.position()) - 1,
                           window_.open_request());
}

std::int64_t consumer_core::inactive_at() const {
  if (bound_ || config_.inactive_threshold <= 0ns) return never;
  const std::int64_t at = later_by(last_use_, config_.inactive_threshold);
  return config_.is_push() ? at : later_by(at, grace_between_pulls);
}

bool consumer_core::is_in_use(std::int64_t steady_now) {
  if (steady_now < inactive_at()) return true;
  if (config_.is_push()) return false;
  pulls_.drop_abandoned();
  // A client may still work on a message.
  last_use_ = pulls_.empty() ? std::max(last_use_, ledger_.pending().last_deadline()) : steady_now;
  return steady_now < inactive_at();
}

std::int64_t consumer_core::next_deadline(std::int64_t now) const {
  std::int64_t next = std::min(
      {ledger_.pending().next_deadline(), pulls_.next_deadline(), pin_.until, inactive_at()});
  if (bound_ && config_.idle_heartbeat > 0ns)
    next = std::min({next, later_by(last_heartbeat_, config_.idle_heartbeat), burst_ends_});
  if (letters_) next = std::min(next, letters_->next_deadline());
  if (!ledger_.is_saved()) next = std::min(next, saves_at_);
  next = host_.clock.wall(next);
  const std::int64_t resumes = std::max(paused_until_, host_.clock.wall(paced_until_));
  return resumes > now ? std::min(next, resumes) : next;
}

} // namespace troupe::jetstream
