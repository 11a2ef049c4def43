#include "actors/mqtt/store/store_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::mqtt {

namespace {

constexpr int64_t store_tick_ms = 1000;
/// Twice what a channel may have unconfirmed.
constexpr size_t most_refusals = size_t{512} * 1024;

} // namespace

store_core::store_core(storage::stream_store& store, store_port& port, std::string_view domain,
                       uint64_t life)
    : s_(store, port, life), loader_(std::make_unique<store_loader>(s_, table_)),
      acks_(session_stream, domain) {}

std::optional<observe::mqtt_store_figures> store_core::figures() const {
  return loader_ ? std::nullopt : std::optional(figures_of(s_));
}

// -- input

bool store_core::queue(input_kind kind, std::string bytes, std::string_view reply) {
  if (waiting_bytes_ > most_waiting_bytes) return false;
  waiting_bytes_ += sizeof(input) + bytes.size() + reply.size();
  inputs_.push_back({kind, std::move(bytes), std::string(reply)});
  return true;
}

/// A channel repeats what does not fit.
void store_core::on_parcel(std::string_view bytes) {
  queue(input_kind::parcel, std::string(bytes), {});
}

void store_core::on_inquiry(std::string_view bytes, std::string_view reply) {
  if (!reply.empty()) queue(input_kind::inquiry, std::string(bytes), reply);
}

void store_core::on_copy(const message_parts& message, std::string_view reply) {
  const auto channel = channel_in(reply);
  if (channel && s_.peers.contains(*channel)) return; // its operation has the message
  if (!queue(input_kind::copy, encode_fields(message), reply))
    s_.port.report("overrun", "the session store lags, and drops messages of other servers");
}

void store_core::take_inputs(step_budget& budget) {
  for (; !inputs_.empty() && budget; inputs_.pop_front()) {
    const input& next = inputs_.front();
    waiting_bytes_ -= sizeof(input) + next.bytes.size() + next.reply.size();
    budget.spend(1 + next.bytes.size() / 4096);
    if (next.kind == input_kind::copy) {
      take_copy(next);
    } else if (next.kind == input_kind::parcel) {
      if (const auto in = read_any_parcel(next.bytes)) take_parcel(*in, budget);
    } else if (const auto asked = decode_fields<inquiry>(next.bytes);
               asked && speaks_level(asked->version)) {
      budget.spend(s_.sessions.size() / 16);
      s_.port.send(next.reply, {},
                   encode_fields(inquire(s_, table_, *asked, part_bytes_within(s_.max_payload)),
                                 asked->version));
    }
  }
}

void store_core::take_copy(const input& in) {
  const auto channel = channel_in(in.reply);
  auto message = decode_fields<message_parts>(in.bytes);
  if (!message || (channel && s_.peers.contains(*channel))) return;
  // Of a client or another account: no live member here has had this copy.
  std::string unmarked;
  if (!channel && !live_groups_of(message->headers).empty())
    message->headers = unmarked = without_live_groups(message->headers);
  if (message->headers.empty()) message->headers = plain_block(1);
  const reason code = table_.take_message(*message, 0);
  // Servers wait for the PubAck of their own domain.
  if (in.reply.empty() || channel || in.reply.find("$MQTT.JSA.") != std::string::npos) return;
  std::string ack;
  if (!is_failure(code)) acks_.stored(ack, value(s_.log.last()));
  else
    acks_.refused(ack,
                  make_api_error(code == reason::quota_exceeded ? api_errc::insufficient_resources
                                                                : api_errc::bad_request));
  s_.port.send(in.reply, {}, ack);
}

// -- channels

void store_core::tell(parcel_kind kind, channel_id to, uint64_t greeting) {
  s_.port.send(subject_of(to), {},
               encode_fields(parcel_head{
                   .kind = kind, .channel = to, .greeting = greeting, .life = s_.life}));
}

