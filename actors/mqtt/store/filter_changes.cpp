#include "actors/mqtt/store/filter_changes.hpp"

#include <format>
#include <utility>

namespace troupe::mqtt {
namespace {

struct filter_bounds {
  size_t count = 0, bytes = 0;
  bool admit(const stored_session& session, const stored_filter& more) const {
    return session.filters.size() < count
           && session.filter_bytes + more.subject.size() + more.queue.size() <= bytes;
  }
};

/// A session's record is written whole at each change, so further filters have their own.
constexpr filter_bounds few_filters{64, 4096};
constexpr filter_bounds most_filters{most_session_filters, size_t{16} << 20};

bool admits_filter(store_state& s, const stored_session& session, const stored_filter& filter) {
  if (most_filters.admit(session, filter)) {
    s.log.encode(filter);
    return s.has_room("subscriptions");
  }
  s.port.report("filters", std::format("a session is refused more than {} subscriptions, or {} KiB "
                                       "of them",
                                       most_filters.count, most_filters.bytes >> 10));
  return false;
}

/// It gets no new messages, and ends with the last one of its queue.
void drain_filter(store_state& s, stored_session& session, subscribed_filter& filter) {
  filter.list->awake.erase(session.number);
  if (session.is_online) session.heap.push(filter, value(filter.next(session.progress.cursor)));
  s.messages.stop(*filter.list);
  auto node = session.filters.extract(*filter.key);
  node.key().last = s.log.last();
  session.filters.insert(std::move(node));
  if (filter.record_at == stream_seq{}) s.write_record(session);
  s.write_own_record(session, filter);
}

void replace_filter(store_state& s, stored_session& session, subscribed_filter& filter) {
  const bool has_queue = !filter.queued(session.progress.cursor).empty();
  if (has_queue && most_filters.admit(session, filter.stored()))
    return drain_filter(s, session, filter);
  const shared_group* const group = filter.group;
  if (has_queue || (group && group->members.size() == 1 && group->queued() > 0))
    s.port.report("filters", "a SUBSCRIBE with QoS 0 drops a queue; last in " + session.name());
  s.erase(session, filter);
}

} // namespace

reason change_filter(store_state& state, stored_session& session, const filter_op& op) {
  const stored_filter& what = op.filter;
  const auto found = session.filters.find({what.subject, what.queue});
  subscribed_filter* const old = found == session.filters.end() ? nullptr : &found->second;
  if (op.removes) {
    if (old) state.erase(session, *old);
    return reason::success;
  }
  if (old && (old->options.qos == 0) == (what.options.qos == 0)) {
    if (std::exchange(old->options, what.options) == what.options) return reason::success;
    if (old->record_at == stream_seq{}) state.write_record(session);
    else state.write_own_record(session, *old);
    return reason::success;
  }
  if (old) replace_filter(state, session, *old);
  else if (!admits_filter(state, session, what)) return reason::quota_exceeded;
  const bool is_apart = !few_filters.admit(session, what);
  subscribed_filter& added = *state.add_filter(session, {what, state.log.last() + 1});
  if (is_apart) state.write_own_record(session, added);
  else state.write_record(session);
  state.wake(session);
  return reason::success;
}

} // namespace troupe::mqtt
