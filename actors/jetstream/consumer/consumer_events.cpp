#include "actors/jetstream/consumer/consumer_events.hpp"

#include <utility>

#include "protocol/jetstream/advisory.hpp"

namespace troupe::jetstream {
namespace {

void write_delivery(json_writer& w, const storage::pending_message& m) {
  w.member("consumer_seq", value(m.consumer));
  w.member("stream_seq", value(m.stream));
  w.member("deliveries", m.deliveries);
}

} // namespace

void consumer_events::post(std::string subject, std::string_view family, std::string_view type,
                           const members& more) const {
  if (!host_.port.has_interest(subject)) return;
  std::string body = write_advisory({type, host_.ids.next(), now_, host_.settings.domain, family},
                                    [&](json_writer& w) {
                                      w.member("stream", host_.settings.stream);
                                      w.member("consumer", consumer_);
                                      more(w);
                                    });
  host_.port.post({std::move(subject), {}, std::move(body)});
}

void consumer_events::advise(std::string_view event, std::string_view type,
                             const members& more) const {
  post(advisory_subject(event, host_.settings.stream, consumer_), "advisory", type, more);
}

void consumer_events::created() const {
  advise("CONSUMER.CREATED", "consumer_action",
         [](json_writer& w) { w.member("action", "create"); });
}

void consumer_events::deleted() const {
  advise("CONSUMER.DELETED", "consumer_action",
         [](json_writer& w) { w.member("action", "delete"); });
}

void consumer_events::paused(const api_time& until) const {
  advise("CONSUMER.PAUSE", "consumer_pause", [&](json_writer& w) {
    w.member("paused", now_ < until.unix_ns());
    w.member("pause_until", to_text(until));
  });
}

void consumer_events::pinned(std::string_view group, std::string_view id) const {
  advise("CONSUMER.PINNED", "consumer_group_pinned", [&](json_writer& w) {
    w.member("group", group);
    w.member("pinned_id", id);
  });
}

void consumer_events::unpinned(std::string_view group, std::string_view reason) const {
  advise("CONSUMER.UNPINNED", "consumer_group_unpinned", [&](json_writer& w) {
    w.member("group", group);
    w.member("reason", reason);
  });
}

void consumer_events::naked(const message& m) const {
  advise("CONSUMER.MSG_NAKED", "nak", [&](json_writer& w) { write_delivery(w, m); });
}

void consumer_events::terminated(const message& m, std::string_view reason) const {
  advise("CONSUMER.MSG_TERMINATED", "terminated", [&](json_writer& w) {
    write_delivery(w, m);
    w.member_if("reason", reason);
  });
}

void consumer_events::exhausted(const message& m) const {
  advise("CONSUMER.MAX_DELIVERIES", "max_deliver", [&](json_writer& w) {
    w.member("stream_seq", value(m.stream));
    w.member("deliveries", m.deliveries);
  });
}

void consumer_events::sampled(const message& m) const {
  post("$JS.EVENT.METRIC.CONSUMER.ACK." + host_.settings.stream + "." + std::string(consumer_),
       "metric", "consumer_ack", [&](json_writer& w) {
         write_delivery(w, m);
         w.member("ack_time", now_ - m.time);
       });
}

} // namespace troupe::jetstream