void store_core::take_parcel(parcel in, step_budget& budget) {
  const parcel_head& head = in.head;
  if (head.kind == parcel_kind::hello) return take_hello(in);
  if (head.kind != parcel_kind::operations && head.kind != parcel_kind::goodbye) return;
  const auto found = s_.peers.find(head.channel);
  channel_peer* const peer = found == s_.peers.end() ? nullptr : &found->second;
  if (peer && head.kind == parcel_kind::goodbye) return give_up(*peer);
  if (peer && peer->is_greeted() && head.greeting == peer->greeting() && head.life == s_.life)
    return take_operations(*peer, in, budget);
  if (head.is_last && head.kind == parcel_kind::operations)
    tell(parcel_kind::greet_again, head.channel, head.greeting);
}

void store_core::take_hello(const parcel& in) {
  const parcel_head& head = in.head;
  const auto hello = decode_fields<hello_body>(in.body);
  if (!hello) return;
  if (level_for(head) < floor_level) {
    s_.port.report("away", "the session store refuses a server of a Troupe release before 0.3.0: "
                           "upgrade each server that has MQTT clients of this account");
    return tell(parcel_kind::unknown, head.channel, head.greeting);
  }
  const auto found = s_.peers.find(head.channel);
  const bool is_new = found == s_.peers.end();
  if (is_new ? hello->is_known || s_.peers.size() >= most_channels : found->second.is_lost)
    return tell(parcel_kind::unknown, head.channel, head.greeting);
  channel_peer& peer = is_new ? s_.add_peer(head.channel) : found->second;
  peer.has_changed |= is_new;
  peer.silent_s = 0;
  peer.heard_ms = s_.now_ms;
  peer.clock.on_parcel(head.sent_ms, s_.now_ms);
  if (head.greeting > peer.greeting()) {
    drop_greeting(peer);
    // Operations without a lasting effect were confirmed without a record.
    peer.record.done.through = std::max(peer.record.done.through, head.confirmed);
    peer.confirm(head.confirmed);
  }
  peer.welcome(head.greeting,
               part_bytes_of_both(part_bytes_within(s_.max_payload), hello->part_bytes),
               level_for(head));
}

void store_core::take_operations(channel_peer& peer, parcel in, step_budget& budget) {
  outcomes& done = peer.record.done;
  peer.silent_s = 0;
  peer.heard_ms = s_.now_ms;
  peer.on_head(in.head, s_.now_ms);
  if (!peer.is_congested()) feed_.on_room(peer);
  std::string joined;
  joining_bytes_ -= peer.joiner.bytes();
  const parcel_joiner::outcome joining = peer.joiner.add(in, joined);
  joining_bytes_ += peer.joiner.bytes();
  if (joining == parcel_joiner::outcome::broken || in.head.number != done.through + 1
      || joining_bytes_ > 2 * most_waiting_bytes) {
    drop_greeting(peer);
    return tell(parcel_kind::greet_again, peer.id(), peer.greeting());
  }
  if (joining == parcel_joiner::outcome::waits) return;
  const uint64_t changes = s_.changes;
  const auto known = std::ssize(done.refused);
  operation op;
  for (field_reader ops = in.reader(); !ops.rest().empty(); budget.spend()) {
    ops(op);
    if (!ops.is_ok() || done.refused.size() >= most_refusals) return give_up(peer);
    const reason code = table_.apply(peer, op);
    ++done.through;
    if (is_failure(code)) done.refused.push_back({done.through, code});
  }
  peer.has_changed |= s_.changes != changes;
  peer.answer(outcomes{done.through, {done.refused.begin() + known, done.refused.end()}});
}

void store_core::drop_greeting(channel_peer& peer) {
  joining_bytes_ -= peer.joiner.bytes();
  peer.drop_greeting();
  for (const auto& [member, session] : peer.members)
    s_.set_online(*session, false);
}

