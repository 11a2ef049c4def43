#include "actors/mqtt/channel/channel_member.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/channel/account_channel.hpp"
#include "actors/mqtt/store/session_table.hpp"
#include "protocol/mqtt/message_headers.hpp"

namespace troupe::mqtt {

channel_member::channel_member(account_channel& channel, member_id id, member_client& client)
    : steps(channel, *this), channel_(channel), client_(&client), id_(id) {}

channel_member::~channel_member() {
  if (request_ && request_->move) request_->move->abandon();
}

// -- attaching

void channel_member::attach(attach_op request) {
  request.member = id_;
  request.since_ms = channel_.port().now() / std::chrono::milliseconds(1);
  if (request.kind == attach_kind::comes_late)
    request.since_ms -= (channel_.port().unix_us() - since_us) / 1000;
  feed_ = request.feed;
  stores_will_ = request.will.has_value();
  if (request.kind != attach_kind::comes_late)
    steps.gate = request.will ? step_gate::all : step_gate::stored;
  request_ = std::make_unique<open_request>(open_request{std::move(request)});
  request_->has_will = stores_will_;
  if (!submit_request()) channel_.touch(*this);
}

bool channel_member::ask_for_session() {
  if (request_) return true;
  if (standing_ != standing::loose || !channel_.has_store()) {
    standing_ = standing::loose; // the next SUBSCRIBE tries again
    return false;
  }
  attach_op request = client_->new_request();
  request.kind = attach_kind::comes_late;
  request.creates = true;
  request.feed = feed_;
  attach(std::move(request));
  return true;
}

/// False: the channel is not ready. Requests do not pile up before a store that is away.
bool channel_member::submit_request() {
  const bool is_clean = request_->op.kind == attach_kind::starts_new && request_->op.expiry_s == 0;
  if (is_clean ? channel_.lacks_store() : channel_.has_no_store()) {
    end_request({});
    return true;
  }
  if (!channel_.takes_sessions()) return false;
  attach_op& op = request_->op;
  request_->may_move = op.kind != attach_kind::comes_late && channel_.has_go_sessions();
  if (request_->may_move) op.feed.level = feed_.level = feed_level::nothing;
  request_->number = channel_.submit(op);
  return true;
}

void channel_member::on_answer(attach_answer answer) {
  if (!request_ || request_->number == 0 || request_->answer) return;
  standing_ = answer.is_kept ? standing::kept : standing::loose;
  if (request_->op.kind == attach_kind::comes_late && !answer.is_kept)
    standing_ = standing::refused;
  steps.open_gate();
  if (is_kept() && feed_ != request_->op.feed) channel_.submit(feed_op{id_, feed_});
  attach_outcome outcome{answer.code, answer.is_kept, answer.was_present, std::move(answer.filters),
                         std::move(answer.unreleased)};
  is_new_ = !answer.was_present;
  const bool resumes = request_->op.kind == attach_kind::resumes;
  if (!request_->may_move || !client_ || is_failure(answer.code) || (resumes && !answer.is_kept))
    return end_request(std::move(outcome));
  request_->answer = std::move(outcome);
  request_->move = std::make_shared<go_session_move>(channel_.port(), channel_.api(),
                                                     static_cast<move_target&>(*this),
                                                     request_->op.client_id, resumes);
  request_->move->start(channel_.domain());
}

void channel_member::end_request(attach_outcome outcome) {
  const bool is_late = request_->op.kind == attach_kind::comes_late;
  // A later connection has the client id, and its messages must not be followed by this will.
  const bool is_outdated = outcome.code == reason::session_taken_over;
  if (!is_kept()) stores_will_ = is_outdated;
  if (is_outdated) steps.drop_will();
  else if (!is_kept()) publish_unstored_will();
  if (is_outdated && request_->has_will) steps.drop_retained(); // a device's state is newer by now
  drop_request();
  channel_.touch(*this);
  if (!client_) return;
  if (is_outdated) return client_->on_session_lost(closed_reason::duplicate_client_id);
  if (!is_late || outcome.code == reason::not_authorized) client_->on_attached(std::move(outcome));
  if (feed_.level == feed_level::nothing) set_level(feed_level::all);
}

/// The connection has left its will to a store that then does not take it.
void channel_member::publish_unstored_will() {
  if (!has_left_ || !keeps_will_ || !request_ || !request_->op.will) return;
  stored_will& will = *request_->op.will;
  if (will.expiry_s)
    add_expiry(will.headers, channel_.port().unix_us() / 1000 + int64_t{*will.expiry_s} * 1000);
  const publish_flags flags = flags_of(will.headers);
  steps.publish({.message = {will.subject, {}, will.headers, will.body, true},
                 .qos = flags.qos,
                 .retain = flags.retain,
                 .is_will = true});
}

void channel_member::drop_request() {
  steps.open_gate();
  const std::unique_ptr<open_request> request = std::move(request_);
  if (request && request->move) request->move->abandon();
}

void channel_member::on_welcome(uint64_t confirmed) {
  if (is_kept()) ask_for_repetition();
  else if (request_ && !request_->answer && request_->number != 0 && request_->number <= confirmed)
    request_->number = channel_.submit(request_->op);
}

void channel_member::on_store_found() {
  if (!client_) return;
  if (has_retained_in_memory_) gap_at_ = nanos::min();
  client_->on_store_found();
  channel_.touch(*this);
}

void channel_member::note_gap() { gap_at_ = std::min(gap_at_, channel_.port().now()); }

// -- a session of nats-server

uint64_t channel_member::move_progress() const {
  return request_ && request_->move ? request_->move->progress() : 0;
}

void channel_member::add_filter(const stored_filter& filter) {
  ++request_->open_operations;
  channel_.submit(filter_op{id_, filter}, *this, awaited_by::move);
}

void channel_member::add_message(const message_parts& message, uint8_t qos) {
  ++request_->open_operations;
  channel_.submit(keep_op{id_, qos, false, message}, *this, awaited_by::move);
}

/// nats-server asks for the permission at the release.
void channel_member::add_unreleased(const message_parts& message, packet_id id) {
  std::vector<packet_id>& known = request_->answer->unreleased;
  if (std::ranges::find(known, id) != known.end() || !client_->may_route(message.subject)) return;
  known.push_back(id);
  steps.publish({.message = {message.subject, {}, message.headers, message.body},
                 .qos = 2,
                 .retain = flags_of(message.headers).retain,
                 .once = id});
}

void channel_member::once_committed(std::function<void(bool)> then) {
  is_new_ = false; // nats-server's state is deleted next
  request_->once_committed = std::move(then);
  channel_.touch(*this);
}

void channel_member::on_moved(attach_outcome what) {
  attach_outcome outcome = std::move(*request_->answer);
  outcome.code = what.code;
  outcome.was_present |= what.was_present;
  outcome.released = std::move(what.released);
  std::ranges::move(what.filters, std::back_inserter(outcome.filters));
  end_request(std::move(outcome));
}

// -- deliveries

void channel_member::on_delivery(const stored_delivery& what) {
  has_more_first_ = what.how.has_more_first;
  if (client_) client_->on_stored(what);
}

void channel_member::acknowledge(uint64_t serial, bool is_receipt) {
  if (!is_kept()) return;
  if (is_receipt) channel_.submit(ack_op{id_, serial, true}, *this, awaited_by::receipt, serial);
  else channel_.submit(ack_op{id_, serial});
}

void channel_member::keep(const message_parts& retained, uint8_t qos) {
  ++open_keeps_;
  channel_.submit(keep_op{id_, qos, true, retained}, *this, awaited_by::own_message);
}

void channel_member::decline(uint64_t serial, bool is_subscribed) {
  if (!is_kept()) return;
  channel_.submit(ack_op{id_, serial, false, denial{feed_.rights.value_or(0), is_subscribed}},
                  *this, awaited_by::denial);
}

void channel_member::set_terms(feed_terms terms) {
  terms.level = feed_.level;
  if (std::exchange(feed_, terms) != terms && is_kept()) channel_.submit(feed_op{id_, feed_});
}

void channel_member::hold_feed() {
  feed_.level = feed_level::own_only;
  if (!is_kept()) return;
  ++open_keeps_;
  channel_.submit(feed_op{id_, feed_}, *this, awaited_by::hold);
}

void channel_member::set_level(feed_level level) {
  if (std::exchange(feed_.level, level) != level && is_kept()) channel_.submit(feed_op{id_, feed_});
}

void channel_member::ask_for_repetition() {
  if (is_kept()) channel_.submit(feed_op{id_, feed_, true}, *this, awaited_by::renewal);
}

void channel_member::on_outcome(awaited_by who, uint64_t serial, reason code) {
  if (who == awaited_by::step) return steps.on_outcome(code);
  if (who == awaited_by::group_copy) return steps.on_group_copy(code);
  if (who == awaited_by::own_message) {
    --open_keeps_;
    has_more_first_ |= !is_failure(code);
  }
  if (who == awaited_by::hold) --open_keeps_;
  if (who == awaited_by::will) {
    if (is_failure(code)) steps.drop_will();
    steps.open_gate();
  }
  if (who == awaited_by::move && request_) {
    --request_->open_operations;
    request_->is_whole &= !is_failure(code);
  }
  if (!client_) return;
  if (code == reason::session_taken_over)
    client_->on_session_lost(closed_reason::duplicate_client_id);
  else if (who == awaited_by::receipt) client_->on_receipt_stored(serial);
  else if (who == awaited_by::own_message) client_->on_kept(!is_failure(code));
  else if (who == awaited_by::denial && is_failure(code))
    client_->on_session_lost(closed_reason::authentication_failure);
}

// -- messages

void channel_member::route(const routed_publish& message) {
  if (client_) client_->route(message);
  else channel_.port().publish({message.subject, message.headers, message.body}, message.reply);
}

std::string channel_member::inbox_for(std::string_view response, std::string_view correlation) {
  if (!replies_) replies_ = std::make_unique<reply_table>();
  return channel_.inbox_for(id_, replies_->add(response, correlation, channel_.port().now()));
}

bool channel_member::on_response(uint64_t number, const routing::message& m) {
  const reply_table::request* const request = replies_ ? replies_->find(number) : nullptr;
  if (!client_) return false;
  if (!request) {
    channel_.port().report("response",
                           "an answer is not delivered, since its request is older than "
                           "two minutes or than 1 MiB of later ones");
    return false;
  }
  std::string payload = with_correlation(m.headers(), request->correlation);
  routing::message answer = m;
  answer.subject = request->subject;
  answer.header_bytes = static_cast<int32_t>(payload.size());
  answer.payload = payload.append(m.payload.substr(m.headers().size()));
  answer.owner = nullptr;
  answer.by_import = true; // no store has seen it
  return client_->on_response(answer);
}

// -- the end

void channel_member::part() {
  client_ = nullptr;
  parted_at_ = channel_.port().now();
  replies_.reset();
  if (!request_ || (request_->number != 0 && !request_->answer)) return;
  // A clean connection has to end the old session, also if the store returns after it. Its will
  // waits too, since only the store knows whether the client is back.
  constexpr size_t most_waiting_will_bytes = 1024;
  attach_op& op = request_->op;
  const bool stays = !request_->answer && op.kind == attach_kind::starts_new && op.expiry_s == 0
                     && !channel_.has_many_leavers();
  if (!request_->answer && (!stays || (op.will && op.will->bytes() > most_waiting_will_bytes)))
    stores_will_ = false;
  if (!stays) drop_request();
}

will_condition channel_member::own_will_condition() const {
  const int64_t now_ms = channel_.port().unix_us() / 1000;
  const int64_t age_ms = (channel_.port().now() - parted_at_) / std::chrono::milliseconds(1);
  return {connection_number(channel_.id(), id_), now_ms - age_ms, now_ms};
}

void channel_member::check_own_will() {
  if (!is_kept() || !channel_.port().terms().is_linked) return;
  steps.gate = step_gate::stored;
  channel_.submit(feed_op{id_, feed_}, *this, awaited_by::will);
}

void channel_member::leave(bool was_accepted, bool keeps_will, uint32_t expiry_s,
                           std::shared_ptr<void> lease) {
  part();
  if (steps.has_unrouted() && !channel_.has_many_leavers()) lease_ = std::move(lease);
  was_accepted_ = was_accepted;
  if (!was_accepted && request_ && request_->number == 0) drop_request();
  if (!keeps_will && request_ && request_->number == 0) {
    request_->op.creates &= steps.has_unrouted(); // a successor waits for those
    request_->op.will.reset();
  }
  keeps_will_ = keeps_will;
  expiry_s_ = expiry_s;
  has_left_ = true;
  if (request_ || is_kept()) steps.detach();
  channel_.on_left(*this);
}

bool channel_member::submit_detach() {
  if (!is_kept()) return false;
  standing_ = standing::loose;
  // A client that has had no CONNACK must not find a session present next time.
  channel_.submit(detach_op{id_, keeps_will_, is_new_ && !was_accepted_ ? 0 : expiry_s_}, *this,
                  awaited_by::step);
  return true;
}

void channel_member::on_reset(bool has_published_wills) {
  const bool was_asking = request_ && request_->number != 0;
  if (!is_kept() && !was_asking && !steps.awaits_outcomes()) return;
  // Its messages still wait, and it may be back elsewhere: the store has to judge its will.
  if (was_asking && steps.gate == step_gate::all && request_->op.expiry_s == 0
      && request_->op.kind == attach_kind::starts_new && !steps.awaits_outcomes()) {
    request_->number = 0;
    return;
  }
  const bool may_be_back = is_kept() && has_published_wills && channel_.port().terms().is_linked;
  if (!has_published_wills || !is_kept()) stores_will_ = false;
  standing_ = standing::loose;
  open_keeps_ = 0;
  steps.start_over();
  if (may_be_back) { // on another server, so a will of its own could come too late
    stores_will_ = true;
    steps.drop_will();
  }
  publish_unstored_will();
  drop_request();
  if (client_) client_->on_session_lost(closed_reason::session_store_failure);
}

bool channel_member::advance() {
  bool waits = request_ && request_->number == 0 && !submit_request();
  waits |= steps.advance();
  if (request_ && request_->once_committed && request_->open_operations == 0
      && (steps.empty() || request_->op.kind != attach_kind::resumes))
    std::exchange(request_->once_committed, nullptr)(request_->is_whole);
  if (lease_ && !steps.has_unrouted()) channel_.end_lease(std::move(lease_));
  if (client_ && gap_at_ != nanos::max()) {
    if (channel_.lacks_store() || channel_.has_heard_store_since(gap_at_)) {
      gap_at_ = nanos::max();
      channel_.port().report("retained", "a client is closed, so that it sends again a retained "
                                         "message that JetStream has missed");
      client_->on_session_lost(closed_reason::session_store_failure);
    }
    waits = true;
  }
  if (client_) client_->on_progress();
  return waits;
}

} // namespace troupe::mqtt
