#include "actors/jetstream/space/upkeep_core.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

struct medium_allowance {
  std::int64_t reserve;      // of waste beyond the limit. At half of it compaction gets eager
  std::int64_t most_slack;   // of all busy streams together
  std::uint64_t least_slack; // of one
};
constexpr medium_allowance on_disk{64 << 20, 1 << 30, 64 << 10};
constexpr medium_allowance in_memory{16 << 20, 64 << 20, 16 << 10};

const medium_allowance& allowance_of(storage::medium kind) {
  return kind == storage::medium::memory ? in_memory : on_disk;
}

constexpr std::chrono::nanoseconds quiet_after = 3s, tidy_every = 5s, plan_every = 1s;
constexpr std::chrono::nanoseconds urgently_every = 10ms, pause_after_failure = 60s;
constexpr std::chrono::nanoseconds group_look_every = 1s, longest_group_turn = 60s;
/// A list that takes longer has waited behind other compactions.
constexpr std::chrono::nanoseconds longest_group_list = 5s;
/// Less waste is not worth a copy: of a quiet stream, and of a busy one.
constexpr std::uint64_t least_waste_at_rest = 32 << 10, least_waste = 128 << 10;
/// In parts of a segment: see space_rule.
constexpr unsigned eager_parts = 16, utmost_parts = 256;
/// The assumed top rate of writes. It sets how often a quiet stream checks the free space.
constexpr std::int64_t fastest_bytes_per_second = 1 << 30;

} // namespace

std::int64_t room_by_volume(std::int64_t volume_room, std::int64_t headroom) {
  return volume_room - std::min(headroom / 4, on_disk.reserve / 4) - on_disk.reserve / 2;
}

upkeep_core::upkeep_core(storage::medium kind, nanos now)
    : kind_(kind), quiet_at_(now + quiet_after) {}

void upkeep_core::on_change(nanos now) {
  is_quiet_ = false;
  quiet_at_ = now + quiet_after;
  tidy_at_ = std::min(tidy_at_, now + tidy_every);
}

storage::space_rule upkeep_core::rule_for(const storage::store_space& own,
                                          const node_space& node) const {
  const medium_allowance& may = allowance_of(kind_);
  // Memory is scarce, so a small account may not waste that of the whole node.
  const bool is_by_account = kind_ == storage::medium::memory && node.account_limit >= 0;
  const std::int64_t room = is_by_account ? std::min(node.room, node.account_limit) : node.room;
  const std::int64_t shared =
      std::clamp<std::int64_t>((room + may.reserve / 2) / 4, 0, may.most_slack);
  storage::space_rule rule;
  rule.slack =
      std::max(may.least_slack,
               static_cast<std::uint64_t>(shared / std::max<std::int64_t>(node.writers, 1)));
  if (node.spare_given_up > 0) return {rule.slack, eager_parts, node.spare_given_up, true};
  const bool is_wasteful =
      is_quiet_ && own.taken > own.live + own.live / 2 + 2 * least_waste_at_rest;
  if (node.room < -may.reserve) rule.parts = utmost_parts;
  else if (node.room < -may.reserve / 2 || is_wasteful) rule.parts = eager_parts;
  return rule;
}

/// A quiet stream with waste looks again before other streams can have used up the node's room.
upkeep_core::nanos upkeep_core::next_tidy(const storage::store_space& own, const node_space& node,
                                          nanos now) const {
  if (!is_quiet_) return now + tidy_every;
  if (own.waste < least_waste) return nanos::max();
  return now
         + std::chrono::seconds(
             std::clamp<std::int64_t>(node.room / fastest_bytes_per_second, 1, 60));
}

upkeep_core::orders upkeep_core::advance(const storage::store_space& own, const node_space& node,
                                         nanos now) {
  orders out;
  if (now >= quiet_at_) {
    is_quiet_ = out.shrinks = true;
    quiet_at_ = nanos::max();
  }
  out.rule = rule_for(own, node);
  const std::int64_t reserve = allowance_of(kind_).reserve;
  const bool is_pressed = node.spare_given_up > 0 || node.room < -reserve / 2;
  if (is_pressed && !is_quiet_) tidy_at_ = std::min(tidy_at_, now + plan_every);
  if (out.shrinks || now >= tidy_at_) {
    out.tidies_from = is_quiet_ || is_pressed ? least_waste_at_rest : least_waste;
    tidy_at_ = next_tidy(own, node, now);
    wants_plan_ = wants_plan_ || out.shrinks || is_pressed;
  }
  is_urgent_ = is_compacting_ || is_pressed || own.waste > own.live + 2 * own.segment_bytes;
  holds_ = (is_compacting_ && own.waste > 2 * own.live + 4 * own.segment_bytes)
           || (node.is_compacting && node.room < -reserve);
  recheck_at_ = holds_ ? now + urgently_every : nanos::max();
  return out;
}

upkeep_core::nanos upkeep_core::plan_due() const {
  if (is_running_) return nanos::max();
  const nanos wanted = planned_at_ + (is_urgent_ ? urgently_every : plan_every);
  return std::max(paused_until_, std::min(plan_again_at_, wants_plan_ ? wanted : nanos::max()));
}

bool upkeep_core::begin_plan(nanos now) {
  if (now < plan_due()) return false;
  plan_again_at_ = nanos::max();
  return true;
}

void upkeep_core::on_plan_put_off(nanos now) { paused_until_ = now + urgently_every; }

void upkeep_core::on_nothing_to_compact(nanos now) {
  wants_plan_ = is_compacting_ = false;
  planned_at_ = now;
}

void upkeep_core::on_compaction_begun() { is_compacting_ = is_running_ = true; }

std::optional<upkeep_core::nanos> upkeep_core::on_compacted(const result<void>& how, nanos now) {
  // The job that puts the copy in place asks for the next plan.
  is_running_ = wants_plan_ = false;
  planned_at_ = nanos::min();
  if (!how) {
    is_compacting_ = false;
    paused_until_ =
        now + (how.error().code == errc::limit_exceeded ? quiet_after : pause_after_failure);
  }
  const std::optional<nanos> began = std::exchange(grouping_since_, std::nullopt);
  if (!began) return std::nullopt;
  return now + 9 * std::min(now - *began, longest_group_list);
}

bool upkeep_core::begin_group_look(nanos now) {
  const bool is_due = now >= group_look_at_;
  if (is_due) group_look_at_ = now + group_look_every;
  else plan_again_at_ = group_look_at_;
  return is_due;
}

upkeep_core::nanos upkeep_core::end_of_group_turn(nanos now) { return now + longest_group_turn; }

void upkeep_core::on_group_list_begun(nanos now) {
  is_compacting_ = false;
  is_running_ = true;
  grouping_since_ = now;
}

upkeep_core::nanos upkeep_core::next_due() const {
  return std::min({quiet_at_, tidy_at_, recheck_at_, plan_due()});
}

} // namespace troupe::jetstream
