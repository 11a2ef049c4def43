#include "actors/session/hub_client.hpp"

#include <caf/actor_cast.hpp>

#include <sys/epoll.h>

#include <algorithm>

#include "actors/observe/logger.hpp"
#include "actors/reactor/socket_progress.hpp"
#include "actors/reactor/tls_session.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/session/client_hub.hpp"
#include "actors/session/connection_opening.hpp"
#include "actors/session/stages.hpp"
#include "actors/session/websocket_stage.hpp"

namespace troupe {

namespace {

constexpr nanos linger_time = std::chrono::seconds(1);
/// A closed connection keeps its list of subscriptions for /connz up to so many.
constexpr size_t closed_subs_kept = 100;

bool flushes_before_close(closed_reason reason) {
  switch (reason) {
  case closed_reason::slow_consumer_pending_bytes:
  case closed_reason::slow_consumer_write_deadline:
  case closed_reason::write_error:
  case closed_reason::read_error:
    return false;
  default:
    return true;
  }
}

} // namespace

hub_client::hub_client(client_hub& hub, client_protocol& protocol, accepted_socket& socket,
                       client_id id)
    : hub_(&hub), hub_ref_(hub.ctrl()), protocol_(protocol), obeyed_(hub.policy_number()),
      kind_(socket.kind), reactor_(hub.home().index()), io(socket.take_transport()),
      pacing(*this, hub.policy().settings.max_pending), access(*this, hub.global_account()),
      report(*this, socket, id), login(*this), protocol_timer_(protocol_timer_fired, this),
      flow_timer_(flow_timer_fired, this) {
  has_stages_ = kind_ == listener_kind::mqtt_websocket;
  if (kind_ != listener_kind::websocket) access.enter();
}

hub_client::~hub_client() = default;

reactor& hub_client::home() const { return hub_->home(); }

client_handle hub_client::handle() const {
  return caf::actor_cast<client_handle>(protocol_.actor().ctrl());
}

client_handle::behavior_type hub_client::behavior() {
  return {
      [this](const login_verdict_ptr& verdict) { on_verdict(*verdict); },
      [this](step_done) {
        if (!opening_) return; // the reactor must not keep what is about to go
        // It goes on at the end of the turn: a message of ours must not resume others (see
        // reactor::drain_inbound), and what came behind the handshake is read at once.
        opening_->on_step_done();
        home().flush_later(*this);
      },
      [this](const close_one& what) {
        if (what.reason == closed_reason::duplicate_client_id) close_taken_over(true);
        else close(what.reason);
      },
      [this](const describe_query&) {
        auto answer = std::make_shared<observe::actor_snapshot>();
        answer->kind = "client";
        answer->name = report.label();
        answer->state = is_open() ? "running" : "stopping";
        answer->uptime = observe::wall_now() - report.started_at();
        return answer;
      },
  };
}

// -- the start

void hub_client::start(bool is_refused) {
  pacing.choose_policy();
  access.follow_account();
  io.watch(home(), this, &protocol_.actor());
  const opening_rules rules = opening_rules_of(hub_->policy(), kind_);
  if (!rules.immediate()) opening_ = std::make_unique<connection_opening>(*this, rules);
  if (!speaks_mqtt(kind_)) login.choose_nonce();
  protocol_.follow_terms();
  if (is_refused) return refuse();
  if (access.is_counted()) report.log_debug("Client connection created");
  if (!opening_) return open_session();
  go_on_opening();
}

void hub_client::refuse() {
  if (!opening_ || opening_->greets_next()) protocol_.send_greeting();
  report.log_error(err_text::max_connections);
  protocol_.send_refusal(err_text::max_connections);
  close(closed_reason::max_connections_exceeded);
}

void hub_client::go_on_opening() {
  if (opening_->go_on()) open_session();
}

void hub_client::take_handshake_turn() {
  if (!is_opening()) return;
  opening_->take_turn();
  on_io(0);
}

void hub_client::open_session() {
  const bool is_greeted = opening_ && opening_->is_greeted();
  if (const tls_session* tls = io.socket().tls(); tls && log::debug_enabled()) {
    report.log_debug("TLS handshake complete");
    report.log_debug("TLS version " + std::string(tls->version) + ", cipher suite "
                     + std::string(tls->cipher_suite));
  }
  opening_.reset();
  if (const websocket_stage* ws = kind_ == listener_kind::websocket ? websocket() : nullptr)
    if (ws->facts().leaf_node || ws->facts().mqtt) return hand_over(ws->facts().leaf_node);
  has_opened_ = true;
  flow_timer_.cancel();
  state_ = state::open;
  if (!access.is_counted() && !join()) return refuse();
  if (!is_greeted) protocol_.send_greeting();
  protocol_.begin(home().now());
  arm_protocol_timer();
  update_interest();
  // Bytes that came with a PROXY header wait in a stage, and epoll says nothing of them.
  if (io.socket().has_input()) arm_flow_timer();
}

/// The socket leaves this reactor's set before its next owner gets it. It was never counted.
void hub_client::hand_over(bool is_leaf) {
  accepted_socket next;
  next.upgraded = std::exchange(io.stages(), make_tcp_transport(-1));
  next.kind = listener_kind::mqtt_websocket;
  report.copy_address_to(next);
  reason_ = closed_reason::client_closed;
  teardown();
  if (is_leaf) hub_->pass_to_leafs(next.take_transport(), next.ip, next.port);
  else hub_->adopt(next);
}

/// Before its upgrade a WebSocket connection is no client, as in the Go server.
/// False: there are too many.
bool hub_client::join() {
  const bool has_room = hub_->join(*this);
  access.enter();
  protocol_.follow_terms();
  report.log_debug("Client connection created");
  return has_room;
}

// -- reload

bool hub_client::obeys() const { return obeyed_ == hub_->policy_number(); }

void hub_client::obey(const node_policy& policy) {
  obeyed_ = hub_->policy_number();
  protocol_.follow_terms();
  if (!is_open()) return;
  if (!still_pinned(policy)) return close(closed_reason::tls_handshake_failure);
  if (!login.still_through_trusted_proxy(policy))
    return protocol_.end(err_text::authorization_violation, closed_reason::proxy_not_trusted);
  login.renew();
  access.apply_bounds();
  protocol_.end_if_barred();
  access.follow_account();
}

/// Whether the key of its certificate is still among those allowed.
bool hub_client::still_pinned(const node_policy& policy) const {
  const tls_session* session = io.socket().tls();
  const tls_context_ptr& tls = tls_of(policy, kind_);
  if (!session || !tls) return true;
  if (tls->accepts_key(session->peers.empty() ? std::string() : session->peers[0].spki_sha256))
    return true;
  tls->note_unpinned();
  return false;
}

// -- reading

/// The connection as `connection_io` reads for it.
struct hub_client::reader {
  hub_client& of;
  size_t on_bytes(std::string_view bytes) const { return of.take_input(bytes); }
  size_t needed() const { return of.protocol_.needed(); }
  bool takes_input() const { return of.is_open(); }
};

bool hub_client::reads() const {
  return !closing() && links_full_ == 0 && protocol_.reads(pacing.is_held()) && !login.waits()
         && !pacing.is_paced() && !(opening_ && opening_->waits());
}

/// The beginning of an operation does not count: its rest may never come.
bool hub_client::has_unread_input() const {
  if (!is_open()) return false;
  const bool has_stopped =
      resumes_ || pacing.is_paced() || login.waits() || !protocol_.reads(false);
  return has_departed_ || (has_stopped && io.kept_bytes() > 0) || io.socket().has_input()
         || unread_socket_bytes(io.socket().fd()) > 0;
}

/// While nothing is read, only this tells that a client has given up.
bool hub_client::watches_for_end() const {
  if (is_opening()) return opening_ && opening_->awaits_turn();
  return is_open() && !has_departed_ && (pacing.is_paced() || (login.waits() && !is_half_closed_));
}

void hub_client::update_interest() {
  // Without EPOLLET a socket that was reset is reported in every turn.
  const uint32_t unread = has_departed_ ? uint32_t{EPOLLET} : 0U;
  const uint32_t wanted =
      (reads() ? uint32_t{EPOLLIN} : unread) | (watches_for_end() ? uint32_t{EPOLLRDHUP} : 0U);
  if (io.set_events(home(), wanted) && io.socket().has_input()) arm_flow_timer();
}

void hub_client::pause_for_link(reactor_index target) {
  if (!is_open() || (links_full_ >> target) & 1) return;
  links_full_ |= uint64_t{1} << target;
  update_interest();
  home().wait_for_link(target, *this);
}

void hub_client::link_opened(reactor_index target) {
  links_full_ &= ~(uint64_t{1} << target);
  update_interest();
}

void hub_client::on_io(uint32_t events) {
  const busy_scope busy(protocol_.actor());
  contained([&] { handle_io(events); });
}

void hub_client::handle_io(uint32_t events) {
  const bool is_gone = (events & (EPOLLHUP | EPOLLERR)) != 0;
  if (events & EPOLLOUT) {
    // Nothing of ours: then it is a stage below that waited for room.
    if (io.out().empty()) io.flush_stages();
    // Ours goes at the end of the turn, when what the turn gathered for other reactors has left.
    home().flush_later(*this);
  }
  if (events & EPOLLRDHUP && !is_gone) return on_half_closed();
  if (is_opening()) {
    // Nothing is read while the handshake waits, so epoll would report the end again and again.
    if (!reads() && is_gone) return opening_->fail_handshake("EOF");
    go_on_opening();
    return read_what_waits();
  }
  if (events & EPOLLIN || is_gone) {
    // The event may be older than a hold. A peer that is gone adds no more than its socket has,
    // which is taken at once unless a rate limit applies.
    if (resumes_ && (has_departed_ || pacing.rate() != nullptr)) resume_input(); // before its end
    if (is_open() && (reads() || (is_gone && !pacing.is_paced() && !has_departed_))) read();
    read_what_waits();
    if (is_gone && pacing.is_paced()) on_departed();
    // Reading may have left answers of a stage's own to be written.
    if (has_stages_) update_interest();
  }
  if (state_ == state::lingering && is_gone) teardown();
}

/// A client that gave up may have closed only its own side, as one that still reads does.
void hub_client::on_half_closed() {
  if (is_opening()) return opening_->fail_handshake("EOF");
  if (pacing.is_paced()) return on_departed();
  if (!is_open() || !login.waits()) return;
  if (io.socket().tls()) return close(closed_reason::client_closed);
  is_half_closed_ = true;
  hub_->logins().half_closed(&protocol_.actor());
  update_interest();
}

void hub_client::on_departed() {
  if (!is_open() || has_departed_) return;
  pacing.rate()->on_departed();
  hub_->node().departed.fetch_add(1);
  has_departed_ = true;
  protocol_.on_departed();
  update_interest();
}

/// Input may wait in a stage, and then epoll says nothing.
void hub_client::read_what_waits() {
  while (is_open() && reads() && io.socket().has_input())
    read();
}

bool hub_client::read() {
  if (defers_takeover_) home().flush_later(*this);
  const session_figures before = protocol_.figures();
  // A pause follows a whole read, and is shorter after a narrow one.
  const bool is_wide = reads_wide_ && pacing.hurry() != haste::forced;
  const auto [got, was_full] = io.read(home(), reader{*this}, is_wide);
  if (got.status != io_status::ok) {
    read_failed(got);
    return false;
  }
  const session_figures after = protocol_.figures();
  const uint64_t msgs = after.in_msgs - before.in_msgs;
  if (msgs != 0)
    reads_wide_ =
        was_full && after.in_bytes - before.in_bytes > msgs * connection_io::wide_payload_bytes;
  return true;
}

void hub_client::close_taken_over(bool successor_waits) {
  if (!is_open()) return close(closed_reason::duplicate_client_id);
  successor_waits_ = successor_waits && (successor_waits_ || !is_taken_over_);
  is_taken_over_ = true;
  home().flush_later(*this);
}

void hub_client::close_behind_answer() {
  constexpr std::chrono::milliseconds patience{250};
  if (!is_open() || !report.awaits_answer()) return close(closed_reason::server_shutdown);
  is_leaving_ = true;
  close_due_ = home().now() + patience;
  arm_flow_timer();
}

/// A client that reconnects may overtake its own last messages and its DISCONNECT.
void hub_client::close_behind_input() {
  constexpr int most_reads = 64; // about what a socket holds
  if (pacing.allow_last_words()) resume_input();
  for (int i = 0; i < most_reads && is_open() && protocol_.reads(false) && !login.waits(); ++i)
    if (pacing.is_paced() || !read()) break;
  if (!successor_waits_ || !has_paced_input() || !pacing.rate()->has_ever_waited()
      || !protocol_.defer_takeover())
    return close(closed_reason::duplicate_client_id);
  if (defers_takeover_) return;
  constexpr uint32_t most_in_stages = 64 * 1024;
  defers_takeover_ = true;
  close_due_ = home().now() + rate_gate::soon;
  arm_flow_timer();
  last_input_ = static_cast<uint32_t>(io.kept_bytes())
                + static_cast<uint32_t>(unread_socket_bytes(io.socket().fd()))
                + (io.socket().has_input() ? most_in_stages : 0);
}

size_t hub_client::take_input(std::string_view bytes) {
  // What it says is judged by one set of rules, the newest.
  if (!obeys()) obey(hub_->policy());
  if (!is_open()) return 0;
  const bool is_watched = pacing.hurry() != haste::none;
  const session_figures before = protocol_.figures();
  const size_t used = protocol_.on_bytes(bytes, home().now());
  if (defers_takeover_) last_input_ -= std::min(last_input_, static_cast<uint32_t>(used));
  if (is_watched) [[unlikely]]
    pacing.on_read(used);
  if (const session_figures after = protocol_.figures(); after.in_msgs != before.in_msgs)
    report.count_input(after.in_msgs - before.in_msgs, after.in_bytes - before.in_bytes);
  if (!is_open()) return used;
  if (!reads()) update_interest();
  follow_deadline();
  return used;
}

void hub_client::read_failed(const io_result& r) {
  if (r.status == io_status::would_block) return;
  if (r.status == io_status::failed && has_stages_)
    if (const std::string why = io.socket().failure(); !why.empty())
      report.log_error("read error: " + why);
  close(r.status == io_status::closed ? closed_reason::client_closed : closed_reason::read_error);
}

void hub_client::on_verdict(const auth_decision& decision) {
  if (is_open() && login.on_verdict(decision)) resume_later();
}

/// Not at once: a message of ours must not resume others (see reactor::drain_inbound).
void hub_client::resume_later() {
  resumes_ = true;
  home().flush_later(*this);
}

void hub_client::resume_input() {
  resumes_ = false;
  home().drain_inbound();
  if (!is_open()) return;
  io.read_kept(home(), reader{*this});
  update_interest();
}

std::string_view hub_client::refusal_of_traced(const routing::subscription& sub,
                                               const routing::message& m) const {
  if (!is_open()) return routing::trace_text::closed;
  if (pacing.drops(static_cast<size_t>(pacing.backlog()))) return routing::trace_text::slow;
  return access.denies(sub, m) ? routing::trace_text::denied : std::string_view();
}

// -- timers

void hub_client::follow_deadline() {
  if (protocol_.deadline() < armed_for_) arm_protocol_timer();
}

void hub_client::arm_protocol_timer() {
  armed_for_ = protocol_.deadline();
  if (armed_for_ != nanos::max()) home().timers().arm(protocol_timer_, armed_for_);
}

void hub_client::protocol_timer_fired(void* self, nanos now) {
  auto& c = *static_cast<hub_client*>(self);
  c.contained([&] { c.on_protocol_timer(now); });
}

void hub_client::on_protocol_timer(nanos now) {
  const busy_scope busy(protocol_.actor());
  if (!is_open()) return;
  if (protocol_.deadline() <= now) protocol_.on_deadline(now, pacing.take_excuse());
  if (is_open()) arm_protocol_timer();
}

void hub_client::arm_flow_timer() {
  if (state_ >= state::lingering) return;
  nanos next = opening_ ? opening_->deadline() : std::min(pacing.deadline(), close_due_);
  // What waits in the stages below is read as soon as reading is allowed again.
  if (reads() && io.socket().has_input()) next = home().now();
  if (next != nanos::max()) home().timers().arm(flow_timer_, next);
}

void hub_client::flow_timer_fired(void* self, nanos now) {
  auto& c = *static_cast<hub_client*>(self);
  c.contained([&] { c.on_flow_timer(now); });
}

void hub_client::on_flow_timer(nanos now) {
  const busy_scope busy(protocol_.actor());
  if (state_ == state::lingering) return teardown();
  if (is_opening()) {
    opening_->timed_out(now);
    go_on_opening();
    read_what_waits();
    if (is_opening()) arm_flow_timer();
    return;
  }
  if (!is_open()) return;
  if (now >= close_due_)
    return close(is_leaving_ ? closed_reason::server_shutdown : closed_reason::duplicate_client_id);
  const bool was_paced = pacing.is_paced();
  pacing.on_deadline(now);
  if (was_paced && resumes_) resume_input(); // before more is read, or the input that waits grows
  if (is_open() && reads() && io.socket().has_input()) on_io(EPOLLIN);
  if (is_open()) arm_flow_timer();
}

// -- the end

void hub_client::at_turn_end() {
  const busy_scope busy(protocol_.actor());
  if (state_ == state::closing) return end_turn();
  contained([this] { end_turn(); });
}

void hub_client::fail(const char* what) {
  report.log_error(std::string("internal failure: ") + what);
  hub_->note_failure(report.label() + ": " + what);
  // Its subscriptions have gone already: the rest of the end is not tried again.
  if (state_ == state::lingering) return teardown();
  close(closed_reason::protocol_violation);
}

void hub_client::take_deferred_input() {
  if (resumes_) resume_input();
  if (is_taken_over_) {
    is_taken_over_ = false;
    close_behind_input();
  }
  // A client that goes on sending must not keep the id.
  if (defers_takeover_ && !has_departed_ && (last_input_ == 0 || !has_unread_input()))
    close(closed_reason::duplicate_client_id);
  if (is_leaving_ && !report.awaits_answer()) close(closed_reason::server_shutdown);
  if (opening_ && opening_->take_step_result()) on_io(0);
}

void hub_client::end_turn() {
  if (!closing()) {
    if (!home().is_flushing_early()) take_deferred_input();
    protocol_.before_flush();
    pacing.flush();
    if (!closing()) return;
  }
  if (state_ == state::closing) return begin_lingering();
  if (state_ != state::lingering) return;
  if (flushes_before_close(reason_)) pacing.flush();
  if (drained() || !flushes_before_close(reason_)) teardown();
}

/// If this fails the shard may still know it: nothing contains that but the end of the node.
void hub_client::begin_lingering() {
  const bool has_few = protocol_.subscriptions().size() <= closed_subs_kept;
  last_words_ = std::make_unique<observe::connection_snapshot>(report.snapshot(has_few));
  pacing.report_unread_input();
  protocol_.shut(reason_);
  pacing.release_all();
  opening_.reset();
  state_ = state::lingering;
  home().timers().arm(flow_timer_, home().now() + linger_time);
  // The interest that ends with it leaves first: a client that sees the end may rely on that.
  home().flush_later(*this);
}

void hub_client::close(closed_reason reason) {
  if (closing()) return;
  state_ = state::closing;
  reason_ = reason;
  if (reason == closed_reason::stale_connection) hub_->counters().stale_connections.clients.add(1);
  home().flush_later(*this);
}

bool hub_client::drained() {
  if (!io.out().empty()) return false;
  if (websocket_stage* ws = websocket()) ws->say_goodbye(close_code_of(reason_), to_text(reason_));
  return io.socket().wants() == 0;
}

void hub_client::teardown() {
  if (state_ == state::closed) return;
  state_ = state::closed;
  observe::connection_snapshot last =
      report.finish(last_words_ ? std::move(*last_words_) : report.snapshot(false), reason_);
  try {
    access.leave();
  } catch (const std::exception& e) { // the rest of the end must come
    report.log_error(std::string("internal failure: ") + e.what());
  }
  protocol_timer_.cancel();
  flow_timer_.cancel();
  home().stop_waiting(*this);
  io.stop(home());
  // It is counted no more before its socket closes: a client that sees the end may rely on that.
  // As in the Go server, a WebSocket connection without an upgrade was no client.
  hub_->remove(*this, std::move(last), has_opened_ || kind_ != listener_kind::websocket);
  io.socket().close();
}

} // namespace troupe
