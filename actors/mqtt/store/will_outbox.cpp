#include "actors/mqtt/store/will_outbox.hpp"

#include <algorithm>

#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/retained_format.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::mqtt {

void will_outbox::publish(const message_parts& will, const session_record& of,
                          std::shared_ptr<const will_topics::topic> topic) {
  const std::optional<will_condition> earlier = will_condition_of(will.headers);
  open_will one{
      std::string(will.subject),
      without_will_condition(will.headers),
      std::string(will.body),
      of.client_id,
      of.user,
      of.number,
      {s_.life + value(s_.log.last()), false},
      earlier.value_or(will_condition{connection_number(of.channel, of.member), s_.now_ms}),
      earlier ? std::move(topic) : nullptr};
  if (one.has_newer_message()) return report_superseded(one);
  if (!flags_of(will.headers).retain) enqueue(one);
  write(one);
  enter(std::move(one));
}

void will_outbox::resume(stream_seq seq, const message_record& will, std::string_view client_id,
                         will_progress progress) {
  enter(
      {.subject = std::string(will.message.subject),
       .headers = without_will_condition(will.message.headers),
       .body = std::string(will.message.body),
       .client_id = std::string(client_id),
       .origin = will.session,
       .progress = progress,
       .condition = will_condition_of(will.message.headers).value_or(will_condition{0, s_.now_ms}),
       .record_at = seq,
       .is_routed = will.retain});
}

void will_outbox::enter(open_will one) {
  one.awaits_stream = flags_of(one.headers).retain;
  if (!one.awaits_stream) send_live(one);
  client_ids_.insert(one.client_id);
  uncommitted_.push_back(one.record_at);
  open_.emplace(uncommitted_.back(), std::move(one));
}

void will_outbox::write(open_will& one) {
  const std::string headers = with_will_condition(one.headers, one.condition);
  s_.log.encode(message_record{.session = one.origin, .message = {one.subject, headers, one.body}})(
      one.client_id, one.progress);
  s_.log.replace(one.record_at, record_kind::will);
}

void will_outbox::enqueue(open_will& one) {
  if (!std::exchange(one.progress.is_queued, true) && flags_of(one.headers).qos > 0)
    s_.add_message(one.parts(), one.origin, false);
}

void will_outbox::send_live(open_will& one) {
  if (one.is_routed) return;
  s_.port.send(one.subject, one.headers, one.body);
  if (flags_of(one.headers).qos > 0)
    s_.port.send(std::string(copy_prefix).append(one.subject), without_message_id(one.headers),
                 one.body);
}

void will_outbox::retain(stream_seq number, step_budget& budget) {
  const auto found = open_.find(number);
  if (found == open_.end() || !found->second.awaits_stream) return;
  open_will& one = found->second;
  if (one.has_newer_message()) return end_retaining(number, will_verdict::superseded);
  if (one.repeats == most_repeats) {
    s_.port.report("retained", "a will is not retained, since $MQTT_rmsgs does not answer");
    return end_retaining(number, will_verdict::current);
  }
  if (one.repeats++ == patient_repeats) {
    s_.port.report("retained", "a will and its client's return wait for the stream $MQTT_rmsgs");
    enqueue(one);
    write(one);
    send_live(one);
  }
  budget.spend(one.body.size() / 1024);
  std::string headers = retained_block(one.subject, one.headers, one.body.empty(), {{}, one.user});
  add_will_id(headers, one.progress.id);
  one.condition.sent_ms = s_.now_ms;
  headers = with_will_condition(headers, one.condition);
  if (s_.max_payload >= 0 && std::cmp_greater(headers.size() + one.body.size(), s_.max_payload))
    headers = without_will_lines(headers);
  s_.port.retain({std::string(retained_prefix).append(one.subject), headers, one.body}, number);
  repeats_.emplace_back(s_.now_ms + repeat_ms, number);
}

void will_outbox::end_retaining(stream_seq number, will_verdict verdict) {
  open_will& one = open_.at(number);
  one.awaits_stream = false;
  uncommitted_.push_back(number);
  if (verdict == will_verdict::superseded || one.has_newer_message()) return report_superseded(one);
  enqueue(one);
  write(one);
  send_live(one);
}

void will_outbox::report_superseded(const open_will& one) {
  s_.port.report("will", describe_superseded_will(one.subject));
}

std::vector<std::string> will_outbox::advance(stream_seq committed, step_budget& budget) {
  constexpr size_t weight = 4;
  std::vector<std::string> free;
  for (; !uncommitted_.empty() && budget; uncommitted_.pop_front(), budget.spend(weight)) {
    const auto at = open_.find(uncommitted_.front());
    open_will& one = at->second;
    if (one.record_at > committed) break;
    if (one.awaits_stream) {
      retain(at->first, budget);
      continue;
    }
    s_.log.remove(one.record_at, record_kind::will);
    client_ids_.erase(client_ids_.find(one.client_id));
    if (!has_will_of(one.client_id)) free.push_back(std::move(one.client_id));
    open_.erase(at);
  }
  for (; !answers_.empty() && budget; answers_.pop_front(), budget.spend(weight)) {
    const auto [number, verdict] = answers_.front();
    const auto at = open_.find(number);
    if (at != open_.end() && at->second.awaits_stream && at->second.repeats > 0)
      end_retaining(number, verdict);
  }
  for (; !repeats_.empty() && repeats_.front().first <= s_.now_ms && budget; budget.spend()) {
    retain(repeats_.front().second, budget);
    repeats_.pop_front();
  }
  has_more_ = !budget;
  return free;
}

void will_outbox::flush(stream_seq committed) {
  for (const auto& [number, one] : open_)
    if (!one.awaits_stream && one.record_at <= committed)
      s_.log.remove(one.record_at, record_kind::will);
}

int64_t will_outbox::next_due_ms() const {
  if (has_more_ || !answers_.empty()) return s_.now_ms;
  return std::min(repeats_.empty() ? INT64_MAX : repeats_.front().first,
                  uncommitted_.empty() ? INT64_MAX : s_.now_ms + store_state::lazy_write_ms);
}

} // namespace troupe::mqtt
