#include "actors/mqtt/store/session_table.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <type_traits>

#include "actors/mqtt/store/denied_messages.hpp"
#include "actors/mqtt/store/filter_changes.hpp"
#include "actors/session/reserved_subjects.hpp"
#include "protocol/line_word.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::mqtt {

namespace {

constexpr size_t longest_stored_subject = 65'000;
/// Such a session ends with its connection, and only the store can keep its will in order.
constexpr size_t small_session_bytes = 2048;

void set_expiry(stored_session& session, uint32_t seconds) {
  if (!session.rights.has_guest || seconds > session.record.expiry_s)
    session.record.expiry_s = seconds;
}

} // namespace

bool is_sound(const stored_filter& filter) {
  return filter.subject.size() <= longest_stored_subject && is_valid_subject(filter.subject)
         && routing::shape_of(filter.subject).valid && is_line_word(filter.subject)
         && is_line_word(filter.queue) && filter.options.qos <= (filter.queue.empty() ? 2 : 1)
         && filter.options.id <= max_varint;
}

bool is_sound(const message_parts& message) {
  return !message.subject.empty() && message.subject.size() <= longest_stored_subject
         && (message.headers.empty() || is_header_block(message.headers));
}

bool is_sound_will(const message_parts& will) {
  return is_sound(will) && is_header_block(will.headers) && is_line_word(will.subject)
         && is_valid_publish_subject(will.subject) && !will.subject.starts_with(internal_prefix)
         && !is_reserved_subject(will.subject, true);
}

reason session_table::apply(channel_peer& from, const operation& op) {
  return std::visit(
      [&]<class Op>(const Op& one) {
        const auto member = from.members.find(one.member);
        stored_session* const session = member == from.members.end() ? nullptr : member->second;
        if constexpr (std::is_same_v<Op, attach_op>) {
          constexpr int64_t year_ms = int64_t{365} * 24 * 3600 * 1000;
          const int64_t age_ms = from.clock.age_ms(one.since_ms, s_.now_ms);
          if (session) answer(from, one, session->record.came_ms, reason::session_taken_over);
          else attach(from, one, std::clamp<int64_t>(age_ms, 0, year_ms));
          return reason::success;
        } else if constexpr (std::is_same_v<Op, publish_op>) {
          return on(session, one);
        } else {
          return session ? on(*session, one) : reason::session_taken_over;
        }
      },
      op);
}

// -- messages

reason session_table::take_message(const message_parts& message, reader_number origin) {
  if (!is_sound(message)) return reason::unspecified_error;
  s_.watched_topics.on_message(message.subject, s_.now_ms);
  return s_.add_message(message, origin, true);
}

reason session_table::on(stored_session* session, const publish_op& op) {
  if (op.once == packet_id{}) return take_message(op.message, session ? session->number : 0);
  if (!session) return reason::session_taken_over;
  std::vector<packet_id>& ids = session->progress.unreleased;
  const auto place = std::ranges::lower_bound(ids, op.once);
  if (place != ids.end() && *place == op.once) return reason::packet_identifier_in_use;
  if (const reason code = take_message(op.message, session->number); is_failure(code)) return code;
  ids.insert(place, op.once);
  s_.write_progress(*session);
  return reason::success;
}

reason session_table::on(stored_session& session, const release_op& op) {
  std::vector<packet_id>& ids = session.progress.unreleased;
  const auto place = std::ranges::lower_bound(ids, op.id);
  if (place == ids.end() || *place != op.id) return reason::packet_identifier_not_found;
  ids.erase(place);
  s_.write_progress(session);
  return reason::success;
}

reason session_table::on(stored_session& session, const ack_op& op) {
  flight* const one = session.flights.find(op.serial);
  if (!one) return reason::success;
  if (op.denied) return decline(s_, session, *one, *op.denied);
  if (op.is_receipt) {
    s_.release_flight(session, *one);
    s_.write_progress(session);
  } else {
    s_.end_flight(session, *one);
    s_.write_progress_later(session);
  }
  s_.wake(session);
  return reason::success;
}

