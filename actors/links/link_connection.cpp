#include "actors/links/link_connection.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "actors/links/tls_advice.hpp"
#include "actors/links/traced_lines.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/mailbox_depth.hpp"
#include "actors/reactor/socket_progress.hpp"
#include "actors/reactor/tls_session.hpp"
#include "actors/session/protocol_trace.hpp"
#include "protocol/host_port.hpp"
#include "protocol/rollback.hpp"
#include "protocol/system_error.hpp"

namespace troupe::links {
namespace {

/// One turn compresses so much, so that others have theirs: about a millisecond, or three.
constexpr size_t most_written_per_turn = size_t{1024} * 1024;
constexpr size_t most_written_thoroughly = size_t{256} * 1024;
constexpr int reads_per_event = 4;
/// A busy link reads wide blocks once its mean payload exceeds this. A wide block of smaller
/// messages would make a long turn.
constexpr size_t wide_link_payload_bytes = 256;
/// The directories answer within a turn, unless the node is failing.
constexpr nanos longest_drain = std::chrono::seconds(1);

std::string text_of(outbox& bytes) {
  std::vector<iovec> pieces(64);
  size_t count = 0;
  while ((count = bytes.gather(pieces.data(), pieces.size())) == pieces.size())
    pieces.resize(2 * count);
  std::string text;
  for (const iovec& piece : std::span(pieces).first(count))
    text.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
  return text;
}

std::string advised(const std::string& failure) {
  const std::string_view advice = tls_advice(failure);
  return failure + (advice.empty() ? "" : "; ") + std::string(advice);
}

} // namespace

s2_writer::effort effort_of(compression_mode mode) {
  switch (mode) {
  case compression_mode::s2_fast:
    return s2_writer::effort::fast;
  case compression_mode::s2_better:
  case compression_mode::s2_best:
    return s2_writer::effort::better;
  default:
    return s2_writer::effort::none;
  }
}

std::string logged_name(std::string_view name) {
  constexpr size_t longest = 300;
  std::string shown(name.substr(0, longest));
  std::ranges::replace_if(shown, [](unsigned char c) { return c < ' '; }, '?');
  return shown;
}

std::string closing_text(closed_reason why, std::string_view remote, std::string_view host) {
  std::string text(to_text(why));
  if (!remote.empty()) text.append(" - Remote: ").append(logged_name(remote));
  if (!host.empty())
    text.append(remote.empty() ? " - " : ", ").append("Host: ").append(logged_name(host));
  return text;
}

/// The connection as `connection_io` reads for it.
struct link_connection::reader {
  link_connection& of;
  size_t on_bytes(std::string_view in) const { return of.take_bytes(in); }
  size_t needed() const { return of.protocol_->needed(); }
  bool takes_input() const { return !of.is_over_ && !of.closing_ && !of.drain_; }
};

link_connection::link_connection(caf::scheduled_actor& actor, reactor& home, connection_parts parts)
    : actor_(actor), home_(home), env_(std::move(parts.env)), gauges_(std::move(parts.gauges)),
      id_(parts.id), supervisor_(std::move(parts.supervisor)),
      address_(std::move(parts.socket.address)), io_(std::move(parts.socket.socket)),
      feed_(home, gauges_), timer_(
                                [](void* self, nanos now) {
                                  auto& link = *static_cast<link_connection*>(self);
                                  link.handle([&] { link.on_timer(now); });
                                },
                                this) {}

// -- opening --------------------------------------------------------------------------------------

void link_connection::open(const socket_settings& settings) {
  settings_ = settings;
  opened_ = active_ = written_ = home_.now();
  gauges_->moved_at = opened_;
  limit_ = opened_ + settings_.tls_timeout;
  io_.watch(home_, this, &actor_);
  shake_hands();
}

void link_connection::continue_handshake() {
  if (is_opening_ && !is_stepping_) shake_hands();
}

void link_connection::shake_hands() {
  transport& socket = io_.socket();
  const io_result done = socket.handshake();
  if (done.status == io_status::would_block) {
    handshake_step step = socket.take_step();
    is_stepping_ = static_cast<bool>(step);
    if (step) workers().run_step(self(), std::move(step));
    return flush();
  }
  if (done.status != io_status::ok) {
    const std::string why = socket.failure();
    if (!why.empty()) return fail_handshake(why, closed_reason::protocol_violation);
    if (done.status == io_status::closed)
      return fail_handshake("EOF", closed_reason::client_closed);
    return fail_handshake(system_error_text(done.error));
  }
  is_opening_ = false;
  // Input that waits in the stage is left to the timer. This may run within `drain_inbound`, while
  // the reactor's read block holds another connection's bytes that are not parsed yet.
  protocol_->on_open();
}

void link_connection::step_done() {
  is_stepping_ = false;
  continue_handshake();
}

void link_connection::fail_handshake(const std::string& why, closed_reason reason) {
  protocol_->on_stage_failure(advised(why));
  finish(protocol_->is_opening_tls() ? closed_reason::tls_handshake_failure : reason);
}

proxy_limits link_connection::limits() const {
  return {settings_.max_backlog, settings_.write_deadline, settings_.max_control_line,
          max_subscriptions_, settings_.holds_nobody};
}

void link_connection::configure(const socket_settings& settings) {
  const proxy_limits before = limits();
  settings_ = settings;
  if (limits() != before) feed_.limit(limits());
}

void link_connection::limit_subscriptions(int64_t most) {
  if (std::exchange(max_subscriptions_, most) != most) feed_.limit(limits());
}

void link_connection::attach(const link_role& role, const filter_maker& filter) {
  if (closing_ || drain_) return;
  is_admitted_ = is_attaching_ = true;
  account_ = role.account;
  gauges_->round_trip = protocol_->round_trip();
  feed_.attach(*env_, role, limits(), filter, caf::actor_cast<output_handle>(&actor_), *this);
}

void link_connection::restrict(const filter_maker& filter) {
  if (!feed_.is_attached()) return;
  feed_.restrict(filter);
  feed_.fence();
  is_attaching_ = true;
}

// -- reading --------------------------------------------------------------------------------------

bool link_connection::reads() const {
  return !is_over_ && !closing_ && !drain_ && !is_stepping_ && !is_attaching_ && !has_waited_
         && unconfirmed_events_ < most_unconfirmed_events && !feed_.is_congested();
}

void link_connection::on_io(uint32_t events) {
  handle([&] { serve(events); });
}

void link_connection::serve(uint32_t events) {
  // At the end of the turn, when the batches that a line may confirm have left.
  if ((events & EPOLLOUT) != 0) home_.flush_later(*this);
  const bool has_ended = (events & (EPOLLHUP | EPOLLERR)) != 0;
  // The event may be older than the step or the hold; while nothing is read only an end is told.
  if (is_opening_) {
    if (is_stepping_) return has_ended ? fail_handshake("EOF") : void();
    if ((events & EPOLLOUT) != 0) flush();
    if (!is_over_) shake_hands();
  } else if (reads()) {
    // A large message or a block of S2 may take many intervals to arrive.
    if ((events & EPOLLIN) != 0) protocol_->on_life_sign();
    if (has_ended || (events & EPOLLIN) != 0) read();
    read_on();
  } else if (has_ended) {
    finish(closed_reason::client_closed);
  }
}

/// Input that waits in a stage, of which epoll says nothing. The rest of much is left to the timer.
void link_connection::read_on() {
  for (int i = 0; i < reads_per_event && has_unread(); ++i)
    read();
}

void link_connection::read() {
  const observe::link_traffic before = traffic_;
  const auto [got, was_full] = io_.read(home_, reader{*this}, reads_wide_);
  if (got.status == io_status::closed) return finish(closed_reason::client_closed);
  if (got.status == io_status::failed) {
    // The dialing side learns of a rejected certificate at its first read.
    if (const std::string why = io_.socket().failure(); !why.empty())
      protocol_->log_error(advised(why));
    return finish(closed_reason::read_error);
  }
  if (const uint64_t msgs = traffic_.in_msgs - before.in_msgs; msgs != 0)
    reads_wide_ = was_full && traffic_.in_bytes - before.in_bytes > msgs * wide_link_payload_bytes;
}

size_t link_connection::take_bytes(std::string_view in) {
  const bool was_compressed = s2_ != nullptr;
  const observe::link_traffic before = traffic_;
  const size_t used = is_traced() ? take_traced(in) : protocol_->on_bytes(in);
  feed_.end_input();
  count_input(before);
  has_waited_ = protocol_->is_waiting();
  gauges_->round_trip.store(protocol_->round_trip(), std::memory_order_relaxed);
  if (was_compressed || s2_ == nullptr) return used;
  s2_->add_input(in.substr(used));
  return in.size();
}

void link_connection::count_input(const observe::link_traffic& before) {
  if (traffic_.in_msgs == before.in_msgs) return;
  active_ = home_.now();
  observe::reactor_counters& counters = env_->counters(home_.index());
  load_.count_messages(traffic_.in_msgs - before.in_msgs, home_.now());
  counters.in_msgs.add(traffic_.in_msgs - before.in_msgs);
  counters.in_bytes.add(traffic_.in_bytes - before.in_bytes);
}

void link_connection::answer_ping() {
  ++pings_;
  send_pongs();
}

/// PINGs that come while a fence is open share the next one.
void link_connection::send_pongs() {
  while (pings_ != 0 && !feed_.awaits_fence()) {
    for (; fenced_pings_ != 0; --fenced_pings_, --pings_)
      send(pong_line);
    fenced_pings_ = pings_;
    if (pings_ != 0) feed_.fence();
  }
}

// -- writing --------------------------------------------------------------------------------------

void link_connection::send(std::string_view bytes) {
  if (is_over_ || closing_) return;
  if (io_.out().pending() / 2 > settings_.max_backlog) return close_as_slow();
  if (answers_ != nullptr) answers_->append(bytes);
  else if (is_traced()) trace(trace_out, bytes);
  io_.out().append(home_.buffers(), bytes);
  gauges_->backlog.fetch_add(static_cast<int64_t>(bytes.size()), std::memory_order_relaxed);
  home_.flush_later(*this);
}

void link_connection::take_output(const output_facts& facts, outbox& bytes) {
  if (is_over_ || closing_) return bytes.clear();
  handle([&] {
    feed_.on_output(facts);
    queue(facts, bytes);
    if (facts.failure) std::rethrow_exception(facts.failure);
    if (facts.has_overflow) return close_as_slow();
    protocol_->on_output(facts);
    is_attaching_ = is_attaching_ && (feed_.awaits_fence() || gauges_->is_revoked);
    send_pongs();
  });
}

void link_connection::queue(const output_facts& facts, outbox& bytes) {
  dropped_ += facts.dropped_msgs;
  if (bytes.empty()) return;
  if (is_traced()) trace(trace_out, text_of(bytes));
  traffic_.out_msgs += facts.msgs;
  load_.count_messages(facts.msgs, home_.now());
  traffic_.out_bytes += facts.payload_bytes;
  env_->counters(home_.index()).out_msgs.add(facts.msgs);
  env_->counters(home_.index()).out_bytes.add(facts.payload_bytes);
  if (facts.msgs != 0) active_ = home_.now();
  io_.out().take_all(home_.buffers(), bytes);
  io_.limit_pins(home_);
  if (!io_.is_blocked()) home_.flush_later(*this);
}

void link_connection::at_turn_end() {
  handle([this] {
    flush();
    if (closing_) finish(*closing_);
  });
}

void link_connection::compress(compression_mode how) {
  effort_ = effort_of(how);
  if (s2_ != nullptr) return s2_->set_effort(effort_);
  std::string before; // the queued bytes are to be read plainly
  for (iovec piece{}; io_.out().gather(&piece, 1) != 0; io_.out().consume(piece.iov_len))
    before.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
  gauges_->backlog -= static_cast<int64_t>(before.size());
  auto stage = make_s2_transport(std::move(io_.stages()), std::move(before), effort_);
  s2_ = stage.get();
  io_.stages() = std::move(stage);
  home_.flush_later(*this);
}

bool link_connection::flush_now() {
  flush();
  return !is_over_ && io_.out().empty() && io_.socket().wants() == 0;
}

void link_connection::flush() {
  const bool was_idle = !io_.is_blocked() && io_.socket().wants() == 0;
  if (was_idle) written_ = home_.now(); // the write deadline begins with this write
  if (io_.out().empty() && io_.socket().wants() != 0 && io_.flush_stages().status == io_status::ok)
    written_ = home_.now();
  const io_result sent =
      io_.flush(home_, effort_ == s2_writer::effort::better ? most_written_thoroughly
                                                            : most_written_per_turn);
  if (sent.status != io_status::ok) return finish(closed_reason::write_error);
  if (sent.bytes == 0) return;
  written_ = home_.now();
  const auto bytes = static_cast<int64_t>(sent.bytes);
  gauges_->backlog.fetch_sub(bytes, std::memory_order_relaxed);
  gauges_->taken.fetch_add(bytes, std::memory_order_relaxed);
  gauges_->moved_at.store(written_, std::memory_order_relaxed);
  feed_.report_progress();
}

// -- the log --------------------------------------------------------------------------------------

std::string link_connection::label(std::string_view kind) const {
  return std::format("{} - {}:{}", join_host_port(address_.ip, address_.port), kind,
                     static_cast<uint64_t>(id_));
}

bool link_connection::is_traced() const {
  constexpr log::subsystem links = log::subsystem_of(__FILE__);
  return log::enabled(log::level::trace, links) && settings_.trace.is_allowed;
}

void link_connection::trace(std::string_view direction, std::string_view operations) const {
  const std::string name = protocol_->label();
  for (const std::string& line : traced_lines(direction, operations, settings_.trace))
    log::trace("{} - {}", name, line);
}

/// Only afterwards is it known how much of the input was operations. The answers stand behind them.
size_t link_connection::take_traced(std::string_view in) {
  std::string answers;
  answers_ = &answers;
  const rollback forget([this] { answers_ = nullptr; });
  const size_t used = protocol_->on_bytes(in);
  trace(trace_in, in.substr(0, used));
  trace(trace_out, answers);
  return used;
}

// -- time and end ---------------------------------------------------------------------------------

/// After each event: reads on where it may, and asks for the next events and for the timer.
void link_connection::settle() {
  if (drain_ && (!feed_.is_attached() || home_.now() >= limit_)) {
    const std::unique_ptr<close_link> order = std::move(drain_);
    protocol_->end(order->reason, order->err);
  }
  if (has_waited_ && !protocol_->is_waiting() && !is_attaching_ && reader{*this}.takes_input()) {
    has_waited_ = false;
    io_.read_kept(home_, reader{*this});
    if (is_over_) return;
  }
  io_.set_events(home_, reads() ? uint32_t{EPOLLIN} : 0U);
  nanos next = protocol_->deadline();
  if (io_.is_blocked() || io_.socket().wants() != 0)
    next = std::min(next, std::max(written_, told_slow_) + settings_.write_deadline);
  if (is_opening_) next = std::min(limit_, protocol_->deadline());
  else if (drain_) next = limit_;
  else if (has_unread()) next = home_.now();
  // The timer may come early, so it is never put off.
  if (next >= armed_for_) return;
  armed_for_ = next;
  home_.timers().arm(timer_, next);
}

void link_connection::on_timer(nanos now) {
  armed_for_ = nanos::max();
  if (drain_) return;
  if (is_opening_) return now >= limit_ ? fail_handshake("timeout") : protocol_->on_deadline(now);
  const bool holds_publishers =
      !settings_.holds_nobody && gauges_->backlog > link_pacing::waiting_backlog;
  if (holds_publishers) flush(); // epoll tells of room only when much is free
  if (is_over_) return;
  const bool is_stuck = io_.is_blocked() || io_.socket().wants() != 0;
  if (is_stuck && now >= std::max(written_, told_slow_) + settings_.write_deadline) {
    told_slow_ = now;
    protocol_->counter_in(env_->counters(home_.index()).slow_consumers).add(1);
    if (settings_.close_when_stuck || holds_publishers)
      return finish(closed_reason::slow_consumer_write_deadline);
  }
  if (now >= protocol_->deadline()) look_for_life();
  protocol_->on_deadline(now);
  read_on();
}

/// A PONG cannot come while this server does not read, or while the PING waits in a backlog.
void link_connection::look_for_life() {
  const int fd = io_.socket().fd();
  const int64_t waiting = unacknowledged_bytes(fd) + static_cast<int64_t>(io_.out().pending());
  if (backlog_.is_moving(acknowledged_bytes(fd), waiting) || feed_.is_congested())
    protocol_->on_life_sign();
}

void link_connection::drain(const close_link& order) {
  if (closing_ || drain_) return;
  drain_ = std::make_unique<close_link>(order);
  limit_ = home_.now() + longest_drain;
  feed_.detach();
}

void link_connection::close(closed_reason reason) {
  if (is_over_ || closing_) return;
  closing_ = reason; // the queued bytes leave first
  home_.flush_later(*this);
}

void link_connection::close_as_slow() {
  protocol_->counter_in(env_->counters(home_.index()).slow_consumers).add(1);
  protocol_->log_error("the server there takes messages too slowly: the link is closed with "
                       + std::to_string(gauges_->backlog) + " bytes unsent");
  close(closed_reason::slow_consumer_pending_bytes);
}

void link_connection::fail(const char* what) {
  protocol_->log_error(std::string("internal failure: ") + what);
  finish(closed_reason::protocol_violation);
}

void link_connection::finish(closed_reason why) {
  if (std::exchange(is_over_, true)) return;
  why = closing_.value_or(drain_ ? drain_->reason : why);
  timer_.cancel();
  feed_.end_input();
  feed_.detach();
  io_.stop(home_);
  if (why == closed_reason::stale_connection)
    protocol_->counter_in(env_->counters(home_.index()).stale_connections).add(1);
  protocol_->on_end(why);
  caf::anon_send(supervisor_, link_ended{id_, status()});
  caf::anon_send(self(), caf::exit_msg{actor_.address(), exit_reason_of(why)});
  io_.socket().close();
}

void link_connection::release() {
  finish(closed_reason::server_shutdown);
  feed_.clear();
  supervisor_ = nullptr;
  env_ = nullptr;
}

void link_connection::describe_load(observe::actor_facts& facts) const {
  facts.kind = "link";
  facts.name = protocol_->label();
  facts.account = account_;
  facts.is_provisional = !is_admitted_;
  facts.queued_msgs = mailbox_depth(actor_);
  facts.queued_bytes = static_cast<uint64_t>(std::max<int64_t>(gauges_->backlog, 0));
}

link_status_ptr link_connection::status() const {
  auto out = std::make_shared<link_status>();
  out->is_open = is_admitted_ && !is_over_ && !closing_ && !drain_;
  out->reactor = home_.index();
  out->mailbox_depth = mailbox_depth(actor_);
  out->address = address_;
  out->start = observe::wall_now() - (home_.now() - opened_);
  out->last_activity = out->start + (active_ - opened_);
  out->round_trip = protocol_->round_trip();
  out->pending_bytes = is_over_ ? 0 : gauges_->backlog.load();
  out->traffic = traffic_;
  out->dropped_msgs = dropped_;
  if (const tls_session* const session = tls()) {
    out->tls_version = session->version;
    out->tls_cipher_suite = session->cipher_suite;
  }
  protocol_->describe(*out);
  return out;
}

} // namespace troupe::links
