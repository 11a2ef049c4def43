// The actor of a gateway connection: joins its `gateway_core` to the connection, and to the
// `gateway_actor` by messages.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "actors/gateway/gateway_core.hpp"
#include "actors/gateway/mesh_core.hpp"
#include "actors/links/core_protocol.hpp"
#include "actors/links/jetstream_border.hpp"
#include "actors/links/link_actor.hpp"

namespace troupe::gateway {

/// The gateway block. Immutable; a reload sends another.
struct gateway_rules {
  mesh_settings mesh;
  links::link_settings link;
  tls_context_ptr tls;                               // nullptr: the port takes no TLS
  std::map<std::string, tls_context_ptr> remote_tls; // of clusters with a tls block of their own
  // One in so many failed attempts is logged as an error: before the first connection, and after.
  int64_t dial_reports = 1, redial_reports = 1;

  const tls_context_ptr& tls_towards(const std::string& cluster) const {
    const auto own = remote_tls.find(cluster);
    return own != remote_tls.end() ? own->second : tls;
  }
};
using gateway_rules_ptr = std::shared_ptr<const gateway_rules>;
using peer_info_ptr = std::shared_ptr<const peer_info>;

// From a connection to its supervisor.

/// The first INFO. The connection reads nothing until a `gateway_admission`.
struct gateway_introduced {
  link_id link{};
  peer_info_ptr who;
};
struct gateway_info {
  link_id link{};
  peer_info_ptr info;
};
struct gateway_pong {
  link_id link{};
};
using gateway_events =
    links::supervisor_handle::extend<caf::reacts_to<gateway_introduced>,
                                     caf::reacts_to<gateway_info>, caf::reacts_to<gateway_pong>>;

// From the supervisor to a connection.

struct gateway_admission {
  peer_info_ptr self;
};
struct send_gateway_info {
  peer_info_ptr info;
};
/// The other server counts as silent, or no longer. The connection then has to prove that it works.
struct suspect_gateway {
  bool is_suspected = false;
};

class gateway_protocol final : public links::core_protocol<gateway_protocol>, private gateway_port {
public:
  struct parts {
    gateway_events supervisor;
    gateway_rules_ptr rules;
    peer_info_ptr self;
    std::optional<dial_target> target; // none: inbound
  };

  gateway_protocol(links::link_connection& connection, parts own);

  void on(const links::login_checked& verdict) { core_.authorized(verdict.accepted); }
  void on(const gateway_admission& admission);
  void on(const gateway_rules_ptr& rules);
  void on(const links::set_border& order);
  void on(const send_gateway_info& order) { core_.send_info(*order.info); }
  void on(const suspect_gateway& order) { core_.set_suspected(order.is_suspected, now()); }

private:
  friend core_protocol;

  // link_protocol
  void start() override;
  void on_open() override { core_.start(*parts_.self, now()); }
  void on_stage_failure(const std::string& why) override {
    log_error("TLS gateway handshake error: " + why);
  }
  void log_error(std::string_view text) override;
  void on_end(closed_reason why) override;
  void describe(links::link_status& to) const override { to.last_error = last_error_; }
  observe::relaxed_u64& counter_in(observe::per_kind& event) const override {
    return event.gateways;
  }

  // gateway_port
  void write(std::string_view bytes) override { connection().send(bytes); }
  void answer_ping() override { connection().answer_ping(); }
  void close(closed_reason reason) override { connection().close(reason); }
  login_verdict authorize(const peer_connect& who) override;
  bool accepts_cluster(const std::string& name) override;
  void on_introduction(const peer_info& who) override;
  void on_news(const peer_info& info) override;
  void on_pong() override;
  void on_interest(const peer_op& change) override {
    connection().take_interest(change, change.kind != peer_op_kind::info);
  }
  void on_message(const peer_op& message) override {
    if (links::may_cross_inward(border_, message.subject)) connection().take_message(message);
  }

  links::filter_maker filter() const;
  const tls_context_ptr& own_tls() const;
  std::string label() const override { return connection().label("gid"); }

  parts parts_;
  links::link_settings settings_; // of its start, but for `holds_nobody`; the core refers to them
  gateway_core core_;
  api_border border_ = api_border::open;
  std::string last_error_;
};

using gateway_link_actor =
    links::link_actor<gateway_protocol, links::login_checked, gateway_admission, gateway_rules_ptr,
                      send_gateway_info, suspect_gateway, links::set_border>;

} // namespace troupe::gateway

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_rules_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_introduced)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_info)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_pong)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_admission)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::send_gateway_info)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::suspect_gateway)
