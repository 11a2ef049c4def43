#include "actors/mqtt/store/store_state.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "storage/bytes.hpp"

namespace troupe::mqtt {

std::string stored_session::name() const {
  return "the session " + go_quote(record.client_id.substr(0, 100));
}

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
  watch_will(session);
  return session;
}

void store_state::watch_will(stored_session& session) {
  const std::optional<stored_will>& will = session.record.will;
  session.will_topic = will ? watched_topics.watch(will->subject) : nullptr;
}

void store_state::erase(stored_session& session) {
  session.groups.clear();
  for (auto& [key, filter] : session.filters) {
    leave(session, filter);
    if (filter.record_at != stream_seq{}) messages.discard(filter.record_at, record_kind::filter);
  }
  drop_withheld(session);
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
  group.list = &messages.join(group.record.subject, group.record.queue);
  group.list->awake[group.number] = {&group};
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
  drop_withheld(group);
  log.remove(group.record_at, record_kind::group);
  const auto named = groups_by_name_.find({group.record.queue, group.record.subject});
  if (named != groups_by_name_.end() && named->second == &group) groups_by_name_.erase(named);
  groups.erase(reader_number{group.number});
}

channel_peer& store_state::add_peer(channel_id id) {
  return peers.try_emplace(id, port, id, life).first->second;
}

// -- messages

bool store_state::has_room(std::string_view what) {
  if (port.has_room(log.encoded())) return true;
  port.report("full", "the session store is at a limit of its stream, its account or the disk, "
                      "and refuses "
                          + std::string(what));
  return false;
}

reason store_state::add_message(const message_parts& message, reader_number origin,
                                bool has_limit) {
  const std::string_view live_groups = live_groups_of(message.headers);
  const auto lists = messages.match(message.subject, live_groups);
  if (lists.empty()) return reason::success;
  const uint8_t qos = std::max<uint8_t>(flags_of(message.headers).qos, 1);
  field_writer& record = log.encode(message_record{origin, qos, false, message});
  if (!live_groups.empty()) record(true);
  if (has_limit && !has_room("messages")) return reason::quota_exceeded;
  const stream_seq seq = log.append(record_kind::message);
  messages.add({value(seq), origin, 0, static_cast<uint32_t>(message.bytes()), qos}, lists);
  if (!is_plain_block(message.headers))
    if (const auto expires = expiry_of(message.headers)) messages.expire_at(seq, *expires);
  ++changes;
  return reason::success;
}

// -- subscriptions

subscribed_filter* store_state::add_filter(stored_session& session, const session_filter& added,
                                           stream_seq last) {
  const stored_filter& what = added.what;
  const auto [at, is_new] = session.filters.try_emplace({what.subject, what.queue, last});
  if (!is_new) return nullptr;
  subscribed_filter& filter = at->second = {&at->first, what.options, added.first};
  ++filters;
  session.filter_bytes += what.subject.size() + what.queue.size();
  if (what.options.qos == 0) return &filter;
  if (what.queue.empty()) {
    filter.list = &messages.join(what.subject);
  } else if (const auto found = groups_by_name_.find({what.queue, what.subject});
             found != groups_by_name_.end()) {
    filter.group = found->second;
  } else {
    filter.group = &add_group({last_number + 1, what.subject, what.queue, log.last(), {}});
    write_record(*filter.group);
  }
  if (filter.group) {
    filter.group->members.emplace(session.number, &session);
    session.groups.push_back(filter.group);
  }
  if (session.is_online) set_awake(session, filter, true);
  return &filter;
}

void store_state::erase(stored_session& session, subscribed_filter& filter) {
  leave(session, filter);
  if (filter.record_at == stream_seq{}) write_record(session);
  log.remove(filter.record_at, record_kind::filter);
  ++changes;
  session.filter_bytes -= filter.key->subject.size() + filter.key->queue.size();
  session.filters.erase(session.filters.find(*filter.key));
}

void store_state::leave(stored_session& session, subscribed_filter& filter) {
  --filters;
  set_awake(session, filter, false);
  session.heap.erase(filter);
  if (filter.list)
    messages.leave(*filter.list, filter.next(session.progress.cursor), filter.key->last);
  if (!filter.group) return;
  std::erase(session.groups, filter.group);
  filter.group->members.erase(session.number);
  if (filter.group->members.empty()) erase(*filter.group);
}

