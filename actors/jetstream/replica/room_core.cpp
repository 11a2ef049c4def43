#include "actors/jetstream/replica/room_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/handover/succession.hpp"
#include "storage/replica/entry_format.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::int64_t most_limit_grace = 8 << 20, most_overdraft = 64 << 20;
/// Within this time the other nodes have reported what follows from an entry.
constexpr std::chrono::milliseconds room_reports_settle{1000}, room_handover_delay{500};
/// A handover that has not begun by then may never do so, and publishers need their refusals.
constexpr std::chrono::milliseconds max_wait_for_room{1000};
constexpr std::chrono::milliseconds room_poll_interval{250};
constexpr std::chrono::seconds overdraw_after_stall{2}, abstain_after_stall{5}, abstain_for{2};
constexpr std::chrono::seconds failure_returns_within{5};

// Beyond the limit, for entries that were under way.
std::int64_t limit_grace(const node_budget& b) { return std::min(b.limit / 16, most_limit_grace); }
std::int64_t volume_grace(const node_budget& b) { return b.headroom / 4; }
/// The last quarter of the headroom is for entries without messages.
std::int64_t room_to_floor(const node_budget& b) { return b.volume_room + b.headroom / 4 * 3; }

std::int64_t overdraft_of(const node_budget& b) {
  return std::min(b.limit_room + most_overdraft, room_to_floor(b));
}

/// The stream's bytes after an entry with messages. A malformed one fails when it is applied.
std::optional<std::uint64_t> bytes_after_messages(std::string_view entry) {
  using storage::format::effect_kind;
  storage::format::effect effect;
  for (bool has_messages = false; !entry.empty() && storage::format::take_effect(entry, effect);) {
    if (effect.kind == effect_kind::digest && has_messages) return effect.digest.bytes;
    has_messages = has_messages || effect.kind == effect_kind::message;
  }
  return std::nullopt;
}

void track_since(std::optional<room_core::nanos>& since, bool holds, room_core::nanos now) {
  if (!holds) since.reset();
  else if (!since) since = now;
}

} // namespace

void room_core::on_turn(const node_budget& budget, raft::leader_progress leader, nanos now) {
  if (leader.term != leader_.term || leader.commit != leader_.commit) stalled_since_.reset();
  track_since(stalled_since_, leader.commit < leader.last, now);
  const bool is_near =
      budget.limit_room < limit_grace(budget) || budget.volume_room < volume_grace(budget);
  if (std::exchange(is_near_limit_, is_near)) relieved_since_ = now;
  budget_ = budget;
  leader_ = leader;
  now_ = now;
  due_ = nanos::max();
}

bool room_core::has_lasted(std::optional<nanos> since, nanos span) {
  if (!since) return false;
  if (now_ >= *since + span) return true;
  due_ = std::min(due_, *since + span);
  return false;
}

// Following.

std::int64_t room_core::allowance(const node_budget& budget) const {
  if (overdraws_) return overdraft_of(budget);
  if (budget.is_disk_full) return -1;
  return std::min(budget.limit_room + limit_grace(budget),
                  budget.volume_room + volume_grace(budget));
}

bool room_core::admits(const node_budget& budget, std::int64_t own_bytes, std::int64_t unapplied,
                       std::string_view entry) const {
  const std::int64_t size = std::ssize(entry), allowed = allowance(budget);
  const bool fits_volume = 2 * size <= room_to_floor(budget); // in the log and in a segment
  // Like the leader it takes the entry that crosses the limit.
  const bool is_below = unapplied <= budget.limit_room && allowed >= 0;
  if (fits_volume && (is_below || unapplied + size <= allowed)) return true;
  const std::optional<std::uint64_t> after = bytes_after_messages(entry);
  const std::int64_t most = own_bytes + std::max<std::int64_t>(allowed, 0);
  return !after || (fits_volume && std::cmp_less_equal(*after, most));
}

bool room_core::follow(const follower_view& in) {
  is_quorum_full_ = hands_over_ = awaits_successor_ = false;
  outdone_since_.reset();
  // Each reopening shows the size of the files, before the log's entries change it again.
  if (in.has_failed) failing_until_ = now_ + failure_returns_within;
  most_bytes_ = std::max(in.own_bytes, now_ < failing_until_ ? most_bytes_ : 0);
  const bool is_needed =
      !in.others_suffice || (stalled_since_ && now_ >= *stalled_since_ + overdraw_after_stall);
  const std::int64_t growth = in.leader_bytes - in.own_bytes;
  overdraws_ = is_needed && growth <= overdraft_of(budget_);
  const std::int64_t allowed = allowance(budget_);
  const bool has_waited = has_lasted(blocked_since_, room_reports_settle);
  bool begins = false, is_blocked_now = in.declines || in.has_failed;
  if (in.copies) {
    // A stale report must not raise the ceiling again and again.
    if (has_waited && growth <= 0 && std::exchange(tried_, in.leader_bytes) != in.leader_bytes)
      ceiling_ = in.own_bytes;
    // Each pause costs a new head, so it has a least length.
    is_blocked_now = (allowed < 0 && in.own_bytes > ceiling_) || (is_blocked() && !has_waited);
  } else {
    ceiling_ = tried_ = -1;
    // A receiver counts for no quorum, so a replica that has all committed entries stays one.
    // With failed files it stays one while it may have the last copy, unless a transfer frees
    // space.
    const bool is_behind = in.declines && leader_.commit > in.last;
    const bool has_shrunk =
        in.has_report && (in.leader_bytes < most_bytes_ || in.leader_bytes == 0);
    const bool is_stuck =
        in.has_failed && ((in.others_suffice && !in.has_lagging_voter) || has_shrunk);
    begins = has_waited && (is_behind || is_stuck) && growth < std::max<std::int64_t>(allowed, 0);
  }
  track_since(blocked_since_, is_blocked_now, now_);
  if (is_blocked_now) due_ = std::min(due_, now_ + room_poll_interval);
  return begins;
}

// Leading.

std::optional<room_core::nanos> room_core::lead(std::span<const raft::peer_status> peers,
                                                bool has_backlog) {
  blocked_since_.reset();
  overdraws_ = false;
  const voter_rooms voters = count_rooms(peers);
  // Followers with the same limit reach and leave it a moment after their leader.
  is_quorum_full_ = lacks_room_for_quorum(peers) && !is_near_limit_
                    && (!relieved_since_ || has_lasted(relieved_since_, room_reports_settle));
  const bool has_successors = 2 * voters.with_room > voters.all;
  const bool is_full = budget_.is_exceeded() || (has_backlog && is_near_limit_);
  track_since(outdone_since_, is_full && has_successors, now_);
  hands_over_ = has_lasted(outdone_since_, room_handover_delay);
  awaits_successor_ = has_successors && !has_lasted(outdone_since_, max_wait_for_room);
  if (2 * voters.full <= voters.all || !has_lasted(stalled_since_, abstain_after_stall))
    return std::nullopt;
  stalled_since_.reset();
  // Each voter with room may win first, and stall as well.
  return abstain_for + voters.with_room * (abstain_after_stall + abstain_for);
}

} // namespace troupe::jetstream
