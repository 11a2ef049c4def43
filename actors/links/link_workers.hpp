// Threads for the steps of opening a route or a gateway that must not run on a reactor: dials, the
// arithmetic of TLS, and password hashes. Each outcome is a message to the actor `owner`.
#pragma once

#include <caf/actor_control_block.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/links/route_dialer.hpp"
#include "actors/links/route_identity.hpp"
#include "actors/reactor/tls_context.hpp"
#include "actors/reactor/transport.hpp"

namespace troupe::links {

/// A connection that this server has opened, or why it could not.
struct dialed_route {
  link_id link{};
  std::string address;
  int fd = -1;
  std::string failure;
};
using dialed_route_ptr = std::shared_ptr<const dialed_route>;
/// A step of this connection's handshake was done.
struct handshake_stepped {
  link_id link{};
};
/// The hashed password of a server that has connected was checked.
struct login_checked {
  link_id link{};
  bool accepted = false;
};

class link_workers {
public:
  void dial(const caf::strong_actor_ptr& owner, link_id link, const std::string& address);
  void run_step(const caf::strong_actor_ptr& owner, link_id link, std::function<void()> step);
  /// `refused`, and no message, if too many checks are waiting.
  login_verdict check_hash(const caf::strong_actor_ptr& owner, link_id link,
                           const login_rules& rules, const peer_connect& who);

private:
  route_dialer dialer_;
  wait_pool handshakes_{2, 1024}, logins_{1, 1024};
};

/// With TLS unless `tls` is nullptr; its steps are for `run_step`. `names`: those that the other
/// end's certificate may have, empty for an accepted socket.
std::unique_ptr<transport> make_link_transport(int fd, const tls_context_ptr& tls,
                                               std::vector<std::string> names);

} // namespace troupe::links

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::dialed_route_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::handshake_stepped)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::login_checked)
