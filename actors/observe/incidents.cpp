#include "actors/observe/incidents.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "protocol/auth/post_quantum.hpp"

namespace troupe::observe {
namespace {

std::mutex process_incidents_mutex;
incident_table process_incidents;

bool is_repetition(const incident& a, const incident& b) {
  return a.user == b.user && a.account == b.account && a.reason == b.reason && a.stream == b.stream
         && a.consumer == b.consumer
         && (a.kind != incident_kind::slow_consumer || a.client_name == b.client_name);
}

} // namespace

void incident_table::add(incident event, wall_time now) {
  event.user = nkey_id(event.user);
  for (std::string* text :
       {&event.reason, &event.account, &event.user, &event.client_name, &event.detail})
    if (text->size() > text_bytes_max) *text = text->substr(0, text_bytes_max) + "...";
  of_kind& kept = kinds_[static_cast<size_t>(event.kind)];
  event.count = std::max<uint64_t>(event.count, 1);
  kept.totals[event.category] += event.count;
  std::vector<incident>& entries = kept.entries;
  std::erase_if(entries, [&](const incident& e) { return now - e.last > episode_gap; });
  const auto same =
      std::ranges::find_if(entries, [&](const incident& e) { return is_repetition(e, event); });
  if (same != entries.end()) event.count += same->count;
  event.first = same == entries.end() ? now : same->first;
  event.last = now;
  if (same != entries.end()) {
    entries.erase(same);
  } else if (entries.size() == entries_max) {
    // The rarest makes room: ever new user names do not displace a client that fails in a loop.
    entries.erase(std::ranges::min_element(entries, {}, &incident::count));
  }
  entries.push_back(std::move(event));
}

void incident_table::withdraw(const incident& event) {
  std::erase_if(kinds_[static_cast<size_t>(event.kind)].entries,
                [&](const incident& e) { return is_repetition(e, event); });
}

void withdraw_incident(const incident& event) {
  const std::lock_guard lock(process_incidents_mutex);
  process_incidents.withdraw(event);
}

void record_incident(incident event) {
  const std::lock_guard lock(process_incidents_mutex);
  process_incidents.add(std::move(event), wall_now());
}

incident_table recorded_incidents() {
  const std::lock_guard lock(process_incidents_mutex);
  return process_incidents;
}

} // namespace troupe::observe
