#include "actors/mqtt/channel/go_session_move.hpp"

#include <algorithm>
#include <utility>

#include "actors/mqtt/channel/store_finder.hpp"
#include "actors/mqtt/store/filter_changes.hpp"
#include "actors/mqtt/store/session_table.hpp"
#include "protocol/base64.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/number_text.hpp"
#include "protocol/subject/account_functions.hpp"

namespace troupe::mqtt {

namespace {

constexpr std::string_view go_unreleased_stream = "$MQTT_qos2in", go_release_stream = "$MQTT_out";
constexpr uint64_t moved_between_commits = 256;

int64_t unix_ns_of(const json_value& time) {
  const auto parsed = parse_api_time(time.text());
  return parsed ? parsed->unix_ns() : 0;
}

packet_id packet_id_in(std::string_view text) {
  return packet_id{leading_number<uint16_t>(text).value_or(0)};
}

} // namespace

// -- requests

void go_session_move::call(const api_query& query, api_errc allowed, api_calls::handler then) {
  api_.call(query, [self = shared_from_this(), allowed,
                    then = std::move(then)](const api_response& answer) {
    if (!self->target_) return;
    if (answer.is_ok() || answer.is(allowed) || answer.is(api_errc::stream_not_found)) then(answer);
    else self->fail(answer.why());
  });
}

void go_session_move::fetch(const api_query& query, message_handler then) {
  call(query, api_errc::no_message_found, [then = std::move(then)](const api_response& answer) {
    const json_value found = answer["message"];
    if (!found.exists()) return then(std::nullopt);
    then(go_message{found["seq"].number(), unix_ns_of(found["time"]),
                    std::string(found["subject"].text()),
                    base64_decode(found["hdrs"].text()).value_or(""),
                    base64_decode(found["data"].text()).value_or("")});
  });
}

void go_session_move::fetch_next(std::string_view stream, std::string_view filter, uint64_t from,
                                 message_handler then) {
  fetch(next_message_query(stream, from, filter), [from, then = std::move(then)](
                                                      std::optional<go_message> found) {
    then(found && found->seq >= from && found->seq < UINT64_MAX ? std::move(found) : std::nullopt);
  });
}

void go_session_move::after_commit(std::function<void()> then) {
  target_->once_committed([self = shared_from_this(), then = std::move(then)](bool is_whole) {
    if (is_whole) then();
    else self->fail("the session store refuses a part of it");
  });
}

// -- the record

void go_session_move::start(std::string_view domain) {
  hash_ = account_hash(client_id_);
  const std::string subject =
      "$MQTT.sess." + (domain.empty() ? std::string() : std::string(domain) + '.') + hash_;
  fetch(last_message_query(go_session_stream, subject),
        [this](const std::optional<go_message>& record) { on_record(record); });
}

void go_session_move::on_record(const std::optional<go_message>& record) {
  json_reader reader;
  const json_value session = record ? json_value::read(reader, record->body) : json_value();
  if (!record || session["id"].text() != client_id_) return finish({});
  record_seq_ = record->seq;
  read_record(session);
  if (!resumes_ || session["clean"].flag()) return delete_old(0);
  moved_.was_present = true;
  for (const stored_filter& filter : moved_.filters)
    target_->add_filter(filter);
  // Each message from then on is in the store, and each one before in nats-server's stream.
  after_commit([this] { ask_consumer(0); });
}

void go_session_move::read_record(const json_value& record) {
  for (const auto& [subject, qos] : record["subs"].members()) {
    stored_filter filter{std::string(subject)};
    filter.options.qos = static_cast<uint8_t>(std::min<uint64_t>(qos.number(), 2));
    if (is_sound(filter) && moved_.filters.size() < most_session_filters)
      moved_.filters.push_back(std::move(filter));
  }
  for (const auto& [sid, config] : record["cons"].members()) {
    constexpr std::string_view parent_mark = " fwc";
    go_consumer one{std::string(config["durable_name"].text()),
                    std::string(config["filter_subject"].text())};
    if (!is_asset_name(one.name)) continue;
    const std::string subject =
        sid.ends_with(parent_mark)
            ? std::string(sid.substr(0, sid.size() - parent_mark.size())) + ".>"
            : std::string(sid);
    if (one.filter.starts_with(copy_prefix))
      one.qos = static_cast<uint8_t>(std::min<uint64_t>(record["subs"][subject].number(), 2));
    one.hides_dollar = hides_dollar_topics(subject);
    consumers_.push_back(std::move(one));
  }
  has_release_consumer_ = record["pubrel"].exists();
}

// -- messages

void go_session_move::ask_consumer(size_t place) {
  const std::string stream(go_message_stream);
  if (place == consumers_.size())
    return call(stream_info_query(stream), api_errc::stream_not_found,
                [this](const api_response& info) {
                  last_seq_ = info["state"]["last_seq"].number();
                  copy_messages();
                });
  call(consumer_info_query(stream, consumers_[place].name), api_errc::consumer_not_found,
       [this, place](const api_response& info) {
         go_consumer& one = consumers_[place];
         const bool has_pending = info["num_ack_pending"].number() > 0;
         if (!info.is_ok()) one.qos = 0;
         one.next_seq = info[has_pending ? "ack_floor" : "delivered"]["stream_seq"].number() + 1;
         // Without an ack floor, older messages of other sessions would count as its own.
         if (has_pending && one.next_seq == 1) one.created = unix_ns_of(info["created"]);
         ask_consumer(place + 1);
       });
}

/// Merges the consumers, so that a message comes once and in its order.
void go_session_move::copy_messages() {
  for (;;) {
    go_consumer* first = nullptr;
    for (go_consumer& one : consumers_) {
      if (one.qos > 0 && !one.next)
        return fetch_next(go_message_stream, one.filter, one.next_seq,
                          [this, &one](std::optional<go_message> found) {
                            if (found && found->seq <= last_seq_) one.next = std::move(found);
                            else one.qos = 0;
                            copy_messages();
                          });
      if (one.next && (!first || one.next->seq < first->next->seq)) first = &one;
    }
    if (!first) return copy_unreleased(1);
    const go_message next = *first->next;
    const std::string_view subject =
        std::string_view(next.subject).substr(std::min(copy_prefix.size(), next.subject.size()));
    uint8_t qos = 0;
    for (go_consumer& one : consumers_) {
      if (!one.next || one.next->seq != next.seq) continue;
      if (next.time >= one.created && !(one.hides_dollar && subject.starts_with('$')))
        qos = std::max(qos, one.qos);
      one.next.reset();
      one.next_seq = next.seq + 1;
    }
    qos = std::min(qos, std::max<uint8_t>(flags_of(next.headers).qos, 1));
    const message_parts message{subject, next.headers, next.body};
    if (qos == 0 || !is_sound(message)) continue;
    target_->add_message(message, qos);
    if (++moved_messages_ % moved_between_commits == 0)
      return after_commit([this] { copy_messages(); });
  }
}

std::string go_session_move::unreleased_filter() const {
  return "$MQTT.qos2.in." + client_id_ + ".*";
}

void go_session_move::copy_unreleased(uint64_t from) {
  fetch_next(go_unreleased_stream, unreleased_filter(), from, [this](std::optional<go_message> m) {
    if (!m) return find_releases(1);
    const std::string_view subject =
        find_header(m->headers, "Nmqtt-Mapped")
            .value_or(find_header(m->headers, "Nmqtt-Subject").value_or(""));
    const packet_id id = packet_id_in(m->subject.substr(m->subject.rfind('.') + 1));
    const std::string block = flags_of(m->headers).retain ? "NATS/1.0\r\nNmqtt-Pub:25\r\n\r\n"
                                                          : std::string(plain_block(2));
    if (id != packet_id{}) target_->add_unreleased({subject, block, m->body}, id);
    copy_unreleased(m->seq + 1);
  });
}

void go_session_move::find_releases(uint64_t from) {
  fetch_next(
      go_release_stream, "$MQTT.out.pubrel." + hash_, from, [this](std::optional<go_message> m) {
        if (m && moved_.released.size() < UINT16_MAX) {
          const packet_id id = packet_id_in(find_header(m->headers, "Nmqtt-PubRel").value_or(""));
          if (id != packet_id{}) moved_.released.push_back(id);
          return find_releases(m->seq + 1);
        }
        after_commit([this] {
          port_.log_info("has moved the session " + go_quote(client_id_)
                         + " from nats-server's streams, with " + std::to_string(moved_messages_)
                         + " messages");
          delete_old(0);
        });
      });
}

// -- the end

/// The record goes last, and before the CONNACK: a later move would undo what the client does next.
void go_session_move::delete_old(size_t place) {
  const auto next = [this, place](const api_response&) { delete_old(place + 1); };
  if (place < consumers_.size())
    return call(consumer_delete_query(go_message_stream, consumers_[place].name),
                api_errc::consumer_not_found, next);
  const size_t stage = place - consumers_.size();
  if (stage == 0 && has_release_consumer_)
    return call(consumer_delete_query(go_release_stream, "$MQTT_PUBREL_" + hash_),
                api_errc::consumer_not_found, next);
  if (stage == 0) return delete_old(place + 1);
  if (stage == 1)
    return call(stream_purge_query(go_unreleased_stream, unreleased_filter()),
                api_errc::stream_not_found, next);
  call(message_delete_query(go_session_stream, record_seq_), api_errc::stream_msg_delete_failed,
       [this](const api_response&) {
         finish(moved_.was_present ? std::move(moved_) : attach_outcome{});
       });
}

void go_session_move::finish(attach_outcome what) {
  if (move_target* target = std::exchange(target_, nullptr)) target->on_moved(std::move(what));
}

void go_session_move::fail(const std::string& why) {
  port_.report("import", "a session of nats-server cannot be moved, and stays where it is: " + why);
  finish({reason::server_unavailable});
}

} // namespace troupe::mqtt
