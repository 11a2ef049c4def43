#include "actors/mqtt/store/store_inquiry.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/store/session_table.hpp"

namespace troupe::mqtt {

namespace {

/// A message counts for each subscription that has it.
uint64_t backlog_of(const stored_session& session) {
  uint64_t queued = session.own.size() + (session.withheld ? session.withheld->count : 0);
  for (const auto& [key, filter] : session.filters)
    queued += filter.group ? filter.group->queued() : filter.queued(session.progress.cursor).size();
  return queued;
}

uint64_t subscriptions_of(const stored_session& session) {
  return static_cast<uint64_t>(std::ranges::count_if(
      session.filters, [](const auto& one) { return !one.second.is_draining(); }));
}

} // namespace

observe::mqtt_store_figures figures_of(const store_state& state) {
  return {state.sessions.size(), state.online, state.filters, state.groups.size(),
          state.messages.size()};
}

inquiry_answer inquire(store_state& state, session_table& table, const inquiry& what,
                       size_t most_bytes) {
  constexpr size_t line_bytes = 64, figures_bytes = 64;
  std::vector<std::pair<uint64_t, stored_session*>> found; // by messages that it holds
  const auto add = [&](stored_session& one) {
    found.emplace_back(backlog_of(one) + one.flights.size(), &one);
  };
  if (what.client_id.empty() && !what.removes) {
    for (auto& [number, session] : state.sessions)
      add(session);
  } else if (const auto one = state.by_client_id.find(what.client_id);
             one != state.by_client_id.end()) {
    add(*one->second);
  }
  const auto shown = found.begin() + std::min<ptrdiff_t>(std::ssize(found), what.limit);
  std::partial_sort(found.begin(), shown, found.end(), [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first > b.first : a.second->number < b.second->number;
  });
  inquiry_answer answer;
  size_t bytes = figures_bytes;
  for (auto at = found.begin(); at != shown; ++at) {
    const stored_session& one = *at->second;
    bytes += line_bytes + one.record.client_id.size() + one.record.user.size();
    if (bytes > most_bytes) break;
    answer.sessions.push_back(
        {one.record.client_id, one.record.user, one.is_online, subscriptions_of(one),
         at->first - one.flights.size(), one.flights.size(),
         one.peer ? std::nullopt : std::optional(one.record.left_ms), table.expires_ms(one)});
  }
  if (what.removes && !found.empty()) table.remove(*found[0].second);
  answer.figures = figures_of(state);
  return answer;
}

} // namespace troupe::mqtt
