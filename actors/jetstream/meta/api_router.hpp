// Finds the node that can answer a request to the API, and waits for one for a bounded time.
//
// A stream's calls go to its leader, in the client's account and so behind its publishes. A node
// that does not lead after all routes the request again; none is repeated that may have had an
// effect. The answer comes back through this node, which gives its own if that one goes down.
// "Stream not found" is answered from a catalog that the meta leader has confirmed.
//
// Part of the meta actor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/meta/account_turns.hpp"
#include "actors/jetstream/meta/change_window.hpp"
#include "actors/jetstream/meta/meta_replica.hpp"

namespace troupe::jetstream {

/// A request on its way. It holds its place in the API's queue.
struct routed_request {
  routed_request(api_front& front, api_request_ptr taken, nanos now);
  ~routed_request() {
    leave_window();
    front.queue().leave(what.call, *request);
  }
  routed_request(const routed_request&) = delete;
  routed_request& operator=(const routed_request&) = delete;

  const std::string& account() const { return request->account->name(); }
  /// Only the first response counts.
  void respond(std::string response) const {
    if (!std::exchange(is_answered, true)) front.respond(request, std::move(response));
  }
  void refuse(const api_error& why) const { respond(error_response(what.call, why)); }
  void refuse(api_errc why) const { refuse(make_api_error(why)); }
  void leave_window() {
    if (const auto leave = std::exchange(on_leaving_window, nullptr)) leave(*this);
  }

  api_front& front;
  const api_request_ptr request;
  const api_subject what;
  nanos began;
  request_route route;
  mutable bool is_answered = false;
  unknown_fields strictness = unknown_fields::refused;
  std::uint64_t number = 0;   // in the order in which requests begin
  bool is_superseded = false; // by a later update of its stream through this node
  bool is_unserved = false;   // its time ran out at the meta group
  std::function<void(const routed_request&)> on_leaving_window;
};
using routed_ptr = std::shared_ptr<routed_request>;

class api_router {
public:
  /// `meta` is empty while the node has no domain.
  api_router(const meta_context& context, const std::optional<meta_replica>& meta, call_port& calls,
             api_front& front)
      : context_(context), meta_(meta), calls_(calls), front_(front) {}

  /// Runs `work` in the account's turn, which is now unless the actor is busy or the client has
  /// many changes under way. The request's time begins then, less a wait in which none was served.
  void begin_in_turn(const routed_ptr& r, std::function<void()> work);
  /// The same for a change at the meta leader. After a long wait the caller has to ask again.
  void decide_in_turn(const std::string& account, call_port::on_reply reply,
                      std::function<void(call_port::on_reply)> work);

  void to_stream(const routed_ptr& r);
  /// Calls `then` with the leader's reply once this node's catalog has its entry; else answers
  /// 10008. `may_repeat`: the call does no harm if the leader has carried it out before.
  /// The removal of this server is answered without `then`, since its entries may never arrive.
  void ask_leader(const routed_ptr& r, call_body call, bool may_repeat,
                  const call_port::on_reply& then);
  /// Tries `attempt` now and again and again, until it is true or the request's time is up.
  void await(const routed_ptr& r, std::function<bool()> attempt, std::function<void()> give_up);
  void pass(const routed_ptr& r, raft::node_id to, request_purpose purpose);

  raft::node_id meta_leader() const { return meta_ ? meta_->member().leader() : raft::node_id{}; }
  /// Only in a `then` of `ask_leader`, or while there is a `meta_leader`.
  const meta_catalog& catalog() const { return meta_->catalog(); }
  /// nullptr also while the node has no catalog.
  assignment_ptr find(std::string_view account, std::string_view stream) const {
    return meta_ ? meta_->catalog().find(account, stream) : nullptr;
  }
  /// An empty one while the node has no catalog.
  const stream_registry& registry_of(std::string_view account) const {
    static const stream_registry none;
    return meta_ ? meta_->catalog().account(account).registry : none;
  }
  /// False for a filter with a wildcard.
  bool has_stream_for(std::string_view account, const std::string& subject) const;
  /// A server that an operator has removed still votes in the meta group.
  bool is_any_server_departing() const;
  /// A node that is reachable and serves the stream, or none.
  raft::node_id leader_of(routing::account& in, const stream_assignment& stream) const;
  /// This node if it has a replica, else one of them that is up, or none.
  raft::node_id replica_of(const stream_assignment& stream) const;

  void advance();
  nanos next_due() const;
  /// Routes again or refuses the requests that are at a node which is down or has restarted.
  void on_peers();
  /// Answers the requests that have removed this server, before its JetStream ends.
  void confirm_own_removal();
  /// The node stops.
  void refuse_all();
  /// Returns whether private subjects of the account do not reach the node, so that requests take
  /// the system account.
  bool needs_detour(routing::account& in, raft::node_id node) const;

private:
  struct waiting {
    routed_ptr request;
    std::function<bool()> attempt;
    std::function<void()> give_up;
  };
  struct turn_job {
    routed_ptr request; // null for a call
    std::function<void()> work;
  };
  struct stream_search {
    bool is_asking = false;
    std::optional<raft::log_index> current_at; // the catalog is current once it has this entry
  };

  /// The error, with the names of those nodes that are down.
  api_error lacking(const routed_request& r, api_errc code,
                    std::span<const raft::node_id> nodes) const;
  bool removes_this_server(const routed_request& r) const;
  void await_own_removal(const routed_ptr& r, raft::log_index entry);
  void refuse_without_meta(const routed_ptr& r) const;
  void go_on_in_turn(const routed_ptr& r, std::function<void()> work);
  /// Makes `work` refuse if it begins late and the stream has changed since now.
  std::function<void()> unless_outdated(const routed_ptr& r, std::function<void()> work) const;
  void begin_with(nanos patience, turn_job job);
  void admit_from_window();
  void take_turns();
  /// Changes wait for their turn at the leader and barriers do not, so a barrier waits here.
  bool follows_open_change(const routed_request& r) const;
  void later(waiting what);
  /// Those that other nodes have not answered by then.
  void refuse_late(nanos now) const;
  void refuse_passed(const api_request_ptr& request) const;
  bool try_stream(const routed_ptr& r, const std::shared_ptr<stream_search>& search);
  void give_up_stream(const routed_ptr& r);
  void call_leader(const routed_ptr& r, const std::shared_ptr<const call_body>& call,
                   bool may_repeat, const call_port::on_reply& then);

  const meta_context& context_;
  const std::optional<meta_replica>& meta_;
  call_port& calls_;
  api_front& front_;
  std::vector<routed_ptr> own_removals_; // that the leader has committed
  std::multimap<nanos, waiting> waits_;
  account_turns<turn_job> turns_;
  // Shared, since requests can outlive the router.
  const std::shared_ptr<change_window<turn_job>> window_ =
      std::make_shared<change_window<turn_job>>();
  std::uint64_t last_number_ = 0;
  std::set<std::pair<std::string, std::uint64_t>> open_changes_; // account, request
};

} // namespace troupe::jetstream
