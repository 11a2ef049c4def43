#include "actors/mqtt/channel/channel_core.hpp"

#include <algorithm>

namespace troupe::mqtt {

void channel_core::start(uint32_t part_bytes, nanos now) {
  own_part_bytes_ = part_bytes;
  if (phase_ != phase::off) return;
  part_bytes_ = part_bytes;
  greet(now);
}

void channel_core::reset() {
  phase_ = phase::off;
  is_known_ = is_waiting_ = false;
  open_.release();
  batches_.clear();
  sent_ = kept_bytes_ = sent_bytes_ = 0;
  last_ = sealed_ = sent_through_ = confirmed_ = 0;
}

void channel_core::say_goodbye() {
  if (is_known_) send(parcel_kind::goodbye, 0, {}, {});
  reset();
}

void channel_core::greet(nanos now) {
  phase_ = phase::greeting;
  ++greeting_;
  level_ = first_level;
  answers_ = heard_bytes_ = told_bytes_ = 0;
  joiner_.clear();
  sent_at_ = now - repeat_after;
}

[[gnu::flatten]] uint64_t channel_core::add(const operation& op) {
  open_(op);
  ++last_;
  if (open_.view().size() >= batch_bytes || last_ - sealed_ >= batch_operations) seal();
  return last_;
}

void channel_core::seal() {
  if (sealed_ == last_) return;
  kept_bytes_ += open_.view().size();
  batches_.push_back({std::exchange(sealed_, last_) + 1, last_, std::string(open_.view())});
  if (open_.view().size() > 2 * batch_bytes) open_.release();
  else open_.clear();
}

void channel_core::confirm(uint64_t through) {
  confirmed_ = std::clamp(through, confirmed_, sealed_);
  for (; !batches_.empty() && batches_.front().last <= confirmed_; batches_.pop_front()) {
    kept_bytes_ -= batches_.front().bytes.size();
    if (sent_ == 0) continue;
    --sent_;
    sent_bytes_ -= batches_.front().bytes.size();
  }
  is_waiting_ = confirmed_ < sent_through_;
}

channel_core::news channel_core::on_parcel(parcel in, std::string& keeper, nanos now) {
  const parcel_head& head = in.head;
  const bool is_current = phase_ != phase::off && head.greeting == greeting_;
  if (phase_ == phase::greeting) {
    if (is_current && head.kind == parcel_kind::unknown && is_known_) return {news::kind::unknown};
    if (head.kind == parcel_kind::greet_again && head.greeting == 0) sent_at_ = now - repeat_after;
    if (!is_current || head.kind != parcel_kind::welcome) return {};
    if (head.version < floor_level) return {news::kind::too_old};
    return joiner_.add(in, keeper) == parcel_joiner::outcome::whole ? on_welcome(in, now) : news{};
  }
  if (phase_ != phase::open) return {};
  if (head.kind == parcel_kind::greet_again
      && (is_current || (head.greeting == 0 && head.life != life_)))
    greet(now);
  if (!is_current || head.kind != parcel_kind::answers || head.life != life_) return {};
  const parcel_joiner::outcome joining = joiner_.add(in, keeper);
  if (joining == parcel_joiner::outcome::broken || head.number != answers_ + 1) {
    greet(now);
    return {};
  }
  if (now - heard_at_ > 2 * heartbeat_every) {
    gap_ = now - heard_at_;
    gap_ended_at_ = now;
  }
  waiting_since_ = heard_at_ = now;
  if (joining == parcel_joiner::outcome::waits) return {};
  ++answers_;
  heard_bytes_ += in.body.size();
  return {news::kind::answers, {}, in.body};
}

channel_core::news channel_core::on_welcome(const parcel& in, nanos now) {
  auto body = decode_fields<welcome_body>(in.body);
  if (!body) return {};
  phase_ = phase::open;
  is_known_ = true;
  life_ = in.head.life;
  level_ = in.head.version;
  part_bytes_ = part_bytes_of_both(own_part_bytes_, body->part_bytes);
  sent_ = sent_bytes_ = 0;
  sent_through_ = 0;
  confirm(body->done.through);
  sent_through_ = confirmed_;
  waiting_since_ = heard_at_ = now;
  gap_ = {};
  return {news::kind::welcome, std::move(body->done)};
}

void channel_core::flush(nanos now) {
  if (phase_ == phase::greeting && now >= next_due())
    send(parcel_kind::hello, open_.level() - first_level,
         encode_fields(hello_body{own_part_bytes_, is_known_}), now);
  if (phase_ != phase::open) return;
  const auto has_room = [this] {
    return sent_bytes_ < window_bytes && sent_through_ - confirmed_ < window_operations;
  };
  if (sent_ == batches_.size() && has_room()) seal();
  for (; sent_ < batches_.size() && has_room(); ++sent_) {
    const batch& next = batches_[sent_];
    send_batch(next, now);
    sent_bytes_ += next.bytes.size();
    sent_through_ = next.last;
    if (sent_ + 1 == batches_.size() && has_room()) seal();
  }
  if (now >= next_due() || heard_bytes_ - told_bytes_ >= tells_heard_after)
    send(parcel_kind::operations, sent_through_ + 1, {}, now);
}

channel_core::nanos channel_core::next_due() const {
  if (phase_ == phase::off) return nanos::max();
  return sent_at_ + (is_waiting_ || phase_ == phase::greeting ? repeat_after : heartbeat_every);
}

void channel_core::send_batch(const batch& which, nanos now) {
  if (level_ == open_.level()) return send(parcel_kind::operations, which.first, which.bytes, now);
  field_writer lowered(level_);
  operation op;
  for (field_reader in(which.bytes, open_.level()); !in.rest().empty(); lowered(op))
    in(op);
  send(parcel_kind::operations, which.first, lowered.view(), now);
}

void channel_core::send(parcel_kind kind, uint64_t number, std::string_view body, nanos now) {
  sent_at_ = now;
  told_bytes_ = heard_bytes_;
  if (!std::exchange(is_waiting_, true)) waiting_since_ = now;
  const parcel_head head{.version = level_,
                         .kind = kind,
                         .channel = id_,
                         .greeting = greeting_,
                         .life = life_,
                         .number = number,
                         .confirmed = confirmed_,
                         .heard_bytes = heard_bytes_,
                         .sent_ms = now / std::chrono::milliseconds(1)};
  cut_into_parcels(head, body, part_bytes_, send_);
}

} // namespace troupe::mqtt