void store_state::set_awake(stored_session& session, subscribed_filter& filter, bool is_awake) {
  if (is_awake) {
    const std::span<listed_message> queued = filter.queued(session.progress.cursor);
    if (!queued.empty() || filter.is_draining())
      session.heap.push(filter, queued.empty() ? 1 : queued[0].key);
  }
  if (filter.is_draining()) return;
  if (filter.list && is_awake) filter.list->awake[session.number] = {&session, &filter};
  else if (filter.list) filter.list->awake.erase(session.number);
  else if (filter.group && is_awake) filter.group->online.emplace(session.number, &session);
  else if (filter.group && filter.group->online.erase(session.number) > 0)
    filter.group->left_at = log.last();
}

void store_state::set_online(stored_session& session, bool is_online) {
  if (std::exchange(session.is_online, is_online) == is_online) return;
  online = is_online ? online + 1 : online - 1;
  session.is_ready = false; // the window that it has waited for may be another channel's
  session.heap.clear();
  for (auto& [key, filter] : session.filters)
    set_awake(session, filter, is_online);
}

// -- deliveries

void store_state::wake(list_reader& reader) {
  if (!std::exchange(reader.is_ready, true)) ready.push_back(reader.number);
}

void store_state::release_flight(stored_session& session, flight& one) {
  if (one.group != 0)
    if (const auto group = groups.find(one.group); group != groups.end())
      group->second.denials_in_flight.erase(one.seq);
  messages.release(std::exchange(one.seq, {}));
  session.flying_bytes -= std::exchange(one.bytes, 0);
}

void store_state::end_flight(stored_session& session, flight& one) {
  release_flight(session, one);
  session.flights.end(one);
}

void store_state::withhold(list_reader& reader, withheld_record what, stream_seq record_at) {
  pooled_message* const message = messages.find(what.message);
  if (!message) return log.remove(record_at, record_kind::withheld);
  if (!reader.withheld) reader.withheld = std::make_unique<withheld_messages>();
  const withheld_messages::entry entry{record_at, message->bytes, what.qos};
  if (!reader.withheld->all[std::move(what.denied)].emplace(what.message, entry).second)
    return log.remove(record_at, record_kind::withheld);
  ++message->count;
  ++withheld;
  ++reader.withheld->count;
  reader.withheld->bytes += entry.bytes;
}

void store_state::release_withheld(list_reader& reader,
                                   withheld_messages::by_denials::iterator among) {
  const auto first = among->second.extract(among->second.begin());
  if (among->second.empty()) reader.withheld->all.erase(among);
  log.remove(first.mapped().record_at, record_kind::withheld);
  messages.release(first.key());
  --withheld;
  --reader.withheld->count;
  reader.withheld->bytes -= first.mapped().bytes;
}

void store_state::drop_withheld(list_reader& reader) {
  if (!reader.withheld) return;
  withheld -= reader.withheld->count;
  for (const auto& [denied, entries] : reader.withheld->all)
    for (const auto& [seq, entry] : entries) {
      messages.discard(entry.record_at, record_kind::withheld);
      messages.release(seq);
    }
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

void store_state::write_own_record(const stored_session& session, subscribed_filter& filter) {
  ++changes;
  log.encode(filter_record{session.number, {filter.stored(), filter.first}, filter.key->last});
  log.replace(filter.record_at, record_kind::filter);
}

void store_state::store_record(stored_session& session) {
  for (const auto& [key, filter] : session.filters)
    if (filter.record_at == stream_seq{})
      session.record.filters.push_back({filter.stored(), filter.first});
  log.encode(session.record)(session.rights);
  log.replace(session.record_at, record_kind::session);
  std::vector<session_filter>().swap(session.record.filters);
}

[[gnu::flatten]] void store_state::store_progress(stored_session& session) {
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
      if (std::exchange(session->is_record_due, false)) store_record(*session);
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
  else if (!stale_.empty() || messages.has_removals())
    lazy_due_ms_ = std::min(lazy_due_ms_, now_ms + lazy_write_ms);
  return has_more;
}

} // namespace troupe::mqtt
