// Takes the `desk_order`s of a migration on one node, and passes them to the guards of all
// reactors. One move at a time; it ends by itself when its lease does.
//
// Thread: reactor 0, except where a member names another one.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/migrate/traffic_guard.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/session/migration_border.hpp"

namespace troupe::jetstream {

class traffic_desk : public std::enable_shared_from_this<traffic_desk> {
public:
  struct parts {
    std::shared_ptr<api_front> front;
    std::shared_ptr<const stream_tools> tools;
    std::shared_ptr<migration_border> border;
    std::function<void(const std::string&)> fetch_account;
  };

  traffic_desk(parts own, std::shared_ptr<const stream_catalog> local)
      : parts_(std::move(own)), local_(std::move(local)), reactors_(parts_.tools->hubs.size()) {}

  void open(routing::internal_client& listener);
  /// Ends a move under way.
  void close();

  /// On the gate's reactor. nullptr: the account has no guard from now on.
  void guard(api_gate& gate, const std::string& name, const routing::account_ptr& account);
  /// On the gate's reactor.
  void end_guards(api_gate& gate);

  /// Calls of the API for this stream have to wait.
  bool is_held(std::string_view account, std::string_view stream) const;
  /// A hold waits until the result has ended: keep it while nats-server carries out a change.
  std::shared_ptr<void> begin_change(const std::string& account, const std::string& stream);
  /// Any thread. A complete copy may yet join the catalog, and would lack the acks that nats-server
  /// confirms from now on.
  bool is_in_doubt(std::string_view account, std::string_view stream) const;

private:
  using order_ptr = std::shared_ptr<const desk_order>;
  using answer_to = std::function<void(const desk_answer&)>;
  using guard_task = std::function<void(traffic_guard&, desk_answer&)>;
  struct reactor_part {
    std::map<std::string, std::unique_ptr<traffic_guard>, std::less<>> guards;
    order_ptr watched; // also for an account that is loaded during the move
    bool is_holding = false;
  };

  void take(const order_ptr& order, const answer_to& answer);
  desk_answer prepare(const desk_order& order) const;
  desk_answer locate(const desk_order& order) const;
  void mute_old_consumers(const desk_order& order) const;
  void set_in_doubt(bool is_in_doubt);
  void forget_listed();
  void hold(const answer_to& answer);
  void fence(const answer_to& answer);
  void release(const order_ptr& order, const answer_to& answer);
  void end(bool has_moved, const answer_to& answer);
  /// Calls `then` with the sum of the answers, once the batches of those turns have left.
  void at_all_guards(const std::function<void(reactor_part&)>& first, const guard_task& task,
                     answer_to then);
  void on_alarm();
  routing::account_ptr account_named(std::string_view name) const;

  const parts parts_;
  const std::shared_ptr<const stream_catalog> local_;
  std::vector<reactor_part> reactors_; // each for its own thread
  routing::internal_client* listener_ = nullptr;
  std::uint64_t subscription_ = 0;
  std::optional<alarm_timer> alarm_;
  order_ptr move_; // its `watch`
  bool is_holding_ = false;
  nanos lease_ends_{};
  std::multiset<std::pair<std::string, std::string>> changes_; // account and stream
  mutable std::mutex doubt_mutex_;
  std::set<std::pair<std::string, std::string>> in_doubt_;
};

} // namespace troupe::jetstream
