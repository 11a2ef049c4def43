#include "actors/links/link_workers.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <utility>

#include "actors/reactor/tls_transport.hpp"

namespace troupe::links {

void link_workers::dial(const caf::strong_actor_ptr& owner, link_id link,
                        const std::string& address) {
  dialer_.dial(address, [link, address, to = caf::actor_cast<caf::actor>(owner)](result<int> got) {
    dialed_route outcome{link, address, got ? *got : -1, got ? "" : got.error().context};
    caf::anon_send(to, std::make_shared<const dialed_route>(std::move(outcome)));
  });
}

void link_workers::run_step(const caf::strong_actor_ptr& owner, link_id link,
                            std::function<void()> step) {
  const auto job = [step = std::move(step), link, to = caf::actor_cast<caf::actor>(owner)] {
    step();
    caf::anon_send(to, handshake_stepped{link});
  };
  if (!handshakes_.run(job)) job(); // better late than never
}

login_verdict link_workers::check_hash(const caf::strong_actor_ptr& owner, link_id link,
                                       const login_rules& rules, const peer_connect& who) {
  const auto job = [rules, who, link, to = caf::actor_cast<caf::actor>(owner)] {
    caf::anon_send(to, login_checked{link, may_be_route(rules, nullptr, who, nullptr)});
  };
  return logins_.run(job) ? login_verdict::pending : login_verdict::refused;
}

std::unique_ptr<transport> make_link_transport(int fd, const tls_context_ptr& tls,
                                               std::vector<std::string> names) {
  std::unique_ptr<transport> socket = make_tcp_transport(fd);
  if (!tls) return socket;
  if (names.empty()) return make_tls_transport(tls, std::move(socket), tls_steps::elsewhere);
  return make_tls_client_transport(tls, std::move(names), std::move(socket), tls_steps::elsewhere);
}

} // namespace troupe::links