void store_core::give_up(channel_peer& peer) {
  drop_greeting(peer);
  peer.has_changed = true;
  if (!std::exchange(peer.is_lost, true)) lost_.push_back(peer.id());
}

/// Counts ticks, so that a pause of this process or a step of its clock is no silence of others.
void store_core::count_silence() {
  if (s_.now_ms < tick_ms_ && tick_ms_ <= s_.now_ms + store_tick_ms) return;
  tick_ms_ = s_.now_ms + store_tick_ms;
  for (auto& [id, peer] : s_.peers) {
    if (++peer.silent_s > 1) peer.rest();
    const bool is_only_loaded = peer.greeting() == 0 && peer.silent_s > 1;
    if (peer.silent_s > longest_silence_s || (is_only_loaded && s_.port.is_gone(id))) give_up(peer);
  }
}

void store_core::detach_lost(step_budget& budget) {
  constexpr size_t weight = 8;
  for (; !lost_.empty(); lost_.pop_back()) {
    channel_peer& peer = s_.peers.at(lost_.back());
    for (; !peer.members.empty(); budget.spend(weight)) {
      if (!budget) return;
      table_.detach_silent(*peer.members.begin()->second);
    }
    s_.log.remove(peer.stored_at, record_kind::channel);
    s_.peers.erase(lost_.back());
  }
}

// -- turns

store_step store_core::work(const store_turn& turn) {
  s_.now_ms = turn.unix_ns / jetstream::millisecond_ns;
  s_.log.set_time(turn.unix_ns);
  s_.max_payload = turn.max_payload;
  s_.share_bytes = turn.share_bytes;
  s_.room = turn.room;
  if (loader_) {
    if (turn.is_reading) return {};
    step_budget loading;
    if (!loader_->advance(loading)) {
      s_.write_all(false);
      return {!loader_->missing(), loader_->missing()};
    }
    loader_.reset();
    for (auto& [id, peer] : s_.peers) {
      // A lone server's channel has ended with the last process, and no message came since.
      if (s_.port.is_gone(id)) peer.heard_ms = s_.now_ms - 1;
      tell(parcel_kind::greet_again, id, 0);
    }
  }
  step_budget for_time, for_inputs, for_feed, for_pool, for_shares;
  table_.limit_absence(turn.longest_absence_s, turn.may_expire);
  table_.advance(turn.committed, for_time);
  bool has_more = shares_.advance(for_shares);
  take_inputs(for_inputs);
  count_silence();
  detach_lost(for_time);
  if (!turn.is_reading) feed_.on_read();
  has_more |= shares_.is_due();
  has_more |= turn.takes_deliveries && feed_.run(for_feed);
  has_more |= s_.messages.work(turn.may_expire ? s_.now_ms : INT64_MIN, for_pool);
  end_turn();
  has_more |= s_.write_all(false);
  return {has_more || !inputs_.empty() || !lost_.empty(),
          turn.is_reading ? std::nullopt : feed_.missing()};
}

void store_core::end_turn() {
  for (auto& [id, peer] : s_.peers) {
    peer.send_answers();
    if (!std::exchange(peer.has_changed, false)) continue;
    s_.log.encode(peer.record);
    s_.log.replace(peer.stored_at, record_kind::channel);
  }
}

void store_core::flush(stream_seq committed) {
  if (loader_) return;
  table_.wills().flush(committed);
  s_.write_all(true);
}

int64_t store_core::next_due_ms() const {
  if (loader_) return INT64_MAX;
  const int64_t expiry_ms = table_.may_expire() ? s_.messages.next_expiry_ms() : INT64_MAX;
  return std::min({s_.next_write_ms(), table_.next_due_ms(), table_.wills().next_due_ms(),
                   expiry_ms == INT64_MAX ? expiry_ms : expiry_ms + 1,
                   s_.peers.empty() ? INT64_MAX : tick_ms_, shares_.next_due_ms()});
}

} // namespace troupe::mqtt
