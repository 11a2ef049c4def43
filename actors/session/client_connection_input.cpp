// Reading: from the socket to the session core.
#include "actors/session/client_connection.hpp"

#include <sys/epoll.h>

#include "actors/session/client_hub.hpp"

namespace troupe {

/// The connection as `connection_io` reads for it.
struct client_connection::reader {
  client_connection& of;
  size_t on_bytes(std::string_view bytes) const { return of.take_input(bytes); }
  size_t needed() const { return of.core_.needed(); }
  bool takes_input() const { return of.state_ == state::open; }
};

void client_connection::on_io(uint32_t events) {
  contained([&] { handle_io(events); });
}

void client_connection::handle_io(uint32_t events) {
  constexpr uint32_t readable = EPOLLIN | EPOLLHUP | EPOLLERR;
  if (events & EPOLLOUT) {
    // Nothing of ours: then it is a stage below that waited for room.
    if (io_.out().empty()) io_.flush_stages();
    // Ours goes at the end of the turn, when what the turn gathered for other reactors has left.
    home().flush_later(*this);
  }
  if (events & EPOLLRDHUP && !(events & (EPOLLHUP | EPOLLERR))) return on_half_closed();
  if (state_ == state::opening) {
    // Nothing is read while the handshake waits or another thread works on it, so these would be told again.
    if (!reads() && (events & (EPOLLHUP | EPOLLERR))) return fail_handshake("EOF");
    open_up();
    return read_what_waits();
  }
  if (events & readable) {
    // The event may be older than a hold. A peer that is gone adds no more than its socket has, which is taken at once.
    if (state_ == state::open && (reads() || events & (EPOLLHUP | EPOLLERR))) read();
    while (reads() && io_.socket().has_input()) read();
    // Reading may have left answers of a stage's own to be written.
    if (stages_up_) update_interest();
  }
  if (state_ == state::lingering && (events & (EPOLLHUP | EPOLLERR))) teardown();
}

/// What came behind the last message of a handshake waits in its stage, and epoll says nothing.
void client_connection::read_what_waits() {
  while (state_ == state::open && reads() && io_.socket().has_input()) read();
}

void client_connection::read() {
  const uint64_t msgs = core_.in_msgs(), in_bytes = core_.in_bytes();
  // A pause follows a whole read, and is shorter after a narrow one.
  const bool wide = wide_reads_ && as_publisher_.current() != haste::forced;
  const auto [got, was_full] = io_.read(home(), reader{*this}, wide);
  if (got.status != io_status::ok) return read_failed(got);
  if (core_.in_msgs() == msgs) return;
  wide_reads_ = was_full && core_.in_bytes() - in_bytes
                              > (core_.in_msgs() - msgs) * connection_io::wide_payload_bytes;
}

void client_connection::resume_input() {
  has_verdict_ = false;
  home().drain_inbound();
  if (state_ != state::open) return;
  io_.read_kept(home(), reader{*this});
  update_interest();
}

size_t client_connection::take_input(std::string_view bytes) {
  // What it says is judged by one set of rules, the newest.
  if (!obeys()) obey(hub_.policy());
  if (state_ != state::open) return 0;
  const bool is_watched = as_publisher_.current() != haste::none;
  const size_t used = core_.on_bytes(bytes, home().now());
  if (is_watched) [[unlikely]] {
    as_publisher_.on_read(static_cast<int64_t>(used), home().now());
    follow_pacing();
  }
  uint64_t msgs = core_.in_msgs(), in_bytes = core_.in_bytes();
  if (msgs != counted_in_msgs_) {
    hub_.counters().client_msgs_in(msgs - counted_in_msgs_, in_bytes - counted_in_bytes_);
    shard_->traffic().in_msgs.add(msgs - counted_in_msgs_);
    shard_->traffic().in_bytes.add(in_bytes - counted_in_bytes_);
    counted_in_msgs_ = msgs;
    counted_in_bytes_ = in_bytes;
  }
  if (state_ != state::open) return used;
  if (core_.login_pending()) update_interest();
  if (core_.deadline() < armed_for_) arm_core_timer();
  return used;
}

void client_connection::read_failed(const io_result& r) {
  if (r.status == io_status::would_block) return;
  if (r.status == io_status::failed && stages_up_)
    if (const std::string why = io_.socket().failure(); !why.empty())
      log_error("read error: " + why);
  close(r.status == io_status::closed ? closed_reason::client_closed : closed_reason::read_error);
}

} // namespace troupe
