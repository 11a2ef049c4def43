// A server's leaf connections: listens for them, owns them, and carries logins and reloads to
// `leaf_registry` and `leaf_remotes`.
//
// Pinned to the links' reactor. Ends after `stop`, once its connections are closed.
#pragma once

#include <caf/typed_actor.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/leaf/leaf_registry.hpp"
#include "actors/leaf/leaf_remotes.hpp"
#include "actors/links/link_listener.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/session/client_hub.hpp"

namespace troupe::leaf {

/// For what would hold up the reactor. Threads are made when they are needed.
struct leaf_threads {
  wait_pool dials{16, 65536}, handshakes{2, 16384}, logins{2, 4096};
};

struct leaf_parts {
  leaf_rules_ptr rules;
  int listener = -1; // a listening socket, taken over
  std::shared_ptr<node_context> node;
  links::link_directory_ptr directory;
  hub_handle hub;                  // of the same reactor
  leaf_threads* threads = nullptr; // outlives the actor
};

using leaf_handle = caf::typed_actor<
    // Runs a function on the actor's reactor: other threads reach its methods only so.
    caf::reacts_to<work_ptr>,
    // For /actorz.
    caf::replies_to<describe_query>::with<actor_report_ptr>>;

job_poster poster_for(leaf_handle actor);

class leaf_actor final : public pinned<leaf_handle::base>, private leaf_owner {
public:
  leaf_actor(caf::actor_config& cfg, leaf_parts parts);
  const char* name() const override { return "leafnodes"; }

  /// A connection from the listener, or from the WebSocket port after its upgrade.
  void adopt(std::unique_ptr<transport> socket, peer_address from);
  void apply(leaf_rules_ptr rules);
  /// Users or accounts may have changed: looks at each connection, a few in a turn.
  void renew_members() { renew_below_ = UINT64_MAX; }
  void on_cluster_change(const std::string& cluster, std::vector<std::string> peer_urls);
  /// No connection is accepted or dialed any more; those that are open stay.
  void stop_connecting();
  void stop();
  /// False: no connection has this id.
  bool kick(uint64_t id);

  observe::leaf_snapshot report() const;
  /// Adds the next slice of the link's subscriptions. False: there are no more.
  bool list_subscriptions(observe::leaf_link_snapshot& row);

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  // leaf_owner
  const leaf_info& self_info() const override { return info_; }
  void run_step(leaf_link& link, handshake_step step) override;
  void on_peer_judged(const peer_verdict& verdict) override;
  void on_login(leaf_link& link, const leaf_connect& who) override;
  void on_welcome(leaf_link& link) override;
  void on_news(leaf_link& link, const leaf_info& info) override { remotes_.on_news(link, info); }
  void on_end(leaf_link& link, closed_reason why) override;

  job_poster poster();
  leaf_link* link_of(uint64_t id);
  leaf_link& add_link(std::unique_ptr<transport> socket, leaf_origin origin,
                      const leaf_settings& settings);
  void start_dialed(leaf_remotes::remote& to, std::unique_ptr<transport> socket,
                    leaf_origin origin);
  void pursue_login(leaf_link& link, const auth_decision& decision);
  void on_verdict(uint64_t id, const auth_decision& decision);
  void update_info();
  void renew_some();
  actor_report_ptr describe();
  void arm();
  void on_timer(nanos now);

  leaf_parts parts_;
  links::link_listener listener_;
  leaf_registry registry_;
  leaf_remotes remotes_;
  std::map<uint64_t, std::unique_ptr<leaf_link>> links_;
  std::vector<std::unique_ptr<leaf_link>> over_; // until nobody can call them any more
  leaf_info info_;
  std::string cluster_;
  std::vector<std::string> peer_urls_;
  timer timer_;
  uint64_t renew_below_ = 0;               // connections with lower ids are yet to be renewed
  nanos retry_listener_at_ = nanos::max(); // never: nothing is accepted
  nanos sweep_at_ = nanos::max();
  bool stopping_ = false;
  nanos started_;
};

} // namespace troupe::leaf
