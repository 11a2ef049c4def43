// A whole cluster in one thread: the real cores of every server, over streams with delays, cuts and
// half-open ends. One seed decides everything.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/cluster/route_core.hpp"
#include "actors/cluster/topology_core.hpp"
#include "test/sim/simulated_reactors.hpp"

namespace troupe::test {

using cluster::route_slot;
using links::link_id;

class cluster_simulation;
class simulated_server;

/// A whole message as it is on the wire.
std::string bytes_of(const peer_message& line, std::string_view payload);

/// One end of a connection.
class simulated_end final : public links::server_link, public cluster::route_port {
public:
  simulated_end(simulated_server& server, link_id link);

  void send(std::string_view bytes) override;
  void close(closed_reason reason) override;
  void compress(compression_mode) override {}
  links::login_verdict authorize(const peer_connect& who) override {
    using links::login_verdict;
    return who.user == "route" ? login_verdict::accepted : login_verdict::refused;
  }
  void connected(const peer_connect& who) override;
  void introduce(const peer_info& who) override;
  void news(const peer_info& info) override;
  void answered() override;
  void change_interest(const peer_op& change) override;
  void deliver(const peer_op& message) override;
  bool send_message(const peer_message& line, std::string_view payload, buffer*,
                    const routing::producer_ref& from) override;
  void pause_for_link(reactor_index) override {}
  void pace(uint32_t, bool) override {}
  void log_error(std::string_view) override {}
  uint64_t random(uint64_t bound) override;

  link_id id() const { return id_; }
  cluster::route_core& core() { return core_; }
  void end(closed_reason why, std::string_view err) { core_.end(why, err); }
  void receive(std::string_view bytes);
  void read();
  /// Closes the connection at both ends, or only at this one: the other hears nothing more.
  void cut(bool half_open);

  cluster_simulation& world;
  simulated_server& server;
  simulated_end* other = nullptr;
  std::string held;
  nanos last_arrival{};
  nanos closed_at = nanos::max();
  bool open = true;
  bool admitted = false;
  bool accepted = false;
  bool mute = false; // what it sends is lost

private:
  link_id id_;
  cluster::route_core core_;
};

class simulated_server final : public cluster::topology_port {
public:
  simulated_server(cluster_simulation& world, size_t node, cluster::topology_settings settings);

  void dial(link_id link, const links::route_address& to) override;
  void admit(link_id link, const route_slot& slot) override;
  void close(link_id link, closed_reason why, std::string_view err) override;
  void probe(link_id link) override;
  void tell(link_id link, const peer_info& other) override;
  void rename_cluster(std::string_view) override {}
  void peers_changed() override {}
  void log_error(std::string_view) override {}
  uint64_t random(uint64_t bound) override;
  bool is_up() const;

  cluster_simulation& world;
  size_t node;
  cluster::topology_core core;
  simulated_reactors reactors;
  std::map<link_id, simulated_end*> ends;
};

class cluster_simulation : public event_queue {
public:
  cluster_simulation(caf::actor_system& actors, uint64_t seed)
      : event_queue(seed), system(actors) {}

  /// `settings` without identity: node n is "node<n>", reached at "node<n>:6222".
  size_t add(cluster::topology_settings settings, std::string gateway_name = {});
  void start(size_t node);
  void stop(size_t node);
  /// Stops all servers and lets their reactors finish. Has to come before the destructor.
  void shut_down();
  /// Connections between the two are lost and cannot be made until `heal`.
  void part(size_t a, size_t b);
  void heal() { parted.clear(); }

  void run_until(nanos end);
  bool are_parted(size_t a, size_t b) const { return parted.contains(std::minmax(a, b)); }
  void connect(size_t from, link_id link, const std::string& address);
  size_t open_connections() const;

  /// Nothing, or what is wrong with the cluster now that nobody disturbs it.
  std::string find_fault() const;

  /// Whether a route between the two was closed or half open at some time from `since` on.
  bool route_broke(const simulated_server& a, const simulated_server& b, nanos since) const;

  caf::actor_system& system;
  std::function<void(simulated_server&)> on_started;
  std::function<void(size_t node, size_t peer)> on_admitted;
  std::vector<cluster::topology_settings> settings;
  std::vector<std::string> gateway_names;
  std::vector<std::unique_ptr<simulated_server>> servers; // nullptr: it is down
  std::vector<std::unique_ptr<simulated_server>> gone;
  std::vector<std::unique_ptr<simulated_end>> ends; // the two of a connection behind each other
  std::set<std::pair<size_t, size_t>> parted;
  /// As nats-server, these close every connection for a place that has a route, without a look at
  /// either.
  std::vector<bool> is_stubborn;
  nanos last_dial{};

private:
  nanos next_deadline() const;
  void fire_deadlines();
  std::string fault_between(const simulated_server& a, const simulated_server& b) const;

  uint64_t incarnations_ = 0;
};

} // namespace troupe::test
