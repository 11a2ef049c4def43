// Decides on the life of the stream of one name on this node. It takes orders in their sequence,
// from requests, from the cluster's catalog and from supervision, and turns each into steps. One
// step is in flight at a time.
//
//   absent -> creating -> restoring -> creating -> running      a restore
//   absent -> creating -> opening -> running, held or offline
//   running -> changing, regrouping, or opening after a failure -> running or offline
//   running -> closing -> closed -> opening
//   any -> removing -> absent, or offline if the files stay
//
// Files are deleted on a request, on a tombstone, once the catalog has this node as leaving, or
// once it has the heir of an imported copy. Any other stream that it does not want here is
// quarantined.
//
// Pure. Between orders `stream()` is its whole state.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "actors/jetstream/manager/slot_orders.hpp"

namespace troupe::jetstream {

struct slot_setting {
  bool may_open = false;          // the account has JetStream
  raft::node_id self{};           // none: the node cannot join a JetStream cluster
  std::chrono::nanoseconds now{}; // steady
};

struct slot_note {
  bool is_error = true;
  std::string text;
};

class slot_core {
public:
  /// Nothing: a step is in flight, or there is no order.
  using effect = std::variant<std::monostate, slot_step, slot_outcome>;

  explicit slot_core(local_stream stream) : stream_(std::move(stream)) {}

  /// An assignment replaces one that waits last, and shares its outcome with it.
  void submit(std::uint64_t ticket, slot_order order);
  effect next(const slot_setting& setting);
  void on_step(const step_result& done);

  local_stream stream() const;
  /// The one whose step is in flight.
  const slot_order& order() const { return orders_.front().order; }
  bool is_idle() const { return orders_.empty(); }
  /// An assignment or a tombstone is not done yet.
  bool follows_catalog() const;
  /// Since the last call; a successor may have the name by now.
  bool take_was_removed() { return std::exchange(was_removed_, false); }
  /// For the log.
  std::vector<slot_note> take_notes() { return std::exchange(notes_, {}); }

private:
  struct waiting_order {
    slot_order order;
    std::vector<std::uint64_t> tickets;
  };
  enum class stage : std::uint8_t { planning, concluding, done };
  /// Of the first order.
  struct progress {
    stage at = stage::planning; // once `steps` is empty
    std::deque<slot_step> steps;
    result<void> how;
    bool is_in_flight = false;
    bool is_tentative = false; // a failure removes the stream
    bool opens = false;        // at the end, also after a failure
  };

  void plan(const slot_orders::settle&) {}
  void plan(const slot_orders::open&);
  void plan(const slot_orders::close&);
  void plan(const slot_orders::create& order);
  void plan(const slot_orders::end_restore& order);
  void plan(const slot_orders::update& order);
  void plan(const slot_orders::remove&);
  void plan(const slot_orders::quarantine& order);
  void plan(const slot_orders::restart& order);
  void plan(const slot_orders::assign& order);
  void plan(const stream_tombstone& order);
  void plan(const hand_over_copy&);
  void plan(const release_copy& order);
  void plan_quarantine(const std::string& reason);
  void plan_leaving(const stream_assignment& stream);
  void plan_replica(const slot_orders::assign& order);
  /// True: the steps change the stream so much that the order is planned again.
  bool plan_alignment(const slot_orders::assign& order);
  void plan_opening();
  void plan_drop(std::uint64_t group, bool may_fail);
  void conclude();
  /// Its tombstone waits. The cluster may have given its subjects away, so it must not start.
  bool is_deleted(std::uint64_t id) const;
  slot_step& add(step_kind kind) { return now_.steps.emplace_back(slot_step{kind, stream_.meta}); }

  /// The result of a step that needs neither the disk nor the actor.
  std::optional<step_result> shortcut(const slot_step& step) const;
  std::optional<error> obstacle() const;
  void on_success(const slot_step& step, const step_result& done);
  void on_failure(const slot_step& step, const error& why);
  void set_state(slot_state state);
  void set_offline(const error& why);
  void forget();
  void note(const std::string& text, bool is_error = true);
  bool is(slot_state state) const { return stream_.state == state; }

  local_stream stream_; // with a state of those between orders
  slot_setting setting_;
  std::deque<waiting_order> orders_;
  progress now_;
  std::vector<slot_note> notes_;
  bool was_removed_ = false;
};

} // namespace troupe::jetstream
