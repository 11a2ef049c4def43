#include "actors/links/link_workers.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <random>
#include <utility>

#include "actors/links/route_dialer.hpp"
#include "actors/reactor/peer_verifier.hpp"
#include "actors/reactor/tls_transport.hpp"

namespace troupe::links {
namespace {

/// Ends the link with a job's error, as if the link itself had thrown.
failure_handler fail_link(const caf::actor& link) {
  return [link](const error& why) {
    const caf::error reason = caf::make_error(caf::sec::runtime_error, why.context);
    caf::anon_send(link, caf::exit_msg{link.address(), reason});
  };
}

} // namespace

void link_workers::run(work kind, lane_job job) {
  (kind == work::dial ? dials_ : kind == work::login ? logins_ : handshakes_).run(std::move(job));
}

result<open_socket> link_workers::connect(const std::string& address,
                                          std::chrono::nanoseconds patience) {
  const result<connected_socket> got = connect_route(address, patience);
  if (!got) return got.error();
  return open_socket{make_tcp_transport(got->fd), peer_address_of(got->fd), got->name};
}

uint64_t link_workers::random_below(uint64_t bound) {
  static thread_local std::mt19937_64 numbers{std::random_device{}()};
  return std::uniform_int_distribution<uint64_t>(0, std::max<uint64_t>(bound, 1) - 1)(numbers);
}

void link_workers::dial(const caf::actor& supervisor, link_id link, const std::string& address) {
  const auto tell = [supervisor, link, address](result<open_socket> got) {
    const auto outcome = std::make_shared<dialed_route>(dialed_route{link, address, {}, {}});
    if (got) outcome->opened = std::move(*got);
    else outcome->failure = got.error().context;
    caf::anon_send(supervisor, outcome);
  };
  const auto job = [this, tell, address] { tell(connect(address, std::chrono::seconds(1))); };
  run(work::dial, {{.name = address}, job, tell});
}

void link_workers::run_step(const caf::actor& link, handshake_step step) {
  const auto job = [compute = std::move(step.run), link] {
    compute();
    caf::anon_send(link, handshake_stepped{});
  };
  if (step.waits_for) step.waits_for->run(job, fail_link(link));
  else run(work::handshake, {{}, job, fail_link(link)});
}

login_verdict link_workers::check_login(const caf::actor& link, const login_rules& rules,
                                        const tls_context* tls, const tls_session* session,
                                        const peer_connect& who) {
  const config::tls_options* const options = tls != nullptr ? &tls->options() : nullptr;
  if (!checks_hash(rules, options))
    return may_be_route(rules, options, who, session != nullptr ? session->identity.get() : nullptr)
               ? login_verdict::accepted
               : login_verdict::refused;
  const auto job = [rules, who, link] {
    caf::anon_send(link, login_checked{may_be_route(rules, nullptr, who, nullptr)});
  };
  run(work::login, {{}, job, fail_link(link)});
  return login_verdict::pending;
}

void add_link_tls(open_socket& to, const tls_context_ptr& tls, std::vector<std::string> names) {
  if (!tls) return;
  to.socket = names.empty() ? make_tls_transport(tls, std::move(to.socket), tls_steps::elsewhere)
                            : make_tls_client_transport(tls, std::move(names), std::move(to.socket),
                                                        tls_steps::elsewhere);
}

} // namespace troupe::links
