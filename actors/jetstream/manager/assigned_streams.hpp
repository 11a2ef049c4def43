// Takes the meta actor's orders: hands the catalog's entries to the slots of their streams, has the
// domain's files written, and answers questions about this node's streams.
//
// Thread: the manager's.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/jetstream/manager/domain_files.hpp"
#include "actors/jetstream/manager/stream_supervisor.hpp"

namespace troupe::jetstream {

struct plan_listener {
  /// Any thread; leads to `on_files_done`.
  std::function<void(order_result_ptr)> on_written;
  /// Follows each assignment or removal of a stream.
  std::function<void(const std::string& account, const std::string& name)> on_assigned;
  /// The slots have the orders of a plan; see `apply_plan`.
  std::function<void(bool is_departing)> on_plan;
};

class assigned_streams {
public:
  /// Waits for the disk.
  assigned_streams(const manager_parts& parts, stream_supervisor& supervisor,
                   plan_listener listener);

  void take(const numbered_order_ptr& order);
  void on_files_done(const order_result_ptr& done);
  bool is_idle() const { return writing_ == 0; }
  /// Ends its thread, once it is idle.
  void stop() { lane_.stop(); }

private:
  void write_files(const numbered_order_ptr& order);
  void apply(std::uint64_t number, const apply_plan& plan);
  void assign(const assignment_ptr& stream, const apply_plan& plan, const continuation& then);
  void report_outcome(stream_outcome outcome, const result<void>& how) const;
  void drop_leftover_groups(const apply_plan& plan);
  void offer(std::uint64_t number, const offer_streams& order);
  void offer_unlisted(std::uint64_t number, const offer_streams& order);
  void offer_busy_streams_later();
  void note_failed_order(const std::string& account, const std::string& name);
  bool has_missed_deletion(const stream_entry& stream, raft::domain_id domain) const;
  bool is_offered(const stream_entry& stream, raft::domain_id domain) const;
  offer_call offer_with(const std::map<std::uint64_t, std::uint64_t>& last,
                        raft::domain_id domain) const;
  void report(std::uint64_t number, const report_call& wanted);
  void answer(std::uint64_t number, order_outcome outcome) const;

  const manager_parts& parts_;
  stream_catalog& catalog_;
  stream_supervisor& supervisor_;
  const plan_listener listener_;
  std::size_t writing_ = 0;
  std::set<std::uint64_t> left_to_plans_; // unlisted streams that an order has failed to remove
  std::set<std::pair<std::string, std::string>> to_offer_; // once their orders are done
  std::vector<raft::group_id> logged_groups_;              // at the start
  std::uint64_t raising_ = 0;           // the order that stores a new level, or 0
  std::deque<numbered_order_ptr> held_; // until then: a stream may need that level
  domain_files files_{parts_};
  work_lane lane_{"catalog"}; // last: its jobs use the rest
};

} // namespace troupe::jetstream
