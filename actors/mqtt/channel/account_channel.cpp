#include "actors/mqtt/channel/account_channel.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "actors/mqtt/store/store_core.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/number_text.hpp"
#include "protocol/subject/account_functions.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::mqtt {

namespace {

constexpr std::string_view notice_prefix = "$MQTT.JSA.";
constexpr nanos channel_tick = std::chrono::milliseconds(100);
/// A store that is silent for so long gets no new sessions.
constexpr nanos stalled_after = std::chrono::seconds(1);
/// Of being stalled. The last answer was at most a heartbeat before that.
constexpr nanos cut_off_after = std::chrono::seconds(store_core::longest_silence_s)
                                - channel_core::heartbeat_every - stalled_after;
constexpr size_t most_input_bytes = size_t{96} << 20, input_bytes_per_turn = size_t{512} * 1024;
/// A body of this size is shared among the outboxes of its receivers.
constexpr size_t shared_body_bytes = 4096;

uint64_t number_at(std::string_view subject, size_t token) {
  return leading_number<uint64_t>(token_at(subject, token)).value_or(0);
}

uint64_t key_of_hash(std::string_view hash) {
  uint64_t key = 0;
  if (hash.size() == sizeof key) std::memcpy(&key, hash.data(), sizeof key);
  return key;
}

} // namespace

account_channel::account_channel(channel_port& port, channel_id id)
    : port_(port), id_(id), subject_(subject_of(id)),
      inbox_("_INBOX.mqtt-" + std::to_string(static_cast<uint64_t>(id)) + '.'),
      api_(port, subject_ + ".a.0."), finder_(port, api_),
      link_(id,
            [this](std::string_view bytes) { port_.publish({store_subject_, {}, bytes}, {}); }) {
  port_.listen(subject_);
  port_.listen(subject_ + ".>");
}

// -- members

channel_member& account_channel::join(member_client& client) {
  if (finder_.verdict() != store_verdict::found) finder_.search(std::chrono::seconds(1));
  follow_verdict();
  const member_id id{++last_member_};
  channel_member& member =
      *members_.emplace(id, std::make_unique<channel_member>(*this, id, client)).first->second;
  ++connections_;
  member.since_us = port_.unix_us();
  if (port_.terms().is_linked) announce(member);
  port_.work_soon();
  return member;
}

channel_member* account_channel::find(member_id id) {
  if (last_found_ && last_found_->id() == id) return last_found_;
  const auto found = members_.find(id);
  return last_found_ = found == members_.end() ? nullptr : found->second.get();
}

void account_channel::touch(channel_member& member) {
  if (std::exchange(member.is_touched, true)) return;
  touched_.push_back(member.id());
  port_.work_soon();
}

void account_channel::on_left(channel_member& member) {
  --connections_;
  by_hash_.erase({member.id_hash, member.id()});
  touch(member);
}

void account_channel::advance_touched() {
  for (const member_id id : std::exchange(touched_, {})) {
    channel_member* const member = find(id);
    if (!member) continue;
    member->is_touched = false;
    if (member->advance()) ticking_.insert(id);
    else if (!ticking_.empty()) ticking_.erase(id);
    if (!member->is_done()) continue;
    last_found_ = nullptr;
    members_.erase(id);
  }
}

void account_channel::close_clients(closed_reason why) {
  for (const auto& [id, member] : members_)
    if (member_client* client = member->client()) client->on_session_lost(why);
}

void account_channel::end(closed_reason why) {
  size_t unrouted = 0;
  for (const auto& [id, member] : members_) {
    unrouted += member->steps.clear() + (member->has_unsent_will() && !member->client() ? 1 : 0);
    if (member_client* client = member->client()) client->on_channel_end(why);
  }
  if (unrouted > 0)
    port_.report("lost",
                 "messages that waited for JetStream are not routed, since their channel ends");
  // Its record tells a repetition from a new operation, and its silence publishes the wills.
  if (members_.empty()) link_.say_goodbye();
  last_found_ = nullptr;
  members_.clear();
  ending_leases_.clear();
}

// -- output

uint64_t account_channel::submit(const operation& op) {
  port_.work_soon();
  return link_.add(op);
}

void account_channel::submit(const operation& op, const channel_member& from, awaited_by who,
                             uint64_t serial) {
  awaited_.push_back({submit(op), from.id(), serial, who});
}

std::string account_channel::reply_for(char kind, member_id member, uint64_t number) const {
  return subject_ + '.' + kind + '.' + std::to_string(static_cast<uint64_t>(member)) + '.'
         + std::to_string(number);
}

