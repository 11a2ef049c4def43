#include "storage/consumer/consumer_replay.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/segment/segment_format.hpp"

namespace troupe::storage {
namespace {

using format::change;

bool take_distance(std::string_view& rest, uint64_t& number) {
  const auto distance = format::take_number(rest);
  if (distance) number = format::at_distance(number, *distance);
  return distance.has_value();
}

bool take_position(std::string_view& rest, consumer_position& position) {
  const auto consumer = format::take_number(rest);
  const auto stream = consumer ? format::take_number(rest) : std::nullopt;
  if (stream) position = {consumer_seq{*consumer}, stream_seq{*stream}};
  return stream.has_value();
}

bool take_text(std::string_view& rest, std::string& text) {
  const auto size = format::take_number(rest);
  if (!size || *size > rest.size()) return false;
  text = rest.substr(0, *size);
  rest.remove_prefix(*size);
  return true;
}

void raise(consumer_position& position, const consumer_position& to) {
  position.consumer = std::max(position.consumer, to.consumer);
  position.stream = std::max(position.stream, to.stream);
}

error too_new() {
  return {errc::unsupported, "the file has changes that this release does not know; a newer one "
                             "wrote it"};
}

} // namespace

// Messages that wait.

size_t pending_list::find(stream_seq stream) const {
  // Most acks come in the order of the deliveries.
  if (next_ < entries_.size() && entries_[next_].stream == stream) return next_;
  const auto from = entries_.begin() + static_cast<ptrdiff_t>(head_);
  const auto found = std::lower_bound(
      from, entries_.end(), stream,
      [](const pending_message& entry, stream_seq wanted) { return entry.stream < wanted; });
  return static_cast<size_t>(found - entries_.begin());
}

void pending_list::put(const pending_message& message) {
  pending_message entry = message;
  entry.deliveries = std::min(entry.deliveries, removed - 1);
  if (entries_.empty() || entries_.back().stream < entry.stream) {
    entries_.push_back(entry);
    ++alive_;
    return;
  }
  if (head_ == entries_.size() || entry.stream < entries_[head_].stream) head_ = 0;
  const size_t at = find(entry.stream);
  pending_message& there = entries_[at];
  if (there.stream != entry.stream) {
    entries_.insert(entries_.begin() + static_cast<ptrdiff_t>(at), entry);
    ++alive_;
  } else if (there.deliveries == removed) {
    there = entry;
    ++alive_;
  } else {
    there.time = entry.time;
    there.deliveries = entry.deliveries;
  }
  head_ = std::min(head_, at);
}

size_t pending_list::remove(stream_seq first, uint64_t count) {
  const size_t before = alive_;
  const size_t from = find(first);
  size_t at = from;
  for (; at < entries_.size() && entries_[at].stream - first < count; ++at)
    if (std::exchange(entries_[at].deliveries, removed) != removed) --alive_;
  next_ = at;
  if (from <= head_) head_ = std::max(head_, at);
  const size_t gone = before - alive_;
  if (entries_.size() > 2 * alive_ + 1024) compact();
  return gone;
}

void pending_list::compact() {
  std::erase_if(entries_, [](const pending_message& entry) { return entry.deliveries == removed; });
  head_ = next_ = 0;
}

void pending_list::clear() {
  entries_.clear();
  alive_ = head_ = next_ = 0;
}

const pending_message* pending_list::first() {
  if (alive_ == 0) return nullptr;
  while (entries_[head_].deliveries == removed)
    ++head_;
  return &entries_[head_];
}

std::vector<pending_message> pending_list::take() {
  compact();
  alive_ = 0;
  return std::exchange(entries_, {});
}

std::vector<pending_message> pending_list::copy() const {
  std::vector<pending_message> alive;
  alive.reserve(alive_);
  std::ranges::copy_if(entries_, std::back_inserter(alive),
                       [](const pending_message& entry) { return entry.deliveries != removed; });
  return alive;
}

// Records.

void consumer_replay::note(size_t from, std::string_view what) {
  notes_.push_back("damaged at " + std::to_string(from) + std::string{what});
}

result<void> consumer_replay::read_header(std::string_view log) {
  const auto header = format::decode_log_header(log);
  if (header) {
    header_ = *header;
    end_ = header_.bytes;
    durable_ = header_.snapshot_bytes;
    return {};
  }
  if (header.error().code == errc::unsupported) return header.error();
  note(0, ": the header");
  header_.salt = format::guess_log_salt(log).value_or(0);
  end_ = std::min(format::find_log_record(log, 0, header_.salt), log.size());
  durable_ = log.size();
  return {};
}

size_t consumer_replay::vouched(std::string_view log, size_t at) const {
  size_t durable = 0;
  for (at = format::find_log_record(log, at, header_.salt); at != std::string_view::npos;
       at = format::find_log_record(log, at, header_.salt)) {
    const auto record = format::decode_log_record(log.substr(at), header_.salt);
    durable = std::max<size_t>(durable, record->durable);
    at += format::log_record_bytes + record->body.size();
  }
  return durable;
}

result<void> consumer_replay::run(std::string_view log, const data_key* key) {
  std::string plain;
  if (auto done = read_header(log); !done) return done;
  while (end_ < log.size()) {
    const std::string_view rest = log.substr(end_);
    const auto record = format::decode_log_record(rest, header_.salt);
    if (!record) {
      if (end_ >= durable_) durable_ = std::max(durable_, vouched(log, end_));
      if (end_ >= durable_) {
        torn_ = rest.find_first_not_of('\0') != std::string_view::npos;
        break;
      }
      const size_t next = std::min(format::find_log_record(log, end_, header_.salt), log.size());
      note(end_, " to " + std::to_string(next) + ": changes are lost");
      end_ = next;
      continue;
    }
    durable_ = std::max<size_t>(durable_, record->durable);
    const bool is_encrypted = record->kind == format::log_record_kind::encrypted;
    if (is_encrypted && key == nullptr)
      return error{errc::unauthorized, "the file is encrypted, and its stream has no key"};
    if (is_encrypted && !key->decrypt_all(plain.assign(record->body), format::log_context)) {
      note(end_, ": changes cannot be decrypted");
    } else if (is_encrypted || record->kind == format::log_record_kind::changes) {
      const outcome how = apply(is_encrypted ? plain : record->body);
      if (how == outcome::unknown) return too_new();
      if (how == outcome::malformed) note(end_, ": a change makes no sense");
    } else if (record->kind < format::log_record_kind::optional) {
      return too_new();
    }
    end_ += format::log_record_bytes + record->body.size();
  }
  durable_ = std::min(durable_, end_);
  return {};
}

// Changes.

void consumer_replay::begin_record() {
  ++record_;
  time_ = 0;
  selected_ = nullptr;
}

consumer_replay::outcome consumer_replay::apply(std::string_view changes) {
  begin_record();
  while (!changes.empty()) {
    const auto first = static_cast<uint8_t>(changes[0]);
    changes.remove_prefix(1);
    if (const outcome how = apply(first, changes); how != outcome::done) return how;
  }
  return outcome::done;
}

consumer_replay::outcome consumer_replay::apply(uint8_t first, std::string_view& rest) {
  const auto what = static_cast<change>(first & 0x0f);
  const auto flags = static_cast<uint8_t>(first & 0xf0);
  if (what > change::clear) return outcome::unknown;
  if (what >= change::mark) return apply_to_all(what, rest);
  if (what == change::select) return select(flags, rest);
  if (what == change::create) return create(rest);
  if (!selected_) return outcome::malformed;
  switch (what) {
  case change::update:
    return take_text(rest, selected_->stored.config) ? outcome::done : outcome::malformed;
  case change::remove:
    consumers_.erase(std::exchange(selected_, nullptr)->stored.number);
    return outcome::done;
  case change::delivered:
    return deliver(flags, rest);
  case change::acked:
    return ack(flags, rest);
  default:
    return move(what, rest);
  }
}

consumer_replay::outcome consumer_replay::apply_to_all(change what, std::string_view& rest) {
  if (is_entry_) return outcome::malformed;
  begin_record();
  if (what == change::clear) {
    consumers_.clear();
    return outcome::done;
  }
  const auto mark = format::take_mark(rest);
  mark_ = mark.value_or(mark_);
  return mark ? outcome::done : outcome::malformed;
}

consumer_replay::outcome consumer_replay::select(uint8_t flags, std::string_view& rest) {
  const auto number = format::take_number(rest);
  if (!number || *number > ~uint32_t{0}) return outcome::malformed;
  loaded& of = consumers_[consumer_number{static_cast<uint32_t>(*number)}];
  of.stored.number = consumer_number{static_cast<uint32_t>(*number)};
  selected_ = &of;
  if (is_entry_ && !of.created) return outcome::diverged;
  if ((flags & format::flag::position) == 0)
    return of.record == record_ ? outcome::done : outcome::malformed;
  of.record = record_;
  consumer_position before;
  if (!take_position(rest, before)) return outcome::malformed;
  consumer_state& state = of.stored.state;
  if (before == state.delivered) return outcome::done;
  if (is_entry_) return outcome::diverged;
  if (!of.restart) of.restart = state.ack_floor.stream;
  state.delivered = before;
  return outcome::done;
}

consumer_replay::outcome consumer_replay::create(std::string_view& rest) {
  const auto number = format::take_number(rest);
  if (!number || *number > ~uint32_t{0}) return outcome::malformed;
  loaded fresh;
  fresh.stored.number = consumer_number{static_cast<uint32_t>(*number)};
  fresh.record = record_;
  fresh.created = true;
  uint64_t created = 0;
  if (!take_distance(rest, created) || !take_text(rest, fresh.stored.name)
      || !take_text(rest, fresh.stored.config))
    return outcome::malformed;
  fresh.stored.created = static_cast<int64_t>(created);
  selected_ = &(consumers_[fresh.stored.number] = std::move(fresh));
  return outcome::done;
}

consumer_replay::outcome consumer_replay::deliver(uint8_t flags, std::string_view& rest) {
  consumer_state& state = selected_->stored.state;
  uint64_t stream = value(state.delivered.stream) + 1;
  uint64_t consumer = value(state.delivered.consumer) + 1;
  auto time = static_cast<uint64_t>(time_);
  uint64_t deliveries = 1;
  if ((flags & format::flag::stream) != 0 && !take_distance(rest, stream))
    return outcome::malformed;
  if ((flags & format::flag::consumer) != 0 && !take_distance(rest, consumer))
    return outcome::malformed;
  if ((flags & format::flag::time) != 0 && !take_distance(rest, time)) return outcome::malformed;
  if ((flags & format::flag::repeated) != 0) {
    const auto number = format::take_number(rest);
    if (!number || *number > ~uint32_t{0}) return outcome::malformed;
    deliveries = *number;
  }
  time_ = static_cast<int64_t>(time);
  selected_->pending.put(
      {stream_seq{stream}, consumer_seq{consumer}, time_, static_cast<uint32_t>(deliveries)});
  raise(state.delivered, {consumer_seq{consumer}, stream_seq{stream}});
  return outcome::done;
}

consumer_replay::outcome consumer_replay::ack(uint8_t flags, std::string_view& rest) {
  consumer_state& state = selected_->stored.state;
  uint64_t first = value(state.delivered.stream);
  if (!take_distance(rest, first)) return outcome::malformed;
  uint64_t count = 1;
  if ((flags & format::flag::range) != 0) {
    const auto number = format::take_number(rest);
    if (!number) return outcome::malformed;
    count = *number;
  }
  pending_list& pending = selected_->pending;
  const pending_message* next = pending.first();
  const bool is_first = next && next->stream - stream_seq{first} < count;
  if (pending.remove(stream_seq{first}, count) == 0) return outcome::done;
  next = pending.first();
  if (!next) state.ack_floor = state.delivered;
  else if (is_first) state.ack_floor = {consumer_seq{value(next->consumer) - 1}, next->stream - 1};
  return outcome::done;
}

consumer_replay::outcome consumer_replay::move(change what, std::string_view& rest) {
  consumer_state& state = selected_->stored.state;
  if (what == change::restart) {
    if (!take_position(rest, state.ack_floor)) return outcome::malformed;
    state.delivered = state.ack_floor;
    selected_->pending.clear();
    selected_->restart.reset();
    return outcome::done;
  }
  uint64_t consumer = value(state.delivered.consumer);
  uint64_t stream = value(state.delivered.stream);
  if (!take_distance(rest, consumer) || !take_distance(rest, stream)) return outcome::malformed;
  const consumer_position to{consumer_seq{consumer}, stream_seq{stream}};
  raise(state.delivered, to);
  if (what == change::advance) return outcome::done;
  raise(state.ack_floor, to);
  selected_->pending.remove({}, stream + 1);
  if (selected_->restart) selected_->restart = std::max(*selected_->restart, to.stream);
  return outcome::done;
}

std::vector<stored_consumer> consumer_replay::take() {
  std::vector<stored_consumer> all;
  for (auto& [number, of] : consumers_) {
    if (!of.created) {
      notes_.push_back("consumer " + std::to_string(value(number))
                       + " is lost: its name is damaged");
      continue;
    }
    consumer_state& state = of.stored.state;
    if (of.restart) {
      state.ack_floor = state.delivered = {state.delivered.consumer, *of.restart};
      notes_.push_back("consumer " + of.stored.name + " starts again behind message "
                       + std::to_string(value(*of.restart)));
    } else {
      state.pending = of.pending.take();
    }
    all.push_back(std::move(of.stored));
  }
  consumers_.clear();
  return all;
}

// Entries.

void consumer_replay::adopt(std::vector<stored_consumer> consumers) {
  for (stored_consumer& one : consumers) {
    loaded& of = consumers_[one.number];
    for (const pending_message& message : std::exchange(one.state.pending, {}))
      of.pending.put(message);
    of.stored = std::move(one);
    of.created = true;
  }
}

result<void> consumer_replay::apply_entry(std::string_view changes) {
  is_entry_ = true;
  switch (apply(changes)) {
  case outcome::done:
    return {};
  case outcome::unknown:
    return error{errc::unavailable, "a newer release has changed the consumers; upgrade this node"};
  case outcome::diverged:
    return error{errc::io_failed, "consumer " + std::to_string(value(selected_->stored.number))
                                      + " differs from the leader's"};
  default:
    return error{errc::malformed, "a change of the consumers makes no sense"};
  }
}

std::vector<stored_consumer> consumer_replay::copy() const {
  std::vector<stored_consumer> all;
  all.reserve(consumers_.size());
  for (const auto& [number, of] : consumers_)
    all.emplace_back(of.stored).state.pending = of.pending.copy();
  return all;
}

} // namespace troupe::storage
