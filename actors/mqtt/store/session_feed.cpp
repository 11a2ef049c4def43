#include "actors/mqtt/store/session_feed.hpp"

#include <algorithm>
#include <string>

namespace troupe::mqtt {

namespace {

bool has_free_window(const stored_session& session) {
  return session.flights.size() < std::min<uint64_t>(session.feed.messages, stored_id_count)
         && session.flying_bytes < session.feed.bytes;
}

/// A delivery that stays unacknowledged keeps its packet id when the others have gone round.
uint64_t next_serial(stored_session& session) {
  for (uint64_t serial = session.progress.last_serial + 1;; ++serial) {
    bool is_taken = false;
    for (const flight& one : session.flights.all()) {
      if (serial - one.key < stored_id_count) break;
      is_taken |= one.count != 0 && (serial - one.key) % stored_id_count == 0;
    }
    if (!is_taken) return serial;
  }
}

} // namespace

bool session_feed::run(step_budget& budget) {
  budget_ = &budget;
  s_.messages.take_grown([this](const filter_list& list) {
    for (const auto& [number, one] : list.awake) {
      s_.wake(*one.reader);
      if (!one.filter || one.filter->is_in_heap) continue;
      auto& session = static_cast<stored_session&>(*one.reader);
      if (const auto queued = one.filter->queued(session.progress.cursor); !queued.empty())
        session.heap.push(*one.filter, queued[0].key);
    }
  });
  while (!s_.ready.empty() && budget) {
    const reader_number number = s_.ready.front();
    s_.ready.pop_front();
    budget.spend();
    stored_session* const session = s_.find(number);
    const auto group = session ? s_.groups.end() : s_.groups.find(number);
    if (!session && group == s_.groups.end()) continue;
    left_ = slice;
    const halt why = session ? feed(*session) : deal(group->second);
    if (why == halt::slice_over) s_.ready.push_back(number);
    else if (why == halt::disk) at_disk_.push_back(number);
    else if (why == halt::window) session->peer->waiting.push_back(number);
    else if (session) session->is_ready = false;
    else group->second.is_ready = false;
  }
  return !s_.ready.empty();
}

void session_feed::on_read() {
  missing_.reset();
  s_.ready.insert(s_.ready.begin(), at_disk_.begin(), at_disk_.end());
  at_disk_.clear();
}

void session_feed::on_room(channel_peer& peer) {
  s_.ready.insert(s_.ready.end(), peer.waiting.begin(), peer.waiting.end());
  peer.waiting.clear();
}

session_feed::halt session_feed::check(const stored_session& session) {
  if (session.peer->is_congested()) return halt::window;
  if (left_ == 0 || !*budget_) return halt::slice_over;
  --left_;
  budget_->spend();
  return halt::none;
}

session_feed::halt session_feed::feed(stored_session& session) {
  if (!session.is_online || session.feed.level == feed_level::nothing) return halt::idle;
  session.flights.tidy();
  if (const halt why = repeat_flights(session); why != halt::none) return why;
  if (const halt why = send_own(session); why != halt::none) return why;
  if (session.feed.level != feed_level::all) return halt::idle;
  const halt why = session.withheld ? send_withheld(session) : halt::none;
  return why == halt::none ? send_listed(session) : why;
}

std::pair<session_feed::halt, std::optional<uint32_t>> session_feed::place(channel_peer& to,
                                                                           stream_seq seq) {
  pooled_message* const message = s_.messages.find(seq);
  if (!message) return {};
  to.begin_delivery();
  if (const auto index = to.place_of(seq)) return {halt::none, index};
  const auto read = s_.log.store().read(seq);
  if (jetstream::would_wait(read)) {
    if (!missing_) missing_ = seq;
    return {halt::disk, std::nullopt};
  }
  budget_->spend(message->bytes / 1024);
  message_record record;
  if (field_reader in(read ? read->body : std::string_view()); read_record(in, record))
    return {halt::none, to.add_message(seq, record.message)};
  s_.port.report("damaged", "message " + std::to_string(value(seq))
                                + " of the session store cannot be read, and is not delivered");
  s_.messages.drop(*message);
  return {};
}

session_feed::halt session_feed::repeat_flights(stored_session& session) {
  while (session.repeats_from != 0) {
    flight* const one = session.flights.first_from(session.repeats_from);
    if (!one) break;
    if (const halt why = check(session); why != halt::none) return why;
    const auto [why, index] = place(*session.peer, one->seq);
    if (why != halt::none) return why;
    session.repeats_from = one->key + 1;
    const pooled_message* const message = index ? s_.messages.find(one->seq) : nullptr;
    if (!message && one->qos == 1) {
      s_.end_flight(session, *one);
      s_.write_progress_later(session);
      continue;
    }
    // The client may know the packet id of a QoS 2 message that is gone, so that gets its PUBREL.
    if (!message) s_.release_flight(session, *one);
    else if (one->bytes == 0) session.flying_bytes += one->bytes = message->bytes;
    const auto group = s_.groups.find(one->group);
    session.peer->answer(delivery_answer{
        .member = session.record.member,
        .serial = one->key,
        .message = index.value_or(0),
        .qos = one->qos,
        .retain = message && message->retain,
        .is_repeat = true,
        .is_released = !message,
        .has_more_first = !session.own.empty(),
        .queue = group == s_.groups.end() ? std::string_view() : group->second.record.queue});
  }
  session.repeats_from = 0;
  return halt::none;
}

session_feed::halt session_feed::send(stored_session& session, stream_seq seq, uint8_t qos,
                                      const shared_group* group) {
  const auto [why, index] = place(*session.peer, seq);
  if (!index) return why;
  pooled_message& message = *s_.messages.find(seq);
  const flight one{next_serial(session), seq, group ? group->number : 0, message.bytes,
                   std::min(qos, message.qos)};
  ++message.count;
  session.flights.push(one);
  session.flying_bytes += one.bytes;
  session.progress.last_serial = one.key;
  s_.write_progress(session);
  session.peer->answer(
      delivery_answer{.member = session.record.member,
                      .serial = one.key,
                      .message = *index,
                      .qos = one.qos,
                      .retain = message.retain,
                      .has_more_first = session.own.size() > (message.is_own ? 1U : 0U),
                      .queue = group ? group->record.queue : std::string_view()});
  return halt::none;
}

session_feed::halt session_feed::send_own(stored_session& session) {
  for (listed_message& one : session.own.from(value(session.progress.own_cursor) + 1)) {
    if (!has_free_window(session)) return halt::idle;
    if (const halt why = check(session); why != halt::none) return why;
    const stream_seq seq{one.key};
    if (const halt why = send(session, seq, 2, nullptr); why != halt::none) return why;
    session.own.end(one);
    session.progress.own_cursor = seq;
    s_.messages.release(seq);
    s_.write_progress_later(session);
  }
  return halt::none;
}

session_feed::halt session_feed::send_withheld(stored_session& session) {
  for (auto& all = session.withheld->all;;) {
    auto oldest = all.end();
    for (auto at = all.begin(); at != all.end(); ++at)
      if (!session.is_among(at->first)
          && (oldest == all.end() || at->second.begin()->first < oldest->second.begin()->first))
        oldest = at;
    if (oldest == all.end()) return halt::none;
    if (!has_free_window(session)) return halt::idle;
    if (const halt why = check(session); why != halt::none) return why;
    const auto& [seq, entry] = *oldest->second.begin();
    if (const halt why = send(session, seq, entry.qos, nullptr); why != halt::none) return why;
    s_.release_withheld(session, oldest);
  }
}

session_feed::halt session_feed::send_listed(stored_session& session) {
  if (!has_free_window(session)) return halt::idle;
  for (shared_group* group : session.groups)
    s_.wake(*group);
  budget_->spend(session.groups.size() / 16);
  // Its groups pass over it while the window of its channel is full, so it has to wake them then.
  if (!session.groups.empty() && session.peer->is_congested()) return halt::window;
  while (!session.heap.empty()) {
    heads_.clear();
    for (const uint64_t key = session.heap.first();
         !session.heap.empty() && session.heap.first() == key;) {
      subscribed_filter& filter = session.heap.pop();
      heads_.push_back({filter.queued(session.progress.cursor), &filter});
    }
    const halt why = send_heads(session);
    for (const list_head& head : heads_) {
      if (!head.rest.empty()) session.heap.push(*head.filter, head.rest[0].key);
      else if (head.filter->is_draining()) s_.erase(session, *head.filter);
    }
    if (why != halt::none) return why;
  }
  return halt::idle;
}

session_feed::halt session_feed::send_heads(stored_session& session) {
  for (;;) {
    uint64_t key = UINT64_MAX;
    for (const list_head& head : heads_)
      key = std::min(key, head.key());
    if (key >= session.heap.first()) return halt::none;
    if (!has_free_window(session)) return halt::idle;
    if (const halt why = check(session); why != halt::none) return why;
    budget_->spend(heads_.size() / 16);
    const pooled_message* const message = s_.messages.find(stream_seq{key});
    uint8_t qos = 0;
    for (const list_head& head : heads_) {
      const subscription_options& options = head.filter->options;
      if (message && head.key() == key && !(options.no_local && message->origin == session.number))
        qos = std::max(qos, options.qos);
    }
    if (qos == 0) s_.write_progress_later(session);
    else if (const halt why = send(session, stream_seq{key}, qos, nullptr); why != halt::none)
      return why;
    session.progress.cursor = stream_seq{key};
    for (list_head& head : heads_) {
      if (head.key() != key) continue;
      s_.messages.pass(*head.filter->list, head.rest[0]);
      head.rest = head.rest.subspan(1);
    }
  }
}

// -- shared subscriptions

stored_session* session_feed::next_member(shared_group& group, const rights_set* denied) {
  auto at = group.online.upper_bound(group.last_dealt);
  for (size_t tried = 0; tried < group.online.size(); ++tried, ++at) {
    if (at == group.online.end()) at = group.online.begin();
    stored_session& member = *at->second;
    if (tried % 16 == 15 && !denied) budget_->spend();
    if (member.feed.level != feed_level::all || member.repeats_from != 0 || !member.own.empty()
        || !has_free_window(member) || (denied && member.is_among(*denied)))
      continue;
    if (!member.peer->is_congested()) return &member;
    s_.wake(member);
  }
  return nullptr;
}

session_feed::halt session_feed::deal_withheld(shared_group& group) {
  for (auto at = group.withheld->all.begin(); at != group.withheld->all.end();) {
    stored_session* const member = next_member(group, &at->first);
    if (!member) {
      ++at;
      continue;
    }
    if (const halt why = check(*member); why != halt::none) return why;
    const stream_seq seq = at->second.begin()->first;
    if (const halt why = send(*member, seq, 1, &group); why != halt::none) return why;
    group.last_dealt = member->number;
    if (s_.messages.find(seq)) group.denials_in_flight[seq] = at->first;
    s_.release_withheld(group, at->second.size() == 1 ? at++ : at);
  }
  return halt::none;
}

session_feed::halt session_feed::deal(shared_group& group) {
  if (group.withheld)
    if (const halt why = deal_withheld(group); why != halt::none) return why;
  group_record& record = group.record;
  for (;;) {
    const bool is_returned = !record.returned.empty();
    listed_message* const entry = group.list->entries.first_from(value(record.cursor) + 1);
    stored_session* const member = is_returned || entry ? next_member(group) : nullptr;
    if (!member) return halt::idle;
    if (const halt why = check(*member); why != halt::none) return why;
    const stream_seq seq = is_returned ? record.returned.back() : stream_seq{entry->key};
    if (const halt why = send(*member, seq, 1, &group); why != halt::none) return why;
    group.last_dealt = member->number;
    s_.write_record(group);
    if (is_returned) {
      record.returned.pop_back();
      s_.messages.release(seq);
    } else {
      record.cursor = seq;
      s_.messages.pass(*group.list, *entry);
    }
  }
}

} // namespace troupe::mqtt
