// The socket of one leaf connection: joins its `leaf_core` to the socket and to the routing.
//
// Belongs to its owner and to the links' reactor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/leaf/leaf_core.hpp"
#include "actors/leaf/leaf_login.hpp"
#include "actors/leaf/leaf_opening.hpp"
#include "actors/links/link_socket.hpp"
#include "actors/reactor/listening_socket.hpp"

namespace troupe::leaf {

class leaf_link;

class leaf_owner {
public:
  /// This server's INFO, without what belongs to one connection.
  virtual const leaf_info& self_info() const = 0;
  /// Runs the step on another thread, then calls `step_done`.
  virtual void run_step(leaf_link& link, handshake_step step) = 0;
  virtual void on_peer_judged(const peer_verdict& verdict) = 0;
  /// After either of these two the link is admitted or ended, now or later.
  virtual void on_login(leaf_link& link, const leaf_connect& who) = 0;
  virtual void on_welcome(leaf_link& link) = 0;
  virtual void on_news(leaf_link& link, const leaf_info& info) = 0;
  virtual void on_end(leaf_link& link, closed_reason why) = 0;

protected:
  ~leaf_owner() = default;
};

/// The way that a connection came about.
struct leaf_origin {
  uint64_t id = 0; // from the numbers of clients
  peer_address address;
  std::string remote;        // `config::identity_of` the remote that was dialed; empty: accepted
  std::string local_account; // of that remote
  remote_login login;
};

/// A connection's standing in its account; `leaf_registry` keeps it.
struct leaf_membership {
  routing::account_ptr account; // nullptr: not admitted
  user_rules_ptr user;          // nullptr: this server has dialed
  std::string shown_user, proxy_key;
  int64_t max_subscriptions = no_limit;
};

// The settings are a base so that they are there before `link_socket`, which refers to them.
class leaf_link final : private links::socket_settings,
                        public links::link_socket,
                        private leaf_port {
public:
  /// `stages` is the transport in `socket`.
  leaf_link(leaf_owner& owner, links::link_directory& directory, leaf_opening& stages,
            std::unique_ptr<transport> socket, leaf_origin origin, const leaf_settings& settings);

  void start_accepted(const leaf_rules& rules, caf::resumable* keeper);
  void start_dialed(const leaf_rules& rules, const remote_rules& remote, const leaf_url& url,
                    const std::vector<std::string>& names, caf::resumable* keeper);
  /// The connection takes part in routing.
  void admit(const leaf_admission& terms);
  void bound(const leaf_bounds& bounds);
  /// After a reload. `context`: the TLS that new connections of its kind get.
  void renew(const leaf_rules& rules, const leaf_settings& settings,
             const tls_context_ptr& context);

  uint64_t id() const { return origin_.id; }
  const leaf_origin& origin() const { return origin_; }
  bool is_dialed() const { return !origin_.remote.empty(); }
  bool is_websocket() const { return stages_.websocket() != nullptr; }
  login_place place() const { return {id(), host(), nonce_, tls(), is_websocket()}; }
  leaf_core& core() { return core_; }
  const leaf_core& core() const { return core_; }
  size_t subscriptions() const { return subscriptions_; }
  const std::string& last_error() const { return last_error_; }
  /// As log lines begin.
  std::string label() const;

  void send(std::string_view bytes) override { link_socket::send(bytes); }
  void log_error(std::string_view text) override;
  using link_socket::contained;

  leaf_membership membership;

private:
  // server_link
  bool send_message(const peer_message& line, std::string_view payload,
                    const routing::producer_ref& from) override;
  nanos round_trip() const override { return core_.round_trip(); }
  bool may_announce(std::string_view filter, std::string_view) const override {
    return core_.permissions().may_announce(filter);
  }
  bool may_send(std::string_view, std::string_view subject, std::string_view queue) override {
    return core_.permissions().may_send(subject, queue);
  }
  bool may_trace_to(std::string_view subject) override {
    return core_.permissions().may_receive(subject);
  }

  // link_socket
  void on_open() override;
  void on_stage_failure(const std::string& why) override;
  void run_elsewhere(std::function<void()> step) override {
    owner_.run_step(*this, {std::move(step), stages_.step_waits_for()});
  }
  size_t on_bytes(std::string_view in) override { return core_.on_bytes(in, home_.now()); }
  size_t needed() const override { return core_.needed(); }
  bool is_waiting() const override { return core_.is_waiting(); }
  nanos deadline() const override { return core_.deadline(); }
  void on_deadline(nanos now) override { core_.on_deadline(now); }
  void on_slow_consumer() override { directory_.context().counters->slow_consumers.leafs.add(1); }
  void on_end(closed_reason why) override;

  // leaf_port
  void close(closed_reason reason) override { link_socket::close(reason); }
  void compress(compression_mode how) override;
  leaf_info own_info() override;
  void sign(leaf_connect& login, std::string_view nonce) override;
  void authorize(const leaf_connect& who) override { owner_.on_login(*this, who); }
  void welcomed() override { owner_.on_welcome(*this); }
  void news(const leaf_info& info) override { owner_.on_news(*this, info); }
  bool change_interest(const peer_op& change) override;
  void deliver(const peer_op& message) override;

  void take_limits(const leaf_rules& rules);
  void avoid_double_compression();
  void report_verdict();
  static void tls_delay_over(void* self, nanos now);

  leaf_owner& owner_;
  leaf_opening& stages_;
  leaf_origin origin_;
  leaf_core core_;
  timer tls_delay_;
  s2_stage* s2_below_websocket_ = nullptr;
  std::string nonce_, last_error_;
  size_t subscriptions_ = 0;
  uint64_t errors_ = 0;
};

} // namespace troupe::leaf
