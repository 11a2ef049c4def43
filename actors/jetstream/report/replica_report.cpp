#include "actors/jetstream/report/replica_report.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/jetstream/consumer/activity_log.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/report/group_report.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "protocol/jetstream/consumer_rules.hpp"
#include "storage/consumer/consumer_replay.hpp"

namespace troupe::jetstream {
namespace {

/// "S-R3F-" and eight characters, as in nats-server.
std::string group_name_of(const stream_setup& stream) {
  constexpr std::string_view digits = "0123456789abcdefghijklmnopqrstuv";
  std::string name = "S-R" + std::to_string(stream.config.num_replicas)
                     + (stream.store.kind == storage::medium::memory ? "M-" : "F-");
  for (unsigned shift = 0; shift < 40; shift += 5)
    name += digits[(value(stream.group->id) >> shift) % digits.size()];
  return name;
}

} // namespace

replica_report::replica_report(const replica_parts& stream, const group_view& group,
                               const std::optional<storage::replica_files>& files)
    : s_(stream), group_(group), files_(files), grace_(s_.setup.group->is_sound),
      transit_(s_.setup.place.wish && s_.setup.place.wish->adds_this_node) {
  s_.setup.facts.describe_group = [this] { return describe(); };
  s_.setup.facts.on_consumer_created = [this](const std::string& name) {
    if (has_advisories(s_.service.consumers()->find(name)->config()))
      advisories_.add_new_consumer(name);
  };
  report_health();
}

replica_report::~replica_report() {
  s_.setup.facts.describe_group = nullptr;
  s_.setup.facts.on_consumer_created = nullptr;
}

// Events.

void replica_report::on_turn(bool is_serving) {
  if (!is_serving) leader_since_.reset();
  report_health();
  const leader_watch::event what = watch_leader(group_, watch_);
  if (what == leader_watch::event::quorum_lost)
    log::warn("JetStream cluster stream '{} > {}' has NO quorum, stalled", s_.setup.account->name(),
              s_.setup.config.name);
  if (what == leader_watch::event::quorum_lost || what == leader_watch::event::quorum_still_lost)
    advise_lost_quorum();
  s_.alarm.not_after(
      std::min({watch_.next_due(), grace_.next_due(), transit_.next_due(), distance_.next_due()}));
  advisories_.send_some(s_, group_);
}

void replica_report::on_lead() {
  leader_since_ = api_time::at(cluster_time());
  log::info("JetStream cluster new stream leader for '{} > {}'", s_.setup.account->name(),
            s_.setup.config.name);
  advisories_.begin(group_event::leader_elected);
  for (const auto& [name, consumer] : s_.service.consumers()->all())
    if (has_advisories(consumer.config())) advisories_.add_consumer(name);
}

void replica_report::advise_lost_quorum() {
  advisories_.begin(group_event::quorum_lost);
  for (consumer_info& one : stored_consumers())
    if (has_advisories(one.config)) advisories_.add_consumer(std::move(one.name));
}

/// In nats-server the others have no group.
bool replica_report::has_advisories(const consumer_config& config) const {
  return !config.direct && replicas_of(config, s_.setup.config) > 1;
}

void replica_report::set_hole(bool has_hole) {
  has_hole_ = has_hole;
  report_health();
}

void replica_report::on_repaired(std::uint64_t messages) const {
  group_.tools.board->on_repaired(
      {s_.setup.account->name(), s_.setup.config.name, messages, s_.turns.home().now()});
}

void replica_report::on_scrubbed(std::uint64_t bytes) const {
  group_.tools.board->count(&observe::replication_counters::scrubbed_bytes, bytes);
}

// State.

/// The change is a repair then, and the group does need its new replica.
bool replica_report::lacks_former_peer() const {
  const auto is_down = [this](raft::node_id node) {
    return node != group_.member.self() && !group_.port.is_up(node);
  };
  return s_.setup.place.wish && std::ranges::any_of(s_.setup.place.wish->origin, is_down);
}

commit_distance::state replica_report::measure_distance() {
  const raft::group_member& member = group_.member;
  if (member.is_current())
    return distance_.step(member.progress_of_leader().commit, member.applied().index,
                          group_.port.home().now());
  distance_ = {};
  return commit_distance::state::unknown;
}

void replica_report::report_health() {
  const raft::group_member& member = group_.member;
  const commit_distance::state distance = measure_distance();
  const bool is_near = distance == commit_distance::state::near;
  const bool lags =
      member.is_receiving() || member.needs_transfer() || (member.is_current() && !is_near);
  std::string_view trouble;
  if (has_hole_) trouble = observe::hole_trouble;
  else if (lags) trouble = observe::catch_up_trouble;
  else if (member.leader() == raft::node_id{}) trouble = "group has no leader";
  else if (member.is_in_doubt()) trouble = "replica is in doubt";
  else if (!member.is_current()) trouble = "group node unhealthy";
  const transit_grace::standing found{.is_current = trouble.empty(),
                                      .is_voter = member.members().is_voter(member.self()),
                                      .is_changing = s_.setup.place.wish != nullptr};
  const bool is_in_transit = transit_.step(found, group_.port.home().now()) && !has_hole_
                             && !is_blocked_ && !lacks_former_peer();
  const bool is_ready = !has_hole_ && distance != commit_distance::state::far;
  if (counts_as_current(group_, is_ready, grace_, is_near)) trouble = {};
  if (is_blocked_ && !has_hole_) trouble = "its server has no room for more messages";
  if (trouble == trouble_ && is_in_transit == is_in_transit_) return;
  trouble_ = trouble;
  is_in_transit_ = is_in_transit;
  s_.setup.manager->set_replica_trouble(trouble, is_in_transit);
}

cluster_info replica_report::describe() const {
  cluster_info out = s_.setup.facts.cluster.value_or(cluster_info{});
  out.leader.clear();
  out.raft_group = group_name_of(s_.setup);
  out.leader_since = leader_since_;
  out.system_account = true;
  out.traffic_account = group_.tools.system_account;
  describe_members(group_, out);
  return out;
}

std::shared_ptr<const observe::group_snapshot>
replica_report::snapshot(const observe::transfer_position& transfer) const {
  auto out = snapshot_group(group_.member, watch_, leader_since_);
  out->transfer = transfer;
  return out;
}

std::vector<consumer_info> replica_report::stored_consumers() const {
  std::vector<consumer_info> out;
  if (!files_) return out;
  const api_time asked = api_time::at(cluster_time());
  const storage::log_content stored = files_->content();
  const activity_log activities(nullptr, stored);
  for (const storage::stored_consumer& one : stored.consumers) {
    auto config = read_consumer_config(one.config);
    if (!config || config->direct) continue;
    consumer_info& info = out.emplace_back();
    const storage::consumer_state& state = one.state;
    info.stream_name = s_.setup.config.name;
    info.name = one.name;
    info.created = api_time::at(one.created);
    info.config = std::move(*config);
    info.delivered =
        shown_position(state.delivered, activities.last(one.number, activity::delivery));
    info.ack_floor = shown_position(state.ack_floor, activities.last(one.number, activity::ack));
    info.num_ack_pending = std::ranges::count_if(
        state.pending, [](const storage::pending_message& m) { return m.time > 0; });
    info.num_redelivered =
        std::ranges::count_if(state.pending, [](const storage::pending_message& m) {
          return m.time == 0 || m.deliveries > 1;
        });
    info.cluster = cluster_of_consumer(s_.setup, info.config);
    info.ts = asked;
  }
  std::ranges::sort(out, {}, &consumer_info::name);
  return out;
}

std::int64_t count_direct_consumers(const storage::consumer_log& log) {
  std::int64_t count = 0;
  // No text of a user matches: its quotes are escaped, and metadata has no booleans.
  log.visit_consumers([&](const storage::stored_consumer& one) {
    if (one.config.find(R"("direct":true)") != std::string::npos) ++count;
  });
  return count;
}

} // namespace troupe::jetstream
