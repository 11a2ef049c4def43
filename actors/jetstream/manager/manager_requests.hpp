// Answers the requests to the API that no running stream has taken. Those of one account are served
// in their order, each after the account's earlier changes; accounts take turns. A request that a
// cluster's router has passed waits only for its own stream.
//
// Thread: the manager's.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/backup/backup_service.hpp"
#include "actors/jetstream/manager/account_switch.hpp"

namespace troupe::jetstream {

/// The account's next request is due. As a message it stands behind those of other accounts.
struct account_turn {
  std::string account;
};

class manager_requests {
public:
  /// `to_manager` leads to `on_turn`.
  manager_requests(const manager_parts& parts, stream_supervisor& supervisor,
                   account_switch& accounts, backup_service& backups,
                   std::function<void(account_turn)> to_manager)
      : parts_(parts), catalog_(*parts.catalog), supervisor_(supervisor), accounts_(accounts),
        backups_(backups), to_manager_(std::move(to_manager)) {}

  void take(const api_request_ptr& request);
  void on_turn(const account_turn& turn);
  /// The node joins a cluster: the requests that have not begun go back to its router.
  void on_joining() { ++joinings_; }
  /// From now on requests go back to the router, or are refused.
  void stop() { is_stopped_ = true; }
  bool is_idle() const { return lanes_.empty(); }

private:
  struct call {
    api_request_ptr request;
    api_subject what;
    unsigned joinings = 0; // at its arrival
    account_entry* of = nullptr;
    bool holds_lane = false, has_ended = false;

    const std::string& account() const { return request->account->name(); }
    bool is_routed() const { return request->route.deadline != nanos{}; }
  };
  using call_ptr = std::shared_ptr<call>;

  /// Each of these ends the call, now or later.
  void serve(const call_ptr& c);
  void serve_account(const call_ptr& c);
  void serve_system(const call_ptr& c);
  void serve_routed(const call_ptr& c);
  void pass_to_stream(const call_ptr& c);
  void give_back(const call_ptr& c);
  void describe(const call_ptr& c, const stream_entry& stream,
                std::string (*response_of)(const stream_info&));
  void create(const call_ptr& c);
  /// `has_checked`: the consumers fit the new `consumer_limits`.
  void update(const call_ptr& c, bool has_checked);
  void on_configured(const call_ptr& c, const slot_result& done);
  void remove(const call_ptr& c);
  void list(const call_ptr& c);
  void purge_account(const call_ptr& c);

  /// Wraps a continuation, so that an exception ends the call.
  template <class F>
  auto guarded(const call_ptr& c, F work);
  /// No response: a stream, a backup or a router has taken the request over.
  void end(const call_ptr& c, std::optional<std::string> response = std::nullopt);
  void refuse(const call_ptr& c, const api_error& why) {
    end(c, error_response(c->what.call, why));
  }
  void refuse(const call_ptr& c, api_errc why) { refuse(c, make_api_error(why)); }
  void advance_lane(const std::string& account);

  const manager_parts& parts_;
  stream_catalog& catalog_;
  stream_supervisor& supervisor_;
  account_switch& accounts_;
  backup_service& backups_;
  std::function<void(account_turn)> to_manager_;
  std::map<std::string, std::deque<call_ptr>> lanes_; // the first of each is due or being served
  unsigned joinings_ = 0;
  bool is_stopped_ = false;
};

} // namespace troupe::jetstream
