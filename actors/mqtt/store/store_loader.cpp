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
    end_linking();
    phase_ = phase::matching;
  }
  if (phase_ == phase::matching) {
    for (; !messages_.empty(); messages_.pop_front(), budget.spend()) {
      if (!budget) return false;
      match(messages_.front());
    }
    for (filter_list* list : std::exchange(lists_, {}))
      std::vector<stream_seq>().swap(list->starts);
    phase_ = phase::resuming;
    done_ = 0;
  }
  for (; done_ < sessions_.size(); budget.spend()) {
    if (!budget) return false;
    resume(sessions_[done_++]);
  }
  for (auto at = s_.groups.begin(); at != s_.groups.end();)
    if (shared_group& group = (at++)->second; group.members == 0) s_.erase(group);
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
    if (record && !record->body.empty() && static_cast<uint8_t>(record->body[0]) > record_version)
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
  case record_kind::channel: {
    channel_record found;
    if (!read_record(in, found) || s_.peers.contains(found.id)) return false;
    channel_peer& peer = s_.add_peer(found.id);
    peer.record = std::move(found);
    peer.stored_at = record.sequence;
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
  if (kind == record_kind::will) {
    std::string_view client_id;
    in(client_id);
    if (!in.is_ok() || !is_sound_will(found.message)) return false;
    table_.wills().resume(record.sequence, found.message, client_id, found.retain);
    return true;
  }
  const bool is_own = kind == record_kind::own_message;
  const bool may_expire = !is_own && !is_plain_block(found.message.headers);
  s_.last_number = std::max(s_.last_number, found.session);
  messages_.push_back(
      {{value(record.sequence), found.session, 0, static_cast<uint32_t>(found.message.bytes()),
        found.qos, found.retain, is_own},
       may_expire ? expiry_of(found.message.headers) : std::nullopt,
       std::string(is_own ? std::string_view() : found.message.subject)});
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
  s_.add_session(std::move(found)).record_at = seq;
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
  for (session_filter& filter : session.record.filters) {
    s_.join(session, filter);
    if (filter.list) add_start(*filter.list, std::max(filter.first, session.progress.cursor + 1));
  }
  const auto peer = s_.peers.find(session.record.channel);
  if (session.record.member != member_id{} && peer != s_.peers.end()
      && peer->second.members.emplace(session.record.member, &session).second)
    session.peer = &peer->second;
}

void store_loader::end_linking() {
  for (const auto& [number, found] : progress_)
    s_.messages.discard(found.at, record_kind::progress);
  for (auto& [number, group] : s_.groups) {
    add_start(*group.list, group.record.cursor + 1);
    for (const stream_seq seq : group.record.returned)
      ++holds_[seq];
  }
  for (filter_list* list : lists_)
    std::ranges::sort(list->starts);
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
    for (filter_list* list : s_.messages.match(message.subject)) {
      const auto readers = std::ranges::upper_bound(list->starts, seq) - list->starts.begin();
      if (readers == 0) continue;
      list->entries.push({what.key, static_cast<uint32_t>(readers)});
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
