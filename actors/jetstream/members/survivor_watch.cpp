#include "actors/jetstream/members/survivor_watch.hpp"

#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "actors/jetstream/replica/missing_peers.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

namespace {

constexpr std::chrono::seconds survivor_round{1}, survivor_call_timeout{3}, absent_after{10};
/// A look lists all replicas of a node, so streams that keep waiting get one in so many rounds.
constexpr unsigned rounds_per_idle_look = 5;

} // namespace

void survivor_watch::advance() {
  if (open_calls_ > 0 || context_.now() < next_round_) return;
  next_round_ = context_.now() + survivor_round;
  std::vector<assignment_ptr> streams;
  if (meta_ && meta_->member().is_established())
    streams = streams_leaving(meta_->catalog(), absent_nodes());
  else down_since_.clear();
  idle_rounds_ = streams == streams_ ? idle_rounds_ + 1 : 0;
  streams_ = std::move(streams);
  if (streams_.empty()) {
    earlier_.clear();
    latest_.clear();
  } else if (idle_rounds_ < rounds_per_idle_look || idle_rounds_ % rounds_per_idle_look == 0) {
    look();
  }
}

// A lost node may run a catalog of its own, so its streams are left to the operator.
std::vector<raft::node_id> survivor_watch::absent_nodes() {
  const meta_catalog& catalog = meta_->catalog();
  std::vector<raft::node_id> out;
  for (const auto& [id, node] : catalog.nodes()) {
    if (context_.port.is_up(id) || catalog.role_of(id) == node_role::lost) {
      down_since_.erase(id);
      continue;
    }
    const nanos since = down_since_.try_emplace(id, context_.now()).first->second;
    if (catalog.is_gone(id) || context_.now() - since >= absent_after) out.push_back(id);
  }
  return out;
}

void survivor_watch::look() {
  earlier_ = std::exchange(latest_, {});
  std::set<raft::node_id> nodes;
  for (const assignment_ptr& stream : streams_)
    for (const raft::node_id node : stream->peers)
      if (context_.port.is_up(node)) nodes.insert(node);
  open_calls_ = nodes.size();
  for (const raft::node_id node : nodes)
    calls_.call(node, standings_call{}, context_.now() + survivor_call_timeout,
                [this, node](const call_reply& reply) {
                  for (const auto& [group, standing] : standings_in(reply))
                    latest_[group][node] = standing;
                  if (--open_calls_ == 0) decide();
                });
}

void survivor_watch::decide() {
  if (!meta_ || !meta_->member().is_established()) return;
  const survival_plan plan =
      plan_survival(meta_->catalog(), streams_, absent_nodes(), earlier_, latest_);
  if (plan.call.streams.empty() && plan.call.pairs.empty()) return;
  std::vector<assignment_ptr> at_risk;
  for (const assignment_ptr& stream : streams_)
    if (plan.lossy.contains(stream->id)) at_risk.push_back(stream);
  const auto report = [this, lossy = plan.lossy, at_risk](const call_reply& reply) {
    if (reply.outcome == call_outcome::unknown) // the rescue may still be committed
      for (const assignment_ptr& stream : at_risk)
        report_possible_loss(stream->account, stream->name,
                             "may go on without a server that is down");
    for (const stream_assignment& stream : reply.streams) {
      const std::string how =
          "goes on from the replica of " + name_list(stream.peers, context_.tools);
      if (lossy.contains(stream.id))
        report_possible_loss(stream.account, stream.name, how + ", without a server that is down");
      else log::info("Stream {} {}, which has all confirmed messages", stream.label(), how);
    }
  };
  calls_.call(context_.port.self(), plan.call, context_.now() + survivor_call_timeout, report);
}

} // namespace troupe::jetstream
