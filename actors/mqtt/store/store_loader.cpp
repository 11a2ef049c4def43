#include "actors/mqtt/store/store_loader.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "protocol/mqtt/message_headers.hpp"
#include "protocol/subject/subject.hpp"
#include "storage/bytes.hpp"

namespace troupe::mqtt {

bool store_loader::advance(step_budget& budget) {
  if (phase_ == phase::reading) {
    if (!read_some(budget)) return false;
    phase_ = phase::linking;
  }
  if (phase_ == phase::linking) {
    for (; done_ < sessions_.size(); budget.spend(2)) {
      if (!budget) return false;
      link(s_.sessions.at(sessions_[done_++]));
    }
    for (; !filters_.empty(); filters_.pop_front(), budget.spend(2)) {
      if (!budget) return false;
      link(filters_.front().first, filters_.front().second);
    }
    end_linking();
    phase_ = phase::matching;
  }
  if (phase_ == phase::matching) {
    for (; !messages_.empty(); messages_.pop_front(), budget.spend()) {
      if (!budget) return false;
      match(messages_.front());
    }
    for (; !withheld_.empty(); withheld_.pop_front(), budget.spend()) {
      if (!budget) return false;
      link(std::move(withheld_.front().first), withheld_.front().second);
    }
    for (filter_list* list : std::exchange(lists_, {})) {
      std::vector<stream_seq>().swap(list->starts);
      std::vector<stream_seq>().swap(list->ends);
    }
    for (filter_list* list : drained_)
      s_.messages.stop(*list);
    phase_ = phase::resuming;
    done_ = 0;
  }
  for (; done_ < sessions_.size(); budget.spend()) {
    if (!budget) return false;
    resume(sessions_[done_++]);
  }
  for (auto at = s_.groups.begin(); at != s_.groups.end();)
    if (shared_group& group = (at++)->second; group.members.empty()) s_.erase(group);
  if (damaged_ > 0)
    s_.port.report("damaged", std::to_string(damaged_)
                                  + " records of the session store are damaged, and left out");
  return true;
}

// -- reading

bool store_loader::read_some(step_budget& budget) {
  const storage::stream_store& store = s_.log.store();
  missing_.reset();
  while (budget) {
    const storage::search_result next = store.next(any_tail, next_, 1);
    if (next.what != storage::search_result::outcome::found || next.sequence > last_) return true;
    const auto record = store.read(next.sequence);
    if (jetstream::would_wait(record)) {
      missing_ = next.sequence;
      return false;
    }
    budget.spend(record);
    next_ = next.sequence + 1;
    if (record && !record->body.empty()
        && static_cast<uint8_t>(record->body[0]) > later_record_version)
      throw std::runtime_error("a newer release has written its MQTT sessions: run that one");
    if (record && take(*record)) continue;
    ++damaged_;
    if (record && record->subject.size() == 1)
      s_.messages.discard(next.sequence, static_cast<record_kind>(record->subject[0]));
  }
  return false;
}

bool store_loader::take(const storage::message_view& record) {
  field_reader in(record.body);
  switch (static_cast<record_kind>(record.subject.size() == 1 ? record.subject[0] : ' ')) {
  case record_kind::message:
  case record_kind::own_message:
  case record_kind::will:
    return take_message(record, in);
  case record_kind::session:
    return take_session(record.sequence, in);
  case record_kind::progress:
    return take_progress(record.sequence, in);
  case record_kind::group:
    return take_group(record.sequence, in);
  case record_kind::filter:
    return take_filter(record.sequence, in);
  case record_kind::withheld:
    return take_withheld(record.sequence, in);
  case record_kind::channel: {
    channel_record found;
    if (!read_record(in, found) || s_.peers.contains(found.id)) return false;
    channel_peer& peer = s_.add_peer(found.id);
    peer.record = std::move(found);
    peer.stored_at = record.sequence;
    peer.heard_ms = record.time / jetstream::millisecond_ns;
    return true;
  }
  }
  return false;
}

bool store_loader::take_message(const storage::message_view& record, field_reader& in) {
  message_record found;
  if (!read_record(in, found) || !is_sound(found.message) || found.qos == 0 || found.qos > 2)
    return false;
  const auto kind = static_cast<record_kind>(record.subject[0]);
  s_.last_number = std::max(s_.last_number, found.session);
  if (kind == record_kind::will) {
    std::string_view client_id;
    in(client_id);
    will_progress progress{static_cast<uint64_t>(record.time) + value(record.sequence)};
    if (!in.rest().empty()) in(progress);
    if (!in.is_ok() || !is_sound_will(found.message)) return false;
    table_.wills().resume(record.sequence, found, client_id, progress);
    return true;
  }
  const bool is_own = kind == record_kind::own_message;
  const bool may_expire = !is_own && !is_plain_block(found.message.headers);
  messages_.push_back(
      {{value(record.sequence), found.session, 0, static_cast<uint32_t>(found.message.bytes()),
        found.qos, found.retain, is_own},
       may_expire ? expiry_of(found.message.headers) : std::nullopt,
       std::string(is_own ? std::string_view() : found.message.subject),
       std::string(in.rest().empty() ? std::string_view()
                                     : live_groups_of(found.message.headers))});
  return true;
}

bool store_loader::take_session(stream_seq seq, field_reader& in) {
  constexpr int64_t latest_ms = int64_t{1} << 60;
  session_record found;
  const auto is_valid = [](const session_filter& one) { return is_sound(one.what); };
  if (!read_record(in, found) || found.number == 0 || found.left_ms > latest_ms
      || s_.sessions.contains(found.number) || s_.groups.contains(found.number)
      || s_.by_client_id.contains(found.client_id) || !std::ranges::all_of(found.filters, is_valid))
    return false;
  sessions_.push_back(found.number);
  stored_session& session = s_.add_session(std::move(found));
  session.record_at = seq;
  if (!in.rest().empty()) in(session.rights);
  return true;
}

bool store_loader::take_progress(stream_seq seq, field_reader& in) {
  found_progress found;
  found.at = seq;
  if (!read_record(in, found.head) || !std::ranges::is_sorted(found.head.unreleased)) return false;
  for (flight one; !in.rest().empty();) {
    flight_step step;
    in(step);
    if (!in.is_ok() || step.serials == 0 || step.serials > found.head.last_serial - one.key
        || step.qos == 0 || step.qos > 2)
      return false;
    one = {one.key + step.serials,
           stream_seq{storage::format::at_distance(value(one.seq), step.distance)}, step.group, 0,
           step.qos};
    found.flights.push(one);
    s_.last_number = std::max(s_.last_number, one.group);
  }
  const reader_number number = found.head.number;
  s_.last_number = std::max(s_.last_number, number);
  return progress_.emplace(number, std::move(found)).second;
}

bool store_loader::take_filter(stream_seq seq, field_reader& in) {
  filter_record found;
  const stored_filter& what = found.filter.what;
  if (!read_record(in, found) || !is_sound(what) || found.last >= seq
      || (found.last != stream_seq{} && (what.options.qos == 0 || !what.queue.empty())))
    return false;
  s_.last_number = std::max(s_.last_number, found.session);
  filters_.emplace_back(std::move(found), seq);
  return true;
}

bool store_loader::take_withheld(stream_seq seq, field_reader& in) {
  withheld_record found;
  if (!read_record(in, found) || found.qos == 0 || found.qos > 2
      || !std::ranges::is_sorted(found.denied))
    return false;
  s_.last_number = std::max(s_.last_number, found.reader);
  ++holds_[found.message];
  withheld_.emplace_back(std::move(found), seq);
  return true;
}

bool store_loader::take_group(stream_seq seq, field_reader& in) {
  group_record found;
  if (!read_record(in, found) || found.number == 0
      || !is_sound(stored_filter{found.subject, found.queue}) || s_.sessions.contains(found.number)
      || s_.groups.contains(found.number))
    return false;
  s_.add_group(std::move(found)).record_at = seq;
  return true;
}

// -- from records to lists

void store_loader::add_start(filter_list& list, stream_seq first) {
  if (list.starts.empty()) lists_.push_back(&list);
  list.starts.push_back(first);
}

void store_loader::link(stored_session& session) {
  if (auto found = progress_.extract(session.number)) {
    session.progress = std::move(found.mapped().head);
    session.flights = std::move(found.mapped().flights);
    session.progress_at = found.mapped().at;
  }
  for (const flight& one : session.flights.all())
    ++holds_[one.seq];
  for (session_filter& filter : std::exchange(session.record.filters, {}))
    link(filter_record{session.number, std::move(filter)}, {});
  const auto peer = s_.peers.find(session.record.channel);
  if (session.record.member != member_id{} && peer != s_.peers.end()
      && peer->second.members.emplace(session.record.member, &session).second)
    session.peer = &peer->second;
}

void store_loader::link(const filter_record& found, stream_seq record_at) {
  stored_session* const session = s_.find(found.session);
  subscribed_filter* const filter =
      session ? s_.add_filter(*session, found.filter, found.last) : nullptr;
  if (!filter) return s_.messages.discard(record_at, record_kind::filter);
  filter->record_at = record_at;
  const stream_seq next = filter->next(session->progress.cursor);
  if (filter->is_draining()) {
    drained_.push_back(filter->list);
    if (next > found.last) return;
    filter->list->ends.push_back(found.last);
  }
  if (filter->list) add_start(*filter->list, next);
}

void store_loader::link(withheld_record found, stream_seq record_at) {
  const stream_seq message = found.message;
  list_reader* reader = s_.find(found.reader);
  if (const auto group = s_.groups.find(found.reader); group != s_.groups.end())
    reader = &group->second;
  if (reader) s_.withhold(*reader, std::move(found), record_at);
  else s_.messages.discard(record_at, record_kind::withheld);
  s_.messages.release(message); // the hold that has kept it so far
}

void store_loader::end_linking() {
  for (const auto& [number, found] : progress_)
    s_.messages.discard(found.at, record_kind::progress);
  for (auto& [number, group] : s_.groups) {
    add_start(*group.list, group.record.cursor + 1);
    for (const stream_seq seq : group.record.returned)
      ++holds_[seq];
  }
  for (filter_list* list : lists_) {
    std::ranges::sort(list->starts);
    std::ranges::sort(list->ends);
  }
}

void store_loader::match(found_message& message) {
  pooled_message& what = message.what;
  const stream_seq seq{what.key};
  if (const auto held = holds_.find(seq); held != holds_.end()) what.count = held->second;
  if (what.is_own) {
    stored_session* const owner = s_.find(std::exchange(what.origin, 0));
    if (owner && owner->progress.own_cursor < seq) {
      owner->own.push({what.key, 1});
      ++what.count;
    }
  } else {
    for (filter_list* list : s_.messages.match(message.subject, message.live_groups)) {
      const auto readers = (std::ranges::upper_bound(list->starts, seq) - list->starts.begin())
                           - (std::ranges::lower_bound(list->ends, seq) - list->ends.begin());
      if (readers == 0) continue;
      list->add(what, static_cast<uint32_t>(readers));
      ++what.count;
    }
  }
  if (what.count == 0)
    return s_.messages.discard(seq, what.is_own ? record_kind::own_message : record_kind::message);
  s_.messages.add(what, {});
  if (message.expires_ms) s_.messages.expire_at(seq, *message.expires_ms);
}

void store_loader::resume(reader_number number) {
  stored_session& session = s_.sessions.at(number);
  if (session.record.member != member_id{} && !session.peer) table_.detach(session, true);
  else table_.schedule(session);
}

} // namespace troupe::mqtt
