#include "actors/mqtt/store/session_table.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <type_traits>

#include "actors/session/reserved_subjects.hpp"
#include "protocol/line_word.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::mqtt {

namespace {

constexpr size_t longest_stored_subject = 65'000;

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

reason session_table::apply(channel_peer& from, const operation& op, int64_t sent_ms) {
  return std::visit(
      [&]<class Op>(const Op& one) {
        const auto member = from.members.find(one.member);
        stored_session* const session = member == from.members.end() ? nullptr : member->second;
        if constexpr (std::is_same_v<Op, attach_op>) {
          constexpr int64_t year_ms = int64_t{365} * 24 * 3600 * 1000;
          const auto age_ms = static_cast<int64_t>(static_cast<uint64_t>(sent_ms)
                                                   - static_cast<uint64_t>(one.since_ms));
          if (session) confirm_attach(*session, one.feed);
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

bool session_table::has_room(std::string_view what) {
  if (s_.port.has_room(s_.log.encoded())) return true;
  s_.port.report("full", "the session store is at a limit of its stream, its account or the disk, "
                         "and refuses "
                             + std::string(what));
  return false;
}

// -- messages

reason session_table::take_message(const message_parts& message, reader_number origin,
                                   bool has_limit) {
  if (!is_sound(message)) return reason::unspecified_error;
  const std::span<filter_list* const> lists = s_.messages.match(message.subject);
  if (lists.empty()) return reason::success;
  const uint8_t qos = std::max<uint8_t>(flags_of(message.headers).qos, 1);
  s_.log.encode(message_record{origin, qos, false, message});
  if (has_limit && !has_room("messages")) return reason::quota_exceeded;
  const stream_seq seq = s_.log.append(record_kind::message);
  s_.messages.add({value(seq), origin, 0, static_cast<uint32_t>(message.bytes()), qos}, lists);
  if (!is_plain_block(message.headers))
    if (const auto expires = expiry_of(message.headers)) s_.messages.expire_at(seq, *expires);
  ++s_.changes;
  return reason::success;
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
  if (!has_room("messages")) return reason::quota_exceeded;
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
  if (op.repeats) {
    session.repeats_from = 1;
    s_.set_online(session, true);
    if (session.successor) session.peer->answer(eviction{session.record.member});
  }
  s_.wake(session);
  return reason::success;
}

reason session_table::on(stored_session& session, const filter_op& op) {
  if (!is_sound(op.filter)) return reason::topic_filter_invalid;
  std::vector<session_filter>& all = session.record.filters;
  auto found = std::ranges::find_if(all, [&](const session_filter& one) {
    return one.what.subject == op.filter.subject && one.what.queue == op.filter.queue;
  });
  if (found == all.end()) {
    if (op.removes) return reason::success;
    s_.log.encode(op.filter);
    size_t bytes = op.filter.subject.size() + op.filter.queue.size();
    for (const session_filter& one : all)
      bytes += one.what.subject.size() + one.what.queue.size();
    if (all.size() >= most_filters || bytes > most_filter_bytes) {
      s_.port.report("filters",
                     "a session is refused more than 4096 subscriptions, or 256 KiB of them");
      return reason::quota_exceeded;
    }
    if (!has_room("subscriptions")) return reason::quota_exceeded;
  } else if (!op.removes && (found->what.options.qos == 0) == (op.filter.options.qos == 0)) {
    if (std::exchange(found->what.options, op.filter.options) != op.filter.options)
      s_.write_record(session);
    return reason::success;
  } else {
    s_.leave(session, *found);
    all.erase(found);
  }
  if (!op.removes) s_.join(session, all.emplace_back(session_filter{op.filter, s_.log.last() + 1}));
  s_.write_record(session);
  s_.wake(session);
  return reason::success;
}

// -- coming

stored_session* session_table::find(std::string_view client_id) {
  const auto found = s_.by_client_id.find(client_id);
  return found == s_.by_client_id.end() ? nullptr : found->second;
}

/// A request that has waited for the store must not undo a later CONNECT. Ages need no common
/// clock, and the members of a channel are numbered in their order.
bool session_table::is_outdated(const stored_session& session, channel_id from, const attach_op& op,
                                int64_t age_ms) const {
  const auto is_later = [&](channel_id channel, member_id member, int64_t since_ms) {
    if (channel == from && member != member_id{}) return member > op.member;
    return age_ms > takeover_patience_ms && since_ms > s_.now_ms - age_ms;
  };
  const session_record& record = session.record;
  const session_successor* const next = session.successor.get();
  return op.kind == attach_kind::comes_late
         || is_later(record.channel, record.member, record.came_ms)
         || (next && is_later(next->channel, next->request.member, next->since_ms));
}

void session_table::attach(channel_peer& from, const attach_op& op, int64_t age_ms) {
  if (op.member == member_id{}
      || (op.will && !is_sound_will({op.will->subject, op.will->headers, op.will->body})))
    return from.answer(attach_answer{op.member, reason::unspecified_error});
  const int64_t since_ms = s_.now_ms - age_ms;
  stored_session* const session = find(op.client_id);
  if (session && is_outdated(*session, from.id(), op, age_ms))
    return from.answer(attach_answer{op.member, reason::session_taken_over});
  // After a change of the leader, the holder's channel may be about to greet.
  if (!session || !session->peer
      || !(session->peer->is_greeted() || (session->peer->silent_s < 2 && !session->peer->is_lost)))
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
    detach(*session, true);
  }
  if (session && op.kind != attach_kind::resumes) end(*std::exchange(session, nullptr));
  const bool was_present = session != nullptr;
  if (!session) {
    if (!op.creates) return from.answer(attach_answer{op.member});
    s_.log.encode(op);
    if (!has_room("sessions")) return from.answer(attach_answer{op.member, reason::quota_exceeded});
    session = &s_.add_session({.number = s_.last_number + 1, .client_id = op.client_id});
  }
  session_record& record = session->record;
  record.user = op.user;
  record.channel = from.id();
  record.member = op.member;
  record.was_present = was_present;
  record.came_ms = since_ms;
  record.expiry_s = op.expiry_s;
  record.will = op.will;
  session->peer = &from;
  from.members.emplace(op.member, session);
  s_.write_record(*session);
  schedule(*session);
  confirm_attach(*session, op.feed);
}

void session_table::confirm_attach(stored_session& session, const feed_terms& feed) {
  attach_answer answer{session.record.member, reason::success, true, session.record.was_present};
  for (const session_filter& filter : session.record.filters)
    answer.filters.push_back(filter.what);
  answer.unreleased = session.progress.unreleased;
  session.peer->answer(std::move(answer));
  on(session, feed_op{session.record.member, feed, true});
}

// -- going

reason session_table::on(stored_session& session, const detach_op& op) {
  session.record.expiry_s = op.expiry_s.value_or(session.record.expiry_s);
  detach(session, op.keeps_will);
  return reason::success;
}

void session_table::detach(stored_session& session, bool keeps_will) {
  const std::unique_ptr<session_successor> next = std::move(session.successor);
  session_record& record = session.record;
  s_.set_online(session, false);
  if (channel_peer* peer = std::exchange(session.peer, nullptr)) peer->members.erase(record.member);
  take_back_shared(session);
  record.member = {};
  record.left_ms = s_.now_ms;
  if (!keeps_will) record.will.reset();
  if (record.will && record.will->delay_s == 0) send_will(session);
  if (record.expiry_s == 0) {
    end(session);
  } else {
    s_.write_record(session);
    if (session.is_progress_stale) s_.write_progress(session);
    schedule(session);
  }
  if (next) admit(*next);
}

void session_table::take_back_shared(stored_session& session) {
  std::set<reader_number> changed;
  for (flight& one : session.flights.all()) {
    const auto group = one.count != 0 ? s_.groups.find(one.group) : s_.groups.end();
    if (group == s_.groups.end()) continue;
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
  const message_parts message{will.subject, will.headers, will.body};
  if (flags_of(will.headers).qos > 0) take_message(message, session.number, false);
  wills_.publish(message, session.record);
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

void session_table::advance(step_budget& budget) {
  constexpr size_t weight = 8;
  for (; next_due_ms() <= s_.now_ms && budget; budget.spend(weight)) {
    stored_session& session = s_.sessions.at(due_.begin()->second);
    if (session.successor) {
      detach(session, true);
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
