// A replica's part in spreading leaders: lists its lead among the node's `movable_leads`, and hands
// it over when asked, unless that would disturb the group.
//
// Part of the stream's actor.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "actors/jetstream/handover/handover_core.hpp"
#include "actors/jetstream/handover/spread_core.hpp"
#include "actors/jetstream/stream/stream_role.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

class lead_offer {
public:
  lead_offer(const role_parts& stream, raft::group_member& member, handover_core& handover)
      : s_(stream), member_(member), handover_(handover) {}
  ~lead_offer() { withdraw(); }
  lead_offer(const lead_offer&) = delete;
  lead_offer& operator=(const lead_offer&) = delete;

  /// This replica steps down on request.
  void step_down() { owes_note_ = true; }
  void on_step_down_of_peer(raft::term_number term) { origin_.on_step_down(term); }
  /// In each turn, outside of matches and before a handover.
  void advance(bool is_serving);

private:
  void withdraw();
  void hand_over(raft::node_id to);

  role_parts s_;
  raft::group_member& member_;
  handover_core& handover_;
  lead_origin origin_{s_.setup.group->is_sound};
  std::uint64_t listed_as_ = 0;
  std::shared_ptr<std::atomic<raft::node_id>> wanted_; // while it is listed
  bool owes_note_ = false;
};

} // namespace troupe::jetstream
