#include "storage/consumer/consumer_changes.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "storage/segment/segment_format.hpp"

namespace troupe::storage {
namespace {

void raise(consumer_position& position, consumer_seq consumer, stream_seq stream) {
  position.consumer = std::max(position.consumer, consumer);
  position.stream = std::max(position.stream, stream);
}

} // namespace

void append_mark(std::string& changes, raft::log_position at) {
  changes += static_cast<char>(format::change::mark);
  changes += format::encode_mark(at);
}

void consumer_changes::know(consumer_number number, const consumer_position& delivered) {
  cursors_[number].delivered = delivered;
}

consumer_changes::cursor* consumer_changes::find(consumer_number number) {
  const auto found = cursors_.find(number);
  return found == cursors_.end() ? nullptr : &found->second;
}

// Encoding.

void consumer_changes::put(format::change what, uint8_t flags) {
  record_ += static_cast<char>(static_cast<uint8_t>(what) | flags);
}

void consumer_changes::put_distance(uint64_t from, uint64_t to) {
  format::put_number(record_, format::distance(from, to));
}

void consumer_changes::put_text(std::string_view text) {
  format::put_number(record_, text.size());
  record_ += text;
}

void consumer_changes::select(consumer_number number, cursor& of) {
  const bool is_new = std::exchange(of.record, number_) != number_;
  if (!is_new && is_selected_ && selected_ == number) return;
  selected_ = number;
  is_selected_ = true;
  put(format::change::select, is_new ? format::flag::position : 0);
  format::put_number(record_, value(number));
  if (!is_new) return;
  format::put_number(record_, value(of.delivered.consumer));
  format::put_number(record_, value(of.delivered.stream));
}

consumer_changes::cursor* consumer_changes::select(consumer_number number) {
  cursor* const of = find(number);
  if (!of) return nullptr;
  write_held(number, *of);
  select(number, *of);
  return of;
}

void consumer_changes::write_held(consumer_number number, cursor& of) {
  const held what = std::exchange(of.what, held::nothing);
  if (what == held::nothing) return;
  select(number, of);
  if (what == held::floor) {
    put(format::change::floor);
    put_distance(value(of.delivered.consumer), value(of.floor));
    put_distance(value(of.delivered.stream), value(of.first));
    raise(of.delivered, of.floor, of.first);
    return;
  }
  put(format::change::acked, of.count > 1 ? format::flag::range : 0);
  put_distance(value(of.delivered.stream), value(of.first));
  if (of.count > 1) format::put_number(record_, of.count);
}

void consumer_changes::hold(consumer_number number, cursor& of, held what, stream_seq first) {
  write_held(number, of);
  of.what = what;
  of.first = first;
  of.count = 1;
  of.floor = {};
  if (std::exchange(of.listed, number_) != number_) holding_.push_back(number);
}

// Changes.

void consumer_changes::create(consumer_number number, std::string_view name,
                              std::string_view config, int64_t created) {
  cursor& of = cursors_[number];
  of = {};
  of.record = number_;
  selected_ = number;
  is_selected_ = true;
  put(format::change::create);
  format::put_number(record_, value(number));
  put_distance(0, static_cast<uint64_t>(created));
  put_text(name);
  put_text(config);
}

void consumer_changes::update(consumer_number number, std::string_view config) {
  if (!select(number)) return;
  put(format::change::update);
  put_text(config);
}

void consumer_changes::remove(consumer_number number) {
  if (!select(number)) return;
  put(format::change::remove);
  is_selected_ = false;
  cursors_.erase(number);
}

void consumer_changes::delivered(consumer_number number, const pending_message& message) {
  cursor* const of = select(number);
  if (!of) return;
  namespace flag = format::flag;
  const uint64_t stream = value(of->delivered.stream) + 1;
  const uint64_t consumer = value(of->delivered.consumer) + 1;
  const int64_t time = std::exchange(time_, message.time);
  put(format::change::delivered, (value(message.stream) != stream ? flag::stream : 0)
                                     | (value(message.consumer) != consumer ? flag::consumer : 0)
                                     | (message.time != time ? flag::time : 0)
                                     | (message.deliveries != 1 ? flag::repeated : 0));
  if (value(message.stream) != stream) put_distance(stream, value(message.stream));
  if (value(message.consumer) != consumer) put_distance(consumer, value(message.consumer));
  if (message.time != time)
    put_distance(static_cast<uint64_t>(time), static_cast<uint64_t>(message.time));
  if (message.deliveries != 1) format::put_number(record_, message.deliveries);
  has_held_message_ |= is_held(message);
  raise(of->delivered, message.consumer, message.stream);
}

void consumer_changes::acked(consumer_number number, stream_seq stream) {
  cursor* const of = find(number);
  if (!of) return;
  if (of->what == held::acks) {
    if (stream == of->first + of->count) {
      ++of->count;
      return;
    }
    if (stream + 1 == of->first) {
      of->first = stream;
      ++of->count;
      return;
    }
  }
  hold(number, *of, held::acks, stream);
}

void consumer_changes::acked_up_to(consumer_number number, const consumer_position& floor) {
  cursor* const of = find(number);
  if (!of) return;
  if (of->what != held::floor) hold(number, *of, held::floor, floor.stream);
  of->first = std::max(of->first, floor.stream);
  of->floor = std::max(of->floor, floor.consumer);
}

void consumer_changes::restart(consumer_number number, const consumer_position& floor) {
  cursor* const of = select(number);
  if (!of) return;
  put(format::change::restart);
  format::put_number(record_, value(floor.consumer));
  format::put_number(record_, value(floor.stream));
  of->delivered = floor;
}

void consumer_changes::advance(consumer_number number, const consumer_position& delivered) {
  cursor* const of = select(number);
  if (!of || of->delivered == delivered) return;
  put(format::change::advance);
  put_distance(value(of->delivered.consumer), value(delivered.consumer));
  put_distance(value(of->delivered.stream), value(delivered.stream));
  raise(of->delivered, delivered.consumer, delivered.stream);
}

// Records.

void consumer_changes::begin(std::string spare) {
  record_ = std::move(spare);
  record_.assign(format::log_record_bytes, '\0');
  ++number_;
  time_ = 0;
  is_selected_ = has_held_message_ = false;
}

std::string consumer_changes::take(std::string spare) {
  for (const consumer_number number : holding_)
    if (cursor* const of = find(number)) write_held(number, *of);
  holding_.clear();
  if (record_.size() == format::log_record_bytes) return {};
  std::string done = std::move(record_);
  begin(std::move(spare));
  return done;
}

} // namespace troupe::storage
