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
#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;
using step = delivery_step::outcome;

constexpr std::size_t expiries_at_once = 4096;
constexpr std::int64_t cost_of_step = consumer_core::cost_of_message / 4; // of a search
constexpr std::int64_t all_percent = 100;
/// A client needs a moment between two pull requests, however short the threshold is.
constexpr auto grace_between_pulls = 100ms;
/// Under the ack policy `flow_control`, acks wait this long for more deliveries.
constexpr auto burst_patience = 1s;
/// September 2001. An ack subject with an earlier time was written by hand, and names no time.
constexpr std::int64_t earliest_stored_time = 1'000'000'000'000'000'000;

} // namespace

consumer_core::consumer_core(consumer_host& host, storage::consumer_log* log,
                             consumer_config config, const storage::stored_consumer& from,
                             std::int64_t now)
    : host_(host), log_(log), number_(from.number), name_(from.name), created_(from.created),
      config_(std::move(config)), ledger_(log, from.number, from.state, host.clock),
      cursor_(host.store, config_.filters()), pulls_(host.port), last_use_(steady(now)) {
  const std::int64_t latest_start = undelayed_start(now);
  for (const message& m : from.state.pending) {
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

void consumer_core::seek(stream_seq from) {
  const bool is_fresh = ledger_.delivered().consumer == storage::consumer_seq{};
  cursor_.seek(from, is_fresh && config_.deliver == deliver_policy::last_per_subject);
}

consumer_info consumer_core::info(std::int64_t now) {
  const auto shown = [](const storage::consumer_position& at, std::int64_t time) {
    sequence_info out{value(at.consumer), value(at.stream), {}};
    if (time != 0) out.last_active = api_time::at(time);
    return out;
  };
  pulls_.drop_abandoned();
  consumer_info out;
  out.stream_name = host_.settings.stream;
  out.name = name_;
  out.created = api_time::at(created_);
  out.config = config_;
  add_server_metadata(out.config.metadata, config::compatible_version, config::jetstream_api_level);
  out.delivered = shown(ledger_.delivered(), last_delivery_);
  out.ack_floor = shown(ledger_.shown_floor(), last_ack_);
  out.num_ack_pending = static_cast<std::int64_t>(ledger_.pending().size());
  if (config_.max_deliver != 1)
    out.num_redelivered =
        static_cast<std::int64_t>(ledger_.pending().redelivered() + ledger_.exhausted());
  out.num_waiting = static_cast<std::int64_t>(pulls_.size());
  out.num_pending = cursor_.remaining();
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

storage::stored_consumer consumer_core::stored() const {
  return {number_, name_, to_json(config_), created_, ledger_.state()};
}

// Clients.

void consumer_core::on_pull(std::string_view reply, std::string_view body, std::int64_t now,
                            const worker_ptr& worker) {
  if (reply.empty()) return;
  const auto refuse = [&](const status_line& why) {
    host_.port.post({std::string(reply), status_headers(why)});
  };
  if (config_.is_push()) return refuse(pull_statuses::push_based);
  pull_request request;
  std::optional<pull_refusal> wrong = read_pull_request(body, request);
  if (!wrong) wrong = check_pull_request(request, config_);
  if (wrong) return refuse({wrong->code, wrong->text});
  last_use_ = steady(now);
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
    return;
  }
  if (config_.priority != priority_policy::prioritized) request.priority.priority = 0;
  pulls_.add(reply, std::move(request), worker, steady(now));
  wake();
}

std::optional<status_line> consumer_core::refusal_of(const pull_request& request,
                                                     std::int64_t now) {
  if (!pin_.id.empty() && !request.priority.id.empty()) {
    if (request.priority.id != pin_.id) return pull_statuses::pin_mismatch;
    pin_.until = later_by(steady(now), config_.priority_timeout);
  }
  if (!request.no_wait) return std::nullopt;
  const std::uint64_t there = cursor_.remaining() + ledger_.pending().due();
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
  if (!about || about->stream_seq == 0 || about->consumer != name_) return ack_outcome::done;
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
    acknowledge(seq, now, is_doubtful);
    events(now).terminated(named, said.argument);
  } else if (said.kind == ack_kind::progress && pending != nullptr) {
    ledger_.restart_wait(*pending, steady(undelayed_start(now)));
  } else if (said.kind == ack_kind::nak && pending != nullptr) {
    events(now).naked(named);
    if (said.delay > 0ns) {
      const auto usual = ledger_.pending().wait_after(pending->deliveries);
      ledger_.restart_wait(*pending, steady(delayed_start(later_by(now, *said.delay - usual))));
    } else {
      redeliver(*pending, now);
    }
  }
  const bool confirms = !reply.empty() && was_delivered && said.kind != ack_kind::next;
  return confirms ? ack_outcome::confirm : ack_outcome::done;
}

void consumer_core::acknowledge(stream_seq seq, std::int64_t now, bool alone) {
  if (config_.ack == ack_policy::none) return;
  last_ack_ = now;
  if (alone || config_.ack == ack_policy::explicit_acks) {
    if (ledger_.ack(seq)) host_.release(seq);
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
  ledger_.exhaust(m);
  events(now).exhausted(m);
}

void consumer_core::on_flow_reply(std::string_view subject, std::string_view headers,
                                  std::int64_t now) {
  if (!window_.confirm(subject)) return;
  wake();
  if (config_.ack != ack_policy::flow_control) return;
  const std::uint64_t last =
      parse_sequence_text(find_header(headers, "Nats-Last-Stream").value_or("0"));
  if (last != UINT64_MAX) acknowledge(stream_seq{last}, now);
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
    const stream_seq position = cursor_.position();
    cursor_ = message_cursor(host_.store, config_.filters());
    seek(position);
  }
  if (old.inactive_threshold != config_.inactive_threshold) last_use_ = steady(now);
  if (old.pause_until != config_.pause_until)
    events(now).paused(config_.pause_until.value_or(api_time{}));
  if (old.deliver_subject != config_.deliver_subject)
    for (const message& m : ledger_.state().pending)
      if (ledger_.pending().find(m.stream) != nullptr) redeliver(m, now);
  wake();
}

void consumer_core::reset(stream_seq from) {
  ledger_.reset(from - 1);
  seek(from);
  window_ = {};
  last_delivery_ = last_ack_ = 0;
  wake();
}

void consumer_core::unpin(std::string_view reason, std::int64_t now) {
  const std::string group = std::exchange(pin_, {}).group;
  events(now).unpinned(group.empty() ? config_.priority_groups.front() : group, reason);
  wake();
}

void consumer_core::on_deleted(std::int64_t now) {
  if (log_ != nullptr) log_->remove(number_);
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
  if (seq < cursor_.position()) drop_pending(seq, advise, now);
}

void consumer_core::drop_pending(stream_seq seq, bool advise, std::int64_t now) {
  if (const message* m = ledger_.pending().find(seq); m != nullptr && advise)
    events(now).terminated(*m, "Unacknowledged message was deleted");
  if (ledger_.ack(seq)) wake();
}

void consumer_core::on_remove_before(stream_seq seq, bool advise, std::int64_t now) {
  while (ledger_.first_unacked() < seq)
    drop_pending(ledger_.first_unacked(), advise, now);
}

void consumer_core::on_purged(std::string_view filter) {
  const storage::store_state left = host_.store.totals();
  on_remove_before(left.first, false, 0);
  const auto is_purged = [filter](const std::string& own) { return is_subset_match(own, filter); };
  const bool has_nothing_left = cursor_.remaining() == 0 && ledger_.first_unacked() > left.last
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
  if (pulls_.next_deadline() <= steady_now) {
    last_use_ = steady_now;
    pulls_.on_time(steady_now, heartbeat(), has_most_pending());
  }
  if (pin_.until <= steady_now) unpin("timeout", now);
  if (paused_until_ != 0 && paused_until_ <= now)
    events(now).paused(api_time::at(std::exchange(paused_until_, 0)));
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
  next = host_.clock.wall(next);
  const std::int64_t resumes = std::max(paused_until_, host_.clock.wall(paced_until_));
  return resumes > now ? std::min(next, resumes) : next;
}

// Delivery.

bool consumer_core::may_deliver(std::int64_t now) const {
  if (now < paused_until_ || steady(now) < paced_until_) return false;
  return config_.is_push() ? bound_ && !window_.is_full() : !pulls_.empty();
}

bool consumer_core::has_most_pending() const {
  return config_.max_ack_pending > 0
         && std::cmp_greater_equal(ledger_.pending().size(), config_.max_ack_pending);
}

delivery_step consumer_core::deliver(delivery_sink& out, std::int64_t& budget, std::int64_t now) {
  pulls_.begin_slice();
  if (now < paused_until_) pulls_.on_drained();
  // The answer to one request may confirm less than half of what has been sent.
  if (bound_ && window_.is_half_full()) request_flow_control();
  while (may_deliver(now)) {
    if (budget <= 0) return {step::more};
    if (const auto stop = deliver_next(out, budget, now)) return *stop;
  }
  return {};
}

std::optional<delivery_step> consumer_core::deliver_next(delivery_sink& out, std::int64_t& budget,
                                                         std::int64_t now) {
  using found = storage::search_result::outcome;
  stream_seq seq{};
  std::uint32_t deliveries = 1;
  budget -= cost_of_message;
  if (const message* again = ledger_.pending().next_due()) {
    if (is_exhausted(*again)) { // by an update of `max_deliver`
      redeliver(*again, now);
      return std::nullopt;
    }
    seq = again->stream;
    deliveries = std::max(again->deliveries, again->deliveries + 1); // never wraps to a first one
  } else {
    if (has_most_pending()) return delivery_step{};
    const std::uint64_t steps = host_.store.index().steps;
    const storage::search_result next = cursor_.peek();
    budget -= static_cast<std::int64_t>(host_.store.index().steps - steps) * cost_of_step;
    if (next.what == found::needs_read) return delivery_step{step::needs_read, next.sequence};
    if (next.what == found::more) {
      budget = std::min<std::int64_t>(budget, 0);
      return std::nullopt;
    }
    if (next.what == found::none) {
      pulls_.on_drained();
      return delivery_step{};
    }
    if (next.sequence > host_.committed) return delivery_step{step::uncommitted};
    seq = next.sequence;
  }
  const result<storage::message_view> stored = host_.store.read(seq);
  if (!stored) return on_unreadable(seq, stored.error());
  budget -= static_cast<std::int64_t>(stored->headers.size() + stored->body.size());
  return send(*stored, deliveries, out, now);
}

std::optional<delivery_step> consumer_core::on_unreadable(stream_seq seq, const error& why) {
  // An error of the disk may pass, so it costs no message.
  if (why.code != errc::not_found && why.code != errc::malformed)
    return delivery_step{step::needs_read, seq};
  if (!ledger_.ack(seq)) cursor_.pass(seq);
  if (why.code == errc::malformed) return delivery_step{step::damaged, seq};
  return std::nullopt;
}

std::optional<delivery_step> consumer_core::send(const storage::message_view& m,
                                                 std::uint32_t deliveries, delivery_sink& out,
                                                 std::int64_t now) {
  ack_subject about;
  about.deliveries = deliveries;
  about.stream_seq = value(m.sequence);
  about.consumer_seq = value(ledger_.delivered().consumer) + 1;
  about.time_ns = m.time;
  about.pending = cursor_.remaining() - (deliveries == 1 && cursor_.remaining() > 0 ? 1 : 0);
  ack_subject_.clear();
  append_ack_subject(ack_subject_, current_ack_prefix(), about);
  delivery d{config_.deliver_subject, m.subject, ack_subject_, m.headers, m.body};
  std::string headers;
  if (config_.headers_only) {
    d.headers = headers = add_header(m.headers, "Nats-Msg-Size", std::to_string(m.body.size()));
    d.body = {};
  }
  const auto bytes = static_cast<std::int64_t>(d.subject.size() + d.reply.size() + d.headers.size()
                                               + d.body.size());
  paced_until_ = pace_.earliest(m, bytes);
  if (steady(now) < paced_until_) return delivery_step{};
  if (!config_.is_push()) {
    waiting_pull* request =
        pulls_.pick({bytes, about.pending + 1, ledger_.pending().size(), pin_.id}, steady(now));
    if (request == nullptr) {
      pulls_.on_unwanted();
      return delivery_step{};
    }
    d.to = request->reply;
    d.worker = request->worker.get();
    if (config_.priority == priority_policy::pinned_client) {
      if (pin_.id.empty()) pin(*request, now);
      d.headers = headers = set_header(d.headers, "Nats-Pin-Id", pin_.id);
    }
  }
  // A closing client keeps its subscriptions until the turn ends, so the message gets a second try.
  // A client that refuses it again lacks the permission, and must not stop the consumer.
  if (!out.send(d) && std::exchange(untaken_, m.sequence) != m.sequence)
    return delivery_step{step::untaken};
  pace_.sent(m.time, bytes, steady(now));
  note_delivery(m.sequence, about.time_ns, deliveries, bytes, now);
  return std::nullopt;
}

void consumer_core::note_delivery(stream_seq seq, std::int64_t stored_at, std::uint32_t deliveries,
                                  std::int64_t bytes, std::int64_t now) {
  untaken_ = {};
  const std::int64_t steady_now = steady(now);
  last_delivery_ = now;
  last_use_ = last_heartbeat_ = steady_now;
  if (deliveries == 1) cursor_.pass(seq);
  if (config_.ack == ack_policy::none) {
    ledger_.deliver_without_ack(seq);
    host_.release(seq);
  } else {
    ledger_.deliver(seq, deliveries, steady(undelayed_start(now)));
    ledger_.pending().stamp(seq, stored_at);
  }
  if (!config_.is_push()) return pulls_.served(bytes, steady_now);
  if (!config_.flow_control) return;
  window_.sent(bytes);
  if (config_.ack == ack_policy::flow_control) burst_ends_ = later_by(steady_now, burst_patience);
  if (window_.is_half_full() || (config_.ack == ack_policy::flow_control && has_most_pending()))
    request_flow_control();
}

void consumer_core::pin(waiting_pull& request, std::int64_t now) {
  pin_ = {host_.ids.next(), request.left.priority.group, now,
          later_by(steady(now), config_.priority_timeout)};
  request.left.priority.id = pin_.id;
  events(now).pinned(pin_.group, pin_.id);
}

const std::string& consumer_core::current_ack_prefix() {
  const consumer_settings& s = host_.settings;
  const bool wants_long = s.formats->long_acks.load(std::memory_order_relaxed);
  if (ack_prefix_.empty() || wants_long != has_long_prefix_) {
    has_long_prefix_ = wants_long;
    ack_prefix_ = wants_long ? ack_prefix(s.domain, s.account_hash, s.stream, name_)
                             : ack_prefix(s.stream, name_);
  }
  return ack_prefix_;
}

void consumer_core::request_flow_control() {
  if (!window_.open_request().empty()) return;
  window_.requested(flow_control_prefix(current_ack_prefix()) + host_.ids.next());
  host_.port.post(
      {config_.deliver_subject, std::string(flow_control_headers), {}, window_.open_request()});
}

} // namespace troupe::jetstream