reason session_table::on(stored_session& session, const keep_op& op) {
  if (!is_sound(op.message) || op.qos == 0 || op.qos > 2) return reason::unspecified_error;
  s_.log.encode(message_record{session.number, op.qos, op.retain, op.message});
  if (!s_.has_room("messages")) return reason::quota_exceeded;
  const uint64_t key = value(s_.log.append(record_kind::own_message));
  s_.messages.add({key, 0, 1, static_cast<uint32_t>(op.message.bytes()), op.qos, op.retain, true},
                  {});
  session.own.push({key, 1});
  ++s_.changes;
  s_.wake(session);
  return reason::success;
}

reason session_table::on(stored_session& session, const feed_op& op) {
  session.feed = op.feed;
  note_rights(s_, session, op.feed);
  if (op.repeats) {
    session.repeats_from = 1;
    session.serial_at_login = std::min(session.serial_at_login, session.progress.last_serial);
    s_.set_online(session, true);
    if (session.successor) session.peer->answer(eviction{session.record.member});
  }
  s_.wake(session);
  return reason::success;
}

reason session_table::on(stored_session& session, const filter_op& op) {
  return is_sound(op.filter) ? change_filter(s_, session, op) : reason::topic_filter_invalid;
}

// -- coming

stored_session* session_table::find(std::string_view client_id) {
  const auto found = s_.by_client_id.find(client_id);
  return found == s_.by_client_id.end() ? nullptr : found->second;
}

/// A request that has waited for the store must not undo a later CONNECT. Ages need no common
/// clock, and the members of a channel are numbered in their order.
bool session_table::is_outdated(const stored_session* session, channel_id from, const attach_op& op,
                                int64_t age_ms) const {
  const auto is_later = [&](channel_id channel, member_id member, int64_t since_ms) {
    if (channel == from && member != member_id{}) return member > op.member;
    const int64_t lead_ms = since_ms - (s_.now_ms - age_ms);
    if (op.kind == attach_kind::comes_late) return lead_ms > -takeover_patience_ms;
    return age_ms > takeover_patience_ms && lead_ms > 0;
  };
  if (const auto held = held_.find(op.client_id);
      held != held_.end()
      && is_later(held->second.channel, held->second.member, held->second.since_ms))
    return true;
  if (!session) {
    const ended_sessions::holder* const last = ended_.find(op);
    return last && op.kind != attach_kind::comes_late
           && is_later(last->channel, last->member, last->came_ms - takeover_patience_ms);
  }
  const session_record& record = session->record;
  const session_successor* const next = session->successor.get();
  return (op.kind == attach_kind::comes_late && record.expiry_s > 0)
         || is_later(record.channel, record.member, record.came_ms)
         || (next && is_later(next->channel, next->request.member, next->since_ms));
}

void session_table::attach(channel_peer& from, const attach_op& op, int64_t age_ms) {
  if (op.member == member_id{}
      || (op.will && !is_sound_will({op.will->subject, op.will->headers, op.will->body})))
    return from.answer(attach_answer{op.member, reason::unspecified_error});
  const int64_t since_ms = s_.now_ms - age_ms;
  stored_session* const session = find(op.client_id);
  if (session && op.is_bound && op.user != session->record.user)
    return from.answer(attach_answer{op.member, reason::not_authorized});
  if (is_outdated(session, from.id(), op, age_ms))
    return from.answer(attach_answer{op.member, reason::session_taken_over});
  if (!session || !session->peer
      || !(session->peer->is_greeted() || session->peer->is_about_to_greet()))
    return admit(from, op, since_ms);
  int64_t until_ms = s_.now_ms + takeover_patience_ms;
  if (const std::unique_ptr<session_successor> before = std::move(session->successor)) {
    until_ms = std::min(until_ms, before->until_ms);
    const auto peer = s_.peers.find(before->channel);
    if (peer != s_.peers.end() && peer->second.greeting() == before->greeting
        && (before->channel != from.id() || before->request.member != op.member))
      peer->second.answer(attach_answer{before->request.member, reason::session_taken_over});
  }
  session->peer->answer(eviction{session->record.member});
  session->successor = std::make_unique<session_successor>(
      session_successor{from.id(), from.greeting(), op, since_ms, until_ms});
  schedule(*session);
}

