// Answers the monitoring pages from a running node: asks the reactors by message, adds what the
// process knows of itself. Its methods run on the threads that render pages.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "actors/main/process_survey.hpp"
#include "actors/node/node.hpp"
#include "actors/routing/account.hpp"
#include "http/monitor_source.hpp"
#include "http/status/peer_poll.hpp"

namespace troupe {

class monitor_bridge final : public http::monitor_source {
public:
  monitor_bridge(class node& n, int monitor_port);

  result<observe::node_snapshot> node(const http::accounts_request& accounts) override;
  result<std::vector<observe::reactor_snapshot>> reactors() override;
  result<observe::connections_snapshot> connections(const http::connections_request& q) override;
  result<observe::subs_snapshot> subscriptions(const http::subs_request& q) override;
  result<observe::cluster_snapshot> cluster(http::routed_interest what) override;
  result<observe::gateway_snapshot> gateways(http::routed_interest what) override;
  result<observe::leaf_snapshot> leafs(http::routed_interest what) override;
  result<observe::jetstream_snapshot_ptr> jetstream(const observe::jetstream_query& query) override;
  std::vector<observe::mqtt_account> mqtt(const observe::mqtt_query& query) override;
  result<observe::actor_snapshot> actors(bool with_connections) override;
  http::reload_outcomes reloads() override;
  uint64_t pinned_account_fails() override { return node_.unpinned_logins(); }
  observe::health_snapshot health(const http::health_request& q) override;
  http::process_facts process() override;
  std::map<std::string, std::string> ask_peers(const std::vector<std::string>& ids) override;
  void ask_system(const std::string& subject, const std::string& body,
                  std::chrono::nanoseconds timeout, const reply_handler& then) override;
  std::vector<observe::jetstream_peer> jetstream_peers() override;
  std::vector<std::string> second_jetstreams() override;
  observe::migration_progress migration() override;
  observe::busy_snapshot busy() override { return node_.busy(); }
  bool is_removed_from_jetstream() override;
  /// When these options take effect. Any thread.
  void note_certificates(const config::server_options& options);
  void set_monitor_port(int port) { monitor_port_ = port; }
  /// Passes a report of `troupe backup` to `backup_watch`. Waits for the disk.
  result<std::string> take_backup_report(int fd, const std::string& report);
  /// A request made the monitor throw: for /actorz. Any thread.
  void note_failure(const std::string& why);

private:
  /// Returns the folder of the store, or nothing if JetStream is off or does not answer.
  std::string store_directory() const;

  /// As `ask_system`, on the first of the subjects that has responders.
  void ask_first(const std::vector<std::string>& subjects, const std::string& body,
                 std::chrono::nanoseconds timeout, const reply_handler& then);
  std::vector<routing::account_ptr> accounts(const std::string& only) const;
  result<std::vector<observe::account_snapshot>> snapshots(const http::accounts_request& q);

  class node& node_;
  std::atomic<int> monitor_port_;
  observe::wall_time start_;
  http::peer_poll peers_;
  process_survey survey_;
  std::mutex mutex_;  // of what follows
  std::vector<http::certificate_facts> certificates_;
  uint64_t failures_ = 0;
  std::string last_failure_;
};

} // namespace troupe
