// Writing: from a delivery to the socket, and what holds producers back meanwhile.
#include "actors/session/client_connection.hpp"

#include <sys/epoll.h>

#include <algorithm>

#include "actors/observe/logger.hpp"
#include "actors/reactor/socket_progress.hpp"
#include "actors/session/client_hub.hpp"
#include "protocol/client/encoder.hpp"
#include "protocol/time_text.hpp"

namespace troupe {

namespace {

/// Payloads from here on travel by reference to the block they were read into. Smaller ones are
/// cheaper to copy than to list: each piece costs the kernel a check and a copy of its own, and may
/// keep a whole read block from being used again.
constexpr size_t by_reference_bytes = 4096;
/// A backlog of this size is written at once instead of at the end of the turn, while it is still
/// in the nearest cache. Of large payloads it is more: each write wakes its reader, and four of
/// them to a write are too few.
constexpr size_t early_flush_bytes = 60 * 1024;
constexpr size_t early_flush_large_bytes = 1024 * 1024;
constexpr size_t large_payload_bytes = 16 * 1024;

bool overflows(const flow_gate& gate, const outbox& out) {
  return gate.overflows(static_cast<int64_t>(out.pending()), static_cast<int64_t>(out.copied()));
}

} // namespace

void client_connection::send(std::string_view bytes) {
  io_.out().append(home().buffers(), bytes);
  queue_flush(early_flush_bytes);
  if (backlog() <= gate().quick_limit()) return;
  // A client that asks without reading is the producer of its answers.
  routing::message answer;
  answer.producer = {home().index(), id_};
  answer.hurry = as_publisher_.current();
  on_congested(answer, bytes.size());
}

bool client_connection::deliver(routing::subscription& sub, const routing::message& m) {
  if (m.trace) [[unlikely]] return deliver_traced(sub, m);
  if (state_ != state::open) return false;
  if (m.origin == this && !core_.echo()) return false;
  if (backlog() > gate().quick_limit() && drops_instead(m)) return false;
  const std::string_view subject = m.shown_subject();
  if (guard_) [[unlikely]] {
    if (filters_) {
      const std::string_view queue = shard_->core().queue_of(sub);
      if (!guard_->may_deliver(m.subject, queue)) return false;
      if (!m.stream_subject.empty() && !guard_->may_deliver(subject, queue)) return false;
    }
    if (!m.reply.empty() && guard_->tracks_replies())
      guard_->on_delivered(m.reply, home().now());
  }
  ++sub.delivered;

  std::string_view payload = m.payload;
  int32_t header_bytes = m.header_bytes;
  if (header_bytes > 0 && !core_.headers()) {
    payload.remove_prefix(static_cast<size_t>(header_bytes));
    header_bytes = -1;
  }
  std::string_view sid = sub.sid();
  const bool copy = !m.owner || payload.size() < by_reference_bytes;
  buffer_pool& pool = home().buffers();
  size_t room = msg_line_bound(subject.size(), sid.size(), m.reply.size())
                + (copy ? payload.size() + 2 : 0);
  char* out = io_.out().reserve(pool, room);
  char* p = out + (header_bytes > 0
                     ? write_hmsg_line(out, subject, sid, m.reply,
                                       static_cast<size_t>(header_bytes), payload.size())
                     : write_msg_line(out, subject, sid, m.reply, payload.size()));
  if (core_.traced()) [[unlikely]]
    trace_delivery({out, static_cast<size_t>(p - out) - crlf.size()}, payload, header_bytes);
  if (copy) {
    p = detail::copy_short(p, payload);
    p = detail::write_crlf(p);
    io_.out().commit(static_cast<size_t>(p - out));
  } else {
    io_.out().commit(static_cast<size_t>(p - out));
    io_.out().append_ref(m.owner, payload);
    detail::write_crlf(io_.out().reserve(pool, crlf.size()));
    io_.out().commit(crlf.size());
    io_.limit_pins(home());
  }
  ++out_msgs_;
  out_bytes_ += payload.size();
  const size_t early =
    payload.size() < large_payload_bytes
      ? early_flush_bytes
      : std::min(early_flush_large_bytes, static_cast<size_t>(gate().quick_limit()) / 2);
  if (!queued || io_.out().pending() > early) queue_flush(early);
  if (backlog() > gate().quick_limit())
    on_congested(m, static_cast<size_t>(p - out) + (copy ? 0 : payload.size() + crlf.size()));
  return true;
}

bool client_connection::keeps_up(const routing::message& m) const {
  if (state_ != state::open || (m.origin == this && !core_.echo())) return false;
  if (!is_caught_up()) owed_reports_.add(m.producer);
  return is_caught_up();
}

bool client_connection::drops_instead(const routing::message&) {
  return hub_.policy().settings.no_fast_producer_stall
         && gate().beyond_mark(backlog());
}

/// Early, that is before the turn ends, with a backlog of more than `early_bytes`.
void client_connection::queue_flush(size_t early_bytes) {
  if (io_.is_blocked()) return;
  if (!queued) home().flush_later(*this);
  if (io_.out().pending() > early_bytes) home().flush_early(*this);
}

void client_connection::flush() {
  const bool was_blocked = io_.is_blocked();
  if (io_.flush(home()).status != io_status::ok) {
    if (state_ == state::open) close(closed_reason::write_error);
    return;
  }
  if (io_.is_blocked()) {
    if (!was_blocked) write_deadline_.begin(home().now());
    if (!was_blocked || !flow_timer_.armed()) arm_flow_timer();
  }
  if (out_msgs_ != counted_out_msgs_) {
    core_.delivered(home().now());
    hub_.counters().client_msgs_out(out_msgs_ - counted_out_msgs_, out_bytes_ - counted_out_bytes_);
    shard_->traffic().out_msgs.add(out_msgs_ - counted_out_msgs_);
    shard_->traffic().out_bytes.add(out_bytes_ - counted_out_bytes_);
    counted_out_msgs_ = out_msgs_;
    counted_out_bytes_ = out_bytes_;
  }
  if (as_reader_.is_active()) release_producers();
  if (!owed_reports_.empty() && is_caught_up()) owed_reports_.send(terms());
  update_interest();
}

// -- back-pressure ---------------------------------------------------------------------------------

reader_terms client_connection::terms() const {
  return {hub_, static_cast<uint32_t>(value(id_)), slow_policy_};
}

/// `bytes`: of the backlog, those that `m` has added.
void client_connection::on_congested(const routing::message& m, size_t bytes) {
  if (!gate().holds(backlog())) return;
  as_reader_.count(terms(), m, static_cast<int64_t>(bytes), backlog());
  if (overflows(gate(), io_.out())) return overflow();
  // Answers have no subject and cannot be dropped.
  if (hub_.policy().settings.no_fast_producer_stall && !m.subject.empty()) return;
  if (state_ > state::open) return;
  if (!queued && gate().lagging()) home().flush_later(*this);
  if (!as_reader_.hold(terms(), m, static_cast<int64_t>(bytes), home().now())) return;
  hub_.counters().stalls.add(1);
  ++stalls_;
  arm_flow_timer();
}

void client_connection::release_producers() {
  if (state_ > state::open) return;
  if (const nanos now = home().now(); as_reader_.deadline() <= now) {
    as_reader_.look(acknowledged_bytes(io_.socket().fd()), as_publisher_.waits(), now);
    if (overflows(gate(), io_.out())) return overflow();
  }
  as_reader_.settle(terms(), backlog());
}

void client_connection::list_held(observe::connection_snapshot& to) const {
  for (const reader_pacing::held_producer& one : as_reader_.held()) {
    // A hurried one is in line, but does not wait. A consumer ignores the call to hurry.
    if ((one.is_consumer ? one.sends_hurried : one.is_hurried) && !gate().is_crowded()) continue;
    if (one.who.id == id_) continue;  // as the producer of its own PINGs, too
    if (one.who.is_remote()) ++to.held_elsewhere;
    else if (one.is_consumer) ++to.held_consumers;
    else to.held_cids.push_back(value(one.who.id));
  }
}

void client_connection::on_write_deadline(nanos now) {
  const session_settings& settings = hub_.policy().settings;
  const nanos limit = settings.write_deadline;
  if (now < write_deadline_.due(limit)) return;
  const auto verdict = write_deadline_.judge(now, limit, acknowledged_bytes(io_.socket().fd()),
                                             backlog());
  if (verdict == write_deadline::verdict::in_time) return;
  count_slow_consumer();
  const auto fields = log_fields(to_text(closed_reason::slow_consumer_write_deadline));
  log::info("{} - Slow Consumer {}: WriteDeadline of {} exceeded with {} chunks of {} total bytes.",
            label(), slow_ ? "State" : "Detected", go_duration_text(limit.count()), io_.out().chunks(),
            io_.out().pending());
  if (settings.close_on_write_timeout || verdict == write_deadline::verdict::stuck)
    return close(closed_reason::slow_consumer_write_deadline);
  slow_ = true;
}

void client_connection::overflow() {
  if (state_ != state::open) return;
  count_slow_consumer();
  const auto fields = log_fields(to_text(closed_reason::slow_consumer_pending_bytes));
  log::info("{} - Slow Consumer Detected: MaxPending of {} Exceeded", label(), gate().max_pending());
  close(closed_reason::slow_consumer_pending_bytes);
}

void client_connection::count_slow_consumer() {
  hub_.counters().slow_consumers.clients.add(1);
  shard_->traffic().slow_consumers.add(1);
}

void client_connection::pace(const pace_notice& notice) {
  if (state_ > state::open) return;
  as_publisher_.on_notice(notice, gate().max_pending(), home().now());
  follow_pacing();
}

void client_connection::follow_pacing() {
  update_interest();
  if (as_publisher_.deadline() != nanos::max()) arm_flow_timer();
}

void client_connection::pause_for_link(reactor_index target) {
  if (state_ != state::open || (links_full_ >> target) & 1) return;
  links_full_ |= uint64_t{1} << target;
  update_interest();
  home().wait_for_link(target, *this);
}

void client_connection::link_opened(reactor_index target) {
  links_full_ &= ~(uint64_t{1} << target);
  update_interest();
}

void client_connection::update_interest() {
  const uint32_t wanted =
    (reads() ? uint32_t{EPOLLIN} : 0u) | (watches_for_end() ? uint32_t{EPOLLRDHUP} : 0u);
  if (io_.set_events(home(), wanted) && io_.socket().has_input()) arm_flow_timer();
}

} // namespace troupe