/// After a new greeting its channel asks again.
void session_table::admit(const session_successor& next) {
  const auto peer = s_.peers.find(next.channel);
  if (peer != s_.peers.end() && peer->second.is_greeted()
      && peer->second.greeting() == next.greeting
      && !peer->second.members.contains(next.request.member))
    admit(peer->second, next.request, next.since_ms);
}

void session_table::admit(channel_peer& from, const attach_op& op, int64_t since_ms) {
  stored_session* session = nullptr;
  while ((session = find(op.client_id)) != nullptr && session->peer) {
    session->peer->answer(eviction{session->record.member});
    if (session->successor && session->successor->channel == from.id()
        && session->successor->request.member == op.member)
      session->successor.reset();
    detach_silent(*session);
  }
  if (session && op.kind != attach_kind::resumes) end(*std::exchange(session, nullptr));
  const bool was_present = session != nullptr;
  if (!session) {
    if (!op.creates) return answer(from, op, since_ms, reason::success);
    s_.log.encode(op);
    const bool is_free =
        op.expiry_s == 0 && op.will && s_.log.encoded().size() <= small_session_bytes;
    if (!is_free && !s_.has_room("sessions"))
      return answer(from, op, since_ms, reason::quota_exceeded);
    session = &s_.add_session({.number = s_.last_number + 1, .client_id = op.client_id});
  }
  session_record& record = session->record;
  record.channel = from.id();
  record.member = op.member;
  record.was_present = was_present;
  record.came_ms = since_ms;
  record.will = op.will;
  s_.watch_will(*session);
  note_login(s_, *session, op);
  set_expiry(*session, op.expiry_s);
  session->peer = &from;
  from.members.emplace(op.member, session);
  s_.write_record(*session);
  schedule(*session);
  answer(from, op, since_ms, reason::session_taken_over);
}

void session_table::answer(const channel_peer& to, const attach_op& op, int64_t since_ms,
                           reason without_session) {
  const held_answer what{to.id(), to.greeting(), op.member, op.feed, since_ms, without_session};
  if (!wills_.has_will_of(op.client_id)) return send_answer(what);
  held_answer before = std::exchange(held_[op.client_id], what);
  before.code = reason::session_taken_over;
  if (before.member != member_id{} && (before.channel != to.id() || before.member != op.member))
    send_answer(before);
}

/// After a new greeting its channel asks again.
void session_table::send_answer(const held_answer& what) {
  const auto found = s_.peers.find(what.channel);
  if (found == s_.peers.end()) return;
  channel_peer& peer = found->second;
  if (!peer.is_greeted() || peer.greeting() != what.greeting) return;
  const auto member = peer.members.find(what.member);
  if (member == peer.members.end()) peer.answer(attach_answer{what.member, what.code});
  else confirm_attach(*member->second, what.feed);
}

void session_table::confirm_attach(stored_session& session, const feed_terms& feed) {
  attach_answer kept{session.record.member, reason::success, true, session.record.was_present};
  for (const auto& [key, filter] : session.filters)
    if (!filter.is_draining()) kept.filters.push_back(filter.stored());
  kept.unreleased = session.progress.unreleased;
  session.peer->answer(std::move(kept));
  on(session, feed_op{session.record.member, feed, true});
}

// -- going

reason session_table::on(stored_session& session, const detach_op& op) {
  if (op.expiry_s) set_expiry(session, *op.expiry_s);
  detach(session, op.keeps_will);
  return reason::success;
}

void session_table::detach(stored_session& session, bool keeps_will) {
  const std::unique_ptr<session_successor> next = std::move(session.successor);
  session_record& record = session.record;
  s_.set_online(session, false);
  if (channel_peer* peer = std::exchange(session.peer, nullptr)) peer->members.erase(record.member);
  take_back_shared(session);
  if (record.expiry_s == 0) ended_.add(record);
  if (!keeps_will) record.will.reset();
  if (record.will && record.will->delay_s == 0) send_will(session);
  s_.watch_will(session);
  record.member = {};
  record.left_ms = s_.now_ms;
  if (record.expiry_s == 0) {
    end(session);
  } else {
    s_.write_record(session);
    if (session.is_progress_stale) s_.write_progress(session);
    schedule(session);
  }
  if (next) admit(*next);
}