std::string account_channel::inbox_for(member_id member, uint64_t number) {
  if (!std::exchange(has_inbox_, true)) port_.listen(inbox_ + "*.*");
  return inbox_ + std::to_string(static_cast<uint64_t>(member)) + '.' + std::to_string(number);
}

std::string account_channel::mark_live_groups(const message_parts& message) {
  if (has_store() ? !store_obeys_marks_ : !makes_copies_) return {};
  const std::vector<std::string> groups = port_.live_groups(message.subject);
  if (groups.empty()) return {};
  std::string marked = with_live_groups(message.headers, groups);
  if (!port_.terms().carries(marked, message.body)) marked.clear();
  return marked;
}

/// By its reply subject the own store knows the copy, and leaves it out.
void account_channel::copy(const message_parts& message) {
  copy_subject_.assign(copy_prefix).append(message.subject);
  if (!port_.has_interest(copy_subject_, store_queue_)) return;
  has_copied_ = true;
  const std::string headers = without_message_id(message.headers);
  if (!port_.terms().carries(headers, message.body))
    return port_.report("lost", "a message does not reach nats-server or other domains, since its "
                                "headers make it exceed max_payload");
  port_.publish({copy_subject_, headers, message.body},
                has_store() || !live_groups_of(headers).empty() ? subject_ + ".c" : std::string());
}

const std::string& account_channel::retained_domain() const {
  return lacks_store() ? port_.terms().memory_domain : finder_.domain();
}

bool account_channel::ask_for_page(const channel_member& from, page_request what) {
  if (!is_settled()) return false;
  what.part_bytes = part_bytes_within(port_.terms().max_payload);
  return port_.publish(
      {store_prefix_of(retained_domain()).append(pages_token), {}, encode_fields(what)},
      reply_for('p', from.id(), 0));
}

// -- takeovers

/// In the form of nats-server's notice, a PubAck for its session record, so that it obeys too.
void account_channel::announce(channel_member& member) {
  if (!std::exchange(hears_notices_, true)) port_.listen(std::string(notice_prefix) + "*.SP.*.*");
  const std::string_view client_id = member.client()->takeover_id();
  const std::string hash = account_hash(client_id);
  member.id_hash = key_of_hash(hash);
  by_hash_.emplace(member.id_hash, member.id());
  std::string json;
  json_writer w(json);
  w.begin_object();
  w.member("stream", go_session_stream);
  w.member_if("domain", finder_.domain());
  w.member("seq", member.since_us);
  w.member("client_id", client_id);
  w.end_object();
  const std::string subject = std::string(notice_prefix) + port_.terms().node_hash + ".SP." + hash
                              + '.' + std::to_string(member.since_us);
  port_.publish({subject, {}, json}, {});
}

void account_channel::take_notice(std::string_view hash, std::string_view json) {
  const uint64_t key = key_of_hash(hash);
  const api_response notice(reader_, json);
  if (!notice.is_ok() || notice["domain"].text() != finder_.domain()) return;
  const json_value client_id = notice["client_id"];
  for (auto at = by_hash_.lower_bound({key, {}}); at != by_hash_.end() && at->first == key; ++at) {
    const channel_member& member = *find(at->second);
    member_client* const client = member.client();
    if (client
        && (!client_id.exists()
            || (client_id.text() == client->takeover_id()
                && std::cmp_greater(notice["seq"].number(), member.since_us))))
      client->on_session_lost(closed_reason::duplicate_client_id);
  }
}

// -- input

bool account_channel::on_message(const routing::message& m) {
  if (m.subject.starts_with(inbox_)) {
    channel_member* const member = find(member_id{number_at(m.subject, 3)});
    return member && member->on_response(number_at(m.subject, 4), m);
  }
  if (!m.stream_subject.empty()) return false; // a client has chosen where its consumer delivers
  if (m.subject.starts_with(notice_prefix)) {
    const uint64_t key = key_of_hash(token_at(m.subject, 5));
    const auto holder = by_hash_.lower_bound({key, {}});
    if (holder == by_hash_.end() || holder->first != key || input_bytes_ > most_input_bytes / 8
        || token_at(m.subject, 3) == port_.terms().node_hash)
      return true;
  }
  if (input_bytes_ > most_input_bytes) return true; // each sender's gap is noticed
  inputs_.push_back({std::string(m.subject), std::string(m.payload.substr(m.headers().size()))});
  input_bytes_ += sizeof(received) + m.subject.size() + inputs_.back().body.size();
  port_.work_soon();
  return true;
}

