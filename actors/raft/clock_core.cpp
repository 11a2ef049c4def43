#include "actors/raft/clock_core.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {
namespace {

/// Steady clocks drift apart by at most one part in so many.
constexpr int drift_divisor = 1000;
/// Wider bounds would agree with clocks that are far off.
constexpr std::chrono::seconds widest_bounds{10};
/// A borrowed time stays while it is so close to a clock of the majority.
constexpr std::chrono::milliseconds borrowed_slack{50};
/// So many clocks suffice in a cluster of any size, or a region that is cut off would have no time.
constexpr std::size_t enough_clocks = 3;
/// Clocks within this span have only drifted: any of them is better than no expiry.
constexpr std::chrono::minutes widest_drift{1};

} // namespace

clock_core::clock_core(node_id self, incarnation start, std::vector<node_id> voters)
    : self_(self), start_(start), voters_(std::move(voters)),
      trust_(voters_.size() > (is_voter(self) ? 1U : 0U) ? clock_trust::awaited
                                                         : clock_trust::system) {}

void clock_core::on_beat(const beat& from, nanos now) {
  if (from.is_leaving) return; // a last beat has no clock
  has_heard_hub_ = has_heard_hub_ || !from.facts.is_outpost || is_voter(from.sender);
  peer& known = peers_[from.sender];
  if (known.start != from.start) known = {.start = from.start};
  known.quiet_ticks = 0;
  known.is_outpost = from.facts.is_outpost;
  if (!from.clock) return;
  known.system = nanos(from.clock->system_epoch);
  known.agreed = std::optional<nanos>(from.clock->agreed_epoch);
  known.least_lead = nanos(from.clock->steady) - now;
  const auto own = std::ranges::find(from.hears, start_) - from.hears.begin();
  if (own >= std::ssize(from.clock->leads)) return;
  bounds next{*known.least_lead, -nanos(from.clock->leads[static_cast<std::size_t>(own)])};
  // A steady clock stands still while its machine is suspended; earlier bounds are void then.
  if (next.most + borrowed_slack < next.least) return known.lead.reset();
  next.most = std::max(next.most, next.least);
  const nanos drift = (now - std::exchange(known.heard_at, now)) / drift_divisor;
  if (known.lead && known.lead->is_near(next, drift))
    next = {std::max(next.least, known.lead->least - drift),
            std::min(next.most, known.lead->most + drift)};
  if (next.most <= next.least + widest_bounds) known.lead = next;
  else known.lead.reset();
}

void clock_core::on_tick() {
  ++ticks_;
  wrong_ticks_ = epoch_ != system_ ? wrong_ticks_ + 1 : 0;
  for (auto& [node, known] : peers_)
    known.quiet_ticks = std::min(known.quiet_ticks + 1, remembered_ticks);
}

void clock_core::stamp(beat& own, nanos now) const {
  clock_reading& out = own.clock.emplace();
  out.steady = now.count();
  out.system_epoch = system_.count();
  if (is_verified()) out.agreed_epoch = epoch_.count();
  std::map<incarnation, std::int64_t> leads;
  for (const auto& [node, known] : peers_)
    if (known.least_lead) leads[known.start] = known.least_lead->count();
  for (const incarnation heard : own.hears)
    out.leads.push_back(leads.try_emplace(heard, -longest_uptime).first->second);
}

bool clock_core::is_voter(node_id node) const { return std::ranges::count(voters_, node) > 0; }

/// It has started as a leaf node without its hub, and has only other leaf nodes to compare with.
bool clock_core::lacks_hub() const {
  return !has_heard_hub_ && ticks_ > awaited_ticks && !voters_.empty() && !is_voter(self_);
}

std::size_t clock_core::quorum_among(std::size_t clocks) const {
  const std::size_t voters = lacks_hub() ? 0 : voters_.size();
  return std::max(clocks / 2 + 1, std::min(voters / 2 + 1, enough_clocks));
}

/// The servers beyond leaf connections must not outvote their hub.
bool clock_core::counts(node_id node, const peer& known) const {
  return known.quiet_ticks < remembered_ticks
         && (!known.is_outpost || is_voter(node) || lacks_hub());
}

