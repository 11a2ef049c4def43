// The protocol that a client speaks, as the shared parts of its connection (hub_client.hpp) see it.
// The connection's actor implements it, mostly by calling its core.
//
// Thread: the connection's reactor. Errors are given in the words of the NATS protocol; another
// protocol words its answer by the `closed_reason`.
#pragma once

#include <cstdint>
#include <string_view>

#include "actors/reactor/pinned_actor.hpp"
#include "actors/session/session_messages.hpp"
#include "actors/session/session_terms.hpp"
#include "actors/session/sid_table.hpp"

namespace troupe {

class client_protocol {
public:
  virtual pinned<client_handle::base>& actor() = 0;

  // -- opening

  /// Queues what the server says first, if anything.
  virtual void send_greeting() = 0;
  /// Queues why the session does not begin. The caller logs and closes.
  virtual void send_refusal(std::string_view err) = 0;
  virtual void begin(nanos now) = 0;

  // -- input and time

  /// Takes whole operations from the front; returns their bytes.
  virtual size_t on_bytes(std::string_view bytes, nanos now) = 0;
  /// The length of the first operation that was not taken; 0: not known yet.
  virtual size_t needed() const = 0;
  /// Whether the client is to be read. `is_held`: a slow reader makes it wait.
  virtual bool reads(bool is_held) const { return !is_held; }
  /// It is held no more. Called in the middle of a reader's pacing: send nothing here.
  virtual void on_released() {}
  /// Whether `on_bytes` has to ask `rate_pacing` before each message.
  virtual void set_rate_limited(bool is_limited) = 0;
  /// The client has left while its input waits: it gets no more messages. Never within a match.
  virtual void on_departed() {}
  /// Another connection wants its client id, and has to wait until `shut`. False: it has no session
  /// yet.
  virtual bool defer_takeover() { return false; }
  virtual nanos deadline() const = 0;
  /// `is_excused`: the server has kept the client from answering.
  virtual void on_deadline(nanos now, bool is_excused) = 0;

  // -- output

  /// The backlog that is not in the outbox yet.
  virtual size_t queued_bytes() const { return 0; }
  /// All that the client has taken off its backlog so far, given what it took from its socket.
  virtual int64_t progress(int64_t socket_bytes) { return socket_bytes; }
  /// Whether the input of a client that has closed its socket is still read, since its last packet
  /// decides something.
  virtual bool hears_last_words() const { return false; }
  virtual void before_flush() {}
  /// Messages have left for the client.
  virtual void on_delivered(nanos now) = 0;
  /// A request of the client found nobody on another reactor.
  virtual void nobody_took(std::string_view /*subject*/, std::string_view /*reply*/) {}
  /// False: the client cannot be told.
  virtual bool announce_lame_duck() { return false; }
  virtual void announce_cluster() {}

  // -- login and reload

  /// The settings, the account, the permissions or the trace may have changed.
  virtual void follow_terms() = 0;
  virtual void bound(const session_bounds& bounds) = 0;
  /// Ends a session that may have no subscription at all.
  virtual void end_if_barred() = 0;
  virtual void expire_at(nanos user, nanos account) = 0;
  virtual void login_done(const auth_outcome& outcome, nanos now) = 0;
  virtual bool connect_received() const = 0;
  /// Whether the client has spoken without a login, which is `necessary` since a reload.
  virtual bool login_is_overdue(bool necessary) const = 0;
  /// The permission for `sub` is gone.
  virtual void withdraw(routing::subscription& sub, std::string_view err) = 0;

  // -- the end

  /// Logs `err`, tells the client and closes.
  virtual void end(std::string_view err, closed_reason reason) = 0;
  /// The same for a login that counts no more; the caller has logged whose.
  virtual void end_login(closed_reason reason) = 0;
  /// The connection closes: gives back all subscriptions. Never called within a match.
  virtual void shut(closed_reason reason) = 0;

  // -- monitoring

  virtual session_figures figures() const = 0;
  virtual const sid_table& subscriptions() const = 0;
  virtual std::string_view mqtt_id() const { return {}; }

protected:
  ~client_protocol() = default;
};

} // namespace troupe
