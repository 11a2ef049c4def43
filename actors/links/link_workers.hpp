// The steps of opening a link that must not run on a reactor: dials, the arithmetic of TLS, and
// password hashes. One set of lanes serves all kinds of links.
//
// Any thread. The virtual methods are all that links take from the world beside their sockets and
// the reactor's clock; the simulation replaces them.
#pragma once

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/links/link_messages.hpp"
#include "actors/links/route_identity.hpp"
#include "actors/reactor/tls_context.hpp"
#include "actors/reactor/tls_session.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe::links {

/// A connection that this server has opened, or why it could not.
struct dialed_route {
  link_id link{};
  std::string address;
  open_socket opened; // without a socket after a failure
  std::string failure;
};
using dialed_route_ptr = std::shared_ptr<dialed_route>;
/// A step of the link's handshake was done.
struct handshake_stepped {};
/// The hashed password of the server that has connected was checked.
struct login_checked {
  bool accepted = false;
};

class link_workers {
public:
  enum class work : uint8_t { dial, handshake, login };

  virtual ~link_workers() = default;
  /// Queues the job, as `work_lane::run` does.
  virtual void run(work kind, lane_job job);
  /// Within a job. Blocks until host:port is connected, for `patience` at each of its addresses.
  virtual result<open_socket> connect(const std::string& address,
                                      std::chrono::nanoseconds patience);
  /// For jitter: a number below `bound`, or 0.
  virtual uint64_t random_below(uint64_t bound);

  /// `supervisor` gets a `dialed_route_ptr`.
  void dial(const caf::actor& supervisor, link_id link, const std::string& address);
  /// `link` gets a `handshake_stepped`, or fails with the job.
  void run_step(const caf::actor& link, handshake_step step);
  /// Whether a server with this login may be a route or a gateway. `tls`, `session`: nullptr in
  /// clear. After `pending`, `link` gets a `login_checked`.
  login_verdict check_login(const caf::actor& link, const login_rules& rules,
                            const tls_context* tls, const tls_session* session,
                            const peer_connect& who);

private:
  work_lane dials_{"link-dial"}, handshakes_{"link-handshake"}, logins_{"link-login"};
};

/// Puts TLS on top, unless `tls` is nullptr; its steps are for `run_step`. `names`: those that the
/// other end's certificate may have, empty for an accepted socket.
void add_link_tls(open_socket& to, const tls_context_ptr& tls, std::vector<std::string> names);

} // namespace troupe::links

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::dialed_route_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::handshake_stepped)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::login_checked)
