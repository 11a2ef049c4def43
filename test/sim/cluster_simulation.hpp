// Whole clusters in one thread: starts, stops and parts the servers, and listens to their links.
// One seed decides everything.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "test/sim/deposed_leaders.hpp"
#include "test/sim/rare_paths.hpp"
#include "test/sim/simulated_server.hpp"

namespace troupe::test {

/// "nats://user:password@node3:6222", quoted for a configuration.
std::string url_of(size_t node, link_port port, const std::string& user);
/// The start of a block that listens at this port of the node: host and port.
std::string listening_at(size_t node, link_port port);
/// A cluster block with a login. `more`: further options.
std::string cluster_block(size_t node, const std::vector<size_t>& routes, const std::string& more);

class cluster_simulation final : public simulated_machine {
public:
  /// Without a number of reactors, each third seed has four, whose shards share their interest, and
  /// the others have two.
  cluster_simulation(caf::actor_system& actors, uint64_t seed, unsigned reactors = 0);
  ~cluster_simulation() override { shut_down(); }

  /// Returns the server's number. `config` is the text of its file, without the accounts.
  size_t add(const std::string& config, const std::string& accounts = "B {}");
  void start(size_t node);
  void stop(size_t node);
  /// Nothing more of its process is written or sent; the page cache survives. Also from within an
  /// event of that process. Nothing happens if the server is down.
  void kill(size_t node) { crash(node, false); }
  /// The disk keeps what was synced, also if the server is down. Peers hear of it after the start.
  void cut_power(size_t node);
  /// Lame duck mode, and the stop after `duration`. Its peers must stop advertising it.
  void retire(size_t node, nanos duration);
  /// Stops all servers and lets their reactors finish. No actor may be left then.
  void shut_down();
  /// Connections between the two are lost and cannot be made until `heal`.
  void part(size_t a, size_t b, bool may_leave_half_open = true);
  /// Silent and one-way: the bytes of `from` reach `to` only after `heal`, and dials fail.
  void stall(size_t from, size_t to);
  void heal();
  /// Connects at once, or fails.
  result<links::open_socket> dial(simulated_server& from, const std::string& address);

  std::vector<simulated_end*> open_ends(const simulated_server& of);
  /// Whether a route between the two was closed or half open at some time from `since` on.
  bool route_broke(const simulated_server& a, const simulated_server& b, nanos since) const;
  /// Keeps the first violation.
  void fail(std::string violation);
  /// A line with the time, if `is_logged`.
  void trace(std::string_view who, std::string_view text) const;

  caf::actor_system& system;
  const unsigned reactor_count;
  /// "s2_fast" or "off", for routes and leaf connections. Their lines cannot be read with the
  /// first.
  const std::string compression;
  std::function<void(simulated_server&)> on_started = [](simulated_server&) {};
  /// The server's node actor would stop it now. Without a handler that fails the run.
  std::function<void(size_t node, const std::string& why)> on_fatal;
  /// The dialer of a route has admitted it, or its INFO has reached the other server.
  std::function<void(size_t node, size_t peer)> on_admitted = [](size_t, size_t) {};
  /// Each line in the log of a process that is not dead.
  std::function<void(size_t node, config::log_level, std::string_view)> on_log;
  bool is_logged = false; // these lines go to standard error
  std::vector<std::string> configs;
  std::deque<simulated_host> hosts;
  std::vector<std::unique_ptr<simulated_server>> servers; // nullptr: it is down
  /// As nats-server, these close every connection for a place that has a route, without a look at
  /// either.
  std::vector<bool> is_stubborn;
  /// The inboxes that crossed a gateway behind a `_GR_` prefix: in a request, in a reply.
  std::set<std::string, std::less<>> prefixed_requests, prefixed_replies;
  nanos last_dial{};
  std::map<std::string, size_t> stream_leaders; // by name: how often a replica began to serve
  deposed_leaders deposed;
  path_counts paths;
  std::string fault;

private:
  void on_line(simulated_end& from, std::string_view line) override;
  void on_change(simulated_end& end) override;
  void log(config::log_level level, std::string_view text) override;
  void crash(size_t node, bool with_kernel);
  void on_introduction(simulated_end& from, std::string_view json);
  void note_prefix(std::string_view line);

  const size_t actors_before_;
  const bool is_traced_;
  std::vector<std::unique_ptr<simulated_server>> gone_;
  std::set<std::pair<size_t, size_t>> parted_;
  std::multimap<size_t, simulated_end*> unaware_; // of the power cut of that node
};

} // namespace troupe::test
