#include "storage/backup/archive_documents.hpp"

#include <algorithm>
#include <map>

#include "protocol/jetstream/request_reader.hpp"
#include "protocol/number_text.hpp"
#include "storage/backup/archive.hpp"

namespace troupe::storage {
namespace {

/// A member of the state: nats-server ignores that, but would refuse another entry.
constexpr std::string_view source_positions_member = "troupe_sources";

void write_position(json_writer& w, std::string_view name, const consumer_position& position) {
  w.key(name);
  w.begin_object();
  w.member("consumer_seq", value(position.consumer));
  w.member("stream_seq", value(position.stream));
  w.end_object();
}

/// The format has no place for held messages, so the consumer goes on with the first of them.
void rewind_to_held(consumer_state& state) {
  const auto held = std::ranges::find_if(state.pending, is_held);
  if (held == state.pending.end()) return;
  state.delivered.stream = held->stream - 1;
  state.pending.erase(held, state.pending.end());
}

std::string consumer_document(stored_consumer consumer) {
  rewind_to_held(consumer.state);
  std::string out;
  json_writer w{out};
  w.begin_object();
  w.key("config");
  w.raw(consumer.config);
  w.key("state");
  w.begin_object();
  write_position(w, "delivered", consumer.state.delivered);
  write_position(w, "ack_floor", consumer.state.ack_floor);
  w.key("pending");
  w.begin_object();
  for (const pending_message& m : consumer.state.pending) {
    w.key(std::to_string(value(m.stream)));
    w.begin_object();
    w.member("Sequence", value(m.consumer));
    w.member("Timestamp", m.time);
    w.end_object();
  }
  w.end_object();
  w.key("redelivered");
  w.begin_object();
  for (const pending_message& m : consumer.state.pending)
    if (m.deliveries > 1) w.member(std::to_string(value(m.stream)), m.deliveries - 1);
  w.end_object();
  w.end_object();
  w.end_object();
  return out;
}

/// Calls `member(name)`, which takes the value, for each member of an object.
template <class F>
void read_members(json_decoder& d, F member) {
  if (d.peek() == '{') d.each_member(member);
  else if (!d.take_null()) d.fail("expected an object");
}

template <class F>
result<void> read_whole_object(std::string_view json, F member) {
  const json_extent found = find_whole_json_value(json);
  if (found.what != json_extent::kind::value)
    return error{errc::malformed, "invalid JSON: " + found.fault};
  json_decoder d{json.substr(found.begin, found.end - found.begin), false};
  read_members(d, [&](const std::string& name) { member(d, name); });
  if (!d.error().empty()) return error{errc::malformed, "invalid JSON: " + d.error()};
  return {};
}

uint64_t take_count(json_decoder& d) {
  uint64_t n = 0;
  decode(d, n);
  return n;
}

stream_seq sequence_key(json_decoder& d, std::string_view key) {
  const uint64_t n = parse_number<uint64_t>(key).value_or(0);
  if (n == 0) d.fail("expected a sequence");
  return stream_seq{n};
}

void read_position(json_decoder& d, consumer_position& out) {
  read_members(d, [&](const std::string& name) {
    if (name == "consumer_seq") out.consumer = consumer_seq{take_count(d)};
    else if (name == "stream_seq") out.stream = stream_seq{take_count(d)};
    else d.take_raw();
  });
}

consumer_state read_consumer_progress(json_decoder& d) {
  consumer_state state;
  std::map<stream_seq, pending_message> pending;
  std::map<stream_seq, uint64_t> repeats;
  const auto read_pending = [&](const std::string& key) {
    pending_message& m = pending[sequence_key(d, key)];
    read_members(d, [&](const std::string& name) {
      if (name == "Sequence") m.consumer = consumer_seq{take_count(d)};
      else if (name == "Timestamp") decode(d, m.time);
      else d.take_raw();
    });
  };
  const auto read_repeats = [&](const std::string& key) {
    repeats[sequence_key(d, key)] = take_count(d);
  };
  read_members(d, [&](const std::string& name) {
    if (name == "delivered") read_position(d, state.delivered);
    else if (name == "ack_floor") read_position(d, state.ack_floor);
    else if (name == "pending") read_members(d, read_pending);
    else if (name == "redelivered") read_members(d, read_repeats);
    else d.take_raw();
  });
  for (const auto& [sequence, m] : pending) {
    const auto again = repeats.find(sequence);
    const uint64_t count =
        again == repeats.end() ? 0 : std::min<uint64_t>(again->second, INT32_MAX);
    state.pending.push_back({sequence, m.consumer, m.time, static_cast<uint32_t>(count + 1)});
  }
  return state;
}

} // namespace

std::string archive_start(stream_state state, std::span<const stored_consumer> consumers,
                          int64_t now, std::string_view source_positions) {
  state.consumer_count = static_cast<int64_t>(consumers.size());
  std::string json;
  json_writer w{json};
  write_json(w, state);
  if (!source_positions.empty()) {
    std::string more;
    json_writer added{more};
    added.begin_object();
    added.member(source_positions_member, source_positions);
    added.end_object();
    json.back() = ',';
    json.append(more, 1);
  }
  std::string out(archive_magic);
  append_archive_entry(out, {{}, now, archive_state_name, {}, json});
  for (const stored_consumer& consumer : consumers)
    append_archive_entry(out, {{},
                               now,
                               std::string(archive_consumer_prefix) + consumer.name,
                               {},
                               consumer_document(consumer)});
  return out;
}

result<stream_state> read_archived_state(std::string_view json) {
  stream_state state;
  const auto read = read_whole_object(json, [&](json_decoder& d, const std::string& name) {
    if (name == "messages") decode(d, state.messages);
    else if (name == "first_seq") decode(d, state.first_seq);
    else if (name == "last_seq") decode(d, state.last_seq);
    else if (name == "last_ts") decode(d, state.last_ts);
    else if (name == "consumer_count") decode(d, state.consumer_count);
    else d.take_raw();
  });
  if (!read) return read.error();
  return state;
}

result<std::string> read_archived_source_positions(std::string_view json) {
  constexpr size_t most_bytes = 16 << 20;
  constexpr ptrdiff_t most_lines = 100'000;
  std::string text;
  const auto read = read_whole_object(json, [&](json_decoder& d, const std::string& name) {
    if (name == source_positions_member) decode(d, text);
    else d.take_raw();
  });
  if (!read) return read.error();
  if (text.size() > most_bytes || std::ranges::count(text, '\n') > most_lines
      || text.find('\r') != std::string::npos)
    return error{errc::malformed, "invalid positions of sources"};
  return text;
}

result<stored_consumer> read_archived_consumer(std::string_view json) {
  stored_consumer consumer;
  bool has_state = false;
  const auto read = read_whole_object(json, [&](json_decoder& d, const std::string& name) {
    has_state = has_state || name == "state";
    if (name == "config") consumer.config = d.take_raw();
    else if (name == "state") consumer.state = read_consumer_progress(d);
    else d.take_raw();
  });
  if (!read) return read.error();
  if (consumer.config.empty() || !has_state)
    return error{errc::malformed, "a consumer lacks its config or state"};
  return consumer;
}

result<std::string> read_archived_stream_name(std::string_view json) {
  std::string stream;
  const auto read = read_whole_object(json, [&](json_decoder& d, const std::string& name) {
    if (name == "name") decode(d, stream);
    else d.take_raw();
  });
  if (!read) return read.error();
  return stream;
}

} // namespace troupe::storage
