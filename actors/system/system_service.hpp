// The system account of a node: answers requests on `$SYS.REQ`, and tells of connections, accounts,
// statistics and the end.
//
// Requests come to an internal client on reactor 0 and are answered on up to four threads, since they
// ask all reactors and wait: one that takes long delays no other. Replies go out through the internal
// client. What waits is bounded. Events of sessions are published on the session's own reactor, and built only where
// somebody listens.
//
// Made before the first reactor runs; lives as long as the node.
#pragma once

#include <caf/actor_system.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/auth/claims_requests.hpp"
#include "actors/observe/cluster_snapshot.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/routing/internal_client.hpp"
#include "actors/session/node_context.hpp"
#include "actors/session/session_events.hpp"
#include "actors/session/session_messages.hpp"
#include "actors/system/peer_watch.hpp"
#include "actors/system/system_json.hpp"
#include "actors/system/system_request.hpp"
#include "actors/workers/work_lane.hpp"
#include "protocol/compress/content.hpp"

namespace troupe {

class resolver_sync;

/// What the process around the node contributes. Called on the service's threads, several at a time.
struct system_hooks {
  struct usage {
    int64_t memory_bytes = 0;
    double cpu_percent = 0;
  };
  struct page_answer {
    std::string data;  // compact JSON
    int error_code = 0;
    std::string error;    // with a code
    bool silent = false;  // nothing is answered
  };
  /// A monitoring page by its name, "VARZ", for options in JSON. Not there: all are refused.
  std::function<page_answer(std::string_view page, std::string_view options)> page;
  std::function<usage()> measure;
  struct profile {
    std::string bytes;
    std::string error;  // not empty: why there are no bytes
  };
  /// A profile by its name, "heap"; `span` is for "cpu" alone, which takes that long.
  std::function<profile(std::string_view name, nanos span)> take_profile;
};

struct system_parts {
  caf::actor_system* system = nullptr;
  reactor* home = nullptr;
  std::shared_ptr<node_context> context;
  std::string server_id;
  unsigned reactors = 1;
  system_hooks hooks;
  /// Reads the configuration again and waits for the outcome.
  std::function<result<void>()> reload;
  bool has_links = false;  // of any kind, at the start
  std::function<result<observe::cluster_snapshot>()> routes;
  std::function<result<observe::gateway_snapshot>()> gateways;
  /// Closes the leaf connection with this id; false: there is none.
  std::function<bool(uint64_t)> kick_leaf;
  /// The totals of JetStream; they are nullptr while it is off.
  std::function<result<observe::jetstream_snapshot_ptr>()> jetstream;
  std::function<bool()> is_removed_from_jetstream = [] { return false; };
  /// The resolver of operator mode; nullptr without one.
  std::shared_ptr<claims_requests> claims;
};

class system_service final : public session_events,
                             public turn_hook,
                             public std::enable_shared_from_this<system_service> {
public:
  /// `account` is the system account.
  system_service(system_parts parts, routing::account_ptr account);
  ~system_service() override;

  /// Subscribes to the requests. Once the hubs are known, before reactors are driven.
  void open(std::vector<hub_handle> hubs);
  /// Any thread: the server has links from now on. False: it had some before.
  bool join_cluster();
  /// Any thread: requests to this ID, which signs callout requests, reach the server too.
  void add_alternate_id(const std::string& id);
  /// For whoever supervises it. After `open`.
  const routing::internal_handle& client() const { return client_.handle; }
  const peer_watch& peers() const { return peers_; }
  /// Any thread: tells that lame duck mode begins.
  void announce_lame_duck();
  /// Any thread: tells that the server stops, then calls `done` on reactor 0, when all reactors have
  /// been handed it. Nothing is told after it.
  void announce_shutdown(std::function<void()> done);
  /// Any thread: ends the internal client; it must be gone before the shards are.
  void end_client();
  /// Any thread but the service's own: no request is worked on any more when it returns.
  void close();

  // session_events
  void connected(const observe::connection_snapshot& client) override;
  void disconnected(const observe::connection_snapshot& client) override;
  void refused(const observe::connection_snapshot& client, closed_reason reason,
               routing::account& account, std::string_view why) override;
  void peer_link_invalid(const peer_verdict& verdict) override;
  void peer_rejected(const peer_verdict& verdict) override;
  void peer_judged_elsewhere(peer_verdict_ptr verdict) override;
  void account_changed(routing::account& account) override;
  // turn_hook
  void at_turn_end() override;

  /// Any thread: requests that wait, and those that are worked on.
  observe::queue_snapshot requests();
  /// Any thread: the JSON object by which this server introduces itself.
  std::string introduction() { return server_info_json(card(), mark()); }

private:
  /// A request under way.
  struct work {
    system_subject what;
    std::string account;  // of the subject
    std::string reply, body;
    content_encoding encoding = content_encoding::none;
    std::string client_info;  // the requester, as an import tells of it
    routing::producer_ref requester;
    request_options options;
  };
  // Anywhere.
  server_card card() const;
  message_mark mark() { return {seq_.fetch_add(1) + 1, observe::wall_now()}; }
  event_mark new_event();
  void answer(const std::string& to, std::string payload, content_encoding encoding = {});
  /// For what other servers check the numbers of: written when it is published, on reactor 0.
  void publish_in_order(const std::string& to,
                        std::function<std::string(const message_mark&)> write);
  bool is_clustered() const { return clustered_; }

  // On a session's reactor.
  bool wanted(std::string_view subject) const;
  observe::connection_snapshot with_tag(observe::connection_snapshot client) const;
  void trace_publish(std::string_view subject, std::string_view payload) const;
  void trace_request(const routing::internal_message& m) const;
  void publish_here(routing::account& to, std::string_view subject, std::string_view payload);
  void tell_account(routing::account& account);

  void subscribe(routing::internal_client& c);
  void subscribe_claims(routing::internal_client& c, bool of_full_resolver);
  // On reactor 0.
  void on_request(const routing::internal_message& m);
  void on_new_server();
  void on_tick(nanos now);
  void on_statsz(nanos now);
  /// Runs the job in the lane. A refusal or an exception is answered on `reply`, if there is one.
  void do_elsewhere(std::function<void()> job, const std::string& reply = {});
  static void tick_fired(void* self, nanos now);
  static void statsz_fired(void* self, nanos now);

  // On the service's threads.
  void serve(work& w);
  void serve_page(const work& w);
  void serve_profile(const work& w);
  void serve_account_info(const work& w);
  void serve_account_statz(const work& w);
  void serve_account_conns(const work& w);
  void serve_reload(const work& w);
  void serve_kick(const work& w);
  void serve_lame_duck(const work& w);
  void serve_user_info(const work& w);
  void serve_subscribers(const work& w);
  void serve_claims(const work& w);
  void send_statsz(const std::string& to);
  void reply(const work& w, std::string_view data);
  void refuse(const work& w, int code, std::string_view why, bool null_data = false);
  uint64_t count_subscribers(const std::string& account, const std::string& subject,
                             const std::string& queue);

  system_parts parts_;
  routing::account_ptr account_;
  routing::spawned_internal_client client_;
  std::vector<hub_handle> hubs_;
  std::string stats_subject_;
  wall_time started_;
  std::atomic<uint64_t> seq_{0};
  std::atomic<bool> silent_{false};
  std::vector<std::string> alternate_ids_;  // sorted; only on the reactor
  std::atomic<bool> clustered_{parts_.has_links};
  peer_watch peers_;
  std::shared_ptr<resolver_sync> resolver_;  // with a resolver of type full or cache
  bool serves_lookups_ = false;

  mutable std::mutex mutex_;  // of what follows
  nuid event_ids_;
  std::unordered_map<std::string, nanos> told_;  // account -> when its connections were last told

  timer tick_timer_;  // of reactor 0, as what follows
  timer statsz_timer_;
  nanos statsz_every_;
  nanos last_statsz_;
  std::vector<std::function<void()>> after_publish_;
  work_lane lane_{"system"};  // last: its jobs use the rest
};

} // namespace troupe
