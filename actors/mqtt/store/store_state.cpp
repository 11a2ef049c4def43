#include "actors/mqtt/store/store_state.hpp"

#include <algorithm>

#include "storage/bytes.hpp"

namespace troupe::mqtt {

stored_session* store_state::find(reader_number number) {
  const auto found = sessions.find(number);
  return found == sessions.end() ? nullptr : &found->second;
}

stored_session& store_state::add_session(session_record record) {
  stored_session& session = sessions[record.number];
  session.number = session.progress.number = record.number;
  session.record = std::move(record);
  by_client_id.emplace(session.record.client_id, &session);
  last_number = std::max(last_number, session.number);
  return session;
}

void store_state::erase(stored_session& session) {
  for (session_filter& filter : session.record.filters)
    leave(session, filter);
  for (flight& one : session.flights.all())
    if (one.count != 0) messages.release(one.seq);
  for (const listed_message& one : session.own.all())
    if (one.count != 0) messages.release(stream_seq{one.key});
  log.remove(session.record_at, record_kind::session);
  log.remove(session.progress_at, record_kind::progress);
  ++changes;
  by_client_id.erase(session.record.client_id);
  sessions.erase(reader_number{session.number});
}

shared_group& store_state::add_group(group_record record) {
  shared_group& group = groups[record.number];
  group.number = record.number;
  group.is_group = true;
  group.record = std::move(record);
  group.list = &messages.join(group.record.subject);
  group.list->awake.emplace(group.number, &group);
  groups_by_name_.emplace(
      std::pair<std::string_view, std::string_view>(group.record.queue, group.record.subject),
      &group);
  last_number = std::max(last_number, group.number);
  return group;
}

void store_state::erase(shared_group& group) {
  group.list->awake.erase(group.number);
  messages.leave(*group.list, group.record.cursor + 1);
  for (const stream_seq seq : group.record.returned)
    messages.release(seq);
  log.remove(group.record_at, record_kind::group);
  const auto named = groups_by_name_.find({group.record.queue, group.record.subject});
  if (named != groups_by_name_.end() && named->second == &group) groups_by_name_.erase(named);
  groups.erase(reader_number{group.number});
}

channel_peer& store_state::add_peer(channel_id id) {
  return peers.try_emplace(id, port, id, life).first->second;
}

// -- subscriptions

void store_state::join(stored_session& session, session_filter& filter) {
  ++filters;
  const stored_filter& what = filter.what;
  if (what.options.qos == 0) return;
  if (what.queue.empty()) {
    filter.list = &messages.join(what.subject);
  } else if (const auto found = groups_by_name_.find({what.queue, what.subject});
             found != groups_by_name_.end()) {
    filter.group = found->second;
  } else {
    filter.group = &add_group({last_number + 1, what.subject, what.queue, log.last(), {}});
    write_record(*filter.group);
  }
  if (filter.group) ++filter.group->members;
  if (session.is_online) set_awake(session, filter, true);
}

void store_state::leave(stored_session& session, session_filter& filter) {
  --filters;
  set_awake(session, filter, false);
  if (filter_list* list = std::exchange(filter.list, nullptr))
    messages.leave(*list, std::max(filter.first, session.progress.cursor + 1));
  shared_group* const group = std::exchange(filter.group, nullptr);
  if (group && --group->members == 0) erase(*group);
}

void store_state::set_awake(stored_session& session, const session_filter& filter, bool is_awake) {
  if (filter.list && is_awake) filter.list->awake.emplace(session.number, &session);
  else if (filter.list) filter.list->awake.erase(session.number);
  else if (filter.group && is_awake) filter.group->online.emplace(session.number, &session);
  else if (filter.group) filter.group->online.erase(session.number);
}

void store_state::set_online(stored_session& session, bool is_online) {
  if (std::exchange(session.is_online, is_online) == is_online) return;
  online = is_online ? online + 1 : online - 1;
  session.is_ready = false; // the window that it has waited for may be another channel's
  for (const session_filter& filter : session.record.filters)
    set_awake(session, filter, is_online);
}

// -- deliveries

void store_state::wake(list_reader& reader) {
  if (!std::exchange(reader.is_ready, true)) ready.push_back(reader.number);
}

void store_state::release_flight(stored_session& session, flight& one) {
  messages.release(std::exchange(one.seq, {}));
  session.flying_bytes -= std::exchange(one.bytes, 0);
}

void store_state::end_flight(stored_session& session, flight& one) {
  release_flight(session, one);
  session.flights.end(one);
}

// -- writing

void store_state::write_record(stored_session& session) {
  ++changes;
  if (!std::exchange(session.is_record_due, true)) due_.push_back(session.number);
}

void store_state::write_progress(stored_session& session) {
  ++changes;
  if (!std::exchange(session.is_progress_due, true)) due_.push_back(session.number);
}

void store_state::write_progress_later(stored_session& session) {
  if (!std::exchange(session.is_progress_stale, true)) stale_.push_back(session.number);
}

void store_state::write_record(shared_group& group) {
  if (!std::exchange(group.is_record_due, true)) due_.push_back(group.number);
}

void store_state::store_progress(stored_session& session) {
  session.is_progress_due = session.is_progress_stale = false;
  session.flights.tidy();
  session.own.tidy();
  field_writer& out = log.encode(session.progress);
  flight before;
  for (const flight& one : session.flights.all()) {
    if (one.count == 0) continue;
    out(flight_step{one.key - before.key,
                    storage::format::distance(value(before.seq), value(one.seq)), one.qos,
                    one.group});
    before = one;
  }
  log.replace(session.progress_at, record_kind::progress);
}

bool store_state::write_all(bool is_last) {
  for (const reader_number number : due_) {
    if (stored_session* session = find(number)) {
      if (std::exchange(session->is_record_due, false)) {
        log.encode(session->record);
        log.replace(session->record_at, record_kind::session);
      }
      if (session->is_progress_due) store_progress(*session);
    } else if (const auto group = groups.find(number); group != groups.end()) {
      group->second.is_record_due = false;
      log.encode(group->second.record);
      log.replace(group->second.record_at, record_kind::group);
    }
  }
  due_.clear();
  const bool is_time = is_last || lazy_due_ms_ <= now_ms || lazy_due_ms_ > now_ms + lazy_write_ms;
  const bool writes_lazy = is_time && (is_last || lazy_due_ms_ != INT64_MAX);
  if (writes_lazy) {
    lazy_due_ms_ = INT64_MAX;
    for (const reader_number number : std::exchange(stale_, {}))
      if (stored_session* session = find(number); session && session->is_progress_stale)
        store_progress(*session);
  }
  // Removals alone are not worth a commit of their own in each turn.
  const bool removes = log.take_appended() || writes_lazy;
  if (removes) messages.remove_records(is_last ? SIZE_MAX : 4 * jetstream::items_per_step);
  const bool has_more = removes && messages.has_removals();
  if (has_more) lazy_due_ms_ = now_ms;
  else if (!stale_.empty() || messages.has_removals() || !wills.empty())
    lazy_due_ms_ = std::min(lazy_due_ms_, now_ms + lazy_write_ms);
  return has_more;
}

} // namespace troupe::mqtt
