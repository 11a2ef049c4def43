#include "actors/links/link_socket.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <exception>
#include <random>
#include <utility>

#include "actors/links/tls_advice.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/refused_lines.hpp"
#include "actors/reactor/socket_progress.hpp"
#include "protocol/system_error.hpp"

namespace troupe::links {
namespace {

using namespace std::chrono_literals;

/// Its first mebibyte holds producers for a moment, three quarters of it until there is room.
constexpr int64_t max_pacing_backlog = int64_t{64} * 1024 * 1024;
constexpr size_t route_read_room = 64 * 1024;
/// The beginning of an operation up to this size is put before what comes next. One of a larger
/// operation stays where it is, and grows there.
constexpr size_t most_moved = 64 * 1024;
constexpr size_t pieces_per_write = 64;
/// What one turn compresses, so that others have theirs: about a millisecond, or three.
constexpr size_t most_written_per_turn = size_t{1024} * 1024;
constexpr size_t most_written_thoroughly = size_t{256} * 1024;
constexpr size_t small_payload = 4096; // is written with its line, in one piece
constexpr int reads_per_event = 4;
constexpr nanos hold_renewal_interval = 300ms;

std::string advised(const std::string& failure) {
  const std::string_view advice = tls_advice(failure);
  return failure + (advice.empty() ? "" : "; ") + std::string(advice);
}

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

} // namespace

link_socket::link_socket(link_directory& directory, std::unique_ptr<transport> socket,
                         std::string host, const socket_settings& settings)
    : directory_(directory), home_(*directory.context().home), settings_(settings),
      host_(std::move(host)), socket_(std::move(socket)), pacing_(*this, max_pacing_backlog),
      timer_(timer_fired, this) {}

link_socket::~link_socket() {
  directory_.remove(*this);
  timer_.cancel();
  home_.stop_waiting(*this);
  if (slot_ != UINT32_MAX) home_.unwatch(slot_);
}

void link_socket::open(caf::resumable* keeper) {
  events_ = EPOLLIN;
  slot_ = home_.watch(socket_->fd(), events_, this, keeper);
  opened_ = active_ = written_ = home_.now();
  open_by_ = opened_ + settings_.tls_timeout;
  shake_hands();
}

void link_socket::shake_hands() {
  const io_result done = socket_->handshake();
  if (done.status == io_status::would_block) {
    handshake_step step = socket_->take_step();
    held_ = static_cast<bool>(step);
    if (step) run_elsewhere(std::move(step.run));
    flush();
    set_events();
    return arm();
  }
  if (done.status != io_status::ok) {
    const std::string why = socket_->failure();
    if (!why.empty()) return fail_handshake(why);
    return fail_handshake(done.status == io_status::closed ? "EOF" : system_error_text(done.error));
  }
  opening_ = false;
  on_open();
  set_events();
  // Input that waits in the stage is left to the timer. This may run within `drain_inbound`, while
  // the reactor's read block holds another connection's bytes that are not parsed yet.
  arm();
}

void link_socket::step_done() {
  held_ = false;
  if (!over_ && opening_) shake_hands();
}

void link_socket::fail_handshake(const std::string& why) {
  on_stage_failure(advised(why));
  finish(closed_reason::tls_handshake_failure);
}

// -- reading --------------------------------------------------------------------------------------

void link_socket::contained(const std::function<void()>& step) {
  try {
    step();
  } catch (const std::exception& e) {
    log_error(std::string("internal failure: ") + e.what());
    finish(closed_reason::protocol_violation);
  }
}

void link_socket::on_io(uint32_t events) {
  contained([&] { serve(events); });
}

void link_socket::serve(uint32_t events) {
  if (over_) return;
  if ((events & EPOLLOUT) != 0) flush();
  if (opening_ && !over_) {
    if (!held_) return shake_hands();
    // The event may be older than the step; only an end is told while nothing is read.
    if ((events & (EPOLLHUP | EPOLLERR)) != 0) fail_handshake("EOF");
    return;
  }
  if (!over_ && (events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0) {
    // The event may be older than the hold; while nothing is read only an end is told.
    if (held_) {
      if ((events & (EPOLLHUP | EPOLLERR)) != 0) finish(closed_reason::client_closed);
      return;
    }
    read();
    read_on();
  }
}

/// What waits in a stage, of which epoll says nothing. The rest of much is left to the timer.
void link_socket::read_on() {
  for (int i = 0; i < reads_per_event && has_unread(); ++i)
    read();
  arm();
}

void link_socket::read() {
  const size_t lead = wanted_ <= most_moved ? in_.size() : 0;
  buffer* const block = home_.read_block(lead + route_read_room);
  char* const at = home_.read_at();
  in_.copy(at, lead);
  const iovec room{at + lead, home_.read_room() - lead};
  const io_result got = socket_->read(&room, 1);
  switch (got.status) {
  case io_status::would_block:
    return;
  case io_status::closed:
    return finish(closed_reason::client_closed);
  case io_status::failed:
    // One that has dialed hears only now that its certificate was refused.
    if (const std::string why = socket_->failure(); !why.empty()) log_error(advised(why));
    return finish(closed_reason::read_error);
  case io_status::ok:
    break;
  }
  // What clients here were promised before is known when the peer's messages are matched.
  home_.drain_inbound();
  std::string_view all(at, lead + got.bytes);
  if (lead != 0) in_.clear();
  else if (!in_.empty()) all.remove_prefix(complete_large(all));
  if (!all.empty()) take(block, all);
  home_.read_done(lead + got.bytes);
}

/// Returns how much of it belongs to the operation in `in_`, which goes on once it is whole.
size_t link_socket::complete_large(std::string_view got) {
  const size_t more = std::min(got.size(), wanted_ - in_.size());
  in_.append(got.substr(0, more));
  if (in_.size() == wanted_) take_rest();
  return more;
}

void link_socket::take_rest() {
  const std::string rest = std::exchange(in_, {});
  take(nullptr, rest);
}

/// `block` has these bytes; nullptr: they stay only until this returns.
void link_socket::take(buffer* block, std::string_view got) {
  if (over_ || closing_) return;
  reading_from_ = block;
  const size_t used = hand_over(got);
  reading_from_ = nullptr;
  in_.assign(got.substr(used));
  tell_traffic();
  wanted_ = needed();
  if (is_waiting()) {
    held_ = true;
    set_events();
  }
  after_input();
  arm();
}

/// Returns how much of it is done with.
size_t link_socket::hand_over(std::string_view got) {
  const bool compressed = s2_ != nullptr;
  const size_t used = on_bytes(got);
  if (compressed || s2_ == nullptr) return used;
  s2_->add_input(got.substr(used));
  return got.size();
}

void link_socket::resume() {
  if (over_ || closing_ || is_waiting() || !std::exchange(held_, false)) return;
  set_events();
  if (!in_.empty() && wanted_ <= in_.size()) take_rest();
  arm();
}

void link_socket::pause_for_link(reactor_index target) {
  if (held_ || over_) return;
  held_ = true;
  set_events();
  home_.wait_for_link(target, *this);
}

// -- writing --------------------------------------------------------------------------------------

void link_socket::send(std::string_view bytes) {
  if (over_ || closing_) return;
  if (outbox_.pending() / 2 > settings_.max_backlog)
    return close(closed_reason::slow_consumer_pending_bytes);
  outbox_.append(home_.buffers(), bytes);
  home_.flush_later(*this);
}

void link_socket::send_interest(const peer_interest& interest, std::string_view line) {
  if (const line_flaw flaw = flaw_of(interest, peer_line_factor * settings_.max_control_line))
    observe::record_refused_line(interest.account.empty() ? role().account : interest.account,
                                 flaw);
  else send(line);
}

bool link_socket::send_message(const peer_message& line, std::string_view payload,
                               const routing::producer_ref& from) {
  if (over_ || closing_) return false;
  if (const line_flaw flaw = flaw_of(line, peer_line_factor * settings_.max_control_line)) {
    observe::record_refused_line(line.account.empty() ? role().account : line.account, flaw);
    return false;
  }
  if (outbox_.pending() + payload.size() > settings_.max_backlog) {
    if (dropped_++ == 0) log_error("the server there lags behind, messages to it are dropped");
    return false;
  }
  const bool is_small = payload.size() < small_payload;
  char* const at = outbox_.reserve(
      home_.buffers(), peer_message_bound(line) + (is_small ? payload.size() + crlf.size() : 0));
  char* end = at + write_peer_message_line(at, line);
  if (is_small) end = detail::write_crlf(detail::copy_short(end, payload));
  outbox_.commit(static_cast<size_t>(end - at));
  if (!is_small) {
    outbox_.append(home_.buffers(), payload);
    outbox_.append(home_.buffers(), crlf);
  }
  ++traffic_.out_msgs;
  traffic_.out_bytes += payload.size();
  home_.flush_later(*this);
  const auto pending = static_cast<int64_t>(outbox_.pending());
  // The flush of this turn arms the timer.
  if (!pacing_.is_idle(pending)) pacing_.on_sent(from, line.subject, pending, home_.now());
  return true;
}

void link_socket::pace(uint32_t flow, bool waits) {
  if (!role().is_troupe) return; // others know no such word
  send_pace_signal({flow, waits});
  if (!waits) {
    if (holds_ > 0) --holds_;
  } else if (holds_++ == 0) {
    renew_holds_at_ = home_.now() + hold_renewal_interval;
    arm();
  }
}

void link_socket::send_pace_signal(const pace_signal& signal) {
  std::string line = pace_line(signal);
  if (!role().account.empty())
    line.replace(0, sizeof "RMSG $SYS", is_leaf_connection(role().kind) ? "LMSG " : "RMSG ");
  send(line);
}

void link_socket::tell_traffic() {
  if (traffic_ == told_) return;
  active_ = home_.now();
  observe::reactor_counters& counters = *directory_.context().counters;
  counters.in_msgs.add(traffic_.in_msgs - told_.in_msgs);
  counters.in_bytes.add(traffic_.in_bytes - told_.in_bytes);
  counters.out_msgs.add(traffic_.out_msgs - told_.out_msgs);
  counters.out_bytes.add(traffic_.out_bytes - told_.out_bytes);
  told_ = traffic_;
}

void link_socket::at_turn_end() {
  if (over_) return;
  contained([this] {
    tell_traffic();
    flush();
    if (closing_ && !over_) finish(*closing_);
  });
}

void link_socket::compress(compression_mode how) {
  effort_ = effort_of(how);
  if (s2_ != nullptr) return s2_->set_effort(effort_of(how));
  std::string before; // what is queued is to be read plainly
  while (!outbox_.empty()) {
    iovec piece;
    outbox_.gather(&piece, 1);
    before.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
    outbox_.consume(piece.iov_len);
  }
  auto stage = make_s2_transport(std::move(socket_), std::move(before), effort_of(how));
  s2_ = stage.get();
  socket_ = std::move(stage);
  home_.flush_later(*this);
}

void link_socket::flush() {
  iovec pieces[pieces_per_write];
  if (outbox_.empty() && socket_->wants() != 0
      && socket_->write(nullptr, 0).status == io_status::ok)
    written_ = home_.now();
  const size_t most =
      effort_ == s2_writer::effort::better ? most_written_thoroughly : most_written_per_turn;
  for (size_t written = 0; !outbox_.empty() && written < most;) {
    const size_t n = outbox_.gather(pieces, pieces_per_write);
    const io_result sent = socket_->write(pieces, static_cast<int>(n));
    if (sent.status == io_status::would_block) break;
    if (sent.status != io_status::ok) return finish(closed_reason::write_error);
    outbox_.consume(sent.bytes);
    written += sent.bytes;
    written_ = home_.now();
    pacing_.on_written(written_);
  }
  const bool blocked = !outbox_.empty() || socket_->wants() != 0;
  if (std::exchange(blocked_, blocked) != blocked_) set_events();
  make_progress();
}

void link_socket::make_progress() {
  const auto pending = static_cast<int64_t>(outbox_.pending());
  if (pacing_.deadline() != nanos::max())
    pacing_.on_progress(pending, acknowledged_bytes(socket_->fd()), home_.now());
  if (blocked_ || pacing_.deadline() != nanos::max()) arm();
}

void link_socket::set_events() {
  const uint32_t wanted = (held_ ? 0U : uint32_t{EPOLLIN}) | (blocked_ ? uint32_t{EPOLLOUT} : 0U);
  if (!over_ && std::exchange(events_, wanted) != wanted) home_.rewatch(slot_, wanted);
}

// -- time and end ---------------------------------------------------------------------------------

void link_socket::arm() {
  if (over_) return;
  const nanos stuck =
      blocked_ ? std::max(written_, told_slow_) + settings_.write_deadline : nanos::max();
  nanos next = std::min({deadline(), stuck, pacing_.deadline()});
  if (holds_ > 0) next = std::min(next, renew_holds_at_);
  if (opening_) next = open_by_;
  else if (has_unread()) next = home_.now();
  if (next == nanos::max()) timer_.cancel();
  else home_.timers().arm(timer_, next);
}

void link_socket::timer_fired(void* self, nanos now) {
  auto& link = *static_cast<link_socket*>(self);
  link.contained([&] { link.on_timer(now); });
}

void link_socket::on_timer(nanos now) {
  if (opening_) return fail_handshake("timeout");
  if (blocked_ && now >= std::max(written_, told_slow_) + settings_.write_deadline) {
    told_slow_ = now;
    on_slow_consumer();
    if (settings_.close_when_stuck) return finish(closed_reason::slow_consumer_write_deadline);
  }
  if (holds_ > 0 && now >= renew_holds_at_) {
    renew_holds_at_ = now + hold_renewal_interval;
    send_pace_signal(pace_renewal);
  }
  on_deadline(now);
  make_progress();
  read_on();
}

void link_socket::close(closed_reason reason) {
  if (over_ || closing_) return;
  closing_ = reason; // what is queued leaves first
  home_.flush_later(*this);
}

void link_socket::finish(closed_reason why) {
  if (std::exchange(over_, true)) return;
  timer_.cancel();
  pacing_.release_all();
  home_.stop_waiting(*this);
  if (slot_ != UINT32_MAX) home_.unwatch(std::exchange(slot_, UINT32_MAX));
  socket_->close();
  directory_.remove(*this);
  on_end(closing_.value_or(why));
}

uint64_t link_socket::random_below(uint64_t bound) {
  static thread_local std::minstd_rand numbers{std::random_device{}()};
  return std::uniform_int_distribution<uint64_t>(0, std::max<uint64_t>(bound, 1) - 1)(numbers);
}

} // namespace troupe::links
