// A server's leaf connections: listens for them, and carries logins and reloads to `leaf_registry`
// and `leaf_remotes`.
//
// Pinned to reactor 0. Supervises the connections, each an actor of its own: the `down_msg` of one
// drives the redial. Ends by `stop_links`, after the last of them.
#pragma once

#include <caf/typed_actor.hpp>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "actors/leaf/leaf_registry.hpp"
#include "actors/leaf/leaf_remotes.hpp"
#include "actors/links/link_listener.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/session/client_hub.hpp"
#include "actors/session/gather.hpp"

namespace troupe::leaf {

struct leaf_parts {
  leaf_rules_ptr rules;
  int listener = -1; // a listening socket, taken over
  std::shared_ptr<node_context> node;
  links::link_environment_ptr links;
  hub_handle hub; // of the same reactor
};

/// A login has come a step further on another thread, or at a service.
struct leaf_verdict {
  link_id link{};
  nanos until{};
  std::shared_ptr<const auth_decision> decision;
};
/// Users or accounts may have changed.
struct renew_leafs {};
struct leaf_cluster {
  std::string name;
  std::vector<std::string> peer_urls; // where the other servers take leaf nodes
};
/// Answered with false if no connection has this id.
struct kick_leaf {
  link_id link{};
};
struct leaf_query {};
/// Without the lists of subscriptions: the directories have those.
struct leaf_report {
  observe::leaf_snapshot leafs;
  std::vector<links::link_number> numbers; // of its links
};
using leaf_report_ptr = std::shared_ptr<leaf_report>;

/// For /connz.
struct leaf_connections_query {
  connections_query wanted;
};
struct leaf_connections {
  connections_report rows;                 // without the lists of subscriptions
  std::vector<links::link_number> numbers; // of the open ones
};
using leaf_connections_ptr = std::shared_ptr<leaf_connections>;

using leaf_handle = leaf_events::extend<
    // From the WebSocket port after its upgrade, and from other threads.
    caf::reacts_to<links::open_socket_ptr>, caf::reacts_to<remote_dial_ptr>,
    caf::reacts_to<leaf_verdict>,
    // From the node and the cluster actor.
    caf::reacts_to<leaf_rules_ptr>, caf::reacts_to<renew_leafs>, caf::reacts_to<leaf_cluster>,
    caf::reacts_to<links::lame_duck_begins>, caf::reacts_to<links::stop_links>,
    caf::replies_to<kick_leaf>::with<bool>,
    // For the monitoring pages.
    caf::replies_to<leaf_query>::with<leaf_report_ptr>,
    caf::replies_to<leaf_connections_query>::with<leaf_connections_ptr>,
    caf::replies_to<describe_query>::with<actor_report_ptr>>;

class leaf_actor final : public pinned<leaf_handle::base> {
public:
  leaf_actor(caf::actor_config& cfg, leaf_parts parts);
  const char* name() const override { return "leafnodes"; }

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  void apply(leaf_rules_ptr rules);
  void update_info();
  void renew_some();
  leaf_member& add_link(links::open_socket socket, std::unique_ptr<leaf_dial> dial,
                        const std::string& account);
  void on_accepted(links::open_socket socket);
  void on_dialed(remote_dial& dial);
  void on_welcomed(const leaf_welcomed& welcome);
  void on_login(const leaf_login& login);
  void pursue_login(leaf_member& link, const auth_decision& decision, nanos until);
  void on_verdict(const leaf_verdict& verdict);
  bool kick(link_id id);
  void on_down(const caf::down_msg& down);
  leaf_report report_of(const links::open_links& open) const;
  caf::result<leaf_report_ptr> report();
  caf::result<leaf_connections_ptr> list(const connections_query& wanted);
  caf::result<actor_report_ptr> describe();
  /// No connection is accepted or dialed any more; those that are open stay.
  void stop_connecting();
  void stop();
  void arm();
  void on_timer(nanos now);

  leaf_parts parts_;
  links::link_listener listener_;
  leaf_info_ptr info_ = std::make_shared<leaf_info>();
  leaf_links links_{[this](link_id asked) {
    while (asked < renew_below_)
      renew_some();
  }};
  leaf_registry registry_;
  leaf_remotes remotes_;
  leaf_cluster cluster_;
  std::deque<observe::connection_snapshot> closed_; // the latest, oldest first
  timer timer_;
  link_id renew_below_{};                  // connections with lower ids are yet to be renewed
  nanos retry_listener_at_ = nanos::max(); // never: there is no listener
  bool accepts_ = false, stopping_ = false;
  nanos started_{};
};

} // namespace troupe::leaf

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_verdict)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_rules_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::renew_leafs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_cluster)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::kick_leaf)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_connections_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_connections_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::leaf_report_ptr)
