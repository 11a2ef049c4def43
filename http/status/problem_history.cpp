#include "http/status/problem_history.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::http {

using observe::wall_time;

void problem_history::entry::on_found(finding next, bool is_new, wall_time now) {
  if (next.when == finding::trigger::counter) {
    // A lower value is that of a counter which began again.
    const uint64_t rise = next.value - (next.value < latest.value ? 0 : latest.value);
    const bool begins = rise > 0 && now - latest.last > event_window;
    next.count = rise + (begins ? 0 : latest.count);
    next.since = begins ? now : latest.since;
    next.last = rise > 0 ? now : latest.last;
  } else {
    const bool begins =
        is_new || next.value != latest.value || next.when == finding::trigger::absence;
    if (next.since == wall_time{}) next.since = begins ? now : latest.since;
    if (next.last == wall_time{}) next.last = now;
  }
  latest = std::move(next);
  found = true;
}

bool problem_history::entry::is_problem(wall_time now) const {
  if (latest.when == finding::trigger::state)
    return found && (latest.patience.count() == 0 || now - latest.since >= latest.patience);
  return now - latest.last <= event_window && (latest.when == finding::trigger::counter || !found);
}

void problem_history::resolve(problem ended) {
  // A flood of one kind displaces only its own.
  const auto same_kind = [&](const problem& p) { return p.kind == ended.kind; };
  if (static_cast<size_t>(std::ranges::count_if(resolved_, same_kind)) >= resolved_max / 5)
    resolved_.erase(std::find_if(resolved_.rbegin(), resolved_.rend(), same_kind).base() - 1);
  resolved_.push_front(std::move(ended));
  if (resolved_.size() > resolved_max) resolved_.pop_back();
}

std::vector<problem> problem_history::update(std::vector<finding> findings, bool complete,
                                             wall_time now) {
  // The reports of events and lanes come from the process itself and are always complete.
  for (auto& [key, e] : entries_)
    if (complete || e.latest.count > 0 || e.latest.kind == problem_kind::stuck_job) e.found = false;
  for (finding& f : findings) {
    const auto [it, is_new] = entries_.try_emplace(std::string(info_of(f.kind).name) + '\0'
                                                   + f.title + '\0' + f.account + '\0' + f.variant);
    it->second.on_found(std::move(f), is_new, now);
  }

  std::vector<problem> current;
  size_t absent = 0;
  for (auto it = entries_.begin(); it != entries_.end();) {
    entry& e = it->second;
    const bool was_active = std::exchange(e.active, e.is_problem(now));
    if (e.active) current.push_back(e.shown = static_cast<const problem&>(e.latest));
    else if (was_active) resolve(std::exchange(e.shown, {}));
    // A counter may come back with its old value, as that of a link does.
    const bool may_return =
        e.latest.when == finding::trigger::counter && now - e.latest.last < resolved_kept;
    const bool stays = e.found || ((e.active || may_return) && ++absent <= absent_max);
    it = stays ? std::next(it) : entries_.erase(it);
  }
  std::erase_if(resolved_, [&](const problem& p) { return now - p.last > resolved_kept; });
  std::sort(current.begin(), current.end(), [](const problem& a, const problem& b) {
    return std::tie(a.kind, b.count, a.since, a.title)
           < std::tie(b.kind, a.count, b.since, b.title);
  });
  return current;
}

} // namespace troupe::http
