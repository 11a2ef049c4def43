#include "actors/jetstream/report/group_advisories.hpp"

#include <utility>

#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/report/group_report.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "protocol/jetstream/advisory.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {

void group_advisories::begin(group_event event) {
  event_ = event;
  queue_.assign(1, queued{});
  sent_ = 0;
}

void group_advisories::add_consumer(std::string name) { queue_.push_back({std::move(name), {}}); }

void group_advisories::add_new_consumer(std::string name) {
  queue_.push_back({std::move(name), this_turn});
}

void group_advisories::send_some(const replica_parts& stream, const group_view& group) {
  constexpr std::size_t per_turn = 128;
  if (queue_.empty()) return;
  const raft::group_member& member = group.member;
  for (auto at = queue_.rbegin(); at != queue_.rend() && at->after == this_turn; ++at)
    at->after = member.last().index;
  const bool is_true = event_ == group_event::leader_elected ? member.is_leader()
                                                             : member.leader() == raft::node_id{};
  if (!is_true) sent_ = queue_.size();
  for (std::size_t n = 0; sent_ < queue_.size() && queue_[sent_].after <= member.committed(); ++n) {
    if (n == per_turn) return stream.turns.next_turn();
    send(stream, group, queue_[sent_++].consumer);
  }
  queue_.erase(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(sent_));
  sent_ = 0;
  if (queue_.empty()) queue_.shrink_to_fit();
}

void group_advisories::send(const replica_parts& stream, const group_view& group,
                            const std::string& consumer) const {
  const stream_setup& setup = stream.setup;
  const bool is_elected = event_ == group_event::leader_elected;
  const std::string subject =
      advisory_subject(std::string(consumer.empty() ? "STREAM." : "CONSUMER.")
                           + (is_elected ? "LEADER_ELECTED" : "QUORUM_LOST"),
                       setup.config.name, consumer);
  std::string id;
  const std::int64_t time = cluster_time();
  for (const routing::account_ptr& in : {setup.account, group.tools.board->system_account()}) {
    if (!in) continue;
    // The stream's own bus may hold its output.
    stream_bus bus(stream.bus.stream(), *in, stream.turns, stream.bus.id());
    if (!bus.has_interest(subject)) continue;
    if (id.empty()) id = nuid{}.next();
    const std::string type = std::string(consumer.empty() ? "stream_" : "consumer_")
                             + (is_elected ? "leader_elected" : "quorum_lost");
    const auto members = [&](json_writer& w) {
      if (in != setup.account) w.member("account", setup.account->name());
      w.member("stream", setup.config.name);
      w.member_if("consumer", consumer);
      if (is_elected) w.member("leader", group.tools.name_of(group.member.self()));
      w.key("replicas");
      write_json(w, all_replicas(group));
    };
    bus.post({subject, {}, write_advisory({type, id, time, setup.facts.domain}, members)});
    bus.flush_notices();
  }
}

} // namespace troupe::jetstream
