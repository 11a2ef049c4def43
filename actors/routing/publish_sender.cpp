#include "actors/routing/publish_sender.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/processors.hpp"
#include "actors/routing/exchange.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/routing/shard_actor.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/pub_ack.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/raft/names.hpp"
#include "protocol/rollback.hpp"

namespace troupe::routing {
namespace {

constexpr std::chrono::milliseconds sender_tick{50};
constexpr std::chrono::seconds sender_idle_after{1}, sender_report_interval{1};
/// For the receipt that tells of a move, which the end of the interest overtakes.
constexpr std::chrono::seconds wait_for_last_receipt{1};
constexpr std::size_t sender_pauses_from_bytes = 16 << 20, sender_pauses_from_count = 50'000;
constexpr std::chrono::milliseconds import_stalls_after{300};
/// The budget counts in whole steps, so a busy stream cannot shut out the quiet ones.
constexpr std::size_t sender_budget_step = 64 << 10;
constexpr std::size_t most_broken_objects = 256;

/// Returns the budget of all senders of the node. Messages for the streams of importing accounts
/// have another of that size.
std::size_t max_held_bytes() {
  static const std::size_t bytes = fit_to_memory(256 << 20, 8);
  return bytes;
}
std::size_t most_bytes_of_sender() { return max_held_bytes() / 2; }
std::size_t max_bytes_of_import() { return max_held_bytes() / 4; }

std::atomic<std::size_t> bytes_of_senders{0}, bytes_of_imports{0};
std::atomic<int> waiting_senders{0};

std::string_view text_of_failure(hold_failure why) {
  if (why == hold_failure::no_leader)
    return "no leader of the stream has confirmed the message in time; it may be stored";
  if (why == hold_failure::outcome_lost)
    return "the stream has restarted before it confirmed the message; it may be stored";
  return "the subject does not reach the stream any more";
}

/// `$O.<bucket>.C.<id of the put>`
bool is_object_chunk(std::string_view subject) {
  return subject.starts_with("$O.") && subject.substr(subject.find('.', 3) + 1).starts_with("C.");
}

/// Returns whether this queue group subscribes to the subject. Other groups must not count: an end
/// group joins the probe subject briefly, and no sender is notified when it leaves.
bool has_members(const shard_core& core, std::string_view subject, std::string_view group) {
  const queue_members all = core.members_of(subject, group);
  return !all.local.empty() || !all.remote.empty();
}

/// A stream import refuses a request to a service, and could not tell that from a repeat.
bool may_be_stamped(const message& m, std::string_view group) {
  return (m.trace == nullptr || !m.trace->only()) && !mqtt::is_channel_subject(m.subject)
         && !(m.by_service && is_import_group(group));
}

/// Returns whether the stream of another group may answer a message for this one.
bool has_other_answer(std::string_view group, std::span<const queue_match> groups) {
  return !is_import_group(group) && std::ranges::any_of(groups, [group](const queue_match& other) {
    return other.name != group && is_publish_group(other.name) && !is_import_group(other.name);
  });
}

/// The reply subject of a consumer's delivery takes acks, and no errors.
bool takes_errors(const message& m) { return !m.reply.empty() && m.stream_subject.empty(); }

} // namespace

publish_sender::publish_sender(shard_actor& shard)
    : shard_(shard), id_(random_seed() | 1),
      timer_([](void* self, nanos) { static_cast<publish_sender*>(self)->on_timer(); }, this) {}

publish_sender::~publish_sender() {
  set_waiting(false);
  bytes_of_senders -= counted_bytes_;
  std::size_t left = 0;
  for (const auto& [group, one] : streams_) {
    left += one.core.count();
    if (one.is_import) bytes_of_imports -= one.counted_bytes;
  }
  if (left > 0)
    log::warn("JetStream stops waiting for the confirmation of {} publishes of account '{}'", left,
              shard_.account().name);
  if (receipts_ != nullptr) shard_.core().unsubscribe(receipts_);
}

nanos publish_sender::now() const { return shard_.home().now(); }

bool publish_sender::is_any_waiting() { return waiting_senders > 0; }

void publish_sender::set_waiting(bool is_waiting) {
  if (std::exchange(is_waiting_, is_waiting) != is_waiting) waiting_senders += is_waiting ? 1 : -1;
}

// Publishes.

publish_sender::stream::stream(publish_sender& owner, std::string_view name)
    : all(owner), group(name), probe_to(publish_probe_subject(name)),
      is_import(is_import_group(name)), stamped(name), core(*this, owner.id_, owner.admitted_ + 1),
      takes_stamps(has_members(owner.shard_.core(), probe_to, name)),
      has_no_ack(owner.shard_.core().has_interest(no_ack_subject(probe_to))) {
  if (owner.interest_in(*this) == leader_interest::member) led_at = owner.now();
}

bool publish_sender::stream::is_stalled() const {
  return core.is_stalled()
         || (is_import && core.is_stalled(import_stalls_after)
             && all.now() >= core.heard_at() + import_stalls_after);
}

publish_sender::stream& publish_sender::stream_of(std::string_view group) {
  if (latest_ != nullptr && latest_->group == group) return *latest_;
  auto at = streams_.find(group);
  if (at == streams_.end()) at = streams_.try_emplace(std::string(group), *this, group).first;
  if (!timer_.armed()) shard_.home().timers().arm(timer_, now() + sender_tick);
  latest_ = &at->second;
  return *latest_;
}

publish_sender::admission publish_sender::admit(std::string_view group, const message& m,
                                                std::span<const queue_match> groups) {
  if (!may_be_stamped(m, group)) return {};
  stream& to = stream_of(group);
  if (&to == answering_) return {true};
  if (!broken_objects_.empty() && m.subject.starts_with("$O.")
      && std::ranges::find(broken_objects_, m.subject) != broken_objects_.end()) {
    refuse(to, m, "an earlier chunk of this object has found no leader; put the object again");
    return {true};
  }
  // Shared interest shows a change before `on_interest` comes. Until that has subscribed to the
  // receipts, they are lost, and its probe asks for them again.
  if (const shard_core& core = shard_.core();
      !to.takes_stamps && std::exchange(to.checked_epoch, core.epoch()) != core.epoch()
      && core.has_interest(to.probe_to))
    follow_interest(to);
  if (!to.takes_stamps
      && (to.core.count() == 0 || now() >= to.stamps_ended_at + wait_for_last_receipt))
    return {};
  if (!has_room(to)) {
    refuse(to, m, "too many publishes wait for their streams", true);
    return {true};
  }
  const bool pauses = to.core.bytes() > sender_pauses_from_bytes
                      || to.core.count() > sender_pauses_from_count || is_short_of_room(to);
  to.used_at = now();
  // A pause would also stop the publisher's messages to everybody else.
  if (pauses && !to.is_import && to.is_stalled()) {
    refuse(to, m, "too many publishes wait for a stream that confirms none", true);
    return {true};
  }
  if (pauses && !to.is_stalled() && shard_.exchange_ != nullptr
      && std::find(to.paused.rbegin(), to.paused.rend(), m.producer) == to.paused.rend()) {
    to.paused.push_back(m.producer);
    shard_.exchange_->pace(m.producer, {pace_order::hold});
  }
  const bool is_shared = groups.size() > 1 && has_other_answer(group, groups);
  ++admitted_;
  set_waiting(true);
  const publish_stamp stamp = to.core.add(m, is_shared, now());
  if (to.core.bytes() >= to.counted_bytes + sender_budget_step) count_bytes(to);
  to.stamped.resize(group.size());
  return {false, stamp, &to.stamped};
}

void publish_sender::retract(const publish_stamp& stamp) { latest_->core.retract(stamp); }

void publish_sender::refuse_late(std::string_view group, const message& m) {
  refuse(stream_of(group), m, "the stream's leader has changed while the message was under way");
}

void publish_sender::on_no_responders(shard_actor& shard, std::string_view subject) {
  if (!is_object_chunk(subject) || !shard.peers_) return;
  std::deque<std::string>& broken = shard.sender().broken_objects_;
  if (std::ranges::find(broken, subject) != broken.end()) return;
  if (broken.size() == most_broken_objects) broken.pop_front();
  broken.emplace_back(subject);
}

void publish_sender::count_bytes(stream& one) {
  const std::size_t bytes = one.core.bytes() / sender_budget_step * sender_budget_step;
  const std::size_t growth = bytes - std::exchange(one.counted_bytes, bytes); // may wrap
  if (growth == 0) return;
  (one.is_import ? bytes_of_imports : bytes_of_senders) += growth;
  if (!one.is_import) counted_bytes_ += growth;
}

bool publish_sender::has_room(const stream& one) const {
  if (one.counted_bytes == 0) return true;
  if (one.is_import)
    return one.counted_bytes < max_bytes_of_import() && bytes_of_imports < max_held_bytes();
  return counted_bytes_ < most_bytes_of_sender() && bytes_of_senders < max_held_bytes();
}

bool publish_sender::is_short_of_room(const stream& one) const {
  if (one.is_import) return one.counted_bytes > 0 && bytes_of_imports > max_held_bytes() / 4 * 3;
  return one.counted_bytes > 0
         && (counted_bytes_ > most_bytes_of_sender() / 2
             || bytes_of_senders > max_held_bytes() / 4 * 3);
}

leader_interest publish_sender::interest_in(const stream& one) const {
  if (!one.takes_stamps) return leader_interest::none;
  const auto leads = [&](const raft::silent_server& server) {
    return shard_.core().has_interest(leader_subject_of(one.group, raft::to_text(server.node)));
  };
  const auto silent =
      shard_.exchange_ != nullptr ? std::ranges::count_if(shard_.exchange_->silent(), leads) : 0;
  // The standby counts as one member.
  return std::cmp_greater(shard_.core().num_interest(one.probe_to).second, silent + 1)
             ? leader_interest::member
             : leader_interest::standby;
}

void publish_sender::advance(stream& one) {
  if (one.core.count() == 0 && one.paused.empty()) return count_bytes(one);
  const leader_interest interest = interest_in(one);
  if (interest == leader_interest::member) one.led_at = now();
  one.core.advance(interest, now());
  count_bytes(one);
  const bool is_crowded = one.core.bytes() > sender_pauses_from_bytes / 2
                          || one.core.count() > sender_pauses_from_count / 2
                          || is_short_of_room(one);
  if (is_crowded && !one.is_stalled()) return;
  if (!one.paused.empty()) one.used_at = now();
  for (const producer_ref& who : std::exchange(one.paused, {}))
    shard_.exchange_->pace(who, {pace_order::release});
}

// The leader.

bool publish_sender::stream::repeat(const message& m, const publish_stamp& stamp) {
  return all.shard_.send_to_group(group, m, stamp);
}

void publish_sender::stream::probe(const publish_stamp& stamp) {
  message m;
  m.subject = probe_to;
  m.producer.reactor = all.shard_.home().index();
  all.shard_.send_to_group(group, m, stamp);
}

void publish_sender::on_interest(std::string_view group) {
  shard_.publish_at_turn_end();
  if (receipts_ == nullptr)
    receipts_ = shard_.core().subscribe(this, receipt_subject(id_), {}, "js");
  if (const auto at = streams_.find(group); at != streams_.end()) follow_interest(at->second);
}

void publish_sender::follow_interest(stream& one) {
  shard_.publish_at_turn_end();
  const bool takes_stamps = has_members(shard_.core(), one.probe_to, one.group);
  if (std::exchange(one.takes_stamps, takes_stamps) != takes_stamps) {
    one.stamps_ended_at = now();
    one.has_ended =
        !takes_stamps
        && now() < std::max(one.led_at, one.core.heard_at()) + hold_core::wait_for_leader / 2;
  }
  if (one.takes_stamps) one.has_no_ack = shard_.core().has_interest(no_ack_subject(one.probe_to));
  one.core.on_interest();
  due_.push_back(&one);
}

bool publish_sender::deliver(subscription&, const message& m) {
  const auto receipt = decode_fields<publish_receipt>(m.payload);
  const auto at = receipt ? streams_.find(receipt->group) : streams_.end();
  if (at == streams_.end()) return false;
  stream& one = at->second;
  one.core.on_receipt(*receipt, now());
  count_bytes(one);
  if (receipt->status || receipt->has_moved || !one.paused.empty()) {
    due_.push_back(&one);
    shard_.publish_at_turn_end();
  }
  return true;
}

// Answers.

void publish_sender::stream::answer(std::string_view to, std::string_view payload,
                                    std::uint32_t header_bytes) {
  if (to.empty() || header_bytes > payload.size()) return;
  std::string& text = all.answer_text_;
  const std::size_t offset = text.size();
  text.append(to).append(payload);
  all.answers_.push_back({this, offset, static_cast<std::uint32_t>(to.size()),
                          static_cast<std::uint32_t>(payload.size()), header_bytes});
  all.shard_.has_answers_ = true;
}

void publish_sender::stream::fail(const message& m, hold_failure why, bool is_shared) {
  const auto is_unwanted = [&] {
    return why == hold_failure::unreachable
           && all.shard_.core().num_interest(m.subject).second == 0;
  };
  // A stream that was deleted, or has dropped the subject, is no problem for /statusz.
  if (is_shared || ((!takes_errors(m) || has_no_ack) && (has_ended || is_unwanted())))
    all.count_failure(*this, m, text_of_failure(why));
  else all.refuse(*this, m, text_of_failure(why));
}

publish_sender::failures& publish_sender::count_failure(const stream& to, const message& m,
                                                        std::string_view reason) {
  failures& all = to.is_import ? failed_imports_ : failed_;
  ++all.count;
  all.subject = m.subject;
  all.reason = reason;
  return all;
}

void publish_sender::refuse(stream& to, const message& m, std::string_view reason,
                            bool is_overload) {
  failures& all = count_failure(to, m, reason);
  if (!takes_errors(m) || to.has_no_ack || to.is_import) {
    ++all.unanswered;
    return;
  }
  api_error why = make_api_error(is_overload ? api_errc::stream_too_many_requests
                                             : api_errc::cluster_not_avail);
  why.description.append(": ").append(reason);
  std::string payload = is_overload ? "NATS/1.0 429 Too Many Requests\r\n\r\n" : "";
  const auto header_bytes = static_cast<std::uint32_t>(payload.size());
  pub_ack_writer({}, {}).refused(payload, why);
  to.answer(m.reply, payload, header_bytes);
  shard_.publish_at_turn_end();
}

void publish_sender::publish_answers() {
  if (answering_ != nullptr) return;
  const rollback done([this] { answering_ = nullptr; });
  while (std::exchange(shard_.has_answers_, false)) {
    const std::string text = std::exchange(answer_text_, {});
    for (const waiting_answer& one : std::exchange(answers_, {})) {
      message m;
      m.subject = {text.data() + one.offset, one.to_bytes};
      m.payload = {text.data() + one.offset + one.to_bytes, one.payload_bytes};
      if (one.header_bytes > 0) m.header_bytes = static_cast<std::int32_t>(one.header_bytes);
      m.producer.reactor = shard_.home().index();
      answering_ = one.from;
      shard_.publish(m, nullptr);
    }
  }
}

// Time.

void publish_sender::at_turn_end() {
  for (stream* one : std::exchange(due_, {}))
    advance(*one);
  publish_answers();
}

void publish_sender::on_timer() {
  due_.clear();
  for (auto& [group, one] : streams_)
    advance(one);
  publish_answers();
  latest_ = nullptr;
  for (auto at = streams_.begin(); at != streams_.end();) {
    hold_core& core = at->second.core;
    // A stall is remembered while publishers go on, or they would be paused for it again.
    const bool is_idle =
        core.count() == 0
        && now() >= std::max(core.heard_at(), at->second.used_at) + sender_idle_after;
    if (is_idle) core.close();
    if (is_idle) std::erase(due_, &at->second);
    at = is_idle ? streams_.erase(at) : std::next(at);
  }
  set_waiting(
      std::ranges::any_of(streams_, [](const auto& one) { return one.second.core.count() > 0; }));
  report_failures();
  if (!streams_.empty() || failed_.count + failed_imports_.count > 0)
    shard_.home().timers().arm(timer_, now() + sender_tick);
}

void publish_sender::report_failures() {
  if (failed_.count + failed_imports_.count == 0 || now() < report_at_) return;
  report_at_ = now() + sender_report_interval;
  report(std::exchange(failed_, {}), {});
  report(std::exchange(failed_imports_, {}), "for a stream of an account that imports them, ");
}

void publish_sender::report(const failures& all, std::string_view whose) const {
  if (all.count == 0) return;
  const std::string detail =
      std::format("{}the last on {}: {}", whose, go_quote(all.subject), all.reason);
  log::warn("JetStream has given up {} of account {}, {}",
            observe::format_count(all.count, "message"), go_quote(shard_.account().name), detail);
  if (all.unanswered == 0) return;
  observe::incident event;
  event.kind = observe::incident_kind::publishes_dropped;
  event.account = shard_.account().name;
  event.detail = detail;
  event.count = all.unanswered;
  observe::record_incident(std::move(event));
}

} // namespace troupe::routing
