// The deliveries of consumer_core.
#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/jetstream/consumer/consumer_core.hpp"
#include "actors/jetstream/consumer/wait_start.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/confinement.hpp"

namespace troupe::jetstream {
namespace {

using step = delivery_step::outcome;

/// Under the ack policy `flow_control`, acks wait this long for more deliveries.
constexpr std::chrono::seconds burst_patience{1};
/// A watcher's position is logged once it has had no delivery for this long.
constexpr std::chrono::seconds watcher_pause{30};

} // namespace

bool consumer_core::may_deliver(std::int64_t now) const {
  if (now < paused_until_ || steady(now) < paced_until_) return false;
  return config_.is_push() ? bound_ && !window_.is_full() : !pulls_.empty();
}

bool consumer_core::has_most_pending() const {
  return config_.max_ack_pending > 0
         && std::cmp_greater_equal(ledger_.pending().size(), config_.max_ack_pending);
}

// No pull consumer is one, since an ordered `consume()` of nats.js stalls for 30 s at a gap.
bool consumer_core::is_watcher() const {
  return config_.ack == ack_policy::none && config_.mem_storage && config_.num_replicas == 1
         && config_.is_push() && host_.settings.logs_all && !config_.is_durable()
         && !config_.direct;
}

void consumer_core::save_position() {
  if (ledger_.is_saved()) return;
  ledger_.save();
  std::int64_t logged = 0;
  host_.activities.note(number_, activity::delivery, logged, last_delivery_);
}

delivery_step consumer_core::deliver(delivery_sink& out, std::int64_t& budget, std::int64_t now) {
  if (!letters_ && !order_) return deliver_some(out, budget, now);
  if (std::exchange(is_order_outdated_, false) && order_)
    order_ = std::make_unique<key_order>(host_, ledger_, cursor_, order_->tokens());
  std::optional<delivery_step> stop;
  if (letters_) stop = letters_->work(budget, steady(now));
  if (!stop && order_) stop = order_->prepare(budget);
  if (stop) return *stop;
  const delivery_step last = deliver_some(out, budget, now);
  if (last.what != step::waits) return last;
  if (letters_) stop = letters_->work(budget, steady(now));
  if (!stop && order_) stop = order_->recount(budget);
  return stop.value_or(last);
}

delivery_step consumer_core::deliver_some(delivery_sink& out, std::int64_t& budget,
                                          std::int64_t now) {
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
  } else if (has_most_pending()) {
    return delivery_step{};
  } else if (order_) {
    if (const auto stop = order_->find_ready(seq, budget)) return stop;
  }
  const bool is_at_cursor = seq == stream_seq{};
  if (is_at_cursor) {
    const std::uint64_t steps = host_.store.steps();
    const storage::search_result next = cursor_.peek();
    budget -= static_cast<std::int64_t>(host_.store.steps() - steps) * cost_of_search_step;
    if (next.what == found::needs_read) return delivery_step{step::needs_read, next.sequence};
    if (next.what == found::more) {
      budget = std::min<std::int64_t>(budget, 0);
      return std::nullopt;
    }
    if (next.what == found::none) {
      skip_to_end();
      pulls_.on_drained();
      return delivery_step{};
    }
    if (next.sequence > host_.committed) return delivery_step{step::uncommitted};
    seq = next.sequence;
  }
  const result<storage::message_view> stored = host_.store.read(seq);
  if (!stored) return on_unreadable(seq, stored.error());
  budget -= static_cast<std::int64_t>(stored->headers.size() + stored->body.size());
  if (!order_ || !is_at_cursor || !order_->holds_back(seq, stored->subject))
    return send(*stored, deliveries, out, now);
  cursor_.pass(seq);
  return std::nullopt;
}

/// As in nats-server, only a replicated consumer shows the messages that it has passed over.
void consumer_core::skip_to_end() {
  const stream_seq last = std::min(cursor_.position() - 1, host_.committed);
  if (last <= ledger_.delivered().stream || !host_.is_replicated(config_)) return;
  if (config_.ack == ack_policy::none) ledger_.pass(last);
  else ledger_.skip(last);
}

std::optional<delivery_step> consumer_core::on_unreadable(stream_seq seq, const error& why) {
  if (!is_gone_or_damaged(why)) return delivery_step{step::needs_read, seq};
  if (!forget(seq)) {
    pass(seq);
    if (order_) ledger_.ack(seq); // if it was held
  }
  if (why.code == errc::malformed) return delivery_step{step::damaged, seq};
  return std::nullopt;
}

std::optional<delivery_step> consumer_core::send(const storage::message_view& m,
                                                 std::uint32_t deliveries, delivery_sink& out,
                                                 std::int64_t now) {
  if (deliveries == 1 && host_.exclusions.contains(name_, m.sequence)) {
    pass_excluded(m.sequence);
    return std::nullopt;
  }
  ack_subject about;
  about.deliveries = deliveries;
  about.stream_seq = value(m.sequence);
  about.consumer_seq = value(ledger_.delivered().consumer) + 1;
  about.time_ns = m.time;
  about.pending = undelivered();
  if (deliveries == 1 && about.pending > 0) --about.pending;
  ack_subject_.clear();
  append_ack_subject(ack_subject_, current_ack_prefix(), about);
  delivery d{config_.deliver_subject, m.subject, ack_subject_, m.headers, m.body};
  std::string headers;
  if (config_.headers_only) {
    d.headers = headers = add_header(m.headers, "Nats-Msg-Size", std::to_string(m.body.size()));
    d.body = {};
  }
  if (is_confined_) d.headers = headers = confined_delivery_headers(d.headers);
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
  if (order_ && deliveries == 1) {
    const std::string subject(m.subject); // the next call to the store ends the view
    note_delivery(m.sequence, about.time_ns, deliveries, bytes, now);
    order_->on_delivered(stream_seq{about.stream_seq}, subject);
  } else {
    note_delivery(m.sequence, about.time_ns, deliveries, bytes, now);
  }
  return std::nullopt;
}

void consumer_core::pass(stream_seq seq) {
  if (!order_ || !order_->take(seq)) cursor_.pass(seq);
  host_.exclusions.erase(name_, seq);
}

void consumer_core::pass_excluded(stream_seq seq) {
  pass(seq);
  if (order_) ledger_.ack(seq); // if it was held
  // The exclusion is gone, so the next owner has to begin behind the job.
  if (ledger_.first_unacked() > seq) ledger_.pass(seq);
  ledger_.skip(seq);
  host_.release(seq); // its own consumer may be gone, and a sweep ends at this one's cursor
}

void consumer_core::note_delivery(stream_seq seq, std::int64_t stored_at, std::uint32_t deliveries,
                                  std::int64_t bytes, std::int64_t now) {
  untaken_ = {};
  const std::int64_t steady_now = steady(now);
  const bool is_saved = steady_now >= saves_at_;
  if (is_watcher()) saves_at_ = later_by(steady_now, watcher_pause);
  if (is_saved) host_.activities.note(number_, activity::delivery, last_delivery_, now);
  else last_delivery_ = now;
  last_use_ = last_heartbeat_ = steady_now;
  if (deliveries == 1) pass(seq);
  if (config_.ack == ack_policy::none) {
    if (is_saved) ledger_.deliver_without_ack(seq);
    else ledger_.deliver_unsaved(seq);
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
