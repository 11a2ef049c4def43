#include "actors/session/connection_pacing.hpp"

#include <cerrno>

#include "actors/observe/logger.hpp"
#include "actors/reactor/socket_progress.hpp"
#include "actors/session/client_hub.hpp"
#include "actors/session/hub_client.hpp"
#include "protocol/time_text.hpp"

namespace troupe {

int64_t connection_pacing::backlog() const {
  return static_cast<int64_t>(client_.io.out().pending() + client_.protocol().queued_bytes());
}

bool connection_pacing::is_stalled() const {
  return client_.io.is_blocked() || client_.protocol().queued_bytes() > 0;
}

bool connection_pacing::lags() const { return is_stalled() && backlog() > gate().quick_limit(); }

bool connection_pacing::is_caught_up() const { return !is_stalled() && !gate().lagging(); }

bool connection_pacing::overflows(int64_t pending) const {
  const outbox& out = client_.io.out();
  return gate().overflows(pending, pending - static_cast<int64_t>(out.pending() - out.copied()));
}

reader_terms connection_pacing::terms() const {
  return {client_.hub(), static_cast<uint32_t>(value(client_.report.id())), policy_};
}

void connection_pacing::choose_policy() {
  policy_ = client_.access.account().rules()->slow_consumer_policy.value_or(
      client_.hub().policy().options->slow_consumer_policy);
}

void connection_pacing::send(std::string_view bytes) {
  client_.io.out().append(client_.home().buffers(), bytes);
  queue_flush(early_flush_bytes);
  if (static_cast<int64_t>(client_.io.out().pending()) <= gate().quick_limit()) return;
  // A client that asks without reading is the producer of its answers.
  routing::message answer;
  answer.producer = client_.as_producer();
  answer.hurry = hurry();
  on_congested(answer, bytes.size());
}

bool connection_pacing::keeps_up(const routing::message& m) const {
  if (!is_caught_up()) owed_reports_.add(m.producer);
  return is_caught_up();
}

bool connection_pacing::drops_beyond_limit() const {
  return client_.hub().policy().settings.no_fast_producer_stall && gate().beyond_mark(backlog());
}

/// Early, that is before the turn ends, with more than `early_bytes` in the outbox.
void connection_pacing::queue_flush(size_t early_bytes) {
  if (client_.io.is_blocked()) return;
  client_.home().flush_later(client_);
  if (client_.io.out().pending() > early_bytes) client_.home().flush_early(client_);
}

void connection_pacing::flush() {
  connection_io& io = client_.io;
  const bool was_blocked = io.is_blocked();
  if (const io_result sent = io.flush(client_.home()); sent.status != io_status::ok) {
    // After a reset epoll reports the socket until its input has been read to the end.
    const bool reads_on =
        (sent.error == EPIPE || sent.error == ECONNRESET)
        && (rate_ || client_.has_departed() || client_.protocol().hears_last_words());
    if (client_.is_open() && !reads_on) client_.close(closed_reason::write_error);
    return;
  }
  if (io.is_blocked() && !was_blocked) {
    write_deadline_.begin(client_.home().now());
    client_.arm_flow_timer();
  } else if (io.is_blocked()) {
    client_.arm_flow_timer_if_idle();
  }
  if (client_.report.count_output()) client_.protocol().on_delivered(client_.home().now());
  if (as_reader_.is_active()) release_producers();
  if (!owed_reports_.empty() && is_caught_up()) owed_reports_.send(terms());
  client_.update_interest();
}

/// `bytes`: of the backlog, those that `m` has added.
void connection_pacing::on_congested(const routing::message& m, size_t bytes) {
  const int64_t pending = backlog();
  if (!gate().holds(pending)) return;
  as_reader_.count(terms(), m, static_cast<int64_t>(bytes), pending);
  if (overflows(pending)) return overflow();
  // Answers have no subject and cannot be dropped.
  if (client_.hub().policy().settings.no_fast_producer_stall && !m.subject.empty()) return;
  if (client_.closing()) return;
  if (gate().lagging()) client_.home().flush_later(client_);
  if (!as_reader_.hold(terms(), m, static_cast<int64_t>(bytes), client_.home().now())) return;
  client_.hub().counters().stalls.add(1);
  if (stalls_ < UINT32_MAX) ++stalls_;
  client_.arm_flow_timer();
}

void connection_pacing::release_producers() {
  if (client_.closing()) return;
  if (const nanos now = client_.home().now(); as_reader_.deadline() <= now) {
    const int64_t from_socket = acknowledged_bytes(client_.io.socket().fd());
    as_reader_.look(client_.protocol().progress(from_socket), is_held(), now);
    if (overflows(backlog())) return overflow();
  }
  as_reader_.settle(terms(), backlog());
}

void connection_pacing::list_held(observe::connection_snapshot& to) const {
  for (const reader_pacing::held_producer& one : as_reader_.held()) {
    // A hurried one is in line, but does not wait. A consumer ignores the call to hurry.
    if ((one.is_consumer ? one.sends_hurried : one.is_hurried) && !gate().is_crowded()) continue;
    if (one.who.id == client_.report.id()) continue; // as the producer of its own PINGs, too
    if (one.who.is_remote()) ++to.held_elsewhere;
    else if (one.is_consumer) ++to.held_consumers;
    else to.held_cids.push_back(value(one.who.id));
  }
}

void connection_pacing::on_notice(const pace_notice& notice) {
  if (client_.closing()) return;
  as_publisher_.on_notice(notice, gate().max_pending(), client_.home().now());
  follow_own_pace();
}

void connection_pacing::on_request(const routing::message& m) {
  if (!open_request::is_awaited(m.reply) || m.producer.id == client_.report.id()) return;
  const uint32_t asker = m.producer.is_remote() ? 0 : static_cast<uint32_t>(value(m.producer.id));
  const bool was_held = is_held();
  as_publisher_.on_request(m.reply, asker, client_.home().now());
  if (was_held && !is_held()) follow_own_pace();
}

void connection_pacing::on_read(size_t bytes) {
  as_publisher_.on_read(static_cast<int64_t>(bytes), client_.home().now());
  follow_own_pace();
}

void connection_pacing::follow_own_pace() {
  if (!is_held()) client_.protocol().on_released();
  client_.update_interest();
  if (as_publisher_.deadline() != nanos::max()) client_.arm_flow_timer();
}

nanos connection_pacing::deadline() const {
  const nanos write = client_.io.is_blocked()
                          ? write_deadline_.due(client_.hub().policy().settings.write_deadline)
                          : nanos::max();
  return std::min({write, as_reader_.deadline(), as_publisher_.deadline(),
                   rate_ ? rate_->deadline() : nanos::max()});
}

void connection_pacing::on_deadline(nanos now) {
  if (as_reader_.deadline() <= now) release_producers();
  if (as_publisher_.deadline() <= now) {
    as_publisher_.on_deadline(now);
    follow_own_pace();
  }
  if (rate_ && rate_->deadline() <= now) rate_->resume();
  if (client_.io.is_blocked()) on_write_deadline(now);
}

bool connection_pacing::take_excuse() {
  const bool was_paced = rate_ && rate_->take_excuse();
  return write_deadline_.take_progress() || ((is_held() || was_paced) && !client_.io.is_blocked());
}

bool connection_pacing::allow_last_words() {
  const bool has_waited = is_paced();
  if (rate_) rate_->allow_last_words();
  return has_waited && !is_paced();
}

void connection_pacing::on_write_deadline(nanos now) {
  const session_settings& settings = client_.hub().policy().settings;
  const nanos limit = settings.write_deadline;
  if (now < write_deadline_.due(limit)) return;
  const outbox& out = client_.io.out();
  const auto verdict =
      write_deadline_.judge(now, limit, acknowledged_bytes(client_.io.socket().fd()),
                            static_cast<int64_t>(out.pending()));
  if (verdict == write_deadline::verdict::in_time) return;
  count_slow_consumer();
  const auto fields =
      client_.report.log_fields(to_text(closed_reason::slow_consumer_write_deadline));
  log::info("{} - Slow Consumer {}: WriteDeadline of {} exceeded with {} chunks of {} total bytes.",
            client_.report.label(), was_late_ ? "State" : "Detected",
            go_duration_text(limit.count()), out.chunks(), out.pending());
  if (settings.close_on_write_timeout || verdict == write_deadline::verdict::stuck)
    return client_.close(closed_reason::slow_consumer_write_deadline);
  was_late_ = true;
}

void connection_pacing::overflow() {
  if (!client_.is_open()) return;
  count_slow_consumer();
  const auto fields =
      client_.report.log_fields(to_text(closed_reason::slow_consumer_pending_bytes));
  log::info("{} - Slow Consumer Detected: MaxPending of {} Exceeded", client_.report.label(),
            gate().max_pending());
  client_.close(closed_reason::slow_consumer_pending_bytes);
}

void connection_pacing::count_slow_consumer() {
  client_.hub().counters().slow_consumers.clients.add(1);
  client_.access.shard().traffic().slow_consumers.add(1);
}

} // namespace troupe
