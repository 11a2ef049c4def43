#include "actors/jetstream/handover/lead_offer.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/replica/replica_notes.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

void lead_offer::advance(bool is_serving) {
  if (std::exchange(owes_note_, false))
    for (const raft::peer_status& peer : member_.peers())
      member_.send_note(peer.node, encode_note(step_down_note{member_.term()}, member_.level()));
  if (member_.leader() != raft::node_id{}) origin_.on_leader(member_.term());
  if (!is_serving || handover_.successor() || !origin_.is_movable(member_.term()))
    return withdraw();
  if (wanted_) {
    if (*wanted_ != raft::node_id{}) hand_over(wanted_->exchange({}));
    return;
  }
  wanted_ = std::make_shared<std::atomic<raft::node_id>>();
  listed_as_ = s_.setup.place.id;
  s_.setup.tools->cluster->board->leads.add(
      listed_as_, [wanted = wanted_, send = s_.turns.to_stream()](raft::node_id to) {
        *wanted = to;
        send(take_turn{});
      });
}

void lead_offer::withdraw() {
  if (std::exchange(wanted_, nullptr)) s_.setup.tools->cluster->board->leads.remove(listed_as_);
}

void lead_offer::hand_over(raft::node_id to) {
  const std::vector<raft::peer_status> peers = member_.peers();
  const auto heir = std::ranges::find(peers, to, &raft::peer_status::node);
  if (heir == peers.end() || !heir->may_lead || heir->reluctant != raft::reluctance::none
      || !std::ranges::all_of(peers, &raft::peer_status::is_current) || s_.service.is_in_mid_work()
      || s_.service.sends_snapshot())
    return;
  log::info("{}: this replica hands the lead to {}, which leads fewer streams", label_of(s_.setup),
            s_.setup.tools->cluster->name_of(to));
  handover_.request(to);
}

} // namespace troupe::jetstream