/// A wrong clock has to come closer than a right one may stray, so the verdict does not flap.
bool clock_core::is_system_near(const bounds& clock) const {
  return clock.is_near({system_, system_}, wrong_ticks_ > 0 ? tolerance / 2 : tolerance);
}

void clock_core::decide(nanos system) {
  system_ = system;
  if (!first_system_) first_system_ = system;
  std::vector<bounds> clocks;
  for (const auto& [node, known] : peers_)
    if (known.lead && counts(node, known)) clocks.push_back(*known.lead + known.system);
  if (clocks.empty()) return decide_without_majority(clocks);
  clocks.push_back({system_, system_});
  if (const std::optional<nanos> epoch = epoch_of_majority(clocks)) go_by(*epoch);
  else decide_without_majority(clocks);
}

std::optional<clock_core::nanos>
clock_core::epoch_of_majority(const std::vector<bounds>& clocks) const {
  const std::size_t needed = quorum_among(clocks.size());
  const auto has_majority = [&](auto agrees) {
    return std::cmp_greater_equal(std::ranges::count_if(clocks, agrees), needed);
  };
  if (has_majority([this](const bounds& other) { return is_system_near(other); })) return system_;
  const bounds* best = nullptr;
  for (const bounds& one : clocks) {
    if (&one == &clocks.back()
        || !has_majority([&](const bounds& other) { return one.is_near(other, tolerance); }))
      continue;
    if (is_verified() && one.is_near({epoch_, epoch_}, borrowed_slack)) return epoch_;
    if (best == nullptr || one.width() < best->width()) best = &one;
  }
  return best != nullptr ? std::optional(best->middle()) : std::nullopt;
}

/// For clocks that nothing synchronizes. A wrong minority cannot move the median of all voters
/// beyond the right clocks. Of two the earlier one counts, by which nothing expires too soon.
std::optional<clock_core::bounds> clock_core::median_of(std::vector<bounds> clocks) const {
  if (clocks.empty() || voters_.empty()) return std::nullopt;
  std::ranges::sort(clocks, {}, &bounds::middle);
  const bounds median = clocks[(clocks.size() - 1) / 2];
  const auto near = std::ranges::count_if(
      clocks, [&](const bounds& one) { return one.is_near(median, widest_drift); });
  if (clocks.size() < std::max(voters_.size(), enough_clocks)
      && (ticks_ <= awaited_ticks || std::cmp_less(near, quorum_among(clocks.size()))))
    return std::nullopt;
  return median;
}

void clock_core::decide_without_majority(const std::vector<bounds>& clocks) {
  const bool is_alone = clocks.empty();
  const bool needs_no_peer = is_alone && voters_.size() <= (is_voter(self_) ? 1U : 0U);
  if (is_verified()) {
    if (!is_system_near({epoch_, epoch_})) return;
    epoch_ = system_;
    if (needs_no_peer) trust_ = clock_trust::system;
    return;
  }
  epoch_ = system_;
  bool hears_older_release = false;
  for (const auto& [node, known] : peers_) {
    if (!counts(node, known)) continue;
    hears_older_release = hears_older_release || !known.least_lead;
    if (known.lead && known.agreed) return go_by(*known.lead + *known.agreed);
  }
  if (const std::optional<bounds> median = median_of(clocks)) return go_by(*median);
  if (needs_no_peer || (is_alone && hears_older_release)) trust_ = clock_trust::system;
  else if (trust_ == clock_trust::awaited ? ticks_ > awaited_ticks : !is_alone)
    trust_ = is_alone && !is_voter(self_) ? clock_trust::system : clock_trust::unverified;
}

void clock_core::go_by(nanos epoch) {
  epoch_ = epoch;
  if (is_verified()) return;
  const bool was_right = epoch == system_ && is_system_near({*first_system_, *first_system_});
  trust_ = was_right ? clock_trust::agreed : clock_trust::corrected;
}

} // namespace troupe::raft
