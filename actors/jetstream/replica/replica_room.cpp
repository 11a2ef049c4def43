#include "actors/jetstream/replica/replica_room.hpp"

#include <algorithm>

#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/stream/stream_service.hpp"
#include "actors/observe/logger.hpp"
#include "storage/disk_reserve.hpp"

namespace troupe::jetstream {

replica_room::replica_room(const role_parts& stream, raft::group_member& member,
                           const raft::raft_port& port)
    : s_(stream), member_(member), port_(port) {
  if (const auto& volume = s_.core.usage().server().volume) owed_.emplace(volume->owed);
  member_.set_admission([this](std::string_view entry) {
    count_owed();
    return core_.admits(budget(), own_bytes(), static_cast<std::int64_t>(member_.unapplied_bytes()),
                        entry);
  });
}

replica_room::~replica_room() { member_.set_admission(nullptr); }

void replica_room::count_owed() {
  if (owed_) owed_->set(member_.unlogged_bytes() + member_.unapplied_bytes());
}

bool replica_room::is_disk_full() const {
  return is_on_disk() && (is_log_full_ || s_.setup.tools->reserve->is_full());
}

node_budget replica_room::budget() const {
  const storage_meter& meter = s_.core.usage().server();
  node_budget out;
  if (const std::int64_t limit = meter.limit; limit >= 0) {
    out.limit = std::min(limit, node_budget::endless);
    out.limit_room = out.limit - meter.used;
  }
  if (meter.volume) {
    out.headroom = meter.volume->headroom();
    out.volume_room = meter.volume->room();
  }
  out.is_disk_full = is_disk_full();
  return out;
}

std::int64_t replica_room::own_bytes() const {
  return static_cast<std::int64_t>(s_.core.store().totals().bytes);
}

stream_figures replica_room::reported() const {
  return s_.setup.tools->cluster->board->with_directory(
      [this](const stream_directory& all) { return all.figures_of(s_.setup.place.id); });
}

bool replica_room::others_suffice() const {
  const raft::membership& members = member_.members();
  const auto able = std::ranges::count_if(members.voters, [this](raft::node_id node) {
    const raft::peer_state* peer = node != member_.self() ? port_.peer(node) : nullptr;
    if (peer == nullptr || !peer->is_up) return false;
    return node == member_.leader()
           || !(is_on_disk() ? peer->facts.is_disk_full : peer->facts.is_memory_full);
  });
  return !members.is_voter(member_.self()) || 2 * able > std::ssize(members.voters);
}

void replica_room::begin_turn(bool is_log_full, bool has_failed) {
  is_log_full_ = is_log_full;
  count_owed();
  core_.on_turn(budget(), member_.progress_of_leader(), s_.turns.home().now());
  if (member_.is_leader()) lead();
  else follow(has_failed);
  s_.service.set_awaits_successor(core_.awaits_successor());
  s_.alarm.not_after(core_.next_due());
}

void replica_room::follow(bool has_failed) {
  const bool has_leader = member_.leader() != raft::node_id{};
  const auto cold_bytes = static_cast<std::int64_t>(s_.core.store().cold_totals().bytes);
  room_core::follower_view view{.own_bytes = own_bytes() - cold_bytes,
                                .last = member_.last().index,
                                .declines = has_leader && member_.declines_entry(),
                                .has_failed = has_leader && has_failed,
                                .copies = member_.needs_transfer()};
  if (view.declines || is_at_limit() || is_disk_full()) {
    const stream_figures figures = reported();
    view.leader_bytes = static_cast<std::int64_t>(
        std::min<std::uint64_t>(figures.local_bytes(), node_budget::endless));
    view.has_report = figures.is_served;
    view.has_lagging_voter = member_.has_log() && member_.has_lagging_voter();
    view.others_suffice = others_suffice();
  }
  if (core_.follow(view)) member_.begin_receiving();
  const nanos now = s_.turns.home().now();
  if (!core_.is_blocked() || now < warn_at_) return;
  warn_at_ = now + std::chrono::minutes{10};
  log::warn("{}: this replica falls behind, since its server has no room: remove messages, or {}",
            label_of(s_.setup),
            is_on_disk() ? "enlarge the volume and max_file_store" : "raise max_memory_store");
}

void replica_room::lead() {
  const std::optional<nanos> span = core_.lead(member_.peers(), s_.service.has_waiting_publishes());
  if (!span) return;
  log::warn("{}: this replica resigns, since a majority has no room for its last messages. Nobody "
            "has got a PubAck for them, and the next leader may drop them",
            label_of(s_.setup));
  member_.abstain(*span);
}

} // namespace troupe::jetstream