void account_channel::take(const received& in) {
  if (in.subject == subject_) return take_parcel(in.body);
  if (in.subject.starts_with(notice_prefix)) return take_notice(token_at(in.subject, 5), in.body);
  const std::string_view kind = token_at(in.subject, 4);
  const uint64_t number = number_at(in.subject, 6);
  if (kind == "a") return api_.on_answer(number, in.body);
  channel_member* const member = find(member_id{number_at(in.subject, 5)});
  if (!member) return;
  if (kind == "w") take_pub_ack(*member, number, in.body);
  else if (const auto page = read_parcel(in.body); page && kind == "p" && member->client())
    member->client()->on_page(*page);
  touch(*member);
}

/// The streams of other domains take the message too. A refusal names no domain.
void account_channel::take_pub_ack(channel_member& member, uint64_t ticket, std::string_view json) {
  const api_response ack(reader_, json);
  const std::string_view domain = ack["domain"].text();
  const bool may_be_own = !lacks_store() && !ack.is_ok() && domain.empty();
  if (domain == retained_domain() || may_be_own) member.steps.on_written(ticket, ack);
}

void account_channel::take_parcel(std::string_view bytes) {
  const auto in = read_parcel(bytes);
  if (!in) return;
  std::string joined;
  const channel_core::news news = link_.on_parcel(*in, joined, port_.now());
  if (news.what == channel_core::news::kind::answers) return take_answers(news.answers);
  if (news.what == channel_core::news::kind::unknown) {
    port_.report("lost", "the session store has given this server up after 30 s of silence, or was "
                         "deleted: the connections that it served are closed");
    return reset();
  }
  if (news.what == channel_core::news::kind::too_old) {
    reported_at_ = port_.now(); // instead of the report that the store does not answer
    return port_.report("away", "the session store runs on a Troupe release before 0.3.0, so QoS 1 "
                                "and 2 wait: upgrade the servers that have $MQTT_store");
  }
  if (news.what != channel_core::news::kind::welcome) return;
  store_queue_ = copy_queue_of(link_.life());
  take_outcomes(news.done);
  // Of two requests for one session, the later one has to come last again.
  std::vector<channel_member*> all;
  all.reserve(members_.size());
  for (const auto& [id, member] : members_)
    all.push_back(member.get());
  std::ranges::sort(all, {}, &channel_member::id);
  for (channel_member* member : all)
    member->on_welcome(link_.confirmed());
  if (std::exchange(has_memory_, false))
    for (channel_member* member : all)
      member->on_store_found();
}

void account_channel::take_answers(std::string_view bytes) {
  std::vector<std::pair<message_parts, buffer_ref>> messages;
  store_answer next;
  for (field_reader in(bytes, link_.level()); !in.rest().empty();) {
    in(next);
    if (!in.is_ok()) return;
    if (const auto* delivery = std::get_if<delivery_answer>(&next)) {
      channel_member* const member = find(delivery->member);
      if (!member || !(delivery->is_released || delivery->message < messages.size())) continue;
      touch(*member);
      if (delivery->is_released) member->on_delivery({*delivery});
      else
        member->on_delivery({*delivery, messages[delivery->message].first,
                             messages[delivery->message].second.get()});
    } else if (const auto* message = std::get_if<message_parts>(&next)) {
      auto& [parts, block] = messages.emplace_back(*message, buffer_ref());
      if (parts.body.size() < shared_body_bytes) continue;
      block = buffer_pool::take_large(parts.body.size());
      parts.body = {block->data(), parts.body.copy(block->data(), parts.body.size())};
    } else if (const auto* done = std::get_if<outcomes>(&next)) {
      link_.confirm(done->through);
      take_outcomes(*done);
    } else if (auto* attached = std::get_if<attach_answer>(&next)) {
      if (channel_member* member = find(attached->member)) member->on_answer(std::move(*attached));
      else if (attached->is_kept) submit(detach_op{attached->member});
    } else if (const auto* terms = std::get_if<dealing_terms>(&next)) {
      store_obeys_marks_ = terms->obeys_marks;
    } else if (const channel_member* member = find(std::get<eviction>(next).member)) {
      if (member->client()) member->client()->on_session_lost(closed_reason::duplicate_client_id);
    }
  }
}

void account_channel::take_outcomes(const outcomes& done) {
  auto refused = done.refused.begin();
  while (!awaited_.empty() && awaited_.front().number <= link_.confirmed()) {
    const awaited_outcome next = awaited_.front();
    awaited_.pop_front();
    while (refused != done.refused.end() && refused->number < next.number)
      ++refused;
    const bool is_refused = refused != done.refused.end() && refused->number == next.number;
    channel_member* const member = find(next.member);
    if (!member) continue;
    member->on_outcome(next.who, next.serial, is_refused ? refused->code : reason::success);
    touch(*member);
  }
  // A SUBACK has to precede the deliveries that follow in this batch.
  advance_touched();
}

