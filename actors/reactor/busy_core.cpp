#include "actors/reactor/busy_core.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

void busy_core::recent_load::add(nanos took, uint64_t msgs, nanos now) {
  // A long step is spread over the seconds in which it ran.
  const auto current = std::chrono::floor<std::chrono::seconds>(now);
  for (auto start = current; start >= current - window && took > nanos::zero(); --start) {
    second& one = seconds_[static_cast<size_t>(start.count()) % seconds_.size()];
    if (one.start != start) one = {.start = start};
    const nanos part = std::min(took, std::exchange(now, start) - start);
    one.took += part;
    one.msgs += std::exchange(msgs, 0);
    took -= part;
  }
}

observe::busy_snapshot::load busy_core::recent_load::at(nanos now) const {
  const nanos from = std::chrono::floor<std::chrono::seconds>(now) - window;
  const std::chrono::duration<double> span = now - from;
  observe::busy_snapshot::load sum;
  for (const second& one : seconds_) {
    if (one.start < from) continue;
    sum.share += one.took / span;
    sum.msgs_per_second += static_cast<double>(one.msgs) / span.count();
  }
  return sum;
}

busy_core::actor_row& busy_core::row_of(busy_actor& actor, nanos now) {
  size_t at = actor.busy_row_;
  if (at < actors_.size() && actors_[at].actor == &actor) return actors_[at];
  if (at = actors_.size(); at < max_actors) {
    actors_.emplace_back();
  } else {
    constexpr size_t candidates = 16;
    static_assert(max_actors % candidates == 0);
    at = next_victim_;
    for (size_t i = at + 1; i < next_victim_ + candidates; ++i)
      if (actors_[i].load.at(now).share < actors_[at].load.at(now).share) at = i;
    next_victim_ = (next_victim_ + candidates) % max_actors;
    actors_[at] = {};
  }
  actor.busy_row_ = static_cast<uint16_t>(at);
  actors_[at].actor = &actor;
  return actors_[at];
}

busy_core::account_row* busy_core::account_of(const std::string& name) {
  const bool has_room = accounts_.size() < max_accounts || accounts_.contains(name);
  return has_room && !name.empty() ? &accounts_[name] : nullptr;
}

void busy_core::charge(busy_actor& actor, nanos took, nanos now, nanos waited) {
  // A description costs more than a sample.
  constexpr std::chrono::milliseconds describe_interval{250};
  constexpr size_t max_name_bytes = 520; // for a stream and its consumer
  actor_row& row = row_of(actor, now);
  if (now >= row.describe_at || row.facts.is_provisional) {
    actor.describe_load(row.facts);
    if (row.facts.name.size() > max_name_bytes)
      row.facts.name = row.facts.name.substr(0, max_name_bytes);
    row.account = account_of(row.facts.account);
    row.describe_at = now + describe_interval;
  }
  actor.count_messages(0, now);
  const uint32_t msgs = std::exchange(actor.unsampled_msgs_, 0);
  row.load.add(took, msgs, now);
  if (row.account != nullptr) {
    row.account->load.add(took, 0, now);
    row.account->total += took;
  }
  if (std::exchange(row.turn, turn_) != turn_) row.in_turn = {};
  row.in_turn += took + waited;
  const actor_row& leader = actors_[turn_leader_];
  if (leader.turn != turn_ || leader.in_turn < row.in_turn) turn_leader_ = actor.busy_row_;
}

void busy_core::end_turn(nanos took, nanos total, nanos now) {
  if (total > total_) turns_.add(total - std::exchange(total_, total), 0, now);
  ++turn_;
  if (took < min_long_turn) return;
  const int64_t period = now / recent_peak::period;
  period_peak& peak = peaks_[static_cast<size_t>(period) % peaks_.size()];
  if (peak.period == period && peak.turn.took >= took) return;
  peak.turn.actor = actors_.at(turn_leader_).facts;
  peak.turn.took = took;
  peak.period = period;
}

void busy_core::report(observe::busy_snapshot& out, nanos now) const {
  for (const actor_row& row : actors_)
    if (const auto load = row.load.at(now); load.share > 0)
      out.actors.push_back({row.facts, static_cast<unsigned>(out.reactors.size()), load});
  for (const auto& [name, row] : accounts_) {
    auto& sum = out.accounts[name];
    sum.share += row.load.at(now).share;
    sum.total += row.total;
  }
  out.reactors.push_back({turns_.at(now).share, total_, {}});
  auto& longest = out.reactors.back().longest;
  const int64_t oldest = (now - recent_peak::window) / recent_peak::period;
  for (const period_peak& peak : peaks_)
    if (peak.period >= oldest && peak.turn.took > longest.took) longest = peak.turn;
}

} // namespace troupe
