#include "actors/mqtt/store/will_outbox.hpp"

#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/retained_format.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::mqtt {

will_outbox::retained_will* will_outbox::enter(stream_seq seq, const message_parts& will,
                                               std::string_view client_id, std::string_view user) {
  if (!flags_of(will.headers).retain) {
    s_.wills.push_back(seq);
    return nullptr;
  }
  retained_will& one = unconfirmed_[seq];
  one = {std::string(retained_prefix).append(will.subject),
         retained_block(will.subject, will.headers, will.body.empty(), {{}, user}),
         std::string(will.body), std::string(client_id), std::string(will.headers)};
  return &one;
}

void will_outbox::publish(const message_parts& will, const session_record& of) {
  s_.log.encode(message_record{.message = will})(of.client_id);
  const stream_seq seq = s_.log.append(record_kind::will);
  if (const retained_will* one = enter(seq, will, of.client_id, of.user)) {
    s_.port.retain({one->subject, one->headers, one->body}, seq);
    repeats_.emplace_back(s_.now_ms + repeat_ms, seq);
  }
  send_live(will);
}

void will_outbox::resume(stream_seq seq, const message_parts& will, std::string_view client_id,
                         bool is_routed) {
  if (enter(seq, will, client_id, {})) repeats_.emplace_back(s_.now_ms, seq);
  if (!is_routed) send_live(will);
}

void will_outbox::send_live(const message_parts& will) {
  s_.port.send(will.subject, will.headers, will.body);
  if (flags_of(will.headers).qos > 0)
    s_.port.send(std::string(copy_prefix).append(will.subject), without_message_id(will.headers),
                 will.body);
}

void will_outbox::on_retained(stream_seq seq) {
  if (unconfirmed_.erase(seq) > 0) s_.wills.push_back(seq);
}

void will_outbox::repeat(step_budget& budget) {
  for (; next_due_ms() <= s_.now_ms && budget; repeats_.pop_front(), budget.spend()) {
    const stream_seq seq = repeats_.front().second;
    const auto found = unconfirmed_.find(seq);
    if (found == unconfirmed_.end()) continue;
    retained_will& one = found->second;
    // A client that is back may have retained a newer value.
    const auto session = s_.by_client_id.find(one.client_id);
    const bool is_back = session != s_.by_client_id.end() && session->second->peer;
    if (one.repeats == most_repeats)
      s_.port.report("retained", "a will is not retained, since $MQTT_rmsgs does not answer");
    if (is_back || one.repeats++ == most_repeats) {
      on_retained(seq);
      continue;
    }
    budget.spend(one.body.size() / 1024);
    s_.port.retain({one.subject, one.headers, one.body}, seq);
    repeats_.emplace_back(s_.now_ms + repeat_ms, seq);
  }
}

void will_outbox::mark_routed(stream_seq committed) {
  for (const auto& [seq, one] : std::exchange(unconfirmed_, {})) {
    if (seq > committed) continue;
    const message_parts will{std::string_view(one.subject).substr(retained_prefix.size()),
                             one.live_headers, one.body};
    stream_seq record = seq;
    s_.log.encode(message_record{.retain = true, .message = will})(one.client_id);
    s_.log.replace(record, record_kind::will);
  }
}

void will_outbox::forget(stream_seq committed) {
  std::erase_if(s_.wills, [&](stream_seq seq) {
    if (seq <= committed) s_.messages.discard(seq, record_kind::will);
    return seq <= committed;
  });
}

} // namespace troupe::mqtt
