#include "actors/jetstream/meta/domain_report.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/advisory.hpp"

namespace troupe::jetstream {
namespace {

/// The port's address of the figures; no Raft group.
constexpr raft::group_id figures_group{UINT64_MAX};
constexpr std::chrono::seconds repeat_figures_after{1};

void note_figures(cluster_board& board, raft::node_id from,
                  const std::vector<stream_figures>& figures) {
  board.with_directory([&](stream_directory& all) {
    for (const stream_figures& one : figures)
      all.on_figures(from, one);
  });
}

void count_others(const std::string& name, const account_entry& account, storage_type kind,
                  const stream_directory& all) {
  bytes_by_tier here;
  for (const auto& [replicas, meter] : account.usage)
    if (const std::int64_t used = meter->of(kind).used; used > 0)
      here[replicas] = static_cast<std::uint64_t>(used);
  for (const auto& [replicas, meter] : account.usage)
    if (meter->of(kind).limit >= 0)
      meter->of(kind).others =
          bytes_of_others(replicas, !account.share.contains(""), here, all.elsewhere(name, kind));
}

} // namespace

domain_report::domain_report(const meta_setup& setup, raft::raft_port& port)
    : setup_(setup), port_(port) {
  port_.attach(figures_group, *this);
}

domain_report::~domain_report() { port_.detach(figures_group); }

void domain_report::exchange_figures() {
  cluster_board& board = *setup_.tools->board;
  std::map<raft::node_id, raft::incarnation> up;
  for (const raft::peer_state& peer : port_.peers())
    if (port_.is_up(peer.id)) up[peer.id] = peer.start;
  outbox_.set_peers(up);
  const std::vector<stream_figures> changed = board.take_posted();
  for (const stream_figures& one : changed)
    outbox_.put(one);
  note_figures(board, port_.self(), changed);
  if (const nanos now = port_.home().now(); now >= repeat_at_) {
    repeat_at_ = now + repeat_figures_after;
    note_figures(board, port_.self(), outbox_.repeat_some());
    board.forget_old_incidents(now);
  }
  for (const auto& [peer, start] : up) {
    const std::vector<stream_figures> due = outbox_.take(peer);
    if (due.empty()) continue;
    const std::string bytes = encode_fields(due, port_.level());
    const std::string_view part = bytes;
    port_.send(peer, raft::lane_number{}, figures_group, {&part, 1});
  }
  apply_usage();
  spread_leaders(up);
}

void domain_report::spread_leaders(const std::map<raft::node_id, raft::incarnation>& up) {
  std::unique_lock lock(setup_.local->mutex);
  const nanos delay = setup_.local->options.leader_spread_delay, now = port_.home().now();
  lock.unlock();
  if (!spread_.is_due(up, delay, now)) return;
  cluster_board& board = *setup_.tools->board;
  const auto all = board.with_directory([](const auto& streams) { return streams.entries(); });
  for (const auto& [stream, to] : spread_.plan(all, board.leads.streams(), now))
    board.leads.hand_over(stream, to);
}

bool domain_report::on_message(raft::node_id from, std::string_view body) {
  if (body.size() > figure_outbox::most_per_message * 2 * sizeof(stream_figures)) return false;
  const auto figures = decode_fields<std::vector<stream_figures>>(body);
  if (figures) note_figures(*setup_.tools->board, from, *figures);
  return figures.has_value();
}

void domain_report::apply_usage() const {
  const std::lock_guard lock(setup_.local->mutex);
  setup_.tools->board->with_directory([this](const stream_directory& all) {
    for (const auto& [name, account] : setup_.local->accounts)
      for (const storage_type kind : {storage_type::file, storage_type::memory})
        count_others(name, account, kind, all);
    if (setup_.cold) setup_.cold->board.set_bytes_elsewhere(all.objects_elsewhere());
  });
}

void domain_report::on_meta_group(const raft::group_member& member, observe::meta_snapshot& out) {
  const group_view group{member, port_, *setup_.tools};
  const leader_watch::event what = watch_leader(group, watch_);
  if (!member.is_leader()) {
    leader_since_.reset();
  } else if (what == leader_watch::event::new_leader) {
    leader_since_ = api_time::at(cluster_time());
    // nats-server names the leader by its peer id here.
    const auto members = [leader = raft::to_text(member.self()), replicas = all_replicas(group),
                          cluster = out.group.name](json_writer& w) {
      w.member("leader", leader);
      w.key("replicas");
      write_json(w, replicas);
      w.member("cluster", cluster);
    };
    setup_.front->advise(
        setup_.front->identity().system_account,
        {advisory_subject("DOMAIN.LEADER_ELECTED"), "domain_leader_elected", members});
  }
  out.counts_as_current = counts_as_current(group, out.is_voter && out.has_applied_catalog, grace_);
  out.member = snapshot_group(member, watch_, leader_since_);
}

} // namespace troupe::jetstream
