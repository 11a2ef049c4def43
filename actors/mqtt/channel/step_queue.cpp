#include "actors/mqtt/channel/step_queue.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "actors/mqtt/channel/account_channel.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/retained_format.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/rollback.hpp"

namespace troupe::mqtt {

namespace {

/// Twice a client's window, so that one within it is always read.
constexpr size_t most_steps = 2048, most_held_step_bytes = size_t{4} << 20;
constexpr uint8_t to_retained = 1, to_go_stream = 2;

packet_type answer_to(const queued_publish& what) {
  if (what.id == packet_id{}) return packet_type::reserved;
  return what.qos == 1 ? packet_type::puback : packet_type::pubrec;
}

} // namespace

bool step_queue::is_full() const {
  return !empty()
         && (steps_.size() >= most_steps || held_bytes_ >= most_held_step_bytes
             || channel_.is_congested());
}

bool step_queue::awaits_outcomes() const {
  return awaits_group_copy_
         || std::ranges::any_of(steps_, [](const step& one) { return one.open_operations > 0; });
}

// -- new steps

void step_queue::push(step next) {
  if (submitted_ == steps_.size()) progress_at_ = channel_.port().now();
  if (next.message) ++messages_;
  steps_.push_back(std::move(next));
  channel_.touch(member_);
}

void step_queue::publish(const queued_publish& what) {
  const routed_publish& m = what.message;
  if (channel_.is_overrun()) [[unlikely]] {
    channel_.port().report("overrun", "too many messages wait for JetStream: new ones are refused");
    return answer(answer_to(what), what.id, reason::quota_exceeded);
  }
  step next{step_kind::publish, answer_to(what), what.id, what.qos};
  if (is_clear() && what.qos == 1 && !what.retain && channel_.has_store()
      && !channel_.awaits_copies() && gate == step_gate::none) [[likely]] {
    message_parts parts{m.subject, m.headers, m.body};
    const std::string marked = channel_.mark_live_groups(parts);
    if (!marked.empty()) parts.headers = marked;
    channel_.submit(publish_op{member_.id(), {}, parts}, member_, awaited_by::step);
    next.open_operations = 1;
    steps_.push_back(std::move(next));
    written_ = ++submitted_;
    channel_.copy_for_others(parts);
    return member_.route({m.subject, m.reply, parts.headers, m.body, m.has_waited});
  }
  next.message = std::make_unique<held_publish>(held_publish{std::string(m.subject),
                                                             std::string(m.reply),
                                                             std::string(m.headers),
                                                             std::string(m.body),
                                                             {},
                                                             what.once});
  const uint64_t connection = connection_number(channel_.id(), member_.id());
  if (what.retain)
    next.message->retained_headers = retained_block(
        m.subject, m.headers, m.body.empty(),
        {channel_.port().terms().node_hash, what.user, what.is_will ? 0 : connection});
  next.message->is_will = what.is_will;
  if (what.is_will && what.retain) add_will_id(next.message->retained_headers, connection);
  count(next.message->bytes());
  push(std::move(next));
}

void step_queue::answer(packet_type type, packet_id id, reason code) {
  if (type != packet_type::reserved) push({step_kind::answer, type, id, 0, code});
}

void step_queue::release(packet_id id) { push({step_kind::release, packet_type::pubcomp, id}); }

void step_queue::change(filter_change what) {
  if (!what.packet.empty()) ++deferred_;
  count(what.bytes());
  push({.kind = step_kind::filters, .change = std::make_unique<filter_change>(std::move(what))});
}

void step_queue::detach() { push({step_kind::detach}); }

void step_queue::take_filters(filter_change& change) {
  if (change.packet.empty() || !member_.has_client()) return;
  filter_change taken = member_.client()->take_filters(change);
  --deferred_;
  uncount(std::exchange(change, std::move(taken)).bytes());
  count(change.bytes());
}

void step_queue::take_deferred_filters() {
  for (const step& one : steps_)
    if (one.change) take_filters(*one.change);
}

void step_queue::drop_will() {
  for (step& one : std::span(steps_).subspan(written_))
    if (one.message && one.message->is_will) one.code = reason::session_taken_over;
}

void step_queue::drop_retained() {
  for (step& one : std::span(steps_).subspan(written_)) {
    if (!one.message || one.message->retained_headers.empty() || is_failure(one.code)) continue;
    one.code = reason::session_taken_over;
    channel_.port().report("retained", "a retained message that waited for JetStream is dropped, "
                                       "since its client has connected again meanwhile");
  }
}

void step_queue::open_gate() {
  if (std::exchange(gate, step_gate::none) != step_gate::none) restart_patience();
}

void step_queue::restart_patience() {
  is_overdue_ = false;
  repeats_ = 0;
  progress_at_ = channel_.port().now();
}

// -- writes to streams

/// No retained message passes an earlier SUBSCRIBE.
bool step_queue::may_write(const step& one) const {
  if (!channel_.is_settled() || gate != step_gate::none) return false;
  if (!member_.has_client()) return true;
  if (one.change) return one.change->packet.empty();
  return !one.message || one.message->retained_headers.empty()
         || member_.client()->may_retain(one.message->subject);
}

void step_queue::write(size_t place) {
  step& one = steps_[place];
  if (!one.message || is_failure(one.code)) return;
  held_publish& message = *one.message;
  const auto send = [&](uint8_t stream, std::string_view prefix, std::string_view headers) {
    if (!channel_.port().terms().carries(headers, message.body))
      return refuse_write(one, reason::packet_too_large, "its headers make it exceed max_payload");
    message.open_writes |= stream;
    const uint64_t ticket = (passed_ + place) << 10 | uint64_t{round_} << 2 | stream;
    channel_.port().publish({std::string(prefix) + message.subject, headers, message.body},
                            channel_.reply_for('w', member_.id(), ticket));
  };
  message.open_writes = 0;
  if (!message.retained_headers.empty()) {
    std::string changed;
    std::string_view headers = message.retained_headers;
    if (message.is_will)
      headers = changed = with_will_condition(headers, member_.own_will_condition());
    if (!channel_.port().terms().carries(headers, message.body))
      headers = changed = without_will_lines(headers);
    send(to_retained, retained_prefix, headers);
  }
  if (message.open_writes != 0 && channel_.lacks_store()) member_.note_retained_in_memory();
  message.is_copied |= one.qos > 0 && channel_.awaits_copies();
  if (message.is_copied) send(to_go_stream, copy_prefix, without_message_id(message.headers));
}

/// Without an acknowledgement to refuse, the message is still routed.
void step_queue::refuse_write(step& one, reason code, std::string why) {
  channel_.port().report("retained",
                         "a message is not stored in $MQTT_rmsgs or $MQTT_msgs: " + std::move(why));
  if (one.answer != packet_type::reserved && member_.has_client()) one.code = code;
}

void step_queue::on_written(uint64_t ticket, const api_response& ack) {
  if (ack.is_transient()) return;
  is_overdue_ = false;
  const uint64_t place = (ticket >> 10) - passed_;
  if (place < submitted_ || place >= written_ || static_cast<uint8_t>(ticket >> 2) != round_)
    return;
  step& one = steps_[place];
  const auto stream = static_cast<uint8_t>(ticket & 3);
  if (!one.message || (one.message->open_writes & stream) == 0) return;
  one.message->open_writes &= static_cast<uint8_t>(~stream);
  progress_at_ = channel_.port().now();
  repeats_ = 0;
  if (one.message->is_will && ack.is(api_errc::stream_wrong_last_sequence)) {
    one.code = reason::session_taken_over;
    channel_.port().report("will", describe_superseded_will(one.message->subject));
  } else if (!ack.is_ok()) {
    refuse_write(one, reason::quota_exceeded, ack.why());
  }
}

/// Repeats all writes from the first open one, so the last value of a topic stays the last.
void step_queue::on_tick(nanos now) {
  if (submitted_ == steps_.size() || !steps_[submitted_].message) return;
  const nanos waited = now - progress_at_;
  if (waited > channel_.port().terms().patience) is_overdue_ = true;
  // After 0.5, 1.5, 3.5 and 7.5 s, and then every 4 s.
  const int halves = repeats_ < 4 ? (2 << repeats_) - 1 : 15 + 8 * (repeats_ - 3);
  if (waited < std::chrono::milliseconds(500) * halves) return;
  if (++repeats_ == UINT8_MAX) {
    repeats_ = 0;
    progress_at_ = now;
  }
  ++round_;
  written_ = submitted_;
  if (repeats_ > 1) channel_.search_again();
}

// -- the store

bool step_queue::submit(size_t place) {
  step& one = steps_[place];
  switch (one.kind) {
  case step_kind::publish:
    return submit_publish(place);
  case step_kind::filters:
    return submit_filters(one);
  case step_kind::release:
    channel_.submit(release_op{member_.id(), one.id}, member_, awaited_by::step);
    one.open_operations = 1;
    return true;
  case step_kind::detach:
    if (member_.is_attaching() || unrouted_ > 0) return false; // its will has to come last
    one.open_operations = member_.submit_detach() ? 1 : 0;
    return true;
  case step_kind::answer:
    break;
  }
  return true;
}

bool step_queue::submit_publish(size_t place) {
  step& one = steps_[place];
  const held_publish& message = *one.message;
  const bool is_retained = !message.retained_headers.empty();
  if (gate == step_gate::all) return false;
  if (place >= written_ ? is_retained || one.qos > 0 : message.open_writes != 0) {
    // A client that waits for an acknowledgement can wait on. The repetition of a message with
    // `once` would not be written.
    if (!is_overdue_ || message.once != packet_id{} || (one.qos > 0 && member_.has_client()))
      return false;
    if (is_retained) {
      refuse_write(one, reason::unspecified_error, "JetStream does not answer");
      member_.note_gap();
    }
  }
  if (is_failure(one.code)) {
    take_message(one);
    return true;
  }
  if (one.qos > 0) mark_live_groups(*one.message);
  if (one.qos > 0 && channel_.has_store()) {
    channel_.submit(
        publish_op{member_.id(), message.once, {message.subject, message.headers, message.body}},
        member_, awaited_by::step);
    one.open_operations = 1;
  }
  // One with QoS 2 would come twice if the store refused it, or this node failed before its commit.
  if ((one.qos == 2 && one.open_operations > 0) || unrouted_ > 0) {
    ++unrouted_;
  } else {
    const uint8_t qos = one.qos;
    route(*take_message(one), qos);
  }
  return true;
}

/// Not before its submission: a live member may leave while it waits.
void step_queue::mark_live_groups(held_publish& message) {
  if (!live_groups_of(message.headers).empty()) return;
  std::string marked = channel_.mark_live_groups({message.subject, message.headers, message.body});
  if (marked.empty()) return;
  count(marked.size() - message.headers.size());
  message.headers = std::move(marked);
}

bool step_queue::submit_filters(step& one) {
  filter_change& change = *one.change;
  if (!change.packet.empty() && unrouted_ > 0) return false;
  if (!change.packet.empty()) restart_patience(); // later writes have waited for it
  take_filters(change);
  if (!change.edits.empty() && !member_.is_kept()) {
    if (member_.has_client() && member_.ask_for_session()) return false;
    for (const filter_change::edit& edit : change.edits)
      if (!edit.removes) change.codes[edit.place] = static_cast<char>(reason::quota_exceeded);
    return true;
  }
  if (change.wants_retained) member_.set_level(feed_level::own_only);
  for (const filter_change::edit& edit : change.edits)
    channel_.submit(filter_op{member_.id(), edit.filter, edit.removes}, member_, awaited_by::step);
  one.open_operations = static_cast<uint32_t>(change.edits.size());
  return true;
}

void step_queue::on_outcome(reason code) {
  while (answered_ < submitted_ && steps_[answered_].open_operations == 0)
    ++answered_;
  if (answered_ == submitted_) return;
  step& one = steps_[answered_];
  if (one.change && is_failure(code)) {
    const std::vector<filter_change::edit>& edits = one.change->edits;
    one.change->codes[edits[edits.size() - one.open_operations].place] = static_cast<char>(code);
  }
  one.code = code;
  --one.open_operations;
}

// -- the end of a step

void step_queue::count(size_t bytes) {
  held_bytes_ += static_cast<uint32_t>(bytes);
  channel_.held_bytes += bytes;
}

void step_queue::uncount(size_t bytes) {
  held_bytes_ -= static_cast<uint32_t>(bytes);
  channel_.held_bytes -= bytes;
}

std::unique_ptr<step_queue::held_publish> step_queue::take_message(step& one) {
  uncount(one.message->bytes());
  --messages_;
  return std::move(one.message);
}

void step_queue::route(const held_publish& message, uint8_t qos) {
  if (qos > 0 && !message.is_copied)
    channel_.copy_for_others({message.subject, message.headers, message.body});
  member_.route({message.subject, message.reply, message.headers, message.body, true});
}

/// The last live member of a group may have left while the message waited for its commit.
bool step_queue::stores_for_left_groups(step& one) {
  held_publish* const m = one.message.get();
  if (awaits_group_copy_) return true;
  if (!m || is_failure(one.code) || live_groups_of(m->headers).empty() || !channel_.has_store())
    return false;
  const size_t bytes = m->bytes();
  const std::string rest = split_live_groups(m->headers, channel_.port().live_groups(m->subject));
  if (rest.empty()) return false;
  uncount(bytes);
  count(m->bytes());
  channel_.submit(publish_op{member_.id(), {}, {m->subject, rest, m->body}}, member_,
                  awaited_by::group_copy);
  awaits_group_copy_ = true;
  return true;
}

/// The other subscriptions have the message, so it cannot be refused any more.
void step_queue::on_group_copy(reason code) {
  awaits_group_copy_ = false;
  if (is_failure(code))
    channel_.port().report("full", "a shared subscription misses a message, since its last live "
                                   "member has left and the store is full");
}

void step_queue::finish(size_t place) {
  step one = std::move(steps_[place]);
  if (one.change) uncount(one.change->bytes());
  if (one.message) {
    --unrouted_;
    const std::unique_ptr<held_publish> message = take_message(one);
    const bool is_will = one.answer == packet_type::reserved && message->once == packet_id{};
    if (!is_failure(one.code) || is_will) route(*message, one.qos); // nobody repeats that
  }
  member_client* const client = member_.client();
  if (!client) return;
  if (one.code == reason::session_taken_over)
    return client->on_session_lost(closed_reason::duplicate_client_id);
  if (one.change) client->on_filters_changed(*one.change);
  else if (one.answer != packet_type::reserved)
    client->on_outcome(one.answer, one.id,
                       one.code == reason::packet_identifier_in_use ? reason::success : one.code);
}

bool step_queue::advance() {
  if (std::exchange(is_advancing_, true)) return true;
  const rollback done([this] { is_advancing_ = false; });
  uint32_t finished = 0;
  for (bool goes_on = true; goes_on;) {
    for (; finished < submitted_ && steps_[finished].open_operations == 0
           && !stores_for_left_groups(steps_[finished]);
         ++finished)
      finish(finished);
    for (; written_ < steps_.size() && may_write(steps_[written_]); ++written_)
      write(written_);
    goes_on = submitted_ < steps_.size() && submit(submitted_);
    if (goes_on) written_ = std::max(written_, ++submitted_);
  }
  steps_.erase(steps_.begin(), steps_.begin() + finished);
  passed_ += finished;
  written_ -= finished;
  submitted_ -= finished;
  answered_ -= std::min(answered_, finished);
  if (steps_.empty()) std::vector<step>().swap(steps_);
  return submitted_ < steps_.size();
}

void step_queue::start_over() {
  std::vector<step> kept;
  for (step& one : steps_)
    if (one.message && one.answer == packet_type::reserved && one.message->once == packet_id{})
      kept.push_back({.kind = step_kind::publish, .qos = one.qos, .message = take_message(one)});
  clear();
  for (step& one : kept) {
    count(one.message->bytes());
    push(std::move(one));
  }
}

size_t step_queue::clear() {
  uncount(held_bytes_);
  passed_ += steps_.size();
  steps_.clear();
  awaits_group_copy_ = false;
  written_ = submitted_ = answered_ = unrouted_ = deferred_ = 0;
  return std::exchange(messages_, 0);
}

} // namespace troupe::mqtt
