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
/// How much a blocked backlog may grow before it is checked for pinned blocks again.
constexpr size_t unpin_check_every = 512 * 1024;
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
  out_.append(home().buffers(), bytes);
  queue_flush(early_flush_bytes);
  if (static_cast<int64_t>(out_.pending()) <= gate_.quick_limit()) return;
  // A client that asks without reading is the producer of its answers.
  routing::message answer;
  answer.producer = {home().index(), id_};
  on_congested(answer);
}

bool client_connection::deliver(routing::subscription& sub, const routing::message& m) {
  if (m.trace) [[unlikely]] return deliver_traced(sub, m);
  if (state_ != state::open) return false;
  if (m.origin == this && !core_.echo()) return false;
  if (static_cast<int64_t>(out_.pending()) > gate_.quick_limit() && drops_instead(m)) return false;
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
  char* out = out_.reserve(pool, room);
  char* p = out + (header_bytes > 0
                     ? write_hmsg_line(out, subject, sid, m.reply,
                                       static_cast<size_t>(header_bytes), payload.size())
                     : write_msg_line(out, subject, sid, m.reply, payload.size()));
  if (core_.traced()) [[unlikely]]
    trace_delivery({out, static_cast<size_t>(p - out) - crlf.size()}, payload, header_bytes);
  if (copy) {
    p = detail::copy_short(p, payload);
    p = detail::write_crlf(p);
    out_.commit(static_cast<size_t>(p - out));
  } else {
    out_.commit(static_cast<size_t>(p - out));
    out_.append_ref(m.owner, payload);
    detail::write_crlf(out_.reserve(pool, crlf.size()));
    out_.commit(crlf.size());
    if (blocked_ && out_.pending() >= unpin_check_at_) check_pins();
  }
  ++out_msgs_;
  out_bytes_ += payload.size();
  const size_t early =
    payload.size() < large_payload_bytes
      ? early_flush_bytes
      : std::min(early_flush_large_bytes, static_cast<size_t>(gate_.quick_limit()) / 2);
  if (!queued || out_.pending() > early) queue_flush(early);
  if (static_cast<int64_t>(out_.pending()) > gate_.quick_limit()) on_congested(m);
  return true;
}

bool client_connection::drops_instead(const routing::message&) {
  return hub_.policy().settings.no_fast_producer_stall
         && gate_.beyond_mark(static_cast<int64_t>(out_.pending()));
}

/// Early, that is before the turn ends, with a backlog of more than `early_bytes`.
void client_connection::queue_flush(size_t early_bytes) {
  if (blocked_) return;
  if (!queued) home().flush_later(*this);
  if (out_.pending() > early_bytes) home().flush_early(*this);
}

void client_connection::flush() {
  constexpr size_t max_pieces = 512;
  iovec iov[max_pieces];
  const bool was_blocked = std::exchange(blocked_, false);
  while (!out_.empty()) {
    size_t n = out_.gather(iov, max_pieces);
    size_t wanted = 0;
    for (size_t i = 0; i < n; ++i) wanted += iov[i].iov_len;
    io_result r = transport_->write(iov, static_cast<int>(n));
    if (r.status == io_status::would_block) {
      flush_blocked(was_blocked);
      break;
    }
    if (r.status != io_status::ok) return flush_failed(r);
    out_.consume(r.bytes);
    if (r.bytes < wanted) {
      flush_blocked(was_blocked);
      break;
    }
  }
  if (out_msgs_ != counted_out_msgs_) {
    core_.delivered(home().now());
    hub_.counters().client_msgs_out(out_msgs_ - counted_out_msgs_, out_bytes_ - counted_out_bytes_);
    shard_->traffic().out_msgs.add(out_msgs_ - counted_out_msgs_);
    shard_->traffic().out_bytes.add(out_bytes_ - counted_out_bytes_);
    counted_out_msgs_ = out_msgs_;
    counted_out_bytes_ = out_bytes_;
  }
  if (!held_.empty() || gate_.lagging()) release_producers();
  update_interest();
}

void client_connection::flush_blocked(bool was_blocked) {
  if (!was_blocked) write_deadline_.begin(home().now());
  blocked_ = true;
  check_pins();
  if (!flow_timer_.armed()) arm_flow_timer();
}

