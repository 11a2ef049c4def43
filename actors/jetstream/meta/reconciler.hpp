// Keeps this node's streams in line with the catalog: hands its changes to the manager, confirms
// removals and changes of peers to the meta leader, and offers it the streams that the catalog
// lacks.
//
// Part of the meta actor; lives as long as its `meta_replica`.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>

#include "actors/jetstream/meta/meta_replica.hpp"

namespace troupe::jetstream {

class reconciler {
public:
  reconciler(const meta_context& context, raft::domain_id domain, meta_replica& meta,
             call_port& calls);

  void advance();
  nanos next_due() const {
    return meta_.has_been_current() ? std::min(plan_at_, tell_at_) : nanos::max();
  }
  void on_outcome(const stream_outcome& outcome);
  /// The manager has started a stream by itself.
  void on_unlisted() { wants_unlisted_ = true; }
  /// The streams of a current catalog have been opened here once.
  bool has_applied_catalog() const { return has_applied_catalog_; }

private:
  void plan();
  void ask_for_offer();
  void prune_offer();
  void report_restart(const stream_assignment& stream, bool is_first_plan);
  void add_report(const stream_version& done);
  void tell_leader();
  bool has_offered() const;

  const meta_context& context_;
  raft::domain_id domain_;
  meta_replica& meta_;
  call_port& calls_;
  std::set<std::uint64_t> removing_;  // the manager has their tombstones
  std::set<std::uint64_t> removed_;   // while their tombstones name this node
  std::set<std::uint64_t> evacuated_; // the streams that bar this node from before its start
  std::optional<offer_call> offer_;   // until the catalog has its streams
  std::map<std::pair<std::string, std::string>, raft::log_index> reports_; // until entries change
  std::uint64_t offer_number_ = 0;
  nanos plan_at_ = nanos::max(), tell_at_ = nanos::max();
  bool awaits_offer_ = false, wants_unlisted_ = true, has_applied_catalog_ = false;
  bool is_departing_ = false; // as the manager knows it
  std::shared_ptr<void> alive_ = std::make_shared<char>();
};

} // namespace troupe::jetstream
