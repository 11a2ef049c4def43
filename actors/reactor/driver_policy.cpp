#include "actors/reactor/driver_policy.hpp"

#include <algorithm>

namespace troupe {

namespace {

double share_of(nanos part, nanos whole) {
  return static_cast<double>(part.count()) / static_cast<double>(whole.count());
}

nanos busy_time_of(std::span<const reactor_load> reactors) {
  nanos sum{};
  for (const reactor_load& r : reactors) sum += r.busy;
  return sum;
}

struct reactor_part {
  nanos busy{};
  std::vector<reactor_index> reactors;
};

/// Deals `busiest_first` out to `count` parts, each reactor to the lightest so far.
std::vector<reactor_part> equal_parts(std::span<const reactor_load> busiest_first, size_t count) {
  std::vector<reactor_part> parts(count);
  for (const reactor_load& r : busiest_first) {
    reactor_part& lightest = *std::ranges::min_element(parts, {}, &reactor_part::busy);
    lightest.busy += r.busy;
    lightest.reactors.push_back(r.reactor);
  }
  return parts;
}

void hold_since(std::optional<nanos>& since, bool holds, nanos now) {
  if (!holds) since.reset();
  else if (!since) since = now;
}

} // namespace

driver_policy::driver_policy(unsigned reactors, driver_policy_config config)
    : config_(config), drivers_(reactors), driver_of_(reactors, 0), busy_(reactors),
      has_waited_(reactors) {
  drivers_[0].reactors = reactors;
}

bool driver_policy::sample(nanos now, unsigned driver, const driver_load& load) {
  driver_state& state = drivers_[driver];
  if (load.elapsed <= nanos::zero() || load.reactors.size() != state.reactors) return false;
  state.sampled_at = now;
  state.share = share_of(busy_time_of(load.reactors), load.elapsed);
  hold_since(state.light_since, state.share < config_.gather_below, now);
  if (!is_saturated(load)) {
    state.saturated_samples = 0;
    return gather(now, driver, load);
  }
  state.fits_since.reset();
  const bool is_first = state.saturated_samples++ == 0;
  state.saturated_for = (is_first ? nanos{} : state.saturated_for) + load.elapsed;
  for (const reactor_load& r : load.reactors) {
    busy_[r.reactor] = (is_first ? nanos{} : busy_[r.reactor]) + r.busy;
    has_waited_[r.reactor] = (is_first || has_waited_[r.reactor]) && r.waits;
  }
  if (state.saturated_samples < config_.spread_windows
      && (is_first || state.saturated_for < config_.spread_after))
    return false;
  state.saturated_samples = 0;
  return spread(driver, load);
}

bool driver_policy::is_busy(const driver_load& load) const {
  return share_of(busy_time_of(load.reactors), load.elapsed) >= config_.spread_above;
}

bool driver_policy::is_saturated(const driver_load& load) const {
  return is_busy(load)
         && (share_of(load.ran, load.elapsed) >= config_.spread_above
             || load.sleeps * config_.sleep_interval <= load.elapsed);
}

bool driver_policy::spread(unsigned driver, const driver_load& load) {
  const nanos elapsed = drivers_[driver].saturated_for;
  const auto has_worked = [&](const reactor_load& r) { return busy_[r.reactor] > nanos::zero(); };
  const nanos usual = elapsed / std::ranges::count_if(load.reactors, has_worked);
  // Idle reactors stay. The driver's own takes part, since its part is the one that stays.
  std::vector<reactor_load> loads;
  for (const reactor_load& r : load.reactors) {
    if (has_worked(r)) loads.push_back({r.reactor, busy_[r.reactor]});
    else if (has_waited_[r.reactor]) loads.push_back({r.reactor, usual});
    else if (r.reactor == driver) loads.push_back({r.reactor, {}});
  }
  std::ranges::stable_sort(loads, std::greater{}, &reactor_load::busy);
  const nanos all = busy_time_of(loads), busiest = loads.front().busy;
  if (share_of(all - busiest, elapsed) < config_.worth_moving) return false;

  // Where a round of turns is longer than the samples, halving it step by step would take long too.
  const int64_t count = std::max<int64_t>(2, std::min(2 * all / elapsed, all / busiest));
  for (const reactor_part& part : equal_parts(loads, static_cast<size_t>(count))) {
    const unsigned first = std::ranges::min(part.reactors);
    if (first == driver) continue;
    for (reactor_index r : part.reactors) move(r, first);
    drivers_[first].share = share_of(part.busy, elapsed);
  }
  return true;
}

bool driver_policy::gather(nanos now, unsigned driver, const driver_load& load) {
  driver_state& state = drivers_[driver];
  const auto has_lasted = [&](const std::optional<nanos>& since) {
    return since && now - *since >= config_.gather_after;
  };
  // A driver without a recent sample has not begun yet, or is held up in a turn.
  const auto fits = [&](const driver_state& other) {
    return other.reactors > 0 && now - other.sampled_at < config_.gather_after
           && other.share + state.share < config_.gather_below;
  };
  const auto earlier = std::span(drivers_).first(driver);
  hold_since(state.fits_since, std::ranges::any_of(earlier, fits), now);
  if (!has_lasted(state.fits_since)) return false;
  const auto target = std::ranges::find_if(
      earlier, [&](const driver_state& other) { return fits(other) && has_lasted(other.light_since); });
  if (target == earlier.end()) return false;
  target->share += state.share;
  for (const reactor_load& r : load.reactors) move(r.reactor, static_cast<unsigned>(target - earlier.begin()));
  return true;
}

void driver_policy::move(reactor_index r, unsigned to) {
  driver_state& from = drivers_[driver_of_[r]];
  if (--from.reactors == 0) {
    from = {};
    --running_;
  }
  if (drivers_[to].reactors++ == 0) ++running_;
  drivers_[to].saturated_samples = 0; // `busy_` of the new reactor is of another time
  driver_of_[r] = to;
}

} // namespace troupe
