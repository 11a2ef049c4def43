// Reports of the node as a whole: its member of the meta group, and the figures of its streams,
// which it exchanges with the other nodes so that an account's limits hold for the cluster. It
// spreads leaders by them.
//
// Part of the meta actor.
#pragma once

#include <optional>
#include <string_view>

#include "actors/jetstream/handover/spread_core.hpp"
#include "actors/jetstream/meta/meta_actor.hpp"
#include "actors/jetstream/report/figure_outbox.hpp"
#include "actors/jetstream/report/group_report.hpp"

namespace troupe::jetstream {

class domain_report final : private raft::port_receiver {
public:
  domain_report(const meta_setup& setup, raft::raft_port& port);
  ~domain_report();
  domain_report(const domain_report&) = delete;
  domain_report& operator=(const domain_report&) = delete;

  /// At the pace of the beats, outside of matches.
  void exchange_figures();
  /// At that pace too, and when the leader has changed. Completes `out`.
  void on_meta_group(const raft::group_member& member, observe::meta_snapshot& out);

private:
  bool on_message(raft::node_id from, std::string_view body) override;
  void on_peers() override {}
  void apply_usage() const;
  void spread_leaders(const std::map<raft::node_id, raft::incarnation>& up);

  const meta_setup& setup_;
  raft::raft_port& port_;
  figure_outbox outbox_;
  spread_core spread_{port_.self()};
  leader_watch watch_;
  election_grace grace_{false};
  std::optional<api_time> leader_since_;
  nanos repeat_at_{};
};

} // namespace troupe::jetstream
