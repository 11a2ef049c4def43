#include "actors/jetstream/replica/wish_follower.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/jetstream/replica/missing_peers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {

wish_follower::wish_follower(stream_setup& stream, raft::group_member& member,
                             const raft::raft_port& port, replica_repair& repair)
    : stream_(stream), member_(member), port_(port), repair_(repair) {
  stream_.group->standing->write({});
  advance(0);
}

bool wish_follower::advance(std::uint64_t version) {
  const catalog_place& place = stream_.place;
  if (std::exchange(holders_version_, place.version) != place.version)
    member_.set_holders(place.holders);
  post_standing();
  if (member_.take_win_in_doubt() && is_lazy_stream(stream_.config))
    report_possible_loss(std::string(stream_.account->name()), stream_.config.name,
                         "syncs lazily, and goes on after a crash of most of its servers");
  std::optional<wish_step> step;
  if (place.wish && version == place.version && member_.is_leader()) step = next_step(*place.wish);
  member_.want_voters(step ? step->voters : std::vector<raft::node_id>{});
  if (place.wish) show(*place.wish, step);
  else stream_.facts.cluster->desired.reset();
  if (!step) return false;
  if (step->what == wish_step::phase::reached && reported_.lock() != place.wish) {
    reported_ = place.wish;
    place.wish->on_reached();
  }
  return step->what == wish_step::phase::handing_over;
}

wish_step wish_follower::next_step(const peer_wish& wish) {
  wish_input in{member_.self(), wish.wanted, stream_.place.holders, member_.members(),
                member_.members_at(member_.committed()) == member_.members()};
  in.are_files_checked = next_wish_step(in).what == wish_step::phase::checking
                         && repair_.verify(wish.shown.created.unix_ns());
  return next_wish_step(in);
}

desired_status wish_follower::status_of(const std::optional<wish_step>& step) const {
  const cluster_tools& tools = *stream_.tools->cluster;
  if (member_.leader() == raft::node_id{})
    return {"waiting for a leader" + missing_text(stream_.place.holders, port_, tools), "quorum"};
  if (!step) return {"waiting for the leader to take up the change", "meta"};
  const std::string names = name_list(step->awaited, tools);
  switch (step->what) {
  case wish_step::phase::blocked:
    return {"waiting for " + names + " to delete an earlier replica", "blocked"};
  case wish_step::phase::copying:
    return {"copying the stream to " + names + missing_text(step->awaited, port_, tools),
            "catchup"};
  case wish_step::phase::checking:
    return {"checking the files of the replica that stays", "membership"};
  case wish_step::phase::reached:
    return {"waiting for the meta leader to record the change", "meta"};
  default:
    return {"removing the other peers" + missing_text(stream_.place.wish->wanted, port_, tools),
            "membership"};
  }
}

void wish_follower::show(const peer_wish& wish, const std::optional<wish_step>& step) {
  desired_info& shown = stream_.facts.cluster->desired.emplace(wish.shown);
  shown.status = status_of(step);
  for (const raft::node_id node : wish.wanted)
    shown.replicas.push_back(
        {stream_.tools->cluster->name_of(node), !port_.is_up(node), raft::to_text(node)});
  std::ranges::sort(shown.replicas, {}, &desired_replica::name);
}

void wish_follower::post_standing() {
  stranded_board::standing now;
  if (member_.leader() == raft::node_id{}) now = standing_of(member_, port_, stream_.place.holders);
  if (repair_.hole() != storage::hole_kind::none) now.is_whole = false;
  if (std::exchange(posted_, now) != now) stream_.group->standing->write(now);
}

} // namespace troupe::jetstream
