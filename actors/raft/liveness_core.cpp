#include "actors/raft/liveness_core.hpp"

#include <algorithm>

namespace troupe::raft {
namespace {

/// The last beats of a process may arrive after the first of its successor, but not for so long.
constexpr std::uint32_t ticks_of_a_duplicate = 5;
/// Across gateways they may even be the first that are heard of it. The one that goes on is alive.
constexpr std::uint32_t ticks_of_a_straggler = 3;
constexpr std::uint64_t ticks_between_duplicate_reports =
    std::chrono::minutes(1) / liveness_core::tick;

liveness_status status_of(const liveness_core::peer& known) {
  if (known.has_left) return liveness_status::left;
  if (!known.has_route) return liveness_status::no_route;
  if (!known.is_heard) return liveness_status::silent;
  if (!known.is_fit) return liveness_status::unfit;
  return known.hears_us ? liveness_status::up : liveness_status::does_not_hear;
}

/// A slow route delivers the beats of a process long after its end.
bool may_be_sent_before(const beat& from, incarnation own, std::chrono::nanoseconds time) {
  if (!from.clock) return false;
  const auto at = static_cast<std::size_t>(std::ranges::find(from.hears, own) - from.hears.begin());
  return at >= from.clock->leads.size()
         || from.clock->steady + from.clock->leads[at] <= time.count();
}

bool differ_beyond_rooms(node_facts a, const node_facts& b) {
  a.memory_room = b.memory_room;
  a.disk_room = b.disk_room;
  return a != b;
}

} // namespace

void liveness_core::set_facts(node_facts facts) {
  if (facts == own_.facts) return;
  effects_.must_beat = true;
  if (facts.domain != own_.facts.domain) effects_.has_changed = true;
  own_.facts = std::move(facts);
}

void liveness_core::set_fitness(fitness own) {
  if (std::exchange(fitness_, own) == own) return;
  const bool was_fit = std::exchange(own_.is_fit, own <= fitness::late_disk);
  own_.has_sick_disk = own == fitness::late_disk || own == fitness::sick_disk;
  effects_.must_beat = true;
  if (!was_fit || !own_.is_fit) effects_.has_changed = true;
}

bool liveness_core::stands_aside() const {
  return !own_.is_fit && std::ranges::any_of(peers_, [this](const auto& one) {
    return one.second.state.is_up && !one.second.has_sick_disk
           && is_in_own_domain(one.second.state.facts);
  });
}

silent_servers liveness_core::silent_peers() const {
  silent_servers all;
  for (const auto& [id, known] : peers_) {
    if (!(known.was_reachable || known.was_cut_off) || known.has_left || known.state.is_reachable())
      continue;
    const auto is_heard_neighbour = [of = &known](const auto& other) {
      return &other.second != of && other.second.is_heard
             && other.second.state.facts.cluster == of->state.facts.cluster;
    };
    all.push_back({id, known.state.facts.name, std::ranges::any_of(peers_, is_heard_neighbour),
                   known.was_cut_off});
  }
  return all;
}

bool liveness_core::on_beat(const beat& from, bool has_route, std::chrono::nanoseconds now) {
  if (from.sender == own_.sender) {
    if (from.start != own_.start && !from.is_leaving) report_duplicate(from.facts.name);
    return true;
  }
  if (peers_.size() >= most_peers && !peers_.contains(from.sender)) return false;
  peer& known = peers_[from.sender];
  if (from.start != known.state.start) {
    if (is_superseded(known, from)) return true;
    known = {.state = {from.sender, {}, from.start, known.state.is_up, now},
             .reactors = from.reactors,
             .replaced = known.state.start,
             .replaced_at = now};
    effects_.has_changed = true;
  }
  if (known.has_left) return true;
  // This may be the ended process, whose late beats have displaced the live one.
  if (may_be_sent_before(from, own_.start, known.replaced_at)) known.duplicate_ticks = 0;
  if (differ_beyond_rooms(known.state.facts, from.facts)) effects_.has_changed = true;
  known.state.facts = from.facts;
  known.state.level = from.level;
  known.state.release = from.release;
  known.awaits_floor = from.awaits_floor;
  const bool hears_us = role_ == liveness_role::listener
                        || std::ranges::find(from.hears, own_.start) != from.hears.end();
  if (known.hears_us && !hears_us) effects_.must_beat = true;
  known.hears_us = hears_us;
  known.is_fit = from.is_fit;
  if (std::exchange(known.has_sick_disk, from.has_sick_disk) != from.has_sick_disk && !own_.is_fit)
    effects_.has_changed = true;
  known.has_route = has_route;
  known.has_left = from.is_leaving;
  if (from.is_leaving) known.is_heard = false;
  else hear(known, now);
  judge(known);
  return true;
}

/// Of two live processes with one id the one that was heard first is ignored. But a later one with
/// another name runs on a copy of the store, and stays out.
bool liveness_core::is_superseded(peer& known, const beat& from) {
  const bool is_former = from.start == known.replaced && known.quiet_ticks < ticks_of_a_straggler;
  if (!known.is_heard || (!is_former && from.facts.name == known.state.facts.name)) return false;
  if (known.quiet_ticks >= ticks_of_a_straggler) return true; // it may have been renamed
  if (from.start == known.replaced && may_be_sent_before(from, own_.start, known.replaced_at))
    return true;
  if (std::exchange(known.duplicate_seen, ticks_) != ticks_
      && ++known.duplicate_ticks >= ticks_of_a_duplicate)
    report_duplicate(from.facts.name);
  return true;
}

void liveness_core::report_duplicate(const std::string& name) {
  if (ticks_ < next_duplicate_report_) return;
  next_duplicate_report_ = ticks_ + ticks_between_duplicate_reports;
  effects_.duplicates.push_back(name);
}

void liveness_core::on_message(node_id node, std::chrono::nanoseconds now) {
  const auto at = peers_.find(node);
  if (at == peers_.end() || at->second.has_left) return;
  hear(at->second, now);
  judge(at->second);
}

void liveness_core::on_route(node_id node, bool has_route) {
  const auto at = peers_.find(node);
  if (at == peers_.end() || std::exchange(at->second.has_route, has_route) == has_route) return;
  // The next route may lead to another process: only a beat brings the peer up again.
  peer& known = at->second;
  if (!has_route) {
    known.was_cut_off |= known.was_reachable && !known.state.is_reachable();
    known.is_heard = known.hears_us = false;
  }
  judge(known);
}

void liveness_core::on_tick() {
  ++ticks_;
  effects_.must_beat = true;
  for (auto& [id, known] : peers_) {
    const std::uint32_t patience =
        known.state.facts.cluster == own_.facts.cluster ? missing_beats : 2 * missing_beats;
    // The first tick ends the interval in which it was heard.
    if (!known.is_heard || ++known.quiet_ticks <= patience) continue;
    known.is_heard = false;
    judge(known);
  }
}

beat liveness_core::next_beat() const {
  beat next = own_;
  // A meta leader would wait for a fit node to join, and hold its cluster's API up meanwhile.
  next.awaits_floor = own_.facts.domain_level < floor_level;
  next.is_fit = own_.is_fit && !next.awaits_floor;
  for (const auto& [id, known] : peers_)
    if (known.is_heard) next.hears.push_back(known.state.start);
  return next;
}

void liveness_core::hear(peer& known, std::chrono::nanoseconds now) {
  known.quiet_ticks = 0;
  known.state.last_heard = now;
  if (!std::exchange(known.is_heard, true)) effects_.must_beat = true;
}

void liveness_core::judge(peer& known) {
  const bool is_too_old = is_in_own_domain(known.state.facts)
                          && (known.state.level < own_.facts.domain_level
                              || known.state.facts.domain_level < floor_level);
  const bool is_news = std::exchange(known.state.is_too_old, is_too_old) != is_too_old;
  if (is_news) effects_.has_changed = true;
  const liveness_status status = is_too_old ? liveness_status::too_old : status_of(known);
  const bool is_up = status == liveness_status::up;
  const bool has_sick_disk =
      status == liveness_status::unfit && known.has_sick_disk && known.hears_us;
  if (std::exchange(known.state.has_sick_disk, has_sick_disk) != has_sick_disk)
    effects_.has_changed = true;
  known.was_reachable =
      known.has_route && !is_too_old && (known.was_reachable || is_up || has_sick_disk);
  if (known.was_reachable) known.was_cut_off = false;
  // A peer that waits at the floor is about to rise, since it hears this node.
  const bool is_refused = is_news && is_too_old && !known.awaits_floor;
  if (std::exchange(known.state.is_up, is_up) == is_up && !is_refused) return;
  effects_.has_changed = true;
  effects_.changes.push_back({known.state.facts.name, status});
}

} // namespace troupe::raft
