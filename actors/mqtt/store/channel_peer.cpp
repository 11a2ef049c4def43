#include "actors/mqtt/store/channel_peer.hpp"

#include <algorithm>
#include <utility>

namespace troupe::mqtt {

channel_peer::channel_peer(store_port& port, channel_id id, uint64_t life)
    : record{id}, port_(port), subject_(subject_of(id)), life_(life) {}

bool channel_peer::welcome(uint64_t greeting, uint32_t part_bytes, level_number level) {
  const bool is_new = greeting > greeting_;
  if (is_new) {
    drop_greeting();
    greeting_ = greeting;
    part_bytes_ = part_bytes;
    batch_ = field_writer(level);
    batches_ = sent_bytes_ = heard_ = sent_before_trip_ = 0;
    is_greeted_ = true;
    has_spoken_ = false;
  }
  if (greeting == greeting_ && is_greeted_ && !has_spoken_)
    send(parcel_kind::welcome, 0,
         encode_fields(welcome_body{part_bytes_, record.done}, batch_.level()));
  return is_new;
}

void channel_peer::drop_greeting() {
  is_greeted_ = false;
  batch_.clear();
  messages_before_batch_ = messages_;
  joiner.clear();
  waiting.clear();
}

void channel_peer::on_head(const parcel_head& head, int64_t now_ms) {
  // The terms come before the answers that let the channel's clients publish.
  if (!std::exchange(has_spoken_, true)) answer(dealing_terms{.obeys_marks = true});
  heard_ = std::clamp(head.heard_bytes, heard_, sent_bytes_);
  if (heard_ > sent_before_trip_) {
    sent_before_trip_ = sent_bytes_;
    clock.on_round_trip();
  }
  clock.on_parcel(head.sent_ms, now_ms);
  confirm(head.confirmed);
}

void channel_peer::confirm(uint64_t number) {
  std::vector<refused_op>& refused = record.done.refused;
  refused.erase(refused.begin(),
                std::ranges::upper_bound(refused, number, {}, &refused_op::number));
}

[[gnu::flatten]] static void put_answer(field_writer& batch, const store_answer& what) {
  batch(what);
}

void channel_peer::answer(const store_answer& what) {
  if (!is_greeted_) return;
  const bool is_part_of_delivery =
      std::holds_alternative<delivery_answer>(what) || std::holds_alternative<message_parts>(what);
  if (!is_part_of_delivery) begin_delivery();
  put_answer(batch_, what);
}

void channel_peer::begin_delivery() {
  if (batch_.view().size() >= batch_bytes) send_answers();
}

std::optional<uint32_t> channel_peer::place_of(stream_seq seq) const {
  if (!sent_) return std::nullopt;
  const sent_message& one = (*sent_)[value(seq) % remembered_messages];
  if (one.seq != seq || one.number < messages_before_batch_) return std::nullopt;
  return static_cast<uint32_t>(one.number - messages_before_batch_);
}

uint32_t channel_peer::add_message(stream_seq seq, const message_parts& message) {
  if (!sent_) sent_ = std::make_unique<decltype(sent_)::element_type>();
  (*sent_)[value(seq) % remembered_messages] = {seq, messages_};
  answer(message);
  return static_cast<uint32_t>(messages_++ - messages_before_batch_);
}

void channel_peer::send_answers() {
  if (batch_.view().empty()) return;
  sent_bytes_ += batch_.view().size();
  send(parcel_kind::answers, ++batches_, batch_.view());
  batch_.clear();
  messages_before_batch_ = messages_;
}

void channel_peer::rest() {
  if (!batch_.view().empty()) return;
  batch_.release();
  sent_.reset();
}

void channel_peer::send(parcel_kind kind, uint64_t number, std::string_view body) {
  cut_into_parcels({.version = batch_.level(),
                    .kind = kind,
                    .channel = id(),
                    .greeting = greeting_,
                    .life = life_,
                    .number = number},
                   body, part_bytes_,
                   [this](std::string_view bytes) { port_.send(subject_, {}, bytes); });
}

} // namespace troupe::mqtt
