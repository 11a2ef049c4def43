#include "actors/jetstream/members/cluster_upgrade.hpp"

#include <chrono>

namespace troupe::jetstream {

void cluster_upgrade::run(const operator_order& order) {
  if (!meta_ || meta_->member().leader() == raft::node_id{})
    return order.done(error{errc::unavailable, "the server knows no meta leader"});
  if (order.what == operator_order::verb::raise_level)
    return call_leader(*meta_, [done = order.done](const call_reply& reply) {
      if (reply.outcome == call_outcome::done) return done(reply.response);
      done(error{errc::io_failed, "the meta leader has not answered; try again"});
    });
  if (!meta_->has_been_current() || meta_->catalog().nodes().empty())
    return order.done(error{errc::unavailable, "the server's catalog is not current; try again"});
  const auto begun = upgrade_run::begin(meta_->catalog(), meta_->view());
  if (!begun) return order.done(begun.error());
  runs_.emplace_back(*begun, order);
  on_view();
}

void cluster_upgrade::on_view() {
  std::erase_if(runs_, [this](const auto& one) {
    const auto outcome =
        meta_ ? one.first.step(meta_->catalog(), meta_->view())
              : result<std::string>(
                    error{errc::io_failed,
                          "the server's member of the meta group has failed: see its log"});
    if (outcome) one.second.done(*outcome);
    return outcome.has_value();
  });
  // The call may be repeated; the beats show its effect.
  if (meta_ && !runs_.empty()) call_leader(*meta_, [](const call_reply&) {});
}

void cluster_upgrade::call_leader(const meta_replica& meta, call_port::on_reply then) {
  constexpr std::chrono::seconds timeout{3};
  calls_.call(meta.member().leader(), level_call{}, context_.now() + timeout, std::move(then));
}

} // namespace troupe::jetstream