/// The condition is a header of the will, so that it lasts through a delay and a new leader.
void session_table::detach_silent(stored_session& session) {
  session_record& record = session.record;
  if (record.will)
    record.will->headers = with_will_condition(record.will->headers,
                                               {connection_number(record.channel, record.member),
                                                std::max(session.peer->heard_ms, record.came_ms)});
  detach(session, true);
}

void session_table::take_back_shared(stored_session& session) {
  std::set<reader_number> changed;
  for (flight& one : session.flights.all()) {
    const auto group = one.count != 0 ? s_.groups.find(one.group) : s_.groups.end();
    if (group == s_.groups.end()) continue;
    group->second.denials_in_flight.erase(one.seq);
    group->second.record.returned.push_back(std::exchange(one.seq, {})); // with its hold
    s_.end_flight(session, one);
    changed.insert(one.group);
  }
  for (const reader_number number : changed) {
    shared_group& group = s_.groups.at(number);
    std::ranges::sort(group.record.returned, std::greater{});
    s_.write_record(group);
    s_.write_progress(session);
    s_.wake(group);
  }
}

void session_table::end(stored_session& session) {
  if (session.record.will) send_will(session);
  due_.erase({session.due_ms, session.number});
  s_.erase(session);
}

void session_table::remove(stored_session& session) {
  if (!session.peer) return end(session);
  session.peer->answer(eviction{session.record.member});
  session.record.expiry_s = 0;
  detach(session, true);
}

void session_table::send_will(stored_session& session) {
  stored_will will = *std::exchange(session.record.will, std::nullopt);
  if (!is_sound_will({will.subject, will.headers, will.body})) return;
  if (will.expiry_s) add_expiry(will.headers, s_.now_ms + int64_t{*will.expiry_s} * 1000);
  wills_.publish({will.subject, will.headers, will.body}, session.record,
                 std::move(session.will_topic));
}

// -- time

std::optional<int64_t> session_table::expires_ms(const stored_session& session) const {
  const uint32_t seconds = std::min(session.record.expiry_s, longest_absence_s_);
  if (session.peer || seconds == never_expires || (seconds > 0 && !may_expire_))
    return std::nullopt;
  return session.record.left_ms + int64_t{seconds} * 1000;
}

void session_table::schedule(stored_session& session) {
  const session_record& record = session.record;
  int64_t due = expires_ms(session).value_or(INT64_MAX);
  if (session.successor) due = session.successor->until_ms;
  if (!session.peer && record.will)
    due = std::min(due, record.left_ms + int64_t{record.will->delay_s} * 1000);
  if (due == session.due_ms) return;
  due_.erase({std::exchange(session.due_ms, due), session.number});
  if (due != INT64_MAX) due_.emplace(due, session.number);
}

void session_table::limit_absence(uint32_t seconds, bool may_expire) {
  if (longest_absence_s_ == seconds && may_expire_ == may_expire) return;
  longest_absence_s_ = seconds;
  may_expire_ = may_expire;
  for (auto& [number, session] : s_.sessions)
    schedule(session);
}

void session_table::advance(stream_seq committed, step_budget& budget) {
  for (const std::string& client_id : wills_.advance(committed, budget))
    if (const auto held = held_.extract(client_id)) send_answer(held.mapped());
  constexpr size_t weight = 8;
  for (; next_due_ms() <= s_.now_ms && budget; budget.spend(weight)) {
    stored_session& session = s_.sessions.at(due_.begin()->second);
    if (session.successor) {
      detach_silent(session);
    } else if (expires_ms(session).value_or(INT64_MAX) <= s_.now_ms) {
      end(session);
    } else {
      if (!session.peer && session.record.will) send_will(session);
      s_.write_record(session);
      schedule(session);
    }
  }
}

} // namespace troupe::mqtt