void client_connection::check_pins() {
  if (out_.pins_too_much()) out_.unpin(home().buffers());
  unpin_check_at_ = out_.pending() + unpin_check_every;
}

void client_connection::flush_failed(const io_result&) {
  out_.clear();
  if (state_ == state::open) close(closed_reason::write_error);
}

// -- back-pressure ---------------------------------------------------------------------------------

void client_connection::on_congested(const routing::message& m) {
  if (!gate_.holds(static_cast<int64_t>(out_.pending()))) return;
  if (m.producer.is_remote())
    gate_.on_remote(static_cast<int64_t>(m.payload.size()), static_cast<int64_t>(out_.pending()));
  if (overflows(gate_, out_)) return overflow();
  // Answers have no subject and cannot be dropped.
  if (hub_.policy().settings.no_fast_producer_stall && !m.subject.empty()) return;
  // From the end: it has most likely just been put there, and what it had read before still comes.
  if (std::find(held_.rbegin(), held_.rend(), m.producer) != held_.rend()) return;
  if (held_.empty())
    release_at_ = home().now() + (gate_.lagging() ? flow_gate::look_every : flow_gate::soft_hold);
  held_.push_back(m.producer);
  hub_.hold_producer_of(m.producer);
  hub_.counters().stalls.add(1);
  ++stalls_;
  arm_flow_timer();
}

void client_connection::release_producers() {
  size_t n = held_.size();
  if (state_ <= state::open) {
    const nanos now = home().now();
    if (n > 0 && release_at_ <= now) {
      gate_.look(acknowledged_bytes(transport_->fd()), now);
      release_at_ = now + flow_gate::look_every;
      if (overflows(gate_, out_)) return overflow();
    }
    n = gate_.release(n, static_cast<int64_t>(out_.pending()));
  }
  const auto end = held_.begin() + static_cast<ptrdiff_t>(n);
  for (auto p = held_.begin(); p != end; ++p) hub_.release_producer_of(*p);
  held_.erase(held_.begin(), end);
}

void client_connection::on_write_deadline(nanos now) {
  const session_settings& settings = hub_.policy().settings;
  const nanos limit = settings.write_deadline;
  if (now < write_deadline_.due(limit)) return;
  const auto verdict = write_deadline_.judge(now, limit, acknowledged_bytes(transport_->fd()),
                                             static_cast<int64_t>(out_.pending()));
  if (verdict == write_deadline::verdict::in_time) return;
  count_slow_consumer();
  const auto fields = log_fields(to_text(closed_reason::slow_consumer_write_deadline));
  log::info("{} - Slow Consumer {}: WriteDeadline of {} exceeded with {} chunks of {} total bytes.",
            label(), slow_ ? "State" : "Detected", go_duration_text(limit.count()), out_.chunks(),
            out_.pending());
  if (settings.close_on_write_timeout || verdict == write_deadline::verdict::stuck)
    return close(closed_reason::slow_consumer_write_deadline);
  slow_ = true;
}

void client_connection::overflow() {
  if (state_ != state::open) return;
  count_slow_consumer();
  const auto fields = log_fields(to_text(closed_reason::slow_consumer_pending_bytes));
  log::info("{} - Slow Consumer Detected: MaxPending of {} Exceeded", label(), gate_.max_pending());
  close(closed_reason::slow_consumer_pending_bytes);
}

void client_connection::count_slow_consumer() {
  hub_.counters().slow_consumers.clients.add(1);
  shard_->traffic().slow_consumers.add(1);
}

void client_connection::hold() {
  gate_.hold();
  update_interest();
}

void client_connection::release() {
  if (gate_.let_go()) update_interest();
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
  if (slot_ == UINT32_MAX) return;
  uint32_t wanted = (reads() ? uint32_t{EPOLLIN} : 0u) | (blocked_ ? uint32_t{EPOLLOUT} : 0u)
                    | (watches_for_end() ? uint32_t{EPOLLRDHUP} : 0u) | transport_->wants();
  if (wanted == watched_) return;
  const bool begins_to_read = wanted & ~watched_ & EPOLLIN;
  watched_ = wanted;
  if (begins_to_read && transport_->has_input()) arm_flow_timer();
  home().rewatch(slot_, wanted);
}

} // namespace troupe
