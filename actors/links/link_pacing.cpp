#include "actors/links/link_pacing.hpp"

#include <algorithm>
#include <utility>

#include "actors/session/publisher_pacing.hpp"

namespace troupe::links {
namespace {

/// Well above a backlog that is about to drain: the messages in its rest still get reported.
bool is_slow_link(int64_t pending) { return pending > link_pacing::waiting_backlog / 2; }

} // namespace

reader_terms link_pacing::terms(bool is_full) const {
  return {port_, 0, is_full ? config::slow_consumer_policy::pace : policy_, link_};
}

bool link_pacing::is_full(const socket_state& socket) const {
  return socket.pending > socket.max_backlog && socket_.gate().is_crowded();
}

void link_pacing::on_sent(const routing::message& m, int64_t bytes, const socket_state& socket,
                          nanos now) {
  if (!socket.holds_nobody && socket_.gate().holds(socket.pending)) {
    if (is_hurried(m.hurry) && socket.pending > waiting_backlog)
      hurried_ = {hurried_.messages + 1, hurried_.bytes + bytes};
    socket_.count(terms(false), m, bytes, socket.pending);
    socket_.hold(terms(is_full(socket)), m, bytes, now);
  }
  // A server that has never sent a notice reports nothing, or has no slow reader.
  if (is_watched(m.hurry) && !peer_knows_names_ && !is_slow_link(socket.pending)
      && std::exchange(reported_, m.producer) != m.producer)
    port_.pace(m.producer, {.what = pace_order::kept_up, .link = link_});
}

void link_pacing::on_signal(const pace_signal& signal, std::string_view account, int64_t pending,
                            nanos now) {
  using enum pace_signal::kind;
  own_.on_heard(now);
  switch (signal.what) {
  case publisher:
    return peers_.on_publisher(account, signal.number, signal.hurry);
  case notice:
    peer_knows_names_ = true;
    return own_.on_notice(signal.number, signal.notice, is_slow_link(pending), now);
  case ask_for_names:
    peer_knows_names_ = true;
    return own_.on_asked(now);
  case renewal:          // `on_heard` has renewed the holds
  case ask_for_interest: // the link's proxy answers it
    return;
  }
}

bool link_pacing::on_progress(const socket_state& socket, nanos now) {
  reported_ = {};
  own_.on_deadline(now);
  peers_.on_deadline(now);
  if (socket.pending <= waiting_backlog) hurried_ = {};
  if (socket.holds_nobody) {
    socket_.release_all(terms(false)); // those from before a reload
    socket_.settle(terms(false), socket.pending);
    full_.reset();
    return socket.pending <= socket.max_backlog;
  }
  if (is_silent_too_long(socket)) return false;
  if (!socket_.is_active()) return true;
  if (socket_.deadline() <= now) {
    policy_ = port_.policy();
    socket_.look(socket.taken, false, now);
  }
  socket_.settle(terms(is_full(socket)), socket.pending);
  return is_fast_enough(socket, now);
}

bool link_pacing::is_silent_too_long(const socket_state& socket) {
  constexpr nanos default_write_deadline = std::chrono::seconds(10);
  return socket.pending > waiting_backlog && socket.silent_for >= longest_silence
         && socket.write_deadline >= nanos{} && socket.write_deadline <= default_write_deadline;
}

/// The bytes that a stalled publisher sends in `time`: a read for each longest stall, or a message
/// for each shortest.
int64_t link_pacing::stalled_bytes(nanos time) const {
  constexpr int64_t messages =
      publisher_pacing::stall_per_read / publisher_pacing::stall_per_message;
  const int64_t mean_size = hurried_.bytes / std::max<int64_t>(hurried_.messages, 1);
  return time / publisher_pacing::stall_per_read
         * std::max(publisher_pacing::read_bytes, messages * mean_size);
}

bool link_pacing::is_fast_enough(const socket_state& socket, nanos now) {
  if (!socket_.gate().is_crowded()) full_.reset();
  if (!full_ && is_full(socket)) full_ = {now, now, {}, socket.taken, socket.taken};
  if (!full_) return true;
  // A pause says nothing about the pace. Only one is left out: a slow line moves in bursts.
  full_->longest_pause = std::max(full_->longest_pause, now - full_->moved_at);
  if (std::exchange(full_->taken, socket.taken) != socket.taken) full_->moved_at = now;
  if (!is_full(socket) || socket.write_deadline < nanos{}) return true;
  if (now - full_->moved_at >= socket.write_deadline) return false;
  const nanos lasted = now - full_->began - full_->longest_pause;
  if (lasted < socket.write_deadline) return true;
  const int64_t taken = socket.taken - full_->taken_before;
  full_.reset();
  return taken >= stalled_bytes(lasted);
}

nanos link_pacing::deadline() const {
  return std::min({socket_.deadline(), own_.deadline(), peers_.deadline()});
}

void link_pacing::release_all() {
  socket_.release_all(terms(false));
  own_.release_all();
}

} // namespace troupe::links