// -- turns

bool account_channel::takes_sessions() const {
  return has_store() && link_.is_open() && link_.silence(port_.now()) < stalled_after;
}

void account_channel::on_new_terms() {
  finder_.search({});
  port_.work_soon();
}

void account_channel::follow_verdict() {
  const channel_terms& terms = port_.terms();
  makes_copies_ = terms.is_linked || finder_.has_go_messages();
  if (finder_.verdict() == store_verdict::found) {
    store_subject_ = store_prefix_of(finder_.domain()).append(partition_token);
    link_.start(part_bytes_within(terms.max_payload), port_.now());
  } else if (lacks_store()) {
    if (link_.next_due() != nanos::max()) reset();
    has_memory_ = port_.has_retained_memory();
  }
}

void account_channel::reset() {
  // A store that has answered lately cannot have given the channel up, so it was deleted.
  const bool has_published_wills = link_.was_silent_for(
      std::chrono::seconds(store_core::longest_silence_s) - channel_core::heartbeat_every,
      port_.now());
  link_.reset();
  awaited_.clear();
  store_queue_.clear();
  for (const auto& [id, member] : members_) {
    member->on_reset(has_published_wills);
    touch(*member);
  }
}

bool account_channel::work() {
  ending_leases_.clear();
  const nanos now = port_.now();
  for (size_t bytes = 0; !inputs_.empty() && bytes < input_bytes_per_turn;) {
    const received next = std::move(inputs_.front());
    inputs_.pop_front();
    const size_t cost = sizeof(received) + next.subject.size() + next.body.size();
    input_bytes_ -= cost;
    bytes += cost;
    take(next);
  }
  api_.expire(now);
  finder_.advance(now);
  if (now >= next_search()) finder_.search({});
  if (!link_.is_open() || lacks_store() || now >= tick_at_) follow_verdict();
  const bool is_ready = takes_sessions() || (has_no_store() && has_memory_);
  if (now >= tick_at_ || (!was_ready_ && is_ready)) tick(now);
  was_ready_ = is_ready;
  advance_touched();
  link_.flush(now);
  return !inputs_.empty() || !touched_.empty() || !ending_leases_.empty();
}

void account_channel::tick(nanos now) {
  tick_at_ = now + channel_tick;
  for (const member_id id : ticking_)
    if (channel_member* member = find(id)) {
      member->steps.on_tick(now);
      touch(*member);
    }
  // nats-server's streams may come with a leaf node, and its consumers go with their sessions.
  if (has_store() && (has_copied_ || finder_.has_go_sessions()))
    finder_.search(std::chrono::seconds(30));
  has_copied_ &= !finder_.is_searching();
  const bool is_troubled =
      finder_.verdict() == store_verdict::open || link_.silence(now) > stalled_after;
  if (!std::exchange(is_troubled_, is_troubled)) troubled_since_ = now;
  const bool is_cut_off =
      is_troubled && port_.terms().is_linked && now - troubled_since_ >= cut_off_after;
  if (!std::exchange(is_cut_off_, is_cut_off) && is_cut_off) let_clients_go();
  if (!is_troubled) return;
  search_again(); // the stream may have been deleted
  if (now - troubled_since_ < port_.terms().patience
      || now - reported_at_ < std::chrono::seconds(5))
    return;
  reported_at_ = now;
  port_.report("away", "the session store does not answer, so QoS 1 and 2 wait: check the stream "
                       "$MQTT_store and the way to JetStream");
}

void account_channel::let_clients_go() {
  size_t closed = 0;
  for (const auto& [id, member] : members_) {
    if (!member->client() || !(member->is_kept() || member->stores_will())) continue;
    member->client()->on_session_lost(closed_reason::session_store_failure);
    ++closed;
  }
  if (closed > 0)
    port_.report("lost", "this server is cut off from the session store, and closes the clients "
                         "with a session or a will, so that they move to another one");
}

/// JetStream may come after the clients, and their messages need it from then on.
nanos account_channel::next_search() const {
  const bool may_come =
      has_no_store() && has_clients() && port_.terms().outlook != store_outlook::none;
  return may_come ? finder_.stale_at() : nanos::max();
}

nanos account_channel::next_due() const {
  return std::min({link_.next_due(), api_.next_due(), finder_.next_due(), next_search(),
                   ticking_.empty() && !is_troubled_ ? nanos::max() : tick_at_});
}

channel_status account_channel::status() const {
  std::string_view state = "ready";
  if (lacks_store()) state = "none";
  else if (is_troubled_ || !has_store()) state = "waiting";
  return {connections_, state, finder_.why(), finder_.domain()};
}

} // namespace troupe::mqtt
