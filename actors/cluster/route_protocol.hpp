// A route's actor: joins its `route_core` to the connection, and to the `cluster_actor` by
// messages.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "actors/cluster/cluster_rules.hpp"
#include "actors/cluster/route_core.hpp"
#include "actors/links/core_protocol.hpp"
#include "actors/links/jetstream_border.hpp"
#include "actors/links/link_actor.hpp"

namespace troupe::cluster {

// From a route to its supervisor.

/// The other server has logged in. Its cluster's name is yet to be judged.
struct route_login {
  link_id link{};
  std::shared_ptr<const peer_connect> who;
  bool is_told = true; // of a refusal; false: `who` is taken from an INFO
};
/// The first INFO. The route reads nothing until a `route_admission`.
struct route_introduced {
  link_id link{};
  std::shared_ptr<const peer_info> who;
};
struct route_info {
  link_id link{};
  std::shared_ptr<const peer_info> info;
};
struct route_pong {
  link_id link{};
};
using route_events =
    links::supervisor_handle::extend<caf::reacts_to<route_login>, caf::reacts_to<route_introduced>,
                                     caf::reacts_to<route_info>, caf::reacts_to<route_pong>>;

// From the supervisor to a route.

struct route_admission {
  route_slot slot;
  peer_info self;
  links::link_role role; // without what the route's core knows
};
using route_admission_ptr = std::shared_ptr<const route_admission>;
struct send_route_info {
  std::shared_ptr<const peer_info> info;
};
/// A PING, to see whether the route is alive.
struct probe_route {};
/// The other server now takes more of this one's interest.
struct repeat_interest {};

class route_protocol final : public links::core_protocol<route_protocol>, private route_port {
public:
  struct parts {
    route_events supervisor;
    cluster_rules_ptr rules;
    std::shared_ptr<const peer_info> self;
    std::optional<route_address> dialed;
  };

  route_protocol(links::link_connection& connection, parts own);

  void on(const links::login_checked& verdict) { core_.authorized(verdict.accepted); }
  void on(const route_admission_ptr& admission);
  void on(const cluster_rules_ptr& rules);
  void on(const links::set_border& order);
  void on(const send_route_info& order) { core_.tell(*order.info); }
  void on(const probe_route&) { core_.probe(now()); }
  void on(const repeat_interest&) { connection().feed().repeat_interest(); }

private:
  friend core_protocol;

  // link_protocol
  void start() override;
  void on_open() override;
  void on_stage_failure(const std::string& why) override {
    log_error("TLS route handshake error: " + why);
  }
  void log_error(std::string_view text) override;
  void on_end(closed_reason why) override;
  void describe(links::link_status& to) const override;
  observe::relaxed_u64& counter_in(observe::per_kind& event) const override { return event.routes; }

  // route_port
  void send(std::string_view bytes) override { connection().send(bytes); }
  void answer_ping() override { connection().answer_ping(); }
  void close(closed_reason reason) override { connection().close(reason); }
  void compress(compression_mode how) override { connection().compress(how); }
  login_verdict authorize(const peer_connect& who) override;
  void connected(const peer_connect& who) override;
  void on_cluster_name(const peer_info& of) override;
  void introduce(const peer_info& who) override;
  void news(const peer_info& info) override;
  void answered() override;
  void change_interest(const peer_op& change) override { connection().take_interest(change); }
  void deliver(const peer_op& message) override;
  uint64_t random(uint64_t bound) override { return connection().random_below(bound); }

  std::string label() const override { return connection().label("rid"); }
  links::filter_maker filter() const;

  parts parts_;
  route_settings settings_; // of the rules in force; the core refers to them
  route_core core_;
  api_border border_ = api_border::open;
  std::shared_ptr<const migration_border> migration_; // nullptr: the border is not `migrating`
  std::string account_;                               // of a dedicated route
  std::string last_error_;
};

using route_actor =
    links::link_actor<route_protocol, links::login_checked, route_admission_ptr, cluster_rules_ptr,
                      send_route_info, probe_route, repeat_interest, links::set_border>;

} // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::route_login)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::route_introduced)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::route_info)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::route_pong)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::route_admission_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::send_route_info)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::probe_route)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::repeat_interest)
